"""Two emails are the same if only generated parts differ, such as times and MIME boundaries."""

from email.message import EmailMessage
from email.policy import default
from email.utils import make_msgid

from locklab.engine.model.emails import parse_emails

SUBJECT = "Ihre Rechnung für den Monat März, mit einem Betreff, der nicht in eine Zeile passt"


def logged(token, attachment):
    message = EmailMessage(default.clone(cte_type="7bit"))
    message["Subject"], message["Message-ID"] = SUBJECT, make_msgid(domain="example.org")
    message["To"], message["Cc"] = "Ana <ana@example.org>", "ben@example.org"
    message.set_content(f"{'Open it. ' * 7}/view?token={token}", cte="quoted-printable")
    message.add_attachment(attachment * 20, "application", "pdf")
    return [*message.as_string().splitlines(), "-" * 79, f"Done by {token[0]}"]


def test_encodings_boundaries_and_tokens_make_no_difference_but_attachments_do():
    lines = logged("a1" * 16, b"55") + logged("b2" * 16, b"55") + logged("a1" * 16, b"56")
    first, same, other = parse_emails(lines, None)
    assert (first.subject, first.recipients) == (SUBJECT, ("ana@example.org", "ben@example.org"))
    assert first == same != other
