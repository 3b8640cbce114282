"""A request as a worker: starting its server, and telling work from idleness."""

import itertools
import socket
import subprocess
import sys
import time

import pytest

from locklab import explore, replay, request, serializable_outcome
from locklab.engine.model.errors import LabkitError, NotModelled
from locklab.programs import call_stacks
from locklab.programs.determinism import clock, semaphores
from locklab.programs.web import exchange, listeners, request_controller
from tests.requirements import NODE_MODULES

pytestmark = [pytest.mark.needs("php", "virtual-time"), pytest.mark.slow]

PHP = "<?php $r = new Redis(); $r->connect(getenv('REDIS_HOST'), getenv('REDIS_PORT'));\n"
REDEEM = """if ($r->get('used')) { http_response_code(403); exit; }
$r->set('used', 1);
"""
#: Each of these servers reads, sleeps for 350 ms, and writes.
WSGI = """
import os, time, redis
store = redis.from_url(os.environ["REDIS_URL"])
def app(environ, start_response):
    store.get("used"), time.sleep(0.35), store.set("used", 1)
    start_response("201 Created", [])
    return []
"""
DJANGO = f"""{WSGI}
import sys
from django import conf, http, urls
from django.core.management import execute_from_command_line
def view(request):
    app({{}}, lambda *_: None)
    return http.HttpResponse(status=201)
urlpatterns = [urls.path("", view)]
conf.settings.configure(DEBUG=True, ROOT_URLCONF=__name__, SECRET_KEY="secret")
execute_from_command_line(sys.argv)
"""
ASGI = """
import asyncio, os, redis.asyncio
store = redis.asyncio.from_url(os.environ["REDIS_URL"])
async def app(scope, receive, send):
    await store.get("used"), await asyncio.sleep(0.35), await store.set("used", 1)
    await send({"type": "http.response.start", "status": 201})
    await send({"type": "http.response.body"})
"""
NODE = """
const store = require('redis').createClient({url: process.env.REDIS_URL});
const server = require('http').createServer(async (request, response) => {
  await store.get('used');
  await new Promise(resolve => setTimeout(resolve, 350));
  await store.set('used', '1');
  response.writeHead(201).end();
  if (request.url === '/later') setTimeout(() => store.incr('after'), 1000);
});
store.connect().then(() => server.listen(process.env.PORT, '127.0.0.1'));
"""
#: An event loop that ticks like uvicorn's, but starts much faster.
TICKING = """
import asyncio, contextlib, os
async def incr(key):
    reader, writer = await asyncio.open_connection("127.0.0.1", os.environ["REDIS_PORT"])
    writer.write(b"*2\\r\\n$4\\r\\nINCR\\r\\n$1\\r\\n%s\\r\\n" % key)
    with contextlib.closing(writer): await reader.readline()
async def every(seconds, key):
    while True: await asyncio.sleep(seconds), asyncio.ensure_future(incr(key))
async def handle(reader, writer):
    await reader.readuntil(b"\\r\\n\\r\\n")
    def respond(): writer.write(b"HTTP/1.1 204 No Content\\r\\n\\r\\n"), writer.close()
    HANDLER
async def main():
    await asyncio.start_server(handle, "127.0.0.1", os.environ["PORT"])
    job = asyncio.ensure_future(JOB)
    while True: await asyncio.sleep(0.1)
asyncio.run(main())
"""
THREADS = """
import os, socket, threading, time
def ask(*words):
    with socket.create_connection(("127.0.0.1", os.environ["REDIS_PORT"])) as store:
        body = "".join(f"${len(word)}\\r\\n{word}\\r\\n" for word in words)
        store.send(f"*{len(words)}\\r\\n{body}".encode())
        return store.recv(99).split()[-1].decode()
def race(): ask("SET", "n", "2" if ask("GET", "n") == "1" else "1")
def every(wait, job=lambda: ask("DEL", "old")):
    threading.Thread(target=lambda: [job() for _ in iter(lambda: wait(30), True)]).start()
START
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
while client := server.accept()[0]:
    client.recv(9999), WORK, client.send(b"HTTP/1.1 204 OK\\r\\n\\r\\n")
"""
ACCEPT = """$server = stream_socket_server('tcp://127.0.0.1:' . getenv('PORT'));
$client = stream_socket_accept($server); fread($client, 9999);
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """Run in an empty folder, and check afterwards that no process is left in it."""
    monkeypatch.chdir(tmp_path)
    yield tmp_path
    monkeypatch.undo()
    links = subprocess.run("readlink /proc/[0-9]*/cwd", shell=True, capture_output=True, text=True)
    assert str(tmp_path) not in links.stdout


def front_controller(folder, code, text="POST /redeem", **options):
    (folder / "index.php").write_text(PHP + code)
    return request("index.php", text, **options)


def ticking(folder, handler, job="asyncio.sleep(0)"):
    (folder / "app.py").write_text(TICKING.replace("HANDLER", handler).replace("JOB", job))
    return request(f"{sys.executable} -S app.py", "POST /")


def search(worker):
    return explore(worker, check=serializable_outcome, pauses=0)


def alone(worker, schedule, **options):
    return " ".join(str(replay(worker, schedule, workers="A", **options)).split())


def test_two_requests_race_and_the_steps_have_the_controllers_lines(folder):
    worker = front_controller(folder, REDEEM)
    result = search(worker)
    assert result.verdict == "violated"
    stacks = dict(call_stacks.capture(worker, "A", result.counterexample.trace, ()))
    assert [(frame.file, frame.line, frame.approximate) for (frame,) in stacks.values()] == [
        (str(folder / "index.php"), line, False) for line in (2, 3)
    ]


def test_the_access_log_and_the_port_do_not_keep_a_correct_request_from_holding(folder):
    code = """error_log('port ' . $_SERVER['REMOTE_PORT']); $r->set('host', $_SERVER['HTTP_HOST']);
    http_response_code($r->setnx('used', 1) ? 200 : 403);"""
    assert search(front_controller(folder, code)).verdict == "holds within bounds"


def test_a_front_controller_gets_every_path_as_under_nginx(folder):
    code = """$r->set('seen', implode(' ', [$_SERVER['SCRIPT_NAME'], $_SERVER['REQUEST_URI'],
        $_SERVER['HTTP_HOST'], $_SERVER['LABKIT_WORKER'], $_POST['a']]));"""
    trace = alone(front_controller(folder, code, "POST /a/b.json --form a=1"), "A")
    assert "/index.php /a/b.json localhost A 1" in trace


def test_work_after_the_response_belongs_to_the_worker(folder):
    code = "header('Content-Length: 2'); echo 'ok'; @ob_flush(); flush(); sleep(2); $r->incr('n');"
    assert "2000 ms INCR n 1 A returned HTTP 200" in alone(front_controller(folder, code), "t A")


def test_a_process_that_a_request_starts_is_watched_too(folder):
    code = "$r->incr('n'); system('sleep 2'); $r->incr('n');"
    assert "2000 ms INCR n 2 A returned HTTP 200" in alone(front_controller(folder, code), "A t A")


def test_a_lost_reply_reaches_the_application(folder):
    assert "A returned HTTP 500" in alone(front_controller(folder, REDEEM, cut=True), "A?")


def test_on_the_real_clock_php_is_still_followed_to_its_end(folder):
    code = "header('Content-Length: 0'); flush(); usleep(50000); $r->incr('n');"
    trace = alone(front_controller(folder, code, real_time=True), "A")
    assert "INCR n 1 A returned HTTP 200" in trace


def test_on_the_real_clock_another_server_cannot_hold(folder):
    code = f"""{ACCEPT} $r->incr('n'); fwrite($client, "HTTP/1.1 204 OK\\r\\n\\r\\n");"""
    (folder / "server.php").write_text(PHP + code)
    result = search(request("php server.php", "POST /", real_time=True))
    assert result.verdict == "undecided"
    assert "after its response was not checked" in str(result)


@pytest.mark.parametrize("earlier_runs", [0, 3, 6])
def test_idle_ticks_are_no_steps_but_a_sleep_between_them_is(folder, monkeypatch, earlier_runs):
    """The clock's jitter depends on the earlier runs, and must not change the sleep's length."""
    monkeypatch.setattr(clock, "_RUN_COUNTER", itertools.count(earlier_runs))
    worker = ticking(
        folder, "await incr(b'a'), await asyncio.sleep(0.35), await incr(b'b'), respond()"
    )
    assert "350 ms INCR b 1 A returned HTTP 204" in alone(worker, "A t A")


@pytest.mark.parametrize("job", ["asyncio.sleep(0)", "every(1, b'j')"])
def test_a_timer_that_idle_ticks_hide_is_not_left_out_silently(folder, job):
    worker = ticking(folder, "respond(), await asyncio.sleep(30), await incr(b'a')", job)
    with pytest.raises(NotModelled, match='"INCR a" from a timer after its response'):
        alone(worker, "")


def test_a_pause_does_not_start_a_periodic_job(folder):
    worker = ticking(folder, "await incr(b'a'), await incr(b'b'), respond()", "every(30, b'j')")
    assert "A has a periodic job" in alone(worker, "A A")
    assert "INCR j" not in alone(worker, "t A A", deadline=60_000)


@pytest.mark.parametrize(("timeout_s", "seconds_seen"), [(5, 0), (100, 9)])
def test_a_pause_reaches_the_clock_unless_a_hidden_timeout_would_fire(
    folder, timeout_s, seconds_seen
):
    handler = (
        f"import time; await asyncio.wait_for(incr(b'a'), {timeout_s}); "
        "print('labkit: effect at', int(time.time()) % 60, flush=True), respond()"
    )
    worker = ticking(folder, handler)
    assert f"at {seconds_seen}" in alone(worker, "t A", deadline=9_000)
    assert (worker.unchecked is not None) == (seconds_seen == 0)


@pytest.mark.parametrize(
    ("start", "work", "verdict"),
    [
        ("every(time.sleep)", "race()", "violated"),
        ("every(threading.Event().wait)", "ask('INCR', 'n')", "undecided"),
        ("", "threading.Timer(5, race).start()", "violated"),
        ("", "threading.Timer(5, ask, ('INCR', 'n')).start()", "holds within bounds"),
    ],
)
def test_a_threads_timer_is_either_a_periodic_job_or_the_requests_work(
    folder, start, work, verdict
):
    (folder / "app.py").write_text(THREADS.replace("START", start).replace("WORK", work))
    result = search(request(f"{sys.executable} -S app.py", "POST /"))
    assert result.verdict == verdict
    assert ('periodic job, which sends "DEL old"' in str(result)) == (verdict == "undecided")


def test_a_threads_timer_keeps_its_length_even_if_the_sandbox_is_slow(folder, monkeypatch):
    correct = semaphores.corrected_timespec
    monkeypatch.setattr(
        semaphores, "corrected_timespec", lambda *call: time.sleep(0.1) or correct(*call)
    )
    work = "threading.Timer(5.25, ask, ('INCR', 'n')).start()"
    (folder / "app.py").write_text(THREADS.replace("START", "").replace("WORK", work))
    assert "5250 ms INCR n 1" in alone(request(f"{sys.executable} -S app.py", "POST /"), "t A")


@pytest.mark.parametrize("wait", ["time.sleep", "threading.Event().wait"])
def test_a_background_thread_that_polls_for_work_is_not_left_out_silently(folder, wait):
    start = f"jobs = []; every({wait}, lambda: jobs and race())"
    (folder / "app.py").write_text(
        THREADS.replace("START", start).replace("WORK", "jobs.append(1)")
    )
    with pytest.raises(NotModelled, match="from a timer after its response"):
        alone(request(f"{sys.executable} -S app.py", "POST /"), "")


def test_a_server_that_only_ticks_has_not_answered(folder, monkeypatch):
    monkeypatch.setattr(request_controller, "_PATIENCE_MS", 1000)
    worker = ticking(folder, "await asyncio.sleep(10**6)")
    with pytest.raises(LabkitError, match='has not answered "POST /"'):
        alone(worker, "")


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("echo 'no key'; exit(4);", "exited with code 4 before it listened(?s:.*)no key"),
        ("while (true) sleep(40);", "has not begun to listen"),
        ("stream_socket_accept(stream_socket_server('tcp://127.0.0.1:0'));", "not on the port"),
        (f"{ACCEPT} exit(5);", "code 5 during the request|without a complete response"),
        (f"{ACCEPT} fclose($client); stream_socket_accept($server);", "without a complete"),
        (f'{ACCEPT} fwrite($client, "hello\\r\\n\\r\\n"); fread($client, 1);', "invalid response"),
        (
            f'{ACCEPT} fwrite($client, "HTTP/1.1 200 OK\\r\\n\\r\\n" . str_repeat("x", 9 << 20));',
            "more than 1 MiB",
        ),
    ],
)
def test_a_broken_server_is_an_error(folder, monkeypatch, code, message):
    monkeypatch.setattr(exchange, "_MAX_BODY_MIB", 1)
    (folder / "server.php").write_text(f"<?php {code}")
    with pytest.raises(LabkitError, match=message):
        search(request("php server.php", "GET /"))


def test_a_port_that_another_process_has_taken_gets_no_request(folder, monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as other:
        taken = other.getsockname()[1], socket.socket()
        ports = itertools.chain([taken], iter(listeners.reserve_port, None))
        monkeypatch.setattr(listeners, "reserve_port", ports.__next__)
        assert "A returned HTTP 200" in alone(front_controller(folder, "$r->incr('n');"), "A")
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()


@pytest.mark.parametrize("app", ["public/index.php", "", "main:app"])
def test_a_missing_application_is_an_error(app):
    with pytest.raises(LabkitError, match="does not exist. Give a PHP front controller"):
        request(app, "GET /")


def server(name, source, command, *marks):
    return pytest.param(source, f"/usr/bin/python3 {command}", id=name, marks=marks)


INSTALLED = pytest.mark.needs("python-servers")


@pytest.mark.parametrize(
    ("source", "command"),
    [
        server("django", DJANGO, "app.py runserver --noreload {PORT}", pytest.mark.needs("django")),
        server("gunicorn", WSGI, "-m gunicorn app:app -b 127.0.0.1:{PORT}", INSTALLED),
        server("threads", WSGI, "-m gunicorn app:app -b 127.0.0.1:{PORT} --threads 2", INSTALLED),
        server("uvicorn", ASGI, "-m uvicorn app:app --lifespan off --port {PORT}", INSTALLED),
    ],
)
def test_a_python_server_sleeps_only_where_the_application_does(folder, source, command):
    (folder / "app.py").write_text(source)
    worker = request(command, "POST /")
    trace = replay(worker, "A t A", workers="A")
    assert "350 ms SET used 1 OK A returned HTTP 201" in " ".join(str(trace).split())
    _, stack = next(call_stacks.capture(worker, "A", trace, ()))
    assert call_stacks.Frame(str(folder / "app.py"), 5) in stack


@pytest.mark.needs("node")
def test_a_node_server_is_followed_through_a_timer_after_its_response(folder):
    (folder / "app.js").write_text(NODE)
    worker = request("node app.js", "POST /later", NODE_PATH=str(NODE_MODULES))
    assert "1350 ms INCR after 1 A returned HTTP 201" in alone(worker, "A t A t A")


def test_an_error_is_quoted_although_a_long_stack_trace_follows(tmp_path):
    layers = "function f($n) { $n ? f($n - 1) : throw new Exception('No MAIL_FROM'); } f(9);"
    (app := tmp_path / "index.php").write_text(f"{PHP} $r->incr('n'); {layers}")
    with pytest.raises(LabkitError, match="Uncaught Exception: No MAIL_FROM"):
        explore(request(app, "POST /"), check=serializable_outcome, pauses=0)
