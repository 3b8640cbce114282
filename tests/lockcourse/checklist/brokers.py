"""Start temporary message brokers and object stores on the loopback interface."""

import hmac
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from base64 import b64decode, b64encode
from contextlib import contextmanager
from urllib.parse import urlencode

import httpx
import pytest

from tests.requirements import AZURITE, RABBITMQ


@contextmanager
def rabbitmq(folder):
    """Start RabbitMQ with its data in `folder`, and yield its port."""
    port, node, names = free_port(), free_port(), free_port()
    settings = {
        "HOME": folder,
        "ERL_EPMD_PORT": names,
        "RABBITMQ_NODENAME": "locklab@localhost",
        "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
        "RABBITMQ_NODE_PORT": port,
        "RABBITMQ_DIST_PORT": node,
        "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
        "RABBITMQ_CONF_ENV_FILE": folder / "none",
        "RABBITMQ_CONFIG_FILE": folder / "none",
        "RABBITMQ_ENABLED_PLUGINS_FILE": folder / "none",
        "RABBITMQ_MNESIA_BASE": folder,
        "RABBITMQ_LOG_BASE": folder,
    }
    env = os.environ | {name: str(value) for name, value in settings.items()}
    port_mapper = ["epmd", "-address", "127.0.0.1", "-port", str(names)]
    with process(port_mapper, names), process([str(RABBITMQ)], port, env):
        yield port


@contextmanager
def azurite():
    """Start the Azure Blob Storage emulator, and yield a function that signs blob URLs."""
    port = free_port()
    command = [
        str(AZURITE),
        "--blobHost",
        "127.0.0.1",
        "--blobPort",
        str(port),
        "--inMemoryPersistence",
        "--disableTelemetry",
    ]
    with process(command, port):
        container, signature = f"http://127.0.0.1:{port}/{ACCOUNT}/invoices", signed()
        httpx.put(f"{container}?restype=container&{signature}").raise_for_status()
        yield lambda blob: f"{container}/{blob}?{signature}"


#: The emulator's well-known default account.
ACCOUNT = "devstoreaccount1"
KEY = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="


def signed():
    """Return an account shared access signature as a query string."""
    fields = {
        "sp": "rwc",
        "ss": "b",
        "srt": "co",
        "st": "",
        "se": "2099-01-01T00:00:00Z",
        "sip": "",
        "spr": "https,http",
        "sv": "2019-12-12",
    }
    text = "".join(f"{line}\n" for line in (ACCOUNT, *fields.values()))
    signature = hmac.digest(b64decode(KEY), text.encode(), "sha256")
    return urlencode(fields | {"sig": b64encode(signature)})


@contextmanager
def aws():
    """Start moto's S3 and SQS emulator in a separate environment, and yield its URL."""
    if sys.platform == "win32":
        pytest.skip("recommended code for S3 and SQS (moto, on Windows)")
    port = free_port()
    packages = ["--from", "moto[s3,sqs]==5.2.7", "--with", "flask", "--with", "flask-cors"]
    with process(
        [
            sys.executable,
            "-m",
            "uv",
            "tool",
            "run",
            *packages,
            "moto_server",
            "-H",
            "127.0.0.1",
            "-p",
            str(port),
        ],
        port,
    ):
        yield f"http://127.0.0.1:{port}"


def aws_headers(service):
    """Return headers that select the service. Moto does not check the signature."""
    scope = f"test/20260101/us-east-1/{service}/aws4_request"
    return {
        "Authorization": f"AWS4-HMAC-SHA256 Credential={scope}, SignedHeaders=host, Signature=none"
    }


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


@contextmanager
def process(command, port, env=None):
    """Start a process group, wait until it listens on `port`, and kill it on exit."""
    assert shutil.which(command[0]), f"{command[0]} is missing: CONTRIBUTING.md says how to get it"
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    started = subprocess.Popen(command, env=env, start_new_session=True, **quiet)
    try:
        deadline = time.monotonic() + 120
        while not is_listening(port):
            assert started.poll() is None and time.monotonic() < deadline, command
            time.sleep(0.05)
        yield
    finally:
        os.killpg(started.pid, signal.SIGKILL)
        started.wait()


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
