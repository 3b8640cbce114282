"""The checks that need to look inside an `Answer`. See `model.extension` for who provides them."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence

from locklab.engine.invariants.serial.outcome.data_check import Explanation
from locklab.engine.invariants.serial.outcome.endings import Baseline, FinalState
from locklab.engine.invariants.serial.outcome.evidence import Evidence
from locklab.engine.invariants.serial.serializability import SerialExecutions, SoloRun
from locklab.engine.model.answer import Answer
from locklab.engine.model.verdict import Doubt
from locklab.engine.model.violations import Violation
from locklab.engine.search.state_space import StateSpace

#: Adds actual and expected outputs to the comparison, if one renaming still fits everything.
Agrees = Callable[[dict[str, str], dict[str, str]], bool]


class AnswerChecks(ABC):
    """Each of these finds nothing for a worker without an answer."""

    @abstractmethod
    def describe_unserved(self, runs: Sequence[SoloRun]) -> str | None:
        """If none of these runs of a worker reached the code under test, say what to do."""

    @abstractmethod
    def reject_unserved(self, space: StateSpace, has_violation: bool) -> None:
        """Raise `LabkitError` if that goes for all serial runs. Some schedules must have run."""

    @abstractmethod
    def excess_successes(self, baseline: Baseline, final: FinalState) -> Violation | None:
        """Find more successes than any serial run has, although the data is the same."""

    @abstractmethod
    def content_objections(
        self,
        serial: SerialExecutions,
        workers: Sequence[Evidence],
        states: tuple[int, int],
        agrees: Agrees,
        may_experiment: bool,
    ) -> Iterator[Explanation]:
        """Compare the answers of workers that have the same status as in their serial runs.

        Args:
            states: the actual and the serial data.
            may_experiment: whether to spend program runs on finding out what may vary.
        """

    @abstractmethod
    def empty_answer(
        self, serial: SerialExecutions, elapsed_ms: int, worker: str, answer: Answer, lock: str
    ) -> Doubt | None:
        """Doubt a success without its usual data, from a worker that found this lock busy."""
