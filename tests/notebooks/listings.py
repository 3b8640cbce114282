"""Turn the PHP listings of the chapters and the library notes into code that a test can run.

Each listing is evaluated on its own in a namespace, as if a reader had pasted it into a new file.
It shares the test's variables, but sees only the classes that it imports itself.
"""

import re

from tests.notebooks.contents import FILES_WITH_CODE, block, code_blocks

#: The source of every PHP listing, and the name of a file that shows it.
LISTINGS = {
    code.removeprefix("<?php\n"): path.name
    for path in FILES_WITH_CODE
    for code in code_blocks(path, "php")
}


def defined_functions(code: str) -> list[str]:
    return re.findall(r"(?m)^function (\w+)\(", code)


def _defined_names(code: str) -> list[str]:
    return re.findall(r"(?m)^(?:function|final class) (\w+)", code)


def called_functions(code: str) -> set[str]:
    return set(re.findall(r"(?<![>:$\w])(?<!function )(\w+)\(", code))


def with_dependencies(code: str) -> list[str]:
    """Return the listings that define what this code needs, followed by the code itself."""
    needed = called_functions(code).difference(_defined_names(code))
    direct = [other for other in LISTINGS if needed.intersection(_defined_names(other))]
    return [*(listing for other in direct for listing in with_dependencies(other)), code]


def _evaluate(code: str) -> str:
    statement = f"eval(<<<'LISTING'\ndeclare(strict_types=1); namespace App; {code}\nLISTING);\n"
    if functions := defined_functions(code):
        return f"if (!function_exists('App\\{functions[0]}')) {statement}"
    return statement


def listing(chapter: str, containing: str) -> str:
    """Return PHP statements that run the listing, after defining the functions that it calls."""
    return "".join(map(_evaluate, with_dependencies(block(chapter, containing))))
