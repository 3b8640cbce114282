"""The renderer and the loader of text.toml."""

import re

import pytest

from lockcourse.checklist.code.folders import LANGUAGES, PatternFileError, read
from lockcourse.checklist.code.rendering import render, select_blocks, sqlite_placeholders
from lockcourse.checklist.code.texts import load_text, parse_text
from tests.lockcourse.checklist.views import load_timeline

NESTED = "# if a\n1\n  # if b\n2\n  # endif\n# elif a b\n3\n# else\n4\n# endif\n"


@pytest.mark.parametrize("active, kept", [("a", "1"), ("ab", "12"), ("b", "3"), ("", "4")])
def test_only_the_first_matching_branch_is_kept(active, kept):
    assert select_blocks(NESTED, set(active), ["a", "b"], "file").split() == list(kept)


@pytest.mark.parametrize("source", ["# if mysq\n# endif", "# if mysql\n", "// else", "-- if\n"])
def test_malformed_directives_are_rejected(source):
    with pytest.raises(PatternFileError, match="code.py"):
        select_blocks(source, [], ["mysql"], "code.py")


@pytest.mark.parametrize("language", ["python", "php", "laravel"])
def test_constants_are_filled(language):
    code = render("redis_lock", language, constants={"TTL_SECONDS": 90.0})
    assert code.constants == {"TTL_SECONDS": 90, "WAIT_SECONDS": 10}
    assert "90.0" not in code.source


@pytest.mark.parametrize("constants", [{"TTL": 1}, {"TTL_SECONDS": "1"}, {"TTL_SECONDS": -1}])
def test_invalid_constants_are_rejected(constants):
    with pytest.raises(PatternFileError, match="TTL"):
        render("redis_lock", "php", constants=constants)


def test_an_unknown_database_does_not_get_the_else_branch():
    with pytest.raises(PatternFileError, match="no code for 'oracle'"):
        render("idempotent_consumer", "php", "oracle")


def test_a_helper_is_included_once():
    first = render("idempotent_consumer", "php", "mysql")
    second = render("idempotent_consumer", "php", "mysql", after=[first])
    assert (first.source + second.source).count("function transaction(") == 1


def test_texts_depend_on_the_facts():
    lock, update = load_text("redis_lock"), load_text("conditional_update")
    assert lock.loser_for({"loser": "requeue"}).variant == "requeue"
    assert lock.loser_for({}).variant == "wait"
    assert "40001" in str(update.notes_for({"database": "postgresql"}))
    assert "40001" not in str(update.notes_for({"database": "mysql"}) + update.notes_for({}))
    assert update.verify.command("php", "sqlite") is None


@pytest.mark.parametrize("edit", [("why =", "wy ="), ('["skip"]', '"skip"'), ("outside", "x")])
def test_malformed_texts_are_rejected(edit):
    with pytest.raises(PatternFileError, match="text.toml"):
        parse_text(read("redis_lock", "text.toml").replace(*edit), "text.toml")


@pytest.mark.parametrize("language", ["python", "php"])
def test_a_helper_is_included_only_where_the_variant_uses_it(language):
    first = render("rate_limiter", language, "mysql", "redis")
    assert "transaction" not in first.source
    second = render("rate_limiter", language, "mysql", "sql", after=[first])
    assert "rollback()" in second.source.lower()


def test_sqlite_placeholders_change_only_sql():
    sql = 'run(f"SELECT {é}, %s" " + %s")\n'
    other = 'log.error("Job %s failed", job)  # %s is the ID\n'
    assert sqlite_placeholders(sql + other) == sql.replace("%s", "?") + other


@pytest.mark.parametrize("variant", ["skip", "wait", "requeue"])
def test_fencing_timeline_shows_a_rejected_write(variant):
    steps = load_timeline("fenced_lease", "mysql", variant)["after"]["steps"]
    assert ["A", "sql", "ROLLBACK"] in [step[:3] for step in steps]


@pytest.mark.parametrize("database", ["mysql", "postgresql"])
def test_the_timeline_of_a_locked_model_shows_its_row_lock(database):
    steps = load_timeline("conditional_update", database, "locked_model")["after"]["steps"]
    assert any(kind == "wait" and text.endswith("FOR UPDATE") for _, kind, text, _ in steps)


def test_doctrine_counts_as_a_database_and_a_redis_lock_does_not():
    assert render("pessimistic_locking", "symfony", "mysql").uses_database
    assert not render("redis_lock", "symfony").uses_database


@pytest.mark.parametrize("language", LANGUAGES)
def test_a_separate_part_has_the_helpers_that_only_it_needs(language):
    pattern = "conditional_update/wallet_debit"
    plain, code = (render(pattern, language, "mysql", variant) for variant in ("", "reversal"))
    assert (code.source, plain.addition) == (plain.source, "")
    assert re.search("reverse_?debit", code.addition, re.I)
    assert not re.search("reverse_?debit|ROLLBACK TO", code.source, re.I)
    imports = re.findall(r"(?m)^(?:use|from|import) .*", code.source + code.addition)
    assert len(imports) == len(set(imports))
