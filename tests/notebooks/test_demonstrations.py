"""Every timeline of the workbook follows its text, and survives a harmless edit."""

import ast
from collections.abc import Mapping
from contextlib import suppress

import pytest
from redis import RedisError

import labkit
from lockcourse.demonstration import demonstrate
from lockcourse.publish.browser.definitions import needed
from locklab import replay
from tests.notebooks.contents import NOTEBOOKS, sources
from tests.notebooks.test_execution import run_cell

DEMONSTRATIONS = [
    pytest.param(
        path,
        index,
        id=f"{path.stem}-{index}",
        marks=pytest.mark.needs("mariadb" if "mariadb" in source else "postgresql"),
    )
    for path in NOTEBOOKS
    for index, source in enumerate(sources(path, "code"))
    if "demonstrate(" in source
]


def reading_first(worker):
    if isinstance(worker, Mapping):
        return {name: reading_first(function) for name, function in worker.items()}

    def edited(me):
        with suppress(RedisError):  # Otherwise, an injected fault would end the worker here.
            me.redis.get("unrelated")
        return worker(me)

    return edited


def verdict(result):
    return result.headline.label


def test_no_timeline_depends_on_a_fixed_schedule():
    assert DEMONSTRATIONS
    assert not [code for path in NOTEBOOKS for code in sources(path, "code") if "timeline(" in code]


@pytest.mark.slow
@pytest.mark.parametrize(("path", "index"), DEMONSTRATIONS)
def test_an_extra_read_changes_no_verdict(path, index, monkeypatch, slow_machine):
    results = []

    def both(worker, schedule, **settings):
        if settings.get("should_fail") or "live_or_recorded" in code[index]:
            original = demonstrate(worker, schedule, **settings)
            assert not original.caption
            trace, expected = original.trace, verdict(original)
        else:  # nbval runs the search of the unedited code.
            program = {key: settings.get(key) for key in ("setup", "check", "workers")}
            trace, expected = replay(worker, schedule, **program), "No schedule fails"
        assert str(trace.schedule) == schedule.removesuffix(" ...")
        if "live_or_recorded" not in code[index]:
            assert settings.get("should_fail", False) == bool(trace.broken)
        edited = demonstrate(reading_first(worker), schedule, **settings)
        results.append((expected, edited))
        return edited

    monkeypatch.setattr(labkit, "demonstrate", both)
    monkeypatch.setattr(labkit, "live_or_recorded", lambda experiment, needs: experiment())
    code = sources(path, "code")
    program = "\n".join(ast.unparse(each.node) for each in needed(code[index], code[:index]))
    run_cell(program, f"<{path.name}, {index}>", {"__name__": "__main__"})
    ((expected, edited),) = results
    assert verdict(edited) == expected != "Undecided", edited
    assert "steps" in edited.caption
