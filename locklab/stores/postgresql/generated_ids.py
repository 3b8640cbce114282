"""Reproducible replacements for the UUID functions, lastval() and currval().

UUIDs are derived from a counter that is restored with the sequences. The values of lastval() and
currval() persist across transactions, so replaying the open transactions cannot restore them. They
are kept in the snapshot and passed to replacement functions as an argument.

Known gap: if SQL generates two UUIDs, the search does not try both ways in which they could sort,
and a program cannot read a creation time from one.
"""

import json
from collections.abc import Mapping, Sequence

from locklab.sql import Statement
from locklab.sql.statement import literal

UUID_COUNTER = "labkit_uuid_counter"
#: The built-in functions and those of uuid-ossp and pg_uuidv7, with their UUID versions.
UUID_FUNCTIONS = {
    "gen_random_uuid": 4,
    "uuidv4": 4,
    "uuidv7": 7,
    "uuid_generate_v1": 1,
    "uuid_generate_v1mc": 1,
    "uuid_generate_v4": 4,
    "uuid_generate_v7": 7,
}
SESSION_FUNCTIONS = {"lastval", "currval"}

#: The counter uses setval(), because nextval() would change the result of lastval().
_CREATE_FUNCTIONS = """
CREATE SEQUENCE {counter};
CREATE FUNCTION labkit_uuid(version int) RETURNS uuid LANGUAGE plpgsql AS $$
DECLARE
    n bigint := setval('{counter}', last_value + 1, false) FROM {counter};
    digits text := md5('labkit' || n);
BEGIN
    RETURN CASE version WHEN 7 THEN 'f' || lpad(to_hex(n), 11, '0') ELSE left(digits, 12) END
        || version || substr(digits, 14, 3) || '8' || right(digits, 15);
END $$;
CREATE FUNCTION labkit_sequence_values(names text[]) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
    known jsonb := jsonb_build_object();
    name text;
BEGIN
    FOREACH name IN ARRAY names || ''::text LOOP
        BEGIN
            known := known || jsonb_build_object(
                name, CASE name WHEN '' THEN lastval() ELSE currval(nullif(name, '')) END);
        EXCEPTION WHEN object_not_in_prerequisite_state THEN NULL;
        END;
    END LOOP;
    RETURN known;
END $$;
CREATE FUNCTION currval(known jsonb, wanted regclass) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    result bigint := value FROM jsonb_each_text(known)
        WHERE nullif(key, '')::regclass IS NOT DISTINCT FROM wanted;
BEGIN
    IF result IS NULL THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = coalesce('currval of sequence "'
            || wanted || '"', 'lastval') || ' is not yet defined in this session';
    END IF;
    RETURN result;
END $$;
CREATE FUNCTION lastval(known jsonb) RETURNS bigint RETURN {schema}.currval(known, NULL)
"""


def create_id_functions(schema: str) -> str:
    """Return SQL that creates the replacement functions in `schema`, which must be current."""
    # Each has the original name, which becomes the name of a result column. A dummy argument
    # distinguishes it from the built-in function.
    wrappers = [
        f"CREATE FUNCTION {name}(labkit bool) RETURNS uuid RETURN labkit_uuid({version})"
        for name, version in UUID_FUNCTIONS.items()
    ]
    counter = f"{schema}.{UUID_COUNTER}"
    return "; ".join([_CREATE_FUNCTIONS.format(schema=schema, counter=counter), *wrappers])


def with_uuids(statement: Statement, schema: str) -> str:
    """Return the SQL with its UUID functions redirected to the replacements in `schema`."""
    return statement.rewrite(
        (_call_start(statement, index), index + 3, f"{schema}.{name}(true)")
        for index, name in statement.calls.items()
        if name in UUID_FUNCTIONS and statement.starts_with("( )", at=index + 1)
    )


def with_sequence_values(statement: Statement, schema: str, values: Mapping[str, object]) -> str:
    """Return the SQL with lastval() and currval() answered from a session's recorded values."""
    known = literal(json.dumps(values, sort_keys=True))
    return statement.rewrite(
        (
            _call_start(statement, index),
            index + 2,
            f"{schema}.{name}({known}{', ' if name == 'currval' else ''}",
        )
        for index, name in statement.calls.items()
        if name in SESSION_FUNCTIONS
    )


def sequence_values_query(schema: str, sequences: Sequence[str]) -> str:
    """A query for a JSON object with each currval() that is defined, and lastval() under ""."""
    return f"SELECT {schema}.labkit_sequence_values(ARRAY[{', '.join(map(literal, sequences))}])"


def _call_start(statement: Statement, index: int) -> int:
    return index - 2 if statement.words[index - 1] == "." else index
