"""The emails, files and text that a program produces are notes in the turn that produced them."""

import pytest

from locklab import explore, replay, serializable_outcome
from locklab.engine.model.events import Output

pytestmark = pytest.mark.needs("php", "virtual-time")

EVERYTHING = r"""
$redis->incr('n');
file_put_contents($temp = tempnam('.', 'report'), 'total');
file_put_contents('mail.log', "To: ana1@example.org\nSubject: Report\n\nDone\n", FILE_APPEND);
foreach (['view.php', 'debug.log', 'scratch'] as $name) file_put_contents($name, 'text');
unlink('scratch');
$export = fopen('export.csv', 'a');
fopen('data.db', 'c+');
$redis->incr('n');
rename($temp, 'report.csv');
file_put_contents('copy-' . bin2hex(random_bytes(8)) . '.csv', 'total');
fwrite($export, "1\n");
echo "Built at 10:00:00\n";
"""


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def outputs(trace):
    return [
        [(e.output, e["text"]) for turn in step.transition.turns for e in turn.events if e.output]
        for step in trace.steps
    ]


def test_every_run_has_the_same_notes_even_for_ignored_files(php):
    trace = replay(php(EVERYTHING, ignore_files="*.csv"), "A A B B")
    email = Output.EMAIL, 'sends the email "Report" to ana1@example.org'
    files = [(Output.FILE, "writes copy-*.csv"), (Output.FILE, "writes report.csv")]
    texts = [(Output.TEXT, "appends to export.csv"), (Output.TEXT, 'prints "Built at #"')]
    assert outputs(trace) == [[email], files + texts] * 2
    assert trace.steps[1].notes == ("A writes copy-*.csv", "A writes report.csv", "A returned")


def test_ignored_output_leaves_only_the_files(php):
    trace = replay(php(EVERYTHING, output="ignore"), "A A B B")
    assert {kind for step in outputs(trace) for kind, _ in step} == {Output.FILE}


def send(to="ana@example.org", body="Paid"):
    return f'echo "To: {to}\\nSubject: Receipt\\n\\n{body}\\n";'


def once(code):
    return f"if (!$redis->get('sent')) {{ {code} $redis->set('sent', 1); }}"


def check(worker, pauses=0, **options):
    return explore(worker, check=serializable_outcome, pauses=pauses, **options)


def test_a_step_that_is_redone_later_does_not_send_its_email_again(php):
    code = f"""$redis->setex('lease', 5, 1); $start = time(); {send()}
    $redis->get('n'); time() - $start < 5 && $redis->incr('n');"""
    trace = replay(php(code), "A t A+ A", partial=True)
    assert list(map(len, outputs(trace))) == [1, 0, 0, 0]


def test_a_duplicate_email_is_a_violation_despite_tokens_and_its_length(php):
    prepare = "$token = bin2hex(random_bytes(16)); $redis->setex('seen', 60, 1); sleep(1);"
    result = check(php(prepare + once(send(body="/view/$token" + r"\n<p>" * 50))))
    assert result.verdict == "violated"
    assert "was sent twice, but would be sent at most once" in str(result)
    assert 'B sends the email "Receipt"' in str(result)


OWN = "$own = ord(getenv('LABKIT_WORKER'));"
LOCKED = "if ($redis->set('lock', 1, ['nx', 'ex' => 5])) { %s $redis->del('lock'); }"
RETRIED = f"{send()} try {{ $redis->set('sent', 1); }} catch (RedisException) {{ {send()} }}"


@pytest.mark.parametrize(
    ("code", "options", "verdict"),
    [
        (OWN + once(send(body="Invoice A$own")), {}, "undecided"),
        (OWN + once(send(to="user$own@example.org")), {}, "undecided"),
        (LOCKED % once(send()), {"pauses": 1}, "undecided"),
        (LOCKED % once(send()), {}, "holds within bounds"),
        (RETRIED, {"faults": "?"}, "holds within bounds"),
        (send() + "$redis->incr('n');", {}, "holds within bounds"),
    ],
    ids=["other body", "other recipient", "expired lease", "locked", "fault", "also serially"],
)
def test_other_repeated_emails_are_no_violation(php, code, options, verdict):
    assert check(php(code), **options).verdict == verdict


def test_the_doubt_about_exports_names_the_patterns_that_remove_it(php):
    code = """file_put_contents('next', 1); rename('next', 'report.csv');
    file_put_contents('sum-' . date('Y-m-d') . '.csv', 1);"""
    code, patterns = "$redis->incr('n');" + code, ["report.csv", "sum-*.csv"]
    assert f"ignore_files={patterns}" in str(check(php(code)).cause)
    assert check(php(code, ignore_files=patterns)).verdict == "holds within bounds"
