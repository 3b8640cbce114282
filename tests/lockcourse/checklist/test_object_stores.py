"""Run the conditional write pattern against emulators of S3 and Azure Blob Storage."""

import json
import uuid
from types import SimpleNamespace

import httpx
import pytest

from tests.lockcourse.checklist.brokers import aws_headers, azurite
from tests.lockcourse.checklist.patterns.harness.catalogue import stack_parameters
from tests.lockcourse.checklist.patterns.harness.lab import Lab
from tests.lockcourse.checklist.patterns.harness.scenario import Case, CodeError

pytestmark = [
    pytest.mark.parametrize("language, database", stack_parameters("conditional_write")),
    pytest.mark.slow,
]


class HttpStore:
    """The client that the pattern expects, with a private prefix for its keys."""

    def __init__(self, client, url):
        prefix = uuid.uuid4().hex
        self.client = client
        self.url = lambda key: url(f"{prefix}-{key}")

    def get(self, key):
        response = self.client.get(self.url(key))
        if response.status_code == 404:
            return None
        return response.raise_for_status().text, response.headers["ETag"]

    def put(self, key, body, headers):
        return self.client.put(self.url(key), content=body, headers=headers).status_code


@pytest.fixture(scope="module")
def s3(amazon):
    with httpx.Client(headers=aws_headers("s3")) as client:
        client.put(f"{amazon}/invoices").raise_for_status()
        yield client, lambda key: f"{amazon}/invoices/{key}"


@pytest.fixture(scope="module")
def azure():
    with azurite() as url, httpx.Client(headers={"x-ms-blob-type": "BlockBlob"}) as client:
        yield client, url


@pytest.fixture(
    params=[
        pytest.param("s3", marks=[pytest.mark.server, pytest.mark.needs("downloads")]),
        pytest.param("azure", marks=[pytest.mark.server, pytest.mark.needs("azurite")]),
    ]
)
def store(request):
    return HttpStore(*request.getfixturevalue(request.param))


@pytest.fixture
def call(language, database):
    def call(function, *arguments):
        case = Case(
            function,
            lambda worker: worker.call(function, *arguments),
            lambda lab: "",
            workers="A",
            variant=function.split("_")[0],
        )
        with Lab("conditional_write", case, language, database) as lab:
            lab.run()
            return lab.results["A"]

    return call


def losing_replies(store):
    """Imitate an SDK that loses the reply to each write and repeats the request."""

    def put(*request):
        assert store.put(*request) in (200, 201)
        return store.put(*request)

    return SimpleNamespace(get=store.get, put=put)


def add_one(document):
    return document | {"count": document.get("count", 0) + 1}


def test_second_creator_gets_the_first_object(store, call):
    assert call("create_if_absent", store, "invoice", "A") == "A"
    assert call("create_if_absent", store, "invoice", "B") == "A"
    assert store.get("invoice")[0] == "A"


def test_creation_survives_a_lost_reply(store, call):
    assert call("create_if_absent", losing_replies(store), "invoice", "A") == "A"


def test_update_keeps_concurrent_changes(store, call):
    rival_writes = ['{"count": 10}', '{"count": 20}']

    def change(document):
        if rival_writes:
            store.put("stats", rival_writes.pop(0), {})
        return add_one(document)

    assert call("update_document", store, "stats", "op-1", change)
    assert json.loads(store.get("stats")[0])["count"] == 21


def test_update_applies_once_after_a_lost_reply(store, call):
    for operation_id in ("op-1", "op-2"):
        assert call("update_document", losing_replies(store), "stats", operation_id, add_one)
    assert json.loads(store.get("stats")[0])["count"] == 2


def test_declined_change_writes_nothing(call):
    store = SimpleNamespace(get=lambda key: None)
    assert call("update_document", store, "stats", None, lambda document: None) is False


@pytest.mark.parametrize("second_status, expected", [(412, "theirs"), (200, "ours")])
def test_conflict_with_an_unfinished_request_is_retried(call, second_status, expected):
    """S3 returns 409 during a concurrent write or deletion, which the emulator cannot produce."""
    statuses, objects = iter([409, second_status]), iter([None, ("theirs", "etag")])
    store = SimpleNamespace(get=lambda key: next(objects), put=lambda *request: next(statuses))
    assert call("create_if_absent", store, "invoice", "ours") == expected


@pytest.mark.parametrize("status, message", [(503, "HTTP 503"), (412, "Too many conflicts")])
def test_failed_write_raises(call, status, message):
    store = SimpleNamespace(get=lambda key: None, put=lambda *request: status)
    with pytest.raises(CodeError, match=message):
        call("create_if_absent", store, "invoice", "ours")
    with pytest.raises(CodeError, match=message):
        call("update_document", store, "stats", "op-1", add_one)
