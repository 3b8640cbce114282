"""Run a Celery task that takes a Redis lock on a scenario's objects, without a broker.

The scenario calls it like the function in code.py. Its first object becomes the row that the task
loads, and its last one the message. test_workers_and_locks.py runs the tasks on a real worker.
"""

from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import redis
from celery.app.task import Context
from celery.exceptions import Ignore, Retry

from tests.lockcourse.checklist.patterns.harness.python_runtime import Proxy


class LockedTasks:
    def __init__(self, client):
        self.client = client
        self.row = None

    def module(self, name):
        """What the listing gets when it imports `name`, or None for the real module."""
        if name == "celery":
            return SimpleNamespace(shared_task=lambda **options: self._task)
        if name == "redis":
            return Proxy(redis, Redis=SimpleNamespace(from_url=lambda *_, **__: self.client()))
        if name == "django.conf":
            return SimpleNamespace(settings=SimpleNamespace(REDIS_URL=""))
        if name == "models":
            model = SimpleNamespace(objects=SimpleNamespace(get=lambda pk: self.row))
            return Proxy(None, **dict.fromkeys(["Report", "Account", "Task", "Job"], model))
        return None

    def _task(self, function):
        def run(client, *arguments):
            values = [one for one in arguments if isinstance(one, int | str)]
            self.row, message = [one for one in arguments if one not in values]
            values += [1] * (function.__code__.co_argcount - 1 - len(values))  # The row's ID.
            try:
                function(_bound_task(message), *values)
            except Ignore, Retry:
                pass

        return run


def _bound_task(message):
    def requeue(countdown, exc=None):
        message.requeue(countdown)
        return Retry()

    return SimpleNamespace(
        request=Context(called_directly=False),
        request_stack=[message],
        signature_from_request=lambda **options: Mock(apply_async=partial(requeue, **options)),
        retry=requeue,
    )
