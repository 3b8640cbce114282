"""Render the website's bug catalogue, bug class pages, quiz and 404 page as HTML."""

from __future__ import annotations

import re
from collections.abc import Mapping
from urllib.parse import quote

from lockcourse import bugs as faults
from lockcourse.bugs.case import Case
from lockcourse.bugs.snippets import OPENING, Snippet
from lockcourse.bugs.symptoms import SYMPTOMS, SYNONYMS
from lockcourse.site.chapters import notebook_for
from lockcourse.site.frame import (
    chapter_url,
    json_script,
    page,
    read_asset,
    script,
    timeline_constants,
)
from lockcourse.site.graph import Graph
from lockcourse.site.quiz import explanation, numbered_code
from locklab.drawing import svg
from locklab.drawing.svg import escape
from locklab.drawing.timeline import timeline
from locklab.engine.invariants.checks import Checks
from locklab.engine.replay import replay


def catalogue(book: bool = False) -> str:
    """Render the list of all cases, grouped by bug class and searchable by symptom."""
    classes = "".join(
        f'<section><h2 id="{fault}"><a href="cases/{fault}.html">{fault}: {escape(title)}</a></h2>'
        f"<ul>{''.join(map(_entry, faults.of(fault)))}</ul></section>"
        for fault, (title, *_) in faults.FAULTS.items()
    )
    content = read_asset("search.html") + f'<div id="classes">{classes}</div>'
    return page(
        "Fifty ways to break a lock",
        f"<h1>Fifty ways to break a lock</h1>{content}",
        here="faults.html",
        book=book,
        about="Paid twice, sold twice, stuck forever: find the bug by its symptom.",
        scripts=json_script("synonyms", SYNONYMS) + script(read_asset("search.js")),
    )


def bug_class(
    fault: str, graphs: Mapping[str, Graph], repository: str = "", book: bool = False
) -> str:
    """Render the page of a bug class, with a stepper for the cases in `graphs`."""
    title, cases = faults.FAULTS[fault][0], faults.of(fault)
    links = "".join(
        f'<a href="#{case.name}">{escape(case.title)}</a>' for case in cases if case.name in graphs
    )
    stepper = read_asset("stepper.html") if graphs else ""
    content = (
        f'<p class="kind"><a href="../faults.html#{fault}">{fault}: {escape(title)}</a></p>'
        f" {' '.join(_heading(case, graphs) for case in cases)} {stepper} "
        f"<h2>Details</h2> {' '.join(_details(case, graphs) for case in cases)} "
        f'<p><a class="main" href="../decide.html">What to build instead</a></p>'
        f"<p>{_chapter_link(fault, repository, book)}</p>"
        f'<nav class="cases" aria-label="Cases">{links}</nav>'
    )
    scripts = stepper_scripts(graphs) if graphs else ""
    about = " ".join(_description(case).replace("`", "") for case in cases)
    return page(f"{fault}: {title}", content, about=about, root="..", scripts=scripts, book=book)


def stepper_scripts(graphs: Mapping[str, Graph]) -> str:
    """Return the data and the code that stepper.html needs."""
    return (
        timeline_constants()
        + json_script("graphs", graphs)
        + script(svg.read_asset("timeline.js"), read_asset("stepper.js"))
    )


def quiz(book: bool = False) -> str:
    """The opening round of the code review quiz, with an explanation after each answer."""
    questions = "".join(_question(number, snippet) for number, snippet in enumerate(OPENING, 1))
    title = "Would you merge it?"
    about = (
        "Review six pull requests. Does each meet its requirement when requests run "
        "concurrently, arrive twice, stall or crash? A rejection counts only if you also find "
        "the faulty line."
    )
    content = f'<h1>{title}</h1><p>{about}</p>{questions}<p id="score" role="status"></p>'
    return page(
        title,
        content,
        here="quiz.html",
        book=book,
        scripts=script(read_asset("quiz.js")),
        about=about,
    )


def preview(case: Case) -> tuple[str, str]:
    """Return the text and the SVG image for a case's link preview."""
    trace = replay(
        case.buggy,
        case.counterexample,
        workers=None if isinstance(case.buggy, Mapping) else case.workers,
        setup=case.setup,
        check=case.check,
        partial=True,
    )
    return _description(case).replace("`", ""), timeline(trace).svg


def not_found(site: str, book: bool = False) -> str:
    """Render the 404 page. It can be served at any path, so links use the absolute URL `site`."""
    content = (
        "<h1>Page not found</h1><p>Check that the URL is complete.</p>"
        f'<p><a class="main" href="{escape(site)}/faults.html">Search the bug catalogue</a></p>'
    )
    return page("Page not found", content, about="", root=escape(site), book=book)


def address(case: Case) -> str:
    """Return the URL of a case's shortest counterexample, relative to the site's root."""
    return f"cases/{case.fault}.html#{case.name}:{quote(case.counterexample.replace(' ', ''))}"


def _entry(case: Case) -> str:
    """Render a catalogue entry. search.js builds its index from this markup."""
    symptoms = " · ".join(SYMPTOMS[case.name])
    count = f"{case.violation_counts[0]:,} of {case.violation_counts[1]:,}"
    return (
        f'<li data-case="{escape(case.name)}">'
        f'<a href="{escape(address(case))}">{escape(case.title)}</a>'
        f"<p>{_description_html(case)}</p>"
        f'<p class="more">Symptoms: <span>{escape(symptoms)}</span></p>'
        f"<small>{count} schedules fail, such as "
        f"<code>{escape(case.counterexample)}</code></small></li>"
    )


def _heading(case: Case, graphs: Mapping[str, Graph]) -> str:
    """Render a case's title as the page heading, followed by its description."""
    attribute = _case_attribute(case, graphs)
    return (
        f'<h1 class="what"{attribute}>{escape(case.title)}</h1>'
        f'<p class="cause"{attribute}>{_description_html(case)}</p>'
    )


def _details(case: Case, graphs: Mapping[str, Graph]) -> str:
    """Render a case's invariant, and the schedule counts for its buggy and fixed workers."""
    invariant = "; ".join(Checks(case.check).names).replace("_", " ")
    failing, covered = (
        f"{count:,} of {total:,}" for count, total in (case.violation_counts, case.coverage_counts)
    )
    note = ""
    if case.name not in graphs:
        note = "This case has no stepper, because the site was built without its database server."
    return (
        f"<p{_case_attribute(case, graphs)}><b>{escape(case.title)}</b>. "
        f"Invariant: {escape(invariant)}. {failing} schedules violate it; the shortest is "
        f"<code>{escape(case.counterexample)}</code>. With the fix, it holds in every schedule, "
        f"including the {covered} that exercise the fix. To check both versions yourself, run "
        f"<code>locklab case {escape(case.name)}</code>. {note}</p>"
    )


def _case_attribute(case: Case, graphs: Mapping[str, Graph]) -> str:
    """Mark an element so that stepper.js shows it only while this case is selected."""
    return f' data-case="{escape(case.name)}"' if case.name in graphs else ""


def _description_html(case: Case) -> str:
    """Render a case's description, converting backticks to code elements."""
    return re.sub("`(.+?)`", r"<code>\1</code>", escape(_description(case)))


def _description(case: Case) -> str:
    return f"{case.text[0].upper()}{case.text[1:]}."


def _chapter_link(fault: str, repository: str, book: bool) -> str:
    name = notebook_for(fault)
    if not name:
        return "The course does not cover this bug."
    address = chapter_url(name, repository, book, root="..")
    notebook = f'<a href="{escape(address)}">{name}</a>' if address else f"<code>{name}</code>"
    return f"Related chapter: {notebook}."


def _question(number: int, snippet: Snippet) -> str:
    result = explanation(snippet)
    if not snippet.safe:
        result += f' <a href="{escape(address(snippet.case))}">Step through a similar example</a>.'
    lines = "".join(
        f'<button type="button" value="{line}">Line {line}</button>' for line in snippet.statements
    )
    right = "yes" if snippet.safe else " ".join(map(str, snippet.faulty_lines))
    return (
        f'<section data-right="{right}" aria-labelledby="q{number}">'
        f'<h2 id="q{number}">{number}. {escape(snippet.title)} ({snippet.language})</h2>'
        f"<p>{escape(snippet.requirement)}</p><pre>{numbered_code(snippet)}</pre>"
        f'<div class="row"><button type="button" value="yes">Merge it</button>'
        f'<button type="button" value="no">Do not merge it</button></div>'
        f'<div class="row lines" role="group" aria-labelledby="lines{number}" hidden>'
        f'<span id="lines{number}">Which line is faulty?</span>{lines}</div>'
        f'<div role="status"><p class="answer" hidden><b class="mark"></b> {result}</p></div>'
        f"</section>"
    )
