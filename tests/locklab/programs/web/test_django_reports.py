"""The reports on races that are typical of Django views."""

import sys

import pytest

from locklab import replay, request, serializable_outcome
from locklab.command.report.advice import Advice
from locklab.command.report.content import Failure
from tests.locklab.programs.test_diagnosis import COUNT, INSERT, diagnosed

#: Like psycopg2, this driver has no frames in a client library. Only Django's cursor has.
APP = """import os, redis, socket, sys, types
from django import conf, db, http, urls
from django.core.management import execute_from_command_line
from django.db.backends.utils import CursorWrapper
def send(command):
    link.sendall(b"".join(redis.Connection().pack_command(command)))
    return link.recv(99)
def view(request):
    cursor = CursorWrapper(types.SimpleNamespace(execute=send), db.connection)
    if cursor.execute("EXISTS row") == b":1\\r\\n":
        if cursor.execute("GET row") == b"$-1\\r\\n":
            raise LookupError("no row")
        cursor.execute("DEL row")
    return http.HttpResponse()
link = socket.create_connection((os.environ["REDIS_HOST"], os.environ["REDIS_PORT"]))
urlpatterns = [urls.path("", view)]
conf.settings.configure(ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, SECRET_KEY="secret")
execute_from_command_line(sys.argv)
"""


@pytest.mark.slow
@pytest.mark.needs("virtual-time")
def test_a_500_has_its_exception_its_read_and_source_lines(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.py").write_text(APP)
    worker = request(f"'{sys.executable}' app.py runserver --noreload {{PORT}}", "POST /")
    trace = replay(
        worker, "A B B B A", check=serializable_outcome, setup=lambda lab: lab.redis.set("row", 1)
    )
    failure = Failure.of(trace, {"A": worker})
    assert 'Exception: A logged "LookupError: no row", raised at app.py:12.' in failure.summary
    assert failure.diagnosis.divergence.step == 5
    assert "app.py:11" in map(str, failure.sources[5])


def after_a_sum(lookup):
    def worker(me):
        me.shared.db.execute("SELECT sum(id) FROM item")
        if me.shared.db.execute(lookup).rows in ([], [(0,)]):
            me.shared.db.execute(INSERT)

    return diagnosed(worker, "AABBBA")


def test_get_or_create_is_blamed_rather_than_an_earlier_sum():
    found = after_a_sum("SELECT id FROM item WHERE name = 'c'")
    assert found.advice is Advice.UNIQUE
    assert "(step 1)" not in found.explanation and "(step 3)" not in found.explanation
    assert "a duplicate row, with the same name" in found.explanation


def test_no_pattern_is_suggested_if_either_of_two_totals_could_be_the_check():
    assert after_a_sum(COUNT).advice == Advice.CHECKLIST
