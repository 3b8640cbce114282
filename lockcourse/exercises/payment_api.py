"""The simulated payment provider as an HTTP API, for answers in PHP.

    POST /refunds        Pays {"amount": 10}, given as JSON or as a form. Requests with the same
                         Idempotency-Key header are paid once, while the provider remembers the key.
    GET /refunds/KEY     Answers 200 if a refund was paid under this key, and 404 otherwise.

Each request is the step that a Python worker's `send` or `find` would be. A timeout reaches the
program as a connection that breaks without a response.
"""

import json
from urllib.parse import parse_qsl, unquote, urlsplit

from locklab.engine.model.commands import SendCommand
from locklab.engine.model.errors import LabkitError
from locklab.stores.external_service import KeyReused, ServiceClient, ServiceTimeout, service
from locklab.stores.http_stub import KEY_REUSED_RESPONSE, HttpRequest, HttpResponse

_REFUNDS = "/refunds"
_SUCCEEDED = HttpResponse(200, "OK", b'{"status": "succeeded"}')
_NOT_FOUND = HttpResponse(404, "Not Found", b'{"error": {"message": "No such refund."}}')


class PaymentApi:
    """An `HttpService` in front of a `service(lookup=True)` that the setup declares."""

    def exchange(
        self, request: HttpRequest, ask: SendCommand, receiver: str, session: str
    ) -> HttpResponse:
        provider = ServiceClient(ask, session, receiver, service(lookup=True))
        method, path = request.method.decode(), urlsplit(request.target.decode()).path
        try:
            if method == "POST" and path.rstrip("/") == _REFUNDS:
                key = request.idempotency_key.decode("utf-8", "backslashreplace")
                provider.send(f"refund {_amount(request.body)}", key=key or None)
                return _SUCCEEDED
            if method == "GET" and path.startswith(f"{_REFUNDS}/"):
                key = unquote(path.removeprefix(f"{_REFUNDS}/"), errors="backslashreplace")
                return _SUCCEEDED if provider.find(key) else _NOT_FOUND
        except KeyReused:
            return KEY_REUSED_RESPONSE
        except ServiceTimeout:
            raise ConnectionError from None
        raise LabkitError(
            f'Your code sent "{method} {path}", but the provider only has '
            f"POST {_REFUNDS} and GET {_REFUNDS}/KEY."
        )


def _amount(body: bytes) -> object:
    text = body.decode("utf-8", "replace")
    try:
        fields = json.loads(text)
    except ValueError:
        fields = dict(parse_qsl(text))
    if not isinstance(fields, dict) or "amount" not in fields:
        raise LabkitError(
            f"Your code sent POST {_REFUNDS} without an amount. "
            'The body must be {"amount": 10} or amount=10.'
        )
    return fields["amount"]
