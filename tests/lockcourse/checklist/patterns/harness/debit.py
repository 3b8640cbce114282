"""In Laravel and Django, a reader's other changes replace a comment in `debit()`."""

import re

CHANGES = {
    "laravel": [
        (r"int \$amount, ", "int $amount, callable $save, "),
        (r"\$amount, \$seenBalance\) {", "$amount, $save, $seenBalance) {"),
        (r"// A repeat succeeds too, but skips this.*", "$save();"),
    ],
    "django": [
        (r"amount, seen_balance=", "amount, save, seen_balance="),
        (r"# A repeat succeeds too, but skips this.*", "save()"),
    ],
}


def pass_changes_to_debit(lab):
    """Let a test pass those changes as a callback, as it does in the other languages."""
    if "A repeat succeeds too, but skips this" in lab.sources[0]:
        for old, new in CHANGES.get(lab.language, ()):
            lab.sources[0] = re.sub(old, new, lab.sources[0], count=1)
