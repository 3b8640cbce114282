"""Django's own SMTP mailer, and an HTTP client. Only their transports are replaced."""

import smtplib
from types import SimpleNamespace
from unittest.mock import patch

import httpx


class Clients:
    def __init__(self, receiver):
        self.receiver = receiver

    def _sendmail(self, *message):
        if not self.receiver():
            raise smtplib.SMTPDataError(451, "The receiver is down.")

    def mail(self, *message, **options):
        from django.core import mail

        server = SimpleNamespace(sendmail=self._sendmail, quit=lambda: None)
        with patch("smtplib.SMTP", return_value=server), patch("socket.getfqdn", lambda: "shop"):
            return mail.send_mail("Receipt", "Thank you.", None, ["ana@example.test"], **options)

    def silent_mail(self, *message):
        return self.mail(fail_silently=True)

    def http(self, *message):
        transport = httpx.MockTransport(lambda _: httpx.Response(202 if self.receiver() else 503))
        return httpx.Client(transport=transport).post("http://127.0.0.1/ship")

    def boolean(self, *message):
        return self.http().is_success

    def body(self, *message):
        return self.http().text

    def status(self, *message):
        return self.http().status_code
