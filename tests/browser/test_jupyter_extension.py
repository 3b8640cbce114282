"""Shift+Enter, reopening and the manual's links, on a laptop's screen."""

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output
from playwright.sync_api import expect

from lockcourse.workbook import challenge
from lockcourse.workbook.files import RECORD
from lockcourse.workbook.regenerate import METADATA
from lockcourse.workbook.spoilers import END, fold_answers
from locklab.engine.model.writing import write_atomically
from tests.browser.conftest import CELLS, CLOSE_ALL, OPEN, READY, RUN_ALL, SECONDS, TOKEN
from tests.browser.helpers import STEPPER, win_the_voucher
from tests.notebooks.rules import WIDGET_VIEW
from tests.project.source import ROOT

pytestmark = pytest.mark.browser

PANEL = "jupyterapp.shell.currentWidget"
LAPTOP = {"width": 1366, "height": 768}
NOTE = "To continue, choose Run > Run All Cells."
FOLDED = {"jupyter": {"source_hidden": True}}
PROSE = "A paragraph.\n\n" * 40
CHART = """
from matplotlib.figure import Figure
from labkit.charts import Chart

print("An earlier output")
Chart(Figure(), "18 lost locks")
"""
SLOW_REQUESTS = """() => {
    const {send} = WebSocket.prototype;
    WebSocket.prototype.send = function (message) {
        send.call(this, message);
        const end = performance.now() + 300;
        while (performance.now() < end);
    };
    window.restoreSpeed = () => { WebSocket.prototype.send = send; };
}"""
TIMELINE = """
def count(me):
    for _ in range(5):
        me.redis.incr("count")

labkit.timeline(labkit.replay(count, "A B " * 5))
"""


@pytest.fixture(
    params=[
        pytest.param("lab_server", marks=pytest.mark.stack("lab_server", preferred=True)),
        pytest.param("notebook_server", marks=pytest.mark.stack("notebook_server")),
    ]
)
def program(request):
    return request.param


@pytest.fixture
def server(request, program):
    server = request.getfixturevalue(program)
    yield server
    server.end_kernels()


@pytest.fixture(scope="module")
def context(browser):
    with browser.new_context(viewport=LAPTOP) as context:
        context.set_default_timeout(1000 * SECONDS)
        yield context


@pytest.fixture
def page(context, server):
    """JupyterLab takes seconds to load, so its tab stays open for the next test."""
    page = context.pages[0] if context.pages else context.new_page()
    if not page.url.startswith(server.address):
        page.goto("about:blank")
    yield page
    for other in context.pages[1:]:
        other.close()
    page.unroute_all()
    if is_lab(page):
        page.evaluate(CLOSE_ALL)
        page.set_viewport_size(LAPTOP)
    else:
        page.close()


def is_lab(page):
    return "/lab/" in page.url


def reopen(page):
    if is_lab(page):
        path = page.evaluate(f"{PANEL}.context.path")
        page.evaluate(CLOSE_ALL)
        page.evaluate(OPEN, path)
    else:
        page.reload()


@pytest.fixture
def clone(server, tmp_path):
    for name in ("docs", "notebooks", "my-notebooks"):
        (server.root / tmp_path.name / name).mkdir(parents=True)
    return server.root / tmp_path.name


@pytest.fixture
def open_chapter(page, server, program, clone):
    def open_with(*cells):
        for folder in ("notebooks", "my-notebooks"):
            content = new_notebook(cells=list(cells), metadata=METADATA)
            nbformat.write(content, clone / folder / "01.ipynb")
        path = f"{clone.name}/my-notebooks/01.ipynb"
        if is_lab(page):
            page.evaluate(OPEN, path)
        else:
            view = f"lab/workspaces/{clone.name}/tree" if program == "lab_server" else "notebooks"
            page.goto(f"{server.address}/{view}/{path}?token={TOKEN}")
        page.wait_for_function(READY)

    return open_with


def saved_widget():
    """A cell as an earlier release saved it."""
    data = {WIDGET_VIEW: {"model_id": "gone"}, "text/html": "<p>Run this cell to vote.</p>"}
    return new_code_cell("import labkit", outputs=[new_output("display_data", data)])


def test_shift_enter_shows_each_output_and_moves_on_after_a_win(page, open_chapter):
    verdict = "display('top'); print('line\\n' * 80)"
    prose = [new_markdown_cell("A paragraph.\n\n" * 15), new_markdown_cell(PROSE)]
    challenge = new_code_cell(STEPPER, metadata=FOLDED)
    open_chapter(prose[0], challenge, new_code_cell(verdict), prose[1])
    page.get_by_role("paragraph").first.click()
    for _ in range(2):
        page.keyboard.press("Shift+Enter")
    expect(page.locator(".ll-stepper")).to_be_in_viewport(ratio=0.99)

    for step in ("A: GET", "B: GET", "B: SET", "A: SET"):
        page.get_by_role("button", name=step).click()
    won = page.get_by_text("That took 4 steps")
    won.wait_for()
    page.keyboard.press("Shift+Enter")
    expect(page.locator(".jp-Cell:focus")).to_contain_text("display")
    expect(won).to_be_attached()

    page.keyboard.press("Shift+Enter")
    page.locator(".jp-OutputArea").get_by_text("line line").wait_for()
    expect(page.locator(".jp-OutputArea").get_by_text("'top'")).to_be_in_viewport()


def test_shift_enter_shows_the_text_below_a_tall_output_before_moving_on(page, open_chapter):
    tall = new_code_cell("import labkit\nprint('line\\n' * 80)")
    texts = ("The conclusion.", PROSE)
    open_chapter(new_markdown_cell("The start."), tall, *map(new_markdown_cell, texts))
    paragraphs = page.get_by_role("paragraph")
    paragraphs.first.click()
    for _ in range(2):
        page.keyboard.press("Shift+Enter")
    page.locator(".jp-OutputArea").get_by_text("line line").wait_for()
    conclusion = paragraphs.filter(has_text="The conclusion.")
    expect(conclusion).not_to_be_in_viewport()

    page.keyboard.press("Shift+Enter")
    expect(conclusion).to_be_in_viewport()
    expect(page.locator(".jp-Cell:focus")).to_contain_text("The conclusion.")


def test_keys_in_a_widget_save_and_move_on_but_do_not_edit(page, open_chapter, clone, program):
    sources = [STEPPER, "labkit.checklist()", "'The end'"]
    open_chapter(*map(new_code_cell, sources))
    page.evaluate(RUN_ALL)
    page.wait_for_function(f"({CELLS})().every(cell => cell.count)")
    for part in (page.get_by_role("button", name="Hint"), page.locator(".ll-goal")):
        part.click()
        page.keyboard.press("b")
    for field in page.get_by_label("Schedule", exact=True), page.get_by_label("Describe what"):
        field.click()
        with page.expect_response(
            lambda reply: reply.request.method == "PUT" and ".ipynb" in reply.url
        ):
            page.keyboard.press("Control+s")
    saved = nbformat.read(clone / "my-notebooks" / "01.ipynb", 4)
    assert [cell.source for cell in saved.cells] == sources
    page.keyboard.press("Shift+Enter")
    expect(page.locator(".jp-Cell:focus")).to_contain_text("The end")
    page.keyboard.press("b")
    expect(page.locator(".jp-Cell")).to_have_count(4)
    check_that_the_steppers_code_has_its_own_row_in_a_narrow_window(page)
    if program == "lab_server":  # Jupyter Notebook opens each file in a tab of its own.
        check_that_the_checklists_chapter_opens_in_this_window(page, clone)


def check_that_the_steppers_code_has_its_own_row_in_a_narrow_window(page):
    panes = page.locator(".ll-panes")
    panes.evaluate("node => node.style.width = '480px'")  # as in 900 px, beside the file browser
    assert panes.locator(".ll-source").bounding_box()["width"] == 480


def check_that_the_checklists_chapter_opens_in_this_window(page, clone):
    chapter = clone / "my-notebooks" / "05-let-the-database-decide.ipynb"
    nbformat.write(new_notebook(), chapter)
    for name in "Browse all", "Conditional update":
        page.get_by_role("button", name=name).first.press("Enter")
    page.get_by_role("link", name="Chapter 05 of the workbook").press("Enter")
    expect(page.get_by_role("tab", name=chapter.name)).to_be_visible()
    assert page.context.pages == [page]


def test_a_reset_shows_in_the_open_notebook_but_keeps_unsaved_edits(page, open_chapter, clone):
    open_chapter(new_code_cell("import labkit"))
    file = clone / "my-notebooks" / "01.ipynb"
    fresh = file.read_text()
    editor, notices = page.locator(".jp-Cell .cm-content"), page.get_by_role("alert")

    def source(name):
        return nbformat.read(file.with_name(name), 4).cells[0].source

    file.with_name("01.old-1.ipynb").write_text(fresh)
    editor.fill("unsaved  # labkit")
    run_from_the_menu(page)
    expect(notices.get_by_text("NameError")).to_be_visible()
    page.route("**/01.old-*", lambda route: route.fulfill(status=500))
    write_atomically(file, fresh)
    expect(notices.get_by_text("a backup failed")).to_be_visible()
    expect(editor).to_contain_text("unsaved")

    page.unroute("**/01.old-*")
    expect(notices.get_by_text("Your unsaved version is now 01.old-2.ipynb")).to_be_visible()
    expect(editor).to_have_text("import labkit")
    expect(notices).to_have_count(1)
    assert source("01.old-1.ipynb") == "import labkit"
    assert source("01.old-2.ipynb") == "unsaved  # labkit"

    editor.fill("saved too late")
    write_atomically(file, fresh.replace("import labkit", "fresh"))
    page.evaluate(f"{PANEL}.context.save()")
    assert (source("01.ipynb"), source("01.old-3.ipynb")) == ("fresh", "saved too late")

    write_atomically(file, fresh)
    expect(editor).to_have_text("import labkit")
    page.evaluate(f"{PANEL}.model.setMetadata('opened', true)")  # as a kernel does when it starts
    write_atomically(file, fresh + "\n")
    page.wait_for_function(f"!{PANEL}.model.dirty")
    assert not file.with_name("01.old-4.ipynb").exists()


def test_a_restart_shows_a_widgets_fallback_and_keeps_the_win_and_the_language(
    page, open_chapter, clone
):
    (clone / "my-notebooks" / RECORD).touch()
    hour = nbformat.read(ROOT / "notebooks" / "one-hour.ipynb", 4)
    ids = ("setup", "no-lock", "naive-lock", "challenge-naive")
    source = "\n".join(cell.source for cell in hour.cells if cell.id in ids)
    open_chapter(saved_widget(), new_code_cell(source, metadata=FOLDED))
    page.get_by_text("Run the notebook to vote.").wait_for()
    page.evaluate(RUN_ALL)
    page.get_by_role("button", name="Show PHP").wait_for()
    page.wait_for_function(READY)
    expect(page.get_by_text(NOTE)).to_have_count(0)
    page.evaluate(f"{PANEL}.context.save()")
    reopen(page)  # The kernel still has the widget.
    page.get_by_role("button", name="Show PHP").click()
    expect(page.get_by_role("button", name="Show Python")).to_be_visible()
    page.get_by_label("Schedule", exact=True).fill("A B " * 5)
    page.keyboard.press("Enter")
    page.get_by_text("That took 10 steps").wait_for()

    page.evaluate(f"{PANEL}.sessionContext.restartKernel()")
    expect(page.get_by_text(NOTE)).to_contain_text("Solved before")
    expect(page.get_by_text("Error displaying widget")).to_have_count(0)
    assert page.evaluate(f"{PANEL}.model.cells.get(1).trusted")
    page.wait_for_function(READY)
    page.evaluate(RUN_ALL)
    expect(page.get_by_role("button", name="Show Python")).to_be_visible()


@pytest.mark.parametrize("program", ["lab_server"])  # Jupyter Notebook edits it in another tab
def test_running_a_cell_saves_the_open_php_file(page, open_chapter, clone):
    file = clone / "my-notebooks" / "php" / "01.php"
    file.parent.mkdir()
    file.write_text("saved")
    open_chapter(new_code_cell("print('Graded', open('php/01.php').read())  # labkit"))
    page.evaluate(OPEN, f"{clone.name}/my-notebooks/php/01.php")
    editor = page.locator(".jp-FileEditor .cm-content")
    expect(editor).to_have_text("saved")
    editor.fill("edited")
    page.get_by_role("tab", name="01.ipynb").click()
    page.locator(".jp-Cell .cm-content").press("Shift+Enter")
    expect(page.locator(".jp-OutputArea-output")).to_have_text("Graded edited")


def run_from_the_menu(page, label="Run All Cells"):
    page.get_by_role("menuitem", name="Run", exact=True).click()
    page.get_by_role("menu").get_by_text(label).first.click()
    if label.startswith("Restart"):
        page.get_by_role("button", name="Confirm Kernel Restart").click()


def long_chapter(last="print('The last output')"):
    """The reader's place is between outputs that will be taller than the window."""
    tall = "import labkit\nprint('line\\n' * 80)"
    texts = PROSE, "The reader's place.", PROSE
    return [new_code_cell(tall), *map(new_markdown_cell, texts), *map(new_code_cell, (tall, last))]


def test_run_all_keeps_the_readers_place_and_announces_a_failure(page, open_chapter):
    cells = long_chapter("1 / 0")
    cells[1].id = "before-the-place"
    open_chapter(*cells)
    place = page.get_by_role("paragraph").filter(has_text="The reader's place.")
    place.click()
    place.evaluate("node => node.scrollIntoView({block: 'center'})")
    top = place.bounding_box()["y"]
    run_from_the_menu(page, "Restart Kernel and Run All Cells")
    page.get_by_role("alert").get_by_text("A cell failed with ZeroDivisionError.").wait_for()
    page.wait_for_function(
        f"node => Math.abs(node.getBoundingClientRect().y - {top}) < 3", arg=place.element_handle()
    )
    expect(page.locator(".jp-Cell.jp-mod-active")).to_contain_text("The reader's place.")

    page.get_by_role("button", name="Show the cell").press("Enter")
    expect(page.get_by_text("division by zero")).to_be_in_viewport()
    check_that_an_error_stops_cells_that_reach_the_kernel_late(page)

    page.keyboard.press("Shift")  # Any key ends the hold of Run All.
    page.wait_for_function(
        f"""() => {{
        {PANEL}.content.widgets[1].node.scrollIntoView();  // again, while the heights settle
        return Object.values(localStorage).includes('before-the-place');
    }}""",
        polling=200,
    )
    reopen(page)
    expect(page.locator(".jp-Cell.jp-mod-active")).to_contain_text("A paragraph.")
    expect(page.locator(".jp-Cell.jp-mod-active")).to_be_in_viewport()


def check_that_an_error_stops_cells_that_reach_the_kernel_late(page):
    """On a busy machine, the kernel fails on one cell before the browser has sent the next."""
    page.evaluate(SLOW_REQUESTS)
    page.evaluate(f"{PANEL}.model.cells.get(0).sharedModel.setSource('labkit labkit')")
    run_from_the_menu(page)
    notices = page.get_by_role("alert")
    expect(notices).to_contain_text(["SyntaxError, so the cells below it did not run"])
    page.evaluate("restoreSpeed()")
    assert [bool(cell["count"]) for cell in page.evaluate(CELLS)] == [True, False, False]
    expect(page.get_by_text("[*]")).to_have_count(0)
    expect(page.locator(".jp-Notebook-ExecutionIndicator")).to_have_attribute("data-status", "idle")


def test_run_all_holds_a_growing_output_and_withdraws_its_notice(page, open_chapter):
    short = new_output("stream", text="line\n" * 8)
    growing = new_code_cell("print('line\\n' * 80)  # labkit", outputs=[short])
    prose = [new_markdown_cell(PROSE) for _ in range(2)]
    open_chapter(prose[0], growing, prose[1], new_code_cell("oops"), new_code_cell("oops = 1"))
    output = page.locator(".jp-OutputArea").first
    page.evaluate(f"{PANEL}.content.scrollToItem(1)")
    expect(output).to_be_in_viewport()
    output.evaluate("node => node.scrollIntoView()")
    top = output.bounding_box()["y"]
    run_from_the_menu(page)
    notice = page.get_by_role("alert").get_by_text("NameError, so the cells below it did not run")
    expect(notice).to_be_visible()
    page.wait_for_function(
        f"node => Math.abs(node.getBoundingClientRect().y - {top}) < 3", arg=output.element_handle()
    )
    page.evaluate(f"{PANEL}.model.cells.get(3).sharedModel.setSource('0')")
    run_from_the_menu(page)
    expect(notice).to_have_count(0)


def test_run_all_stays_at_the_top_until_the_reader_scrolls(page, open_chapter):
    open_chapter(*long_chapter())
    run_from_the_menu(page)
    page.wait_for_function(f"({CELLS})().every(cell => cell.count)")
    first = page.locator(".jp-InputArea").first
    expect(first).to_be_in_viewport()
    first.hover()
    page.mouse.wheel(0, 2000)
    expect(first).not_to_be_in_viewport()
    expect(page.get_by_text("A cell failed")).to_have_count(0)


def test_shift_enter_shows_tall_code_before_running_it(page, open_chapter):
    code = new_code_cell("# labkit\n" * 20 + "middle = 6\n" + "#\n" * 12 + "print('It is', 6 * 7)")
    open_chapter(new_markdown_cell("A paragraph.\n\n" * 12), code, new_markdown_cell(PROSE))
    page.get_by_role("paragraph").first.click()
    page.keyboard.press("Shift+Enter")
    expect(page.locator(".jp-CodeCell")).to_be_focused()
    page.keyboard.press("Shift+Enter")
    expect(page.get_by_text("middle = 6")).to_be_in_viewport()
    expect(page.locator(".jp-CodeCell")).to_be_focused()
    page.keyboard.press("Shift+Enter")
    expect(page.get_by_text("It is 42")).to_be_in_viewport()


def test_the_lease_picture_follows_a_held_slider_and_stays_in_view(page, open_chapter):
    hour = nbformat.read(ROOT / "notebooks" / "one-hour.ipynb", 4)
    source = "\n".join(cell.source for cell in hour.cells if cell.id in ("setup", "sliders"))
    code = new_code_cell(source, metadata=FOLDED)
    open_chapter(new_markdown_cell("A paragraph.\n\n" * 9), code, new_markdown_cell(PROSE))
    page.get_by_role("paragraph").first.click()
    for _ in range(2):
        page.keyboard.press("Shift+Enter")
    picture = page.locator(".ll-lease svg[role=img]")
    expect(picture).to_be_in_viewport(ratio=0.99)
    before = picture.text_content()
    handle = page.get_by_role("slider").first
    handle.hover()
    page.mouse.down()
    box = handle.bounding_box()
    page.mouse.move(box["x"] + 200, box["y"], steps=5)
    expect(picture).not_to_have_text(before)
    page.mouse.up()

    page.get_by_role("slider").nth(3).press("End")
    page.locator("p", has_text="4 workers each added").wait_for()
    expect(page.locator(".ll-lease")).to_be_in_viewport(ratio=0.98)


def test_an_answered_prediction_unfolds_its_conclusion_and_its_described_pictures(
    page, open_chapter
):
    cells = [
        new_code_cell('import labkit\nlabkit.predict("What is left?", [40, 70], answer=70)'),
        new_code_cell(TIMELINE),
        new_code_cell(CHART),
        new_markdown_cell(f"The walk-through.\n\n{END}\n\nSo 70 is left.\n\n## Next"),
        new_markdown_cell("The definition."),
    ]
    open_chapter(*nbformat.from_dict(fold_answers(cells)))
    page.evaluate(RUN_ALL)
    page.wait_for_function(f"({CELLS})().every(cell => cell.count)")
    paragraphs = page.get_by_role("paragraph")
    expect(paragraphs.filter(has_text="The definition.")).to_be_visible()
    conclusion = paragraphs.filter(has_text="So 70 is left.")
    page.get_by_role("radio", name="70").check()
    assert not conclusion.is_visible()

    page.set_viewport_size(LAPTOP | {"height": 2000})
    button = page.get_by_role("button", name="Check my answer")
    expect(button).to_be_enabled()  # The kernel enables it, and press() does not wait for that.
    button.press("Enter")
    expect(conclusion).to_be_visible()
    expect(page.get_by_role("img", name="18 lost locks")).to_be_visible()
    output = page.locator(".jp-RenderedSVG").first
    expect(output.get_by_role("img", name="A runs INCRBY count")).to_be_visible()
    assert output.evaluate("node => node.scrollWidth <= node.clientWidth")


def test_the_php_scripts_of_chapter_09_are_highlighted_as_php(page, open_chapter):
    chapter = nbformat.read(ROOT / "notebooks" / "09-test-and-watch.ipynb", 4)
    scripts = [cell.source for cell in chapter.cells if 'r"""<?php' in cell.source]
    open_chapter(*map(new_code_cell, [*scripts, "import labkit"]))
    page.set_viewport_size({"width": 1366, "height": 1400})
    page.evaluate(f"{PANEL}.sessionContext.restartKernel()")
    page.wait_for_function(READY)
    keywords = page.locator(".cm-line span").get_by_text("new", exact=True)
    expect(keywords).to_have_count(3, timeout=20_000)


def test_shift_enter_leaves_an_answer_folded_but_runs_it(page, open_chapter):
    cells = [
        new_markdown_cell("The start."),
        new_code_cell("import labkit  # labkit.predict()"),
        new_code_cell("print('It is', 7 * 10)"),
        new_markdown_cell(f"The walk-through.\n\n{END}"),
        new_markdown_cell("The definition."),
    ]
    open_chapter(*nbformat.from_dict(fold_answers(cells)))
    active, answer = page.locator(".jp-Cell.jp-mod-active"), page.get_by_text("It is 70")
    page.get_by_role("paragraph").first.click()
    for text in ("labkit.predict", "Show the answer", "The definition."):
        page.keyboard.press("Shift+Enter")
        expect(active).to_contain_text(text)
    page.wait_for_function(f"({CELLS})().every(cell => cell.count)")
    expect(answer).to_be_hidden()

    page.keyboard.press("ArrowUp")
    expect(active).to_contain_text("Show the answer")
    page.keyboard.press("ArrowRight")
    expect(answer).to_be_visible()
    page.keyboard.press("Shift+Enter")
    expect(active).to_contain_text("7 * 10")


@pytest.mark.parametrize("program", ["lab_server"])  # Jupyter Notebook links to the raw file
def test_links_lead_to_the_heading_and_back_to_the_readers_copy(page, clone, open_chapter):
    section = "## Laravel's `Cache` locks\n\n[chapter 01](../notebooks/01.ipynb)"
    (clone / "docs" / "notes.md").write_text(f"{PROSE}{section}\n\n{PROSE}")
    open_chapter(new_markdown_cell("[the notes](../docs/notes.md#laravels-cache-locks)"))
    page.locator("a[href*='/files/']", has_text="the notes").click()
    expect(page.get_by_role("heading", name="Cache locks")).to_be_in_viewport()
    assert "/my-notebooks/01.ipynb" in page.get_by_text("chapter 01").get_attribute("href")


def test_run_all_continues_after_an_error_in_a_folded_answer_which_can_be_shown(page, open_chapter):
    cells = [
        new_code_cell("import labkit  # predict()"),
        new_code_cell("1 / 0"),
        new_markdown_cell(f"The answer.\n\n{END}\n\nThe lesson."),
        new_code_cell("print('It is', 6 * 7)"),
    ]
    open_chapter(*map(nbformat.from_dict, fold_answers(cells)))
    run_from_the_menu(page)
    page.get_by_text("It is 42").wait_for()
    error = page.get_by_text("division by zero")
    expect(error).to_be_hidden()
    page.get_by_role("button", name="Show the cell").click()
    expect(error).to_be_in_viewport()


def test_a_link_to_a_former_section_shows_its_anchor(page, open_chapter, clone):
    cells = ("import labkit", PROSE, PROSE, '<a id="Former-section"></a>It has moved.', PROSE)
    target = new_notebook(cells=[new_markdown_cell(text) for text in cells], metadata=METADATA)
    nbformat.write(target, clone / "my-notebooks" / "02.ipynb")
    open_chapter(new_markdown_cell("[The old link](02.ipynb#Former-section)"))
    if not is_lab(page):  # Notebook opens each file in a tab of its own.
        page.goto(page.url.partition("01.ipynb")[0] + "02.ipynb#Former-section")
    else:
        page.get_by_role("link", name="The old link").click()
    expect(page.get_by_role("paragraph").get_by_text("It has moved.")).to_be_in_viewport()


def test_the_recorded_challenge_opens_in_a_tab_where_it_can_be_won(page, open_chapter, clone):
    (clone / "my-notebooks" / challenge.NAME).write_text(challenge.page(), "utf-8")
    open_chapter(new_code_cell("import labkit"), new_markdown_cell(f"[Play]({challenge.NAME})"))
    with page.context.expect_page() as opened:
        page.locator("a[href*='/files/']", has_text="Play").click()
    win_the_voucher(opened.value)


def test_a_notebook_opens_and_runs_if_the_extension_fails(page, open_chapter):
    def break_extension(route):
        statement = "followFile(panel, app).catch(warn);"
        failure = "window.failed = true; throw new Error('broken');"
        response = route.fetch()
        route.fulfill(response=response, body=response.text().replace(statement, failure))

    page.goto("about:blank")
    page.route("**/workbook.js*", break_extension)
    try:
        open_chapter(*long_chapter())
        page.wait_for_function("window.failed")
        page.evaluate("() => { Array.prototype.findLast = () => { throw new Error('broken'); }; }")
        with page.expect_console_message(lambda message: "extension failed" in message.text):
            page.evaluate(RUN_ALL)
        page.wait_for_function(f"({CELLS})().every(cell => cell.count)")
        expect(page.get_by_role("dialog")).to_have_count(0)
    finally:
        page.goto("about:blank")
