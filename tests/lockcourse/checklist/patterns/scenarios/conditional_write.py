"""Two workers write one object in a store that supports ETags."""

import json

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


class Store:
    def __init__(self, worker):
        self.worker = worker
        self.objects = worker.lab.state

    def get(self, key):
        return self.worker.step(f"GET {key}", lambda: self.objects.get(key))

    def put(self, key, body, headers):
        def write():
            _, etag = self.objects.get(key, (None, None))
            if headers.get("If-Match", etag) != etag or (etag and "If-None-Match" in headers):
                return 412
            self.worker.lab.effects.append(body)
            self.objects[key] = (body, f"etag-{len(self.worker.lab.effects)}")
            return 200

        condition = "".join(f" ({name}: {value})" for name, value in headers.items())
        return self.worker.step(f"PUT {key} {body}{condition}", write)


def setup(lab):
    lab.state["stats"] = ('{"count": 0}', "etag-0")


def add_one(document):
    return {"count": document.get("count", 0) + 1}


def increment(worker):
    return worker.call("update_document", Store(worker), "stats", f"op-{worker.name}", add_one)


def read_then_write(worker):
    body, _ = Store(worker).get("stats")
    Store(worker).put("stats", json.dumps(add_one(json.loads(body))), {})


def check_count(lab):
    count = json.loads(lab.state["stats"][0])["count"]
    assert count == 2, f"Two increments leave the count at {count}."
    return "Both increments are applied once."


def create(worker):
    return worker.call("create_if_absent", Store(worker), "invoice-7", f"copy {worker.name}")


def check_then_create(worker):
    if not Store(worker).get("invoice-7"):
        Store(worker).put("invoice-7", f"copy {worker.name}", {})


def check_invoice(lab):
    assert len(lab.effects) == 1, "The second invoice overwrites the first."
    assert set(lab.results.values()) == set(lab.effects), "The workers use different invoices."
    return "The invoice is written once, and both workers use it."


CASES = [
    Case("update", increment, check_count, setup, naive=read_then_write, variant="update"),
    Case("first_update", increment, check_count, symmetric=True, variant="update"),
    Case("create", create, check_invoice, naive=check_then_create, variant="create"),
]
MUTANTS = [
    Mutant("python", '{"If-Match": etag}', "{}"),
    Mutant("python", "return existing[0]", "return body"),
    Mutant("php", "in_array($operationId, $applied, true)", "false"),
]
