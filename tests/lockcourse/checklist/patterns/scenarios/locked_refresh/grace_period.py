"""Two tabs present the same refresh token. Z presents it again a minute later."""

from hashlib import sha256

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant


def hashed(token):
    return sha256(token.encode()).hexdigest()


def setup(lab):
    lab.sql(f"INSERT INTO logins (id, token_hash) VALUES (1, '{hashed('first')}')")


def rotate(worker):
    return worker.call("rotate_token", worker.db, 1, "first", "server secret")


def rotate_strictly(worker):
    if not worker.sql(f"SELECT id FROM logins WHERE token_hash = '{hashed('first')}'"):
        return None
    worker.sql(f"UPDATE logins SET token_hash = '{hashed(worker.name)}' WHERE id = 1")
    return worker.name


def replay(worker):
    worker.lab.advance(60)
    return rotate(worker)


def check(lab):
    stored = lab.value("SELECT token_hash FROM logins")
    for name in "AB":
        assert hashed(lab.results[name] or "") == stored, f"{name} is left without a valid token."
    assert lab.results["Z"] is None, "The old token still works after the grace period."
    return "Both tabs get the same new token, and the old one is refused a minute later."


CASES = [
    Case("two tabs", rotate, check, setup, naive=rotate_strictly, symmetric=True, finish=replay)
]
MUTANTS = [
    Mutant("python", "now - GRACE_SECONDS", "0"),
    Mutant("php", "$token, $secret); //", "$token, random_bytes(16)); //"),
    Mutant("laravel", "time() - GRACE_SECONDS", "0"),
]
