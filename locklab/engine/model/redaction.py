"""Keep secrets out of the summary of a pass, which ends up in CI logs.

Ordinary words and small numbers are shown. Anything else may be a token or a one-time code.
"""

from __future__ import annotations

import re

from locklab.engine.model.commands import RAISED, RETURNED, Ended
from locklab.engine.model.formatting import apply_display_names, strip_terminal_codes
from locklab.engine.model.response import response_in

_MAX_QUOTE = 60
_EMAIL_OR_WORD = re.compile(r"[\w.+:-]+@[\w.-]+|[^\W_]+")
_MAX_WORD, _MAX_DIGITS = 15, 3
_SECRET_NAME = re.compile(
    r"pass(?!ed)|pwd|secret|token|credential|bearer|(key|code|otp|pin|cv[cv])s?(?![a-z])", re.I
)
_EXCEPTION = re.compile(r"\w*(Exception|Error)\b")


def names_secret(name: str) -> bool:
    return bool(_SECRET_NAME.search(name))


def masked(text: str) -> str:
    """Replace what is neither an ordinary word nor a small number.

    >>> masked("order:17 for ana@example.org, session:k3v9q2m7")
    'order:17 for *, session:*'
    """
    text = strip_terminal_codes(apply_display_names(text))
    return _EMAIL_OR_WORD.sub(lambda word: word[0] if _is_plain(word[0]) else "*", text)


def _is_plain(word: str) -> bool:
    if word.isdigit():
        return len(word) <= _MAX_DIGITS
    has_usual_case = word.isupper() or word[1:] == word[1:].lower()
    return word.isalpha() and has_usual_case and len(word) <= _MAX_WORD


def quoted(text: str) -> str:
    """Shorten and mask a message, and cut it off where it announces a secret.

    >>> quoted("Your new password is swordfish")
    'Your new password ...'
    """
    text = text[: 4 * _MAX_QUOTE]
    for word in re.finditer(r"\w+", text):
        if names_secret(word[0]) and word.end() < len(text):
            text = f"{text[: word.end()]} ..."
            break
    text = masked(text)
    return text if len(text) <= _MAX_QUOTE else f"{text[:_MAX_QUOTE].rsplit(' ', 1)[0]} ..."


def describe_ending(ended: Ended) -> str:
    """Say how a worker ended, as the predicate of a sentence."""
    if response := response_in(ended):
        target = f" to {quoted(response.location.partition('?')[0])}" if response.location else ""
        message = f" ({quoted(response.extract)})" if response.extract else ""
        return f"got {response.status}{target}{message}"
    if ended.how == RAISED:
        exception = _EXCEPTION.search(ended.reason)
        reason = ended.reason.replace("ExitCode:", "exit code")
        return f"failed ({exception[0] if exception else quoted(reason)})"
    if ended.how == RETURNED and ended.value is None:
        return f'printed "{quoted(ended.printed[-1])}"' if ended.printed else "finished"
    return quoted(str(ended))
