"""Django's own mailer, and `requests`. Only their transports lead to the scenario's service."""

import functools
import smtplib

import requests

from tests.lockcourse.checklist.patterns.harness.python_runtime import Proxy

PROVIDER_URL = "https://provider.example.test"


def requests_module(receive):
    class Adapter(requests.adapters.BaseAdapter):
        def send(self, request, timeout, **_):
            assert timeout, "Without a timeout, requests can wait forever."
            body = request.body.decode() if isinstance(request.body, bytes) else request.body
            key = request.headers.get("Idempotency-Key", "")
            response = requests.Response()
            response.status_code, text = receive(request.url, key, body or "")
            response.request, response.url, response._content = request, request.url, text.encode()
            return response

    session = requests.Session()
    session.trust_env = False
    session.mount("https://", Adapter())
    methods = ("get", "post", "put", "patch", "delete")
    return Proxy(requests, **{name: getattr(session, name) for name in methods})


def mail_module(receive):
    from django.core import mail
    from django.core.mail.backends.base import BaseEmailBackend

    class Backend(BaseEmailBackend):
        def send_messages(self, messages):
            for message in messages:
                if receive(message.to[0], "", message.body)[0] != 200:
                    raise smtplib.SMTPDataError(451, "Mail refused.")
            return len(messages)

    return Proxy(mail, send_mail=functools.partial(mail.send_mail, connection=Backend()))
