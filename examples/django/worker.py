"""Run one request (`python3 worker.py buy`) or one Celery task (`python3 worker.py task`).

In your own project, call `django.setup()` with your settings, then call the view or task.
"""

import os
import sys

import django
from django.conf import settings
from django.test import RequestFactory

settings.configure(
    INSTALLED_APPS=["shop"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.mysql",
            "HOST": os.environ["DB_HOST"],
            "PORT": os.environ["DB_PORT"],
            "NAME": os.environ["DB_NAME"],
            "USER": os.environ["DB_USER"],
            "PASSWORD": os.environ["DB_PASSWORD"],
        }
    },
)
django.setup()

from shop import tasks, views  # noqa: E402 (Django must be configured first)


def work_on_a_task():
    """Run the next queued task in this process, without starting a Celery worker."""
    with tasks.app.connection_for_read() as connection:
        message = connection.default_channel.basic_get("celery", no_ack=True)
    if message is not None:
        arguments, _, _ = message.decode()
        tasks.app.tasks[message.headers["task"]](*arguments)


if sys.argv[1] == "task":
    work_on_a_task()
else:
    view = getattr(views, sys.argv[1])
    view(RequestFactory().post("/", {"item": "a book"}))
