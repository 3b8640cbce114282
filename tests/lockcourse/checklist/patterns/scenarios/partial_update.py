"""Two requests save different answers of one form."""

from tests.lockcourse.checklist.patterns.harness.scenario import Case, Mutant

CHANGES = {"A": ("city", "Porto"), "B": ("name", "Ana")}


def setup(lab):
    lab.sql("INSERT INTO answers VALUES (1, 'city', 'Lisbon')")


def save_all_rows(worker):
    answers = dict(worker.sql("SELECT field, answer FROM answers ORDER BY field"))
    answers = decoded(answers) | dict([CHANGES[worker.name]])
    worker.sql("DELETE FROM answers WHERE form_id = 1")
    worker.sql("INSERT INTO answers VALUES " + ", ".join(str((1, *row)) for row in answers.items()))


def save_whole_hash(worker):
    answers = worker.redis.hgetall("answers:1") | dict([CHANGES[worker.name]])
    worker.redis.hset("answers:1", mapping=answers)


def decoded(answers):
    return {key.decode() if isinstance(key, bytes) else key: answers[key] for key in answers}


def check(answers):
    for name, (field, answer) in CHANGES.items():
        assert answers.get(field) == answer, f"{name}'s change to the {field} was lost."
    return "Both changes are saved."


CASES = [
    Case(
        "rows",
        lambda worker: worker.call("save_answer", worker.db, 1, *CHANGES[worker.name]),
        lambda lab: check(decoded(dict(lab.sql("SELECT field, answer FROM answers")))),
        setup=setup,
        naive=save_all_rows,
        variant="rows",
    ),
    Case(
        "hash",
        lambda worker: worker.call("save_answer_in_hash", worker.redis, 1, *CHANGES[worker.name]),
        lambda lab: check(lab.redis.hgetall("answers:1")),
        setup=lambda lab: lab.redis.hset("answers:1", "city", "Lisbon"),
        naive=save_whole_hash,
        variant="hash",
        wrap_in_transaction=False,
    ),
]
MUTANTS = [
    Mutant("python", "SET answer = ?", "SET answer = COALESCE(answer, ?)"),
    Mutant("laravel", "update: ['answer']", "update: ['field']"),
    Mutant("php", "$field, $answer)", "'form', $answer)"),
]
