"""A real JupyterLab, started as `lab.py` starts it, and the website, in a real Chromium.

    def test_it(open_notebook):
        lab = open_notebook("01-break-a-naive-lock.ipynb")   # has been run to the end
        lab.page.get_by_role("button", name="Undo").click()  # a Playwright page
        lab.screenshot("after-undo")                         # if $LABKIT_SCREENSHOTS names a folder

The website is built once per test run, and served on loopback:

    def test_it(visit):
        page = visit("notebooks/01-break-a-naive-lock.html")

To test a site that you have already built, name its folder in $LABKIT_BUILT_SITE.

Playwright drives the browser of the system; it never downloads one.
"""

import json
import os
import shutil
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

from lockcourse.command.checkup import chromium
from lockcourse.workbook import opening
from lockcourse.workbook.files import MODE_VARIABLE
from tests.browser import website
from tests.browser.firefox import Firefox, firefox
from tests.lockcourse.workbook.outputs import strip_outputs
from tests.project.source import ROOT
from tests.requirements import firefox_path

TOKEN = "only-for-the-tests"
SCREEN = {"width": 1280, "height": 720}
TALLEST = 16_000  # pixels; Chromium draws no taller picture
SECONDS = 300  # generous timeout for a busy machine
QUIET = ["--disable-quic", "--disable-background-networking", "--disable-component-update"]
# Query JupyterLab itself, because the kernel connects some time after the notebook is shown.
READY = """() => {
    const context = window.jupyterapp?.shell.currentWidget?.sessionContext;
    const kernel = context?.isReady && context.session?.kernel;
    return kernel && kernel.status === 'idle' && kernel.connectionStatus === 'connected';
}"""
# Blur first: a notebook that is run while focused later steals the focus, and a test's keystrokes.
RUN_ALL = """() => {
    document.activeElement.blur();
    void jupyterapp.commands.execute('notebook:run-all-cells');
}"""
CELLS = """() => jupyterapp.shell.currentWidget.content.widgets
    .filter(cell => cell.model.type === 'code')
    .map(cell => ({
        count: cell.model.executionCount,
        errors: cell.model.outputs.toJSON().filter(output => output.output_type === 'error')
            .map(output => `${output.ename}: ${output.evalue}`),
    }))"""


OPEN = "path => jupyterapp.commands.execute('docmanager:open', {path}).then(() => {})"
CLOSE_ALL = """async () => {
    for (const widget of [...jupyterapp.shell.widgets("main")]) widget.context && widget.dispose();
    await jupyterapp.commands.execute("apputils:dismiss-notification");  // without an ID, all
}"""
USE_THEME = "theme => jupyterapp.commands.execute('apputils:change-theme', {theme})"

expect.set_options(timeout=1000 * SECONDS)


class OpenNotebook:
    """One notebook in one browser tab.

    Args:
        pictures: where they are put; without it, none are made.
    """

    def __init__(self, page: Page, pictures: Path | None) -> None:
        self.page = page
        self.requests: list[str] = []
        self.page_errors: list[str] = []
        self._pictures = pictures
        page.on("request", lambda request: self.requests.append(request.url))
        page.on("pageerror", lambda error: self.page_errors.append(str(error)))

    def cells(self) -> list[dict]:
        """Every code cell: its `count` and the `errors` among its outputs."""
        return self.page.evaluate(CELLS)

    def run_all(self) -> None:
        """Run every cell and wait until the last has ended, or one has failed."""
        self.page.evaluate(RUN_ALL)
        end = time.monotonic() + SECONDS
        while not self._ended():
            assert time.monotonic() < end, f"still running after {SECONDS} s: {self.cells()}"
            self.page.wait_for_timeout(100)

    def requests_elsewhere(self) -> list[str]:
        """Addresses on other machines that the page asked for."""
        hosts = {url: urlsplit(url) for url in self.requests}
        return [
            url
            for url, parts in hosts.items()
            if parts.scheme not in ("data", "blob") and parts.hostname != "127.0.0.1"
        ]

    def use_dark_theme(self, dark: bool = True) -> None:
        self.page.evaluate(USE_THEME, f"JupyterLab {'Dark' if dark else 'Light'}")
        light = f"body[data-jp-theme-light={str(not dark).lower()}]"
        self.page.locator(light).wait_for(state="attached")

    def show_all(self) -> None:
        """Make the page as high as its notebook, so that JupyterLab draws every cell."""
        panel = self.page.locator(".jp-WindowedPanel-outer:visible")
        # Twice, because JupyterLab knows a cell's height only when it has come into view.
        for _ in range(2):
            hidden = panel.evaluate("panel => panel.scrollHeight - panel.clientHeight")
            size = self.page.viewport_size
            height = min(size["height"] + hidden, TALLEST)
            self.page.set_viewport_size(size | {"height": height})
            panel.evaluate("panel => { panel.scrollTop = 0; }")
            self.page.wait_for_timeout(400)

    def screenshot(self, name: str) -> None:
        """A picture of the whole notebook in each theme, as wide as the page is now."""
        if self._pictures is None:
            return
        size = self.page.viewport_size
        self.show_all()
        last = self.page.locator(".jp-Notebook:visible .jp-Cell").last.bounding_box()
        whole = {"x": 0, "y": 0, **size, "height": min(last["y"] + last["height"], TALLEST)}
        for dark in (True, False):
            self.use_dark_theme(dark)
            path = self._pictures / f"{name}-{'dark' if dark else 'light'}.png"
            self.page.screenshot(path=path, clip=whole)
        self.page.set_viewport_size(size)

    def _ended(self) -> bool:
        """A cell gets its count with the reply, which comes after its outputs."""
        cells = self.cells()
        failed = any(cell["count"] and cell["errors"] for cell in cells)
        return failed or all(cell["count"] for cell in cells)


class Server:
    """A JupyterLab server on a folder of its own, with settings of its own."""

    def __init__(self, folder: Path, port: int) -> None:
        self.root, self.settings = folder / "root", folder / "settings"
        self.address = f"http://127.0.0.1:{port}"
        self._opened = 0

    def add(self, notebook: str, name: str) -> str:
        """Put a notebook into a new folder and workspace; the address that opens it."""
        self._opened += 1
        path = self.root / f"w{self._opened}" / "notebooks" / name
        path.parent.mkdir(parents=True)
        path.write_text(notebook, encoding="utf-8")
        page = f"/lab/workspaces/w{self._opened}/tree/w{self._opened}/notebooks/{name}"
        return f"{self.address}{page}?reset&token={TOKEN}"

    def forget_theme(self) -> None:
        """A page that has chosen the dark one has chosen it for all that come after it."""
        file = self.settings / "@jupyterlab/apputils-extension/themes.jupyterlab-settings"
        file.unlink(missing_ok=True)

    def ask(self, path: str, method: str = "GET") -> object:
        """One request to the server's own interface."""
        request = urllib.request.Request(
            self.address + path, method=method, headers={"Authorization": f"token {TOKEN}"}
        )
        with urllib.request.urlopen(request, timeout=SECONDS) as response:
            return json.loads(response.read() or "null")

    def end_kernels(self) -> None:
        for session in self.ask("/api/sessions"):
            self.ask(f"/api/sessions/{session['id']}", "DELETE")


def chromium_for_tests() -> str:
    """Prefer the headless shell, because the full browser draws a window for every context."""
    chosen = os.environ.get("LABKIT_CHROMIUM")
    return chosen or shutil.which("chromium-headless-shell") or chromium()


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    """Chromium. Playwright runs an event loop in this thread, so it must not outlive the module."""
    path = chromium_for_tests()
    as_root = hasattr(os, "geteuid") and os.geteuid() == 0
    with sync_playwright() as playwright:
        flags = QUIET + ["--no-sandbox", "--disable-gpu"] * as_root
        with playwright.chromium.launch(executable_path=path, args=flags) as browser:
            yield browser


@pytest.fixture(scope="session")
def book(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The website's folder. Only the bug class F04 is playable; the others keep their text."""
    if built := os.environ.get("LABKIT_BUILT_SITE"):
        return Path(built).resolve()
    own = tmp_path_factory.getbasetemp()
    return website.built_once(own.parent if "PYTEST_XDIST_WORKER" in os.environ else own)


@pytest.fixture(scope="session")
def book_url(book: Path) -> Iterator[str]:
    """The website's address, which ends with a slash."""
    with website.served(book) as url:
        yield url


@pytest.fixture
def site_page(browser: Browser, book_url: str) -> Iterator[Page]:
    """A blank tab for the website. A script error or a failed request fails the test."""
    with website.watched_page(browser, book_url) as page:
        yield page


@pytest.fixture
def visit(site_page: Page, book_url: str) -> Callable[[str], Page]:
    """Open a page of the website in `site_page`."""

    def open_page(address: str) -> Page:
        site_page.goto(book_url + address)
        return site_page

    return open_page


@pytest.fixture(scope="session")
def one_firefox(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Firefox]:
    with firefox(firefox_path(), tmp_path_factory.mktemp("firefox")) as tab:
        yield tab


@pytest.fixture
def tab(one_firefox: Firefox) -> Iterator[Firefox]:
    """A blank Firefox tab. Any console error fails the test."""
    one_firefox.open("about:blank")  # the previous test's JupyterLab may still be sending requests
    one_firefox.requests.clear()
    yield one_firefox
    assert one_firefox.errors == []


@pytest.fixture(scope="session")
def lab_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    yield from serve(tmp_path_factory.mktemp("jupyter"))


@pytest.fixture(scope="session")
def notebook_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """The server of `lab.py --notebook`."""
    yield from serve(tmp_path_factory.mktemp("jupyter"), "notebook")


def serve(folder: Path, program: str = "jupyterlab") -> Iterator[Server]:
    server = Server(folder, port := free_port())
    server.root.mkdir()
    log = folder / "log"
    with running(server_command(server, port, program), folder, log) as process:
        end = time.monotonic() + SECONDS
        while not answers(server):
            alive = process.poll() is None and time.monotonic() < end
            assert alive, f"JupyterLab did not start:\n{log.read_text()}"
            time.sleep(0.2)
        yield server


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def server_command(server: Server, port: int, program: str = "jupyterlab") -> list[str]:
    """What `lab.py` would start, on our folder and port, and open to questions from the page."""
    ours = ("--ServerApp.root_dir", "--LabApp.default_url", "--no-browser")
    options = opening.jupyter_options(Path("notebooks"), program)
    return [
        *(sys.executable, "-m", program),
        *(option for option in options if not option.startswith(ours)),
        "--no-browser",
        f"--ServerApp.root_dir={server.root}",
        f"--ServerApp.port={port}",
        "--ServerApp.port_retries=0",
        f"--IdentityProvider.token={TOKEN}",
        "--LabApp.expose_app_in_browser=True",
        "--JupyterNotebookApp.expose_app_in_browser=True",
    ]


@contextmanager
def running(command: list[str], folder: Path, log: Path) -> Iterator[subprocess.Popen]:
    """The server, with nothing of the user's own Jupyter, until the tests are over."""
    places = ("JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR", "IPYTHONDIR")
    environment = os.environ | {name: str(folder / name.lower()) for name in places}
    environment |= opening.jupyter_environment()
    environment.pop(MODE_VARIABLE, None)  # With --nbval, the kernels would save no progress.
    environment["JUPYTERLAB_SETTINGS_DIR"] = str(folder / "settings")
    environment["JUPYTERLAB_WORKSPACES_DIR"] = str(folder / "workspaces")
    with log.open("w") as output:
        process = subprocess.Popen(command, env=environment, stdout=output, stderr=output)
    try:
        yield process
    finally:
        process.terminate()
        process.wait(timeout=SECONDS)


def answers(server: Server) -> bool:
    try:
        return bool(server.ask("/api/status"))
    except OSError:
        return False


@pytest.fixture(scope="module")
def lab_page(browser: Browser) -> Iterator[Page]:
    """A tab for all tests of a file, because JupyterLab takes seconds to load."""
    with browser.new_context() as context:
        context.set_default_timeout(1000 * SECONDS)
        yield context.new_page()


@pytest.fixture
def open_notebook(lab_server: Server, lab_page: Page) -> Iterator[Callable[..., OpenNotebook]]:
    """Open a notebook as a reader gets it, by its name or its path, and run it to the end."""
    chosen = os.environ.get("LABKIT_SCREENSHOTS")
    pictures = Path(chosen) if chosen else None
    if pictures:
        pictures.mkdir(parents=True, exist_ok=True)

    def open_one(notebook: str | Path) -> OpenNotebook:
        path = ROOT / "notebooks" / notebook
        address = lab_server.add(strip_outputs(path.read_text("utf-8")), path.name)
        opened = OpenNotebook(lab_page, pictures)
        lab_page.set_viewport_size(SCREEN)
        if lab_page.url == "about:blank":
            lab_server.forget_theme()
            lab_page.goto(address)
        else:
            lab_page.evaluate(OPEN, urlsplit(address).path.partition("/tree/")[2])
        lab_page.wait_for_function(READY)
        opened.run_all()
        return opened

    yield open_one
    lab_page.evaluate(CLOSE_ALL)
    lab_page.evaluate("localStorage.clear()")
    lab_server.end_kernels()
