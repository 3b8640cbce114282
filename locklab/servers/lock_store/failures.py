"""Explain why a server could not be checked, and what to do about it.

Each function returns the end of the sentence "The server could not be checked: ...". The reply to
AUTH is never quoted, because a server may repeat the arguments of a command that it rejects.
"""

import re
import ssl
from collections.abc import Callable, Mapping
from typing import Any

import redis

from locklab.servers.lock_store.urls import Target

Explain = Callable[[Exception, Target], str]

X509_V_ERR_CERT_NOT_YET_VALID, X509_V_ERR_CERT_HAS_EXPIRED = 9, 10
X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH = 62, 64

_CLIENT_CERTIFICATE = (
    "If the server requires a client certificate, add ?ssl_certfile=FILE&ssl_keyfile=FILE to "
    "the URL"
)


def while_connecting(error: Exception, target: Target) -> str:
    """Explain a failure to open the socket or to complete the TLS handshake."""
    cause = error.__cause__ or error.__context__ or error
    if isinstance(cause, ssl.SSLCertVerificationError):
        return _rejected_certificate(cause)
    if target.uses_tls:
        if isinstance(cause, ssl.SSLError) and "ALERT" in str(cause):
            return f"it rejected the TLS handshake ({_text(cause)}). {_CLIENT_CERTIFICATE}"
        if isinstance(cause, (PermissionError, IsADirectoryError, ValueError)) or re.search(
            "PEM|X509|KEY_VALUES|cadata|No cipher", str(cause)
        ):
            return (
                "the URL's TLS options could not be loaded. Check that the certificates and the "
                "key are readable PEM files, and that the key's passphrase is right"
            )
        if isinstance(cause, (ssl.SSLError, ConnectionResetError)) or "handshake" in str(cause):
            return (
                "it accepted the connection but did not complete the TLS handshake. If this port "
                "does not use TLS, start the URL with redis://"
            )
    return f"no Redis server responded ({_text(cause)})"


def while_logging_in(error: Exception, target: Target) -> str:
    """Explain a failure of AUTH."""
    if re.search("without any password configured|no password is set", str(error)):
        return "it has no password, but the URL contains one. Remove the password from the URL"
    if isinstance(error, redis.ResponseError) and not _is_protected(error):
        return "it rejected the AUTH command. Check the user name and password in the URL"
    return while_reading(error, target)


def while_reading(error: Exception, target: Target) -> str:
    """Explain a failure of INFO, or of the established connection."""
    if isinstance(error, redis.AuthenticationError):
        return "the user name or password is missing or wrong"
    if isinstance(error, redis.exceptions.NoPermissionError):
        return (
            "this user may not run INFO. An administrator can allow it: "
            "ACL SETUSER name +info +config|get +command|info"
        )
    if isinstance(error, redis.exceptions.BusyLoadingError):
        return "it is still loading its data. Try again shortly"
    if "max number of clients" in str(error):
        return "it has reached its limit of clients. Try again shortly"
    if _is_protected(error):
        return "it is in protected mode. Run the check on the server's own machine"
    if isinstance(error, redis.ResponseError):
        return f"INFO returned an error ({_text(error)})"
    return _no_reply(error, target)


def _no_reply(error: Exception, target: Target) -> str:
    if isinstance(error, redis.TimeoutError):
        reason = "no Redis server responded (timed out)"
    elif isinstance(error, redis.ConnectionError):
        reason = "no Redis server responded (the connection was closed)"
        if target.uses_tls:  # TLS 1.3 rejects a client only after the client's handshake has ended
            return f"it closed the connection after the TLS handshake. {_CLIENT_CERTIFICATE}"
    else:
        reason = "no Redis server responded (the reply was in another protocol)"
    if target.connection_class is redis.Connection:
        return f"{reason}. If this port uses TLS, start the URL with rediss://"
    return reason


def is_a_sentinel(info: Mapping[str, Any]) -> str:
    """Explain that a Sentinel has nothing to check, and list the primaries that it monitors."""
    primaries = [
        f"{fields.get('address')} ({fields.get('name')})"
        for name, fields in info.items()
        if re.fullmatch(r"master\d+", name) and isinstance(fields, dict)
    ]
    reason = "it is a Sentinel, which stores no locks. Run the check on the primary"
    return f"{reason}: {', '.join(primaries)}" if primaries else reason


def _rejected_certificate(error: ssl.SSLCertVerificationError) -> str:
    if error.verify_code in (X509_V_ERR_HOSTNAME_MISMATCH, X509_V_ERR_IP_ADDRESS_MISMATCH):
        return "its TLS certificate is for another host. Use the host name in the certificate"
    if error.verify_code in (X509_V_ERR_CERT_NOT_YET_VALID, X509_V_ERR_CERT_HAS_EXPIRED):
        return (
            "its TLS certificate has expired or is not valid yet. Check the certificate's dates "
            "and this machine's clock"
        )
    return (
        f"its TLS certificate is not trusted ({error.verify_message}). Add ?ssl_ca_certs=FILE to "
        "the URL, where FILE is the certificate of the authority that signed it"
    )


def _is_protected(error: Exception) -> bool:
    return str(error).startswith("DENIED")


def _text(error: BaseException) -> str:
    detail = getattr(error, "reason", None) or getattr(error, "strerror", None) or error
    return str(detail).rstrip(". ") or type(error).__name__
