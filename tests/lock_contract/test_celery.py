"""The Celery task in an outage, on a real worker whose broker may share the lock's Redis."""

import subprocess
import sys
import time
from contextlib import ExitStack, closing

import pytest

from lockcourse.checklist.code.rendering import render
from tests.lock_contract.server import Server

pytestmark = pytest.mark.needs("redis-server")
APPLICATION = """
import celery.signals, logging, sys
from unittest.mock import Mock
from django.conf import settings

settings.configure(REDIS_URL=sys.argv[1])
app = celery.Celery("shop", broker=sys.argv[2], backend=sys.argv[3] or None)
app.conf.result_backend_transport_options = dict(retry_policy=dict(max_retries=2))
Report = Mock()
{listing}

@celery.signals.task_prerun.connect
def wait_for_the_fault(**_):
    logging.warning("Delivered")
    sys.stdin.read()

build_report.delay(1)
app.worker_main("worker -P solo -l info -f log --without-mingle --without-gossip".split())
"""


class CeleryWorker(ExitStack):
    """Its one task starts when the test calls `proceed()`."""

    def __init__(self, server, broker, backend="", retries=240):
        super().__init__()
        constants = {"RETRY_SECONDS": 0.1, "OUTAGE_RETRIES": retries}
        listing = render("redis_lock", "django", variant="requeue", constants=constants).source
        source = APPLICATION.format(listing=listing.replace("from .models import Report", ""))
        command = [sys.executable, "-c", source, server.url, broker, backend]
        self.log = server.folder / "log"
        self.log.touch()
        process = subprocess.Popen(command, cwd=server.folder, stdin=subprocess.PIPE)
        self.callback(self.enter_context(process).kill)
        self.proceed = process.stdin.close

    def wait_for(self, text):
        deadline = time.monotonic() + 120
        while text not in (log := self.log.read_text("utf-8")):
            assert time.monotonic() < deadline and "raised unexpected" not in log, log
            time.sleep(0.05)
        return log


@pytest.mark.parametrize("has_backend", [False, True])
def test_the_task_survives_if_its_broker_is_down_too(server, has_backend):
    with CeleryWorker(server, server.url, server.url * has_backend) as worker:
        worker.wait_for("Delivered")
        with server.down():
            worker.proceed()
            worker.wait_for("Could not acquire")
            time.sleep(5)  # Longer than Celery's own retries.
        worker.wait_for("succeeded")


def test_each_attempt_is_a_new_delivery_and_their_number_is_limited(server, tmp_path_factory):
    broker = Server(tmp_path_factory.mktemp("broker"))
    with closing(broker), server.down(), CeleryWorker(server, broker.url, retries=3) as worker:
        worker.proceed()
        assert worker.wait_for("raised unexpected").count("Delivered") == 4
