"""Recognize the emails that a development mailer logs or prints instead of sending them.

>>> lines = ["[2030-01-01 10:00:00] local.DEBUG: From: s@example.org", "To: Ana <a1@example.org>",
...          "Subject: Your receipt", "Paid at 10:00:00.", "[2030-01-01 10:00:00] local.INFO: Done"]
>>> [(str(email), email.body) for email in parse_emails(lines, "laravel.log")]
[('the email "Your receipt" to a1@example.org', 'Paid at #.')]
"""

import contextlib
import re
import sys
from collections.abc import Iterable, Iterator
from email.errors import MessageError
from email.header import decode_header, make_header
from itertools import takewhile

from locklab.engine.model.conventions import Conventions
from locklab.engine.model.extension import extension
from locklab.engine.model.log import Email
from locklab.engine.model.value_guesses import IN_EMAIL

#: Every email has a line that starts with this.
SUBJECT = "Subject: "
_LOG_RECORD = r"\[[^]]*\d\d:\d\d[^]]*\] "
_HEADER = re.compile(
    rf"(?:{_LOG_RECORD}(?:\S+: )?(?!Subject))?"
    r"(Subject(?=: )|(?i:From|To|B?cc|Reply-To|Sender|Return-Path|Date|Message-ID|MIME-Version"
    r"|In-Reply-To|References|Precedence|Importance|(?:Content|List|Auto|X)-[\w-]+)):(.*)"
)
#: In a log, the next record ends an email.
_END = re.compile(f"{extension(Conventions).email_end}|{_LOG_RECORD}")
_ADDRESS = re.compile(r"[^\s<>,;\"]+@[^\s<>,;\"]+")
_BOUNDARY = re.compile(r'boundary="?([^\s";]+)')
_BASE64 = re.compile(r"[A-Za-z\d+/]+=*")


def parse_emails(lines: Iterable[str], file: str | None) -> Iterator[Email]:
    """Yield the emails among these lines. Blank lines are not needed."""
    texts = list(filter(None, map(str.rstrip, lines)))
    if not any(SUBJECT in text for text in texts):
        return
    blocks = [block for block in _header_blocks(texts) if "subject" in block[0]]
    ends = [span.start for _, span in blocks[1:]] + [len(texts)]
    for (headers, span), end in zip(blocks, ends, strict=False):
        body = takewhile(lambda line: not _END.match(line), texts[span.stop : end])
        names = [headers[name] for name in ("to", "cc", "bcc") if headers.get(name)]
        yield Email(
            IN_EMAIL.sub("#", _decoded(headers["subject"])),
            tuple(dict.fromkeys(_ADDRESS.findall(" ".join(names)) or names)),
            sys.intern(_comparable_body(headers, "\n".join(body))),  # every run repeats it
            file,
            is_mime="mime-version" in headers,
        )


def _header_blocks(lines: list[str]) -> Iterator[tuple[dict[str, str], range]]:
    """Yield each run of distinct headers, with the indexes of its lines."""
    headers: dict[str, str] = {}
    start, name = 0, ""
    for index, line in enumerate([*lines, ""]):
        match = _HEADER.match(line.lstrip())
        if headers and not match and line[:1].isspace() and name not in ("date", "message-id"):
            headers[name] = f"{headers[name]} {line.lstrip()}".lstrip()  # a folded header
            continue
        name = match[1].lower() if match else ""
        if headers and (not match or name in headers or _END.match(line)):
            yield headers, range(start, index)
            headers = {}
        if match:
            start = start if headers else index
            headers[name] = match[2].strip()


def _decoded(header: str) -> str:
    """Decode the words of RFC 2047, such as "=?utf-8?Q?f=C3=BCr?="."""
    with contextlib.suppress(MessageError, LookupError, UnicodeError):
        return " ".join(str(make_header(decode_header(header))).split())
    return header


def _comparable_body(headers: dict[str, str], body: str) -> str:
    """Mask times, tokens and MIME boundaries. Content in Base64 only looks like a token."""
    whole = "\n".join([*(f"{name}: {value}" for name, value in headers.items()), body])
    for boundary in _BOUNDARY.findall(whole):
        body = body.replace(boundary, "#")
    if "encoding: quoted-printable" in whole.lower():
        body = re.sub(r"=\n(?!--#)", "", body)  # before a boundary, "=" is Base64's padding
    has_base64 = "encoding: base64" in whole.lower()
    return "\n".join(
        line if has_base64 and _BASE64.fullmatch(line) else IN_EMAIL.sub("#", line)
        for line in body.splitlines()
    )
