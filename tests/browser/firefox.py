"""A minimal Firefox driver that uses WebDriver BiDi over the remote debugging port.

Playwright can drive only its own patched build of Firefox.
"""

import itertools
import json
import re
import subprocess
import time
from contextlib import contextmanager

import websocket

SECONDS = 60  # reply timeout for a slow machine
CLICK = """text => {
    const found = [...document.querySelectorAll('button')]
        .find(button => button.innerText.startsWith(text) && !button.disabled);
    found?.click();
    return found;
}"""


class Firefox:
    """One tab. It keeps what went wrong in `errors`, and every address it has asked for."""

    def __init__(self, address):
        self._socket = websocket.create_connection(
            f"{address}/session", timeout=SECONDS, suppress_origin=True
        )
        self._numbers = itertools.count(1)
        self.errors, self.requests = [], []
        self._ask("session.new", capabilities={})
        self._ask("session.subscribe", events=["log.entryAdded", "network.beforeRequestSent"])
        self._tab = self._ask("browsingContext.getTree")["contexts"][0]["context"]

    def open(self, url):
        self._ask("browsingContext.navigate", context=self._tab, url=url, wait="complete")

    def evaluate(self, expression):
        """The value of an expression of JavaScript, sent as JSON."""
        asked = f"(async () => JSON.stringify(await ({expression})))()"
        found = self._ask(
            "script.evaluate", expression=asked, target={"context": self._tab}, awaitPromise=True
        )
        assert found["type"] == "success", found
        return json.loads(found["result"]["value"])

    def until(self, expression):
        """Wait until an expression of JavaScript is true."""
        end = time.monotonic() + 5 * SECONDS
        while not self.evaluate(f"Boolean({expression})"):
            assert time.monotonic() < end, f"this has not become true: {expression}"
            time.sleep(0.1)

    def click(self, text):
        """Click the button whose text begins like this, once it is there and can be clicked."""
        self.until(f"({CLICK})({json.dumps(text)})")

    def _ask(self, method, **params):
        number = next(self._numbers)
        self._socket.send(json.dumps({"id": number, "method": method, "params": params}))
        while (answer := json.loads(self._socket.recv())).get("id") != number:
            self._note(answer["method"], answer["params"])
        assert answer["type"] == "success", answer
        return answer["result"]

    def _note(self, event, params):
        if event == "log.entryAdded" and params["level"] == "error":
            self.errors.append(params["text"])
        if event == "network.beforeRequestSent":
            self.requests.append(params["request"]["url"])


@contextmanager
def firefox(program, profile):
    """A Firefox without a window, with a profile of its own."""
    command = [
        program,
        "--headless",
        "--no-remote",
        "--remote-debugging-port=0",
        "--profile",
        str(profile),
    ]
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, **quiet) as process:
        try:
            listening = (re.search(r"listening on (ws://\S+)", line) for line in process.stderr)
            yield Firefox(next(filter(None, listening))[1])
        finally:
            process.terminate()
