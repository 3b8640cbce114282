"""Learners share a real JupyterHub that runs the files in container/jupyterhub/.

The hub, its proxy, its authenticator and DockerSpawner are real. Docker is not: see `engine.py`
and `image.py`. With `-s` and LOCKLAB_LEARNERS=5, the tests print the figures of docs/jupyterhub.md.
"""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest
import requests

from tests.project.bytecode import SITE_PACKAGES, reuse_bytecode, site_packages
from tests.project.hub import memory
from tests.project.hub.engine import Container, Engine, free_port
from tests.project.hub.image import Image
from tests.project.hub.learner import Learner, wait_until
from tests.project.source import ROOT
from tests.project.test_images import empty_environment, uv

pytestmark = pytest.mark.needs("downloads", "mysql", "netns", "node")

SHIPPED = ROOT / "container/jupyterhub"
IS_BENCHMARK = "LOCKLAB_LEARNERS" in os.environ
CLASS_SIZE = int(os.environ.get("LOCKLAB_LEARNERS", 2))
NAMES = tuple(f"learner{number + 1}" for number in range(CLASS_SIZE))
#: So many learners choose MySQL. The others keep PostgreSQL, which the demonstrations also use.
ON_MYSQL = (CLASS_SIZE + 1) // 2
#: A sample walks the page tables of every process, so only the benchmark takes many.
SAMPLE_INTERVAL_S = 0.25 if IS_BENCHMARK else 2
CHAPTER = "my-notebooks/05-let-the-database-decide.ipynb"
#: The setup, a timeline on PostgreSQL, and an exercise on the learner's own database.
EXCERPT = ("def database(", "customers = ", "def buy(", "demonstrate(buy,", "cash_in_gift_card(")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A folder in /tmp itself, because each container replaces /tmp to hide the others' files."""
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        yield Path(name)
        kept = tmp_path_factory.mktemp("hub-logs")
        for log in Path(name).glob("*.log"):
            shutil.copy(log, kept)
        print(f"The logs are in {kept}")


@pytest.fixture(scope="module")
def engine(folder):
    image = Image(folder / "image")
    image.build()
    with Engine(image, folder) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def install_hub(folder: Path) -> str:
    """Install what the guide lists, and return the folders to put on PATH."""
    python = empty_environment(folder / "venv")
    result = uv("pip", "install", "--python", python, "-r", str(SHIPPED / "requirements.txt"))
    assert result.returncode == 0, result.stderr
    reuse_bytecode(SITE_PACKAGES, site_packages(folder / "venv"))
    npm = ["npm", "install", "--silent", "--prefix", folder, "configurable-http-proxy@5"]
    subprocess.run(npm, check=True)
    return f"{folder}/venv/bin:{folder}/node_modules/.bin"


@pytest.fixture(scope="module")
def hub_url(folder, engine):
    (folder / "learners.txt").write_text("\n".join(NAMES) + "\n")
    url = f"http://127.0.0.1:{free_port()}"
    # Only the addresses differ from the configuration that we ship.
    command = [
        "jupyterhub",
        f"--config={SHIPPED / 'jupyterhub_config.py'}",
        f"--JupyterHub.bind_url={url}",
        "--JupyterHub.hub_ip=127.0.0.1",
        f"--JupyterHub.hub_port={free_port()}",
        f"--ConfigurableHTTPProxy.api_url=http://127.0.0.1:{free_port()}",
    ]
    environment = {
        "PATH": f"{install_hub(folder)}:{os.environ['PATH']}",
        "DOCKER_HOST": f"unix://{engine.server_address}",
    }
    log = folder / "hub.log"
    with (
        log.open("w") as output,
        subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output) as hub,
    ):

        def is_ready() -> bool:
            assert hub.poll() is None, log.read_text("utf-8")
            return "JupyterHub is now running" in log.read_text("utf-8")

        try:
            wait_until(is_ready, "the hub to start")
            image = site_packages(engine.image.folder / "local")
            reuse_bytecode(site_packages(folder / "venv"), image)  # for JupyterHub's own modules
            yield url
            processes = [psutil.Process(hub.pid), *psutil.Process(hub.pid).children()]
            size = sum(process.memory_full_info().pss for process in processes)
            print(f"\nThe hub and its proxy: {size / 1e6:.0f} MB")
        finally:
            hub.terminate()


def container_of(engine: Engine, learner: Learner) -> Container:
    return engine.containers[f"jupyter-{learner.name}"]


@pytest.fixture(scope="module")
def learners(hub_url) -> list[Learner]:
    def arrive(name: str) -> Learner:
        learner = Learner(hub_url, name)
        learner.log_in(f"{name}'s password").raise_for_status()
        assert learner.start_server().endswith("/lab/tree/my-notebooks/00-start-here.ipynb")
        return learner

    first = arrive(NAMES[0])  # It compiles the image's modules for the others.
    with ThreadPoolExecutor(len(NAMES)) as pool:
        return [first, *pool.map(arrive, NAMES[1:])]


def study(learner: Learner) -> str:
    cells = learner.open_notebook(CHAPTER)
    excerpt = [cell for cell in cells if any(quote in cell for quote in EXCERPT)]
    return learner.run(*(cells if IS_BENCHMARK else excerpt))


@pytest.fixture(scope="module")
def lesson(engine, learners):
    """Let all learners study chapter 05 at once. Return each one's output and peak memory."""
    containers = [container_of(engine, learner) for learner in learners]
    print("\n" + memory.describe("Logged in", list(map(memory.measure, containers))))
    choice = {"type": "file", "format": "text", "content": json.dumps({"database": "mysql"})}
    for learner in learners[:ON_MYSQL]:
        learner.request("PUT", "api/contents/my-notebooks/my-database.json", choice)

    samples, started = [], time.monotonic()
    with ThreadPoolExecutor(len(learners)) as pool:
        runs = [pool.submit(study, learner) for learner in learners]
        while not all(run.done() for run in runs):
            samples.append(list(map(memory.measure, containers)))
            time.sleep(SAMPLE_INTERVAL_S)
    samples.append(list(map(memory.measure, containers)))
    peaks = [max(own, key=lambda usage: usage.total()) for own in zip(*samples, strict=True)]
    print(memory.describe("Peak with MySQL", peaks[:ON_MYSQL]))
    print(memory.describe("Idle afterwards", samples[-1][:ON_MYSQL]))
    print(f"The chapter took {time.monotonic() - started:.0f} s.")
    return [run.result() for run in runs], peaks


def test_all_learners_run_chapter_05_at_once_within_their_memory_limit(engine, learners, lesson):
    for learner, output, peak in zip(learners, *lesson, strict=True):
        on_mysql = learner in learners[:ON_MYSQL]
        assert f"cash_in() on {'MySQL' if on_mysql else 'PostgreSQL'}" in output
        assert bool(peak["MySQL"]) == on_mysql and peak["PostgreSQL"]
        assert peak.total() < container_of(engine, learner).request["HostConfig"]["Memory"] / 4


def test_each_learner_has_their_own_copy(learners, lesson):
    choices = [learner.run("print(my_database())").strip() for learner in learners]
    assert choices == ["mysql"] * ON_MYSQL + ["postgresql"] * (len(NAMES) - ON_MYSQL)


def test_a_learner_sees_only_their_own_database_servers(engine, learners, lesson):
    sockets = {}
    for learner in learners:
        sockets[learner] = []
        for process in container_of(engine, learner).processes():
            with contextlib.suppress(psutil.NoSuchProcess):
                if memory.part_of(process) in ("MySQL", "PostgreSQL"):
                    assert process.net_connections("inet") == []
                    sockets[learner] += [it.laddr for it in process.net_connections("unix")]
    paths = sorted({path for own in sockets.values() for path in own if path})
    assert len(paths) == len(learners) + ON_MYSQL
    for learner, own in sockets.items():
        visible = learner.run(f"import os; print(*filter(os.path.exists, {paths}))").split()
        assert set(visible) == set(own) - {""}


def test_a_learner_cannot_open_the_server_of_another(hub_url, engine, learners):
    first, second = learners[:2]
    assert second.browser.get(f"{hub_url}/user/learner2/lab").status_code == 200
    assert first.browser.get(f"{hub_url}/user/learner2/lab").status_code in (403, 404)
    direct = f"http://127.0.0.1:{container_of(engine, second).port}/user/learner2/api/contents"
    assert first.browser.get(direct).status_code == 403


@pytest.mark.parametrize("name", ["learner2", "stranger"])
def test_a_wrong_password_or_an_unlisted_name_is_refused(hub_url, learners, name):
    assert Learner(hub_url, name).log_in("learner1's password").status_code == 403


def test_jupyterlab_has_the_workbooks_settings(learners):
    path = "lab/api/settings/@jupyterlab/apputils-extension:notification"
    settings = learners[0].request("GET", path)["schema"]["properties"]
    assert settings["fetchNews"]["default"] == "false"


def test_jupyter_stops_abandoned_kernels(folder, lesson):
    log = (folder / "jupyter-learner2.log").read_text("utf-8")
    assert "Culling kernels with idle durations > 1200 seconds" in log


def test_work_outlasts_the_container(engine, learners, lesson):
    first, second = learners[:2]
    note = {"type": "file", "format": "text", "content": "one refund per order"}
    first.request("PUT", "api/contents/invariant.txt", note)
    before = container_of(engine, first)
    first.stop_server()
    first.start_server()
    assert container_of(engine, first) is not before
    assert first.request("GET", "api/contents/invariant.txt")["content"] == note["content"]
    with pytest.raises(requests.HTTPError, match="404"):
        second.request("GET", "api/contents/invariant.txt")
