"""The code that the website shows for a worker is the code that runs."""

import ast
import html
import inspect
import re
import sys
from collections.abc import Mapping

import pytest

from lockcourse import bugs
from lockcourse.publish.site.case_export import changes
from lockcourse.publish.site.graph import export_case
from lockcourse.publish.site.listing import Listing, highlight
from lockcourse.publish.site.specialize import specialize
from locklab.engine.replay import replay


def specialized(body, **captured):
    source = "def f(x):\n" + "".join(f"    {line}\n" for line in body.split("\n"))
    spellings = {name: repr(value) for name, value in captured.items()}
    lines = specialize(source, ast.parse(source).body[0], captured, spellings)
    return "\n".join(text[4:] for _, text in lines[1:])


@pytest.mark.parametrize(
    ("body", "flag", "expected"),
    [
        ("if flag:\n    a()\nelse:\n    b()  # why", False, "b()  # why"),
        ("if flag:\n    if not flag:\n        a()\n    else:\n        b()\nc()", True, "b()\nc()"),
        ("if flag:\n    return a()\nreturn b()", True, "return a()"),
        ("if flag:\n    a()\nelif x:\n    b()", False, "if x:\n    b()"),
        (
            "if x:\n    a()\nelif flag:\n    b()\nelse:\n    c()",
            True,
            "if x:\n    a()\nelse:\n    b()",
        ),
        ("if x:\n    a()\nelif flag:\n    b()", False, "if x:\n    a()"),
        ("with x:\n    if flag:\n        a()", False, "with x:\n    pass"),
        ("return (x + 1) * 2 if flag else 'é'", True, "return (x + 1) * 2"),
        ("return flag and a()", True, "return a()"),
        ("if a() and flag:\n    b()", True, "if a():\n    b()"),
        ("if a() and flag:\n    b()", False, "if a() and False:\n    b()"),
        ("return x or flag", False, "return x or False"),
        ("return lambda flag: flag", True, "return lambda flag: flag"),
        ("if flag:\n    a()", [], "if flag:\n    a()"),
    ],
)
def test_constants_are_folded_without_changing_the_meaning(body, flag, expected):
    assert specialized(body, flag=flag) == expected


def test_highlighting_keeps_the_text_and_escapes_it():
    lines = ['if x < "<b>#":  # a & b', 'SQL = """', "if", '"""']
    markup = highlight(lines)
    assert [html.unescape(re.sub("<.*?>", "", line)) for line in markup] == lines
    assert markup[2] == '<span class="ll-string">if</span>'


def imported_names():
    """What listings leave out: the modules, classes and library functions that cases import."""
    modules = [
        module for name, module in sys.modules.items() if name.startswith("lockcourse.bugs.")
    ]
    return {
        name: value
        for module in modules
        for name, value in vars(module).items()
        if not name.startswith("__")
        and not isinstance(value, str | int | float)
        and not (inspect.isfunction(value) and value.__module__.startswith("lockcourse.bugs."))
    }


def as_listed(worker):
    """The worker that results from executing its listing."""
    code = "\n".join(Listing(worker).lines)
    names = [getattr(node, "name", None) or node.targets[0].id for node in ast.parse(code).body]
    assert len(names) == len(set(names)), "a name has two meanings"
    namespace = imported_names()
    # Constants come last in a listing, but default arguments need them first.
    statements = sorted(ast.parse(code).body, key=lambda node: isinstance(node, ast.FunctionDef))
    exec(
        "\n".join(["from __future__ import annotations", *map(ast.unparse, statements)]), namespace
    )
    return namespace[names[0]]


def steps_of(case, workers, schedule):
    trace = replay(workers, schedule, setup=case.setup, check=case.check, partial=True)
    return [(step.command, step.reply, step.notes) for step in trace.steps], trace.broken


def with_servers(case):
    kinds = {"postgres": "postgresql", "mariadb": "mariadb"}
    server = kinds.get(getattr(case.setup, "__module__", "").rpartition(".")[2])
    marks = [pytest.mark.needs(server)] if server else []
    return pytest.param(case, id=case.name, marks=marks)


@pytest.mark.slow
def test_every_fix_differs_visibly_from_its_bug():
    for case in bugs.every():
        assert {"+", "−"} & {sign for sign, _ in changes(case)}, case.name


@pytest.mark.slow
@pytest.mark.parametrize("version", ["buggy", "fixed"])
@pytest.mark.parametrize("case", [with_servers(case) for case in bugs.every()])
def test_the_listed_code_runs_like_the_case_and_every_worker_has_a_current_line(case, version):
    worker = getattr(case, version)
    graph = export_case(case, worker, states_max=0).graph()  # only the counterexample
    assert all(markers or result for markers, _, result, _ in graph["places"])
    steps = (option for node in graph["nodes"] for option in node[2] if len(option) > 2)
    schedule = " ".join(graph["moves"][option[0]][0] for option in steps)
    assert schedule == case.counterexample or version == "fixed"
    workers = worker if isinstance(worker, Mapping) else dict.fromkeys(case.workers, worker)
    listed = {name: as_listed(function) for name, function in workers.items()}
    assert steps_of(case, listed, schedule) == steps_of(case, workers, schedule)
