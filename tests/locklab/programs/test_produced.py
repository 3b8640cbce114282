"""The emails, files and text that a program produces are notes in the turn that produced them."""

import pytest

from locklab import replay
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
