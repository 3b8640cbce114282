"""The released wording of the audit's questions, which `audit_lock(...)[text]` still accepts."""

#: Case name -> question.
LEGACY_QUESTIONS = {
    "look-then-take": "Can two take it at once?",
    "no-expiry": "Does a crash leave it for ever?",
    "expiry-fails": "Does a lost request leave it for ever?",
    "late-delete": "Can a late owner free somebody else's?",
    "loser-sets-the-expiry": "Does the loser move its end?",
    "release-forgets-its-token": "No answer to the release: is it freed in the end?",
    "silence-taken-for-no": "No answer to taking it: does anybody work?",
    "silence-taken-for-yes": "No answer to taking it: can two be inside?",
    "blind-renewal": "Can a late owner renew somebody else's?",
    "renewal-revives": "Does a renewal bring back what had ended?",
    "pause": "After a pause: are two inside?",
}
