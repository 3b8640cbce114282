"""A final-state check can make the verdict "undecided" without reporting a violation."""

from locklab import Invariant, explore, replay
from locklab.command.result import render_replay
from locklab.engine.model.verdict import Doubt, Reason

DOUBT = Doubt(Reason.CUSTOM_NEED, {"message": "The result is ambiguous."})
doubting = Invariant(
    "Ambiguous",
    lambda invariant, memory, transition: (memory, None),
    make_final_check=lambda space: lambda memory, state: DOUBT,
)


def count(me):
    me.redis.incr("n")


def test_a_doubt_makes_the_verdict_undecided():
    result = explore(count, check=doubting)
    assert (result.verdict, result.cause, result.violating) == ("undecided", DOUBT, 0)


def test_a_violation_takes_precedence():
    assert explore(count, check=[doubting, lambda lab: "wrong"]).verdict == "violated"


def test_a_replay_shows_the_doubt(capsys, monkeypatch):
    monkeypatch.setattr("sys.argv", ["locklab", "explore", "php count.php"])
    result = render_replay(replay(count, "A B", check=doubting))
    result.show(as_json=False, files=[])
    assert f"undecided in this schedule.\n{DOUBT}" in capsys.readouterr().out
    assert result.data["reason"]["code"] == DOUBT.reason
