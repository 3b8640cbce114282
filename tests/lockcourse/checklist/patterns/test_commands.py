"""Readers of another language get the statements and Redis commands of a tested listing.

That is the Python one, unless redis-py's lock sends its commands. Then it is the PHP one.
"""

import ast
import re

import pytest

from lockcourse.checklist.code.folders import code_ids
from lockcourse.checklist.code.rendering import render
from lockcourse.checklist.code.texts import load_text

#: Comments do not count, because a warning is never cut to meet a number.
MAX_LINES = 20
TRANSACTION_CONTROL = re.compile("BEGIN|STARTTRANSACTION|COMMIT|ROLLBACK")
REDIS_COMMAND = re.compile(r"^redis> (\w+).*\n((?:    .*\n)*)", re.M)
#: The methods of redis-py that are not named after their command.
METHODS = {"del": "delete", "exec": "execute", "eval": "(eval|register_script)"}


def normalized(sql):
    return re.sub(r"\s", "", re.sub(r"(?<![:\w]):\w+|%s|%\(\w+\)s", "?", sql))


def literals(source):
    """A regular expression for each string in the code. An f-string's fields match anything."""
    for node in ast.walk(ast.parse(source)):
        pieces = node.values if isinstance(node, ast.JoinedStr) else [node]
        texts = [piece.value if isinstance(piece, ast.Constant) else None for piece in pieces]
        if isinstance(texts[0] if texts else None, str) and re.match(r"\s*[A-Z]{3}", texts[0]):
            yield "".join(".*" if text is None else re.escape(normalized(text)) for text in texts)


def untested(commands, source):
    """The statements, Redis commands and lines of Lua that the source does not send."""
    commands = re.sub(r"(^| )--( .*)?$", "", commands, flags=re.M) + "\n"
    for name, script in REDIS_COMMAND.findall(commands):
        method = METHODS.get(name.lower(), name.lower())
        if not re.search(rf"\.{method}\(|\$redis->(?i:{name})\(|\"{name}\"", source):
            yield name
        yield from (line for line in script.splitlines() if line.strip() not in source)
    known = [] if source.startswith("<?php") else list(literals(source))
    for statement in filter(None, map(normalized, REDIS_COMMAND.sub("", commands).split(";"))):
        if not any(re.fullmatch(one, statement) for one in [TRANSACTION_CONTROL, *known]):
            yield statement


@pytest.mark.slow
@pytest.mark.parametrize("pattern", code_ids())
def test_commands_are_those_of_the_tested_code(pattern):
    text = load_text(pattern)
    for database in text.databases or [""]:
        for variant in text.variants:
            code = render(pattern, "python", database, variant)
            assert code.commands or not (database or "redis." in code.source)
            statements = [e for e in code.commands.splitlines() if not e.startswith("--")]
            assert len(statements) <= MAX_LINES, (database, variant)
            tested = code
            if "redis.lock(" in code.source:
                tested = render(pattern, "php", database, variant)
                assert "['nx', 'ex' => TTL_SECONDS]" in tested.source
                assert f" NX EX {tested.constants['TTL_SECONDS']:g}\n" in code.commands
            assert list(untested(code.commands, tested.source)) == [], (database, variant)


def test_a_changed_statement_or_command_is_noticed():
    source = 'cursor.execute("UPDATE t SET n = 0 WHERE id = %s AND n = 1"); redis.set("k", 1)'
    tested = "BEGIN;\nUPDATE t SET n = 0\nWHERE id = :id AND n = 1; -- Claim it.\nredis> SET k 1"
    assert list(untested(tested, source)) == []
    changed = tested.replace(" AND n = 1", "").replace("SET k 1", "GET k")
    assert list(untested(changed, source)) == ["GET", "UPDATEtSETn=0WHEREid=?"]


def test_a_command_or_script_that_php_does_not_send_is_noticed() -> None:
    commands = render("redis_lock", "python").commands
    changed = commands.replace("> SET", "> GETSET").replace("return 0", "return 2")
    assert list(untested(changed, render("redis_lock", "php").source)) == ["GETSET", "    return 2"]
