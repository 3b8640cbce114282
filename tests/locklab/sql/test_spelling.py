"""Property: comments, quoting, case, whitespace and string contents never change classification."""

import random
from dataclasses import replace

import pytest

from locklab.sql import MYSQL, POSTGRESQL, SQLITE, parse
from locklab.sql.script import split
from locklab.stores.atomicity import needs_read_step
from locklab.stores.postgresql.settings import uses_one_snapshot
from locklab.stores.sql_commands import command
from locklab.stores.transactions import in_transaction_after, is_plain_read

# Tokens are separated by spaces. Lower-case words are names, and % is a string.
COMMON = [
    "INSERT INTO item VALUES ( % , ( SELECT MAX( i . id ) + 1 FROM item i ) , % )",
    "INSERT INTO item ( name ) SELECT % FROM room WHERE NOT EXISTS ( SELECT 1 FROM item )",
    "INSERT INTO item ( id , name ) VALUES ( ? , % ) , ( 2 , CURRENT_TIMESTAMP )",
    "UPDATE item SET name = % , version = version + 1 WHERE id = 1 AND version = ?",
    "DELETE FROM item WHERE name <> % OR id >= 3",
    "SELECT % FROM item JOIN room ON item . id = room . id WHERE name = %",
    "ROLLBACK TO SAVEPOINT first_try",
    "ROLLBACK",
]
LOCKING = [
    "SELECT % FROM item WHERE id = 1 FOR UPDATE NOWAIT",
    "SELECT id FROM item LIMIT 1 FOR UPDATE SKIP LOCKED",
]
TEMPLATES = {
    SQLITE: [*COMMON, "UPDATE OR IGNORE item SET name = %"],
    MYSQL: [
        *COMMON,
        *LOCKING,
        "REPLACE item SET name = %",
        "DO GET_LOCK( % , 1 )",
        "UPDATE LOW_PRIORITY IGNORE item SET name = % WHERE id = 1",
    ],
    POSTGRESQL: [
        *COMMON,
        *LOCKING,
        "BEGIN ISOLATION LEVEL REPEATABLE READ",
        "WITH sold AS ( UPDATE item SET name = % RETURNING id ) SELECT id FROM sold",
    ],
}
NOISE = [*"'\"`\\?;#()@é", "--", "$1", "$$", "now()", "FOR UPDATE", "select", "to", "serializable"]


def noise(rng, extra=()):
    return " ".join(rng.choices([*NOISE, *extra], k=rng.randrange(5)))


def random_string(rng, dialect):
    text = noise(rng, ["/*", "*/", "\n"])
    doubled = text.replace("'", "''")
    escaped = text.replace("\\", "\\\\").replace("'", "\\'").replace('"', '\\"')
    forms = {
        MYSQL: [f"'{escaped}'", f'"{escaped}"'],
        POSTGRESQL: [f"'{doubled}'", f"E'{escaped}'", f"$x${text}$x$"],
        SQLITE: [f"'{doubled}'"],
    }
    return rng.choice(forms[dialect])


def random_gap(rng, dialect):
    text = noise(rng)
    special = {MYSQL: f"#{text}\n", POSTGRESQL: f"/* /* */ {text} */", SQLITE: f"--{text}\n"}
    return rng.choice([" ", "\t", "\r\n  ", f"/* {text} */", f"-- {text}\n", special[dialect]])


def respell(template, rng, dialect):
    parts = [random_gap(rng, dialect)]
    for word in template.split():
        if word == "%":
            parts.append(random_string(rng, dialect))
        elif word.islower() and rng.random() < 0.5:
            parts.append(f"`{word}`" if dialect == MYSQL else f'"{word}"')
        else:
            parts.append("".join(rng.choice([char.lower(), char.upper()]) for char in word))
        parts.append(random_gap(rng, dialect))
    return "".join(parts)


def classify(sql, dialect):
    """Everything that is derived from a statement, except the values in it."""
    request = command(sql, (), "A1", "db", dialect=dialect)
    statement, words = request.statement, request.argvs[0]
    access = statement.access
    return (
        replace(
            access,
            conditions=[term[:2] for term in access.conditions],
            assignments=access.assigned_columns,
            inserted_values=[each.column for each in access.inserted_values],
            fixed_columns=set(access.fixed_columns),
        ),
        (statement.verb, statement.calls, statement.placeholders, statement.variables),
        (in_transaction_after(words), uses_one_snapshot((), [statement]), is_plain_read(words)),
        needs_read_step(statement, {"item": [frozenset({"id"})]}, ()),
        len(list(split(sql, dialect))),
    )


@pytest.mark.slow
@pytest.mark.parametrize("dialect", TEMPLATES, ids=lambda dialect: dialect.name)
def test_spelling_does_not_change_classification(dialect):
    rng = random.Random(1)
    for template in TEMPLATES[dialect]:
        plain = template.replace("%", "'text'")
        assert parse(plain, dialect).access.problem is None, plain
        expected = classify(plain, dialect)
        for _ in range(25):
            sql = respell(template, rng, dialect)
            assert classify(sql, dialect) == expected, sql
