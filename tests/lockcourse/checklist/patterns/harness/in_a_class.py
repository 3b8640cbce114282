"""Run a listing as the reader does, as methods of a class."""

import re

from lockcourse.checklist.code import methods

SIGNATURE = re.compile(r"^function (\w+)\(.*?\)(?=(?:: \S+)?\s*\{)", re.M | re.S)
CONSTANT = re.compile(r"^const \w+ = [\d_.]+;", re.M)


def in_a_class(source: str, language: str, name: str) -> str:
    """For the scenarios, each method also gets a function that calls it, and numbers stay global.

    test_methods.py checks that the methods use neither.
    """
    if methods.form_of(source, language) != "methods":
        return source
    return "\n".join(
        [
            "<?php",
            *(match[0] for match in methods.USE.finditer(source)),
            *CONSTANT.findall(source),
            *methods.classes(source).values(),
            f"final class {name} {{\n{methods.members(source, methods.declared(source))}}}",
            *(
                f"{match[0]} {{ return (new {name}())->{match[1]}(...func_get_args()); }}"
                for match in SIGNATURE.finditer(source)
            ),
        ]
    )
