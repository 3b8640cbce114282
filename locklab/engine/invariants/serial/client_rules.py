"""What the checks ask about the state that a server keeps for its clients, such as a session.

A higher layer implements this; see `model.extension`. What it finds is a `ClientState`.
"""

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from locklab.engine.invariants.serial.comparison.differences import Difference
    from locklab.engine.invariants.serial.job_claims import Claim
    from locklab.engine.invariants.serial.rules import Rule
    from locklab.engine.invariants.serial.serializability import SerialExecutions
    from locklab.engine.model.client_state import ClientState
    from locklab.engine.model.verdict import Doubt
    from locklab.engine.search.state_space import StateSpace


class ClientRules(ABC):
    @property
    @abstractmethod
    def rules(self) -> tuple[Rule, ...]:
        """The rules to add to the judge's own. Each names its place among those."""

    @abstractmethod
    def find_state(self, space: StateSpace, *, is_requested: bool) -> ClientState:
        """Find that state, and decide which of it a search leaves out.

        Args:
            is_requested: whether the user has asked to leave out all that can be.
        """

    @abstractmethod
    def begin_late(
        self, space: StateSpace, worker: str, before: int, start: int
    ) -> tuple[int, Claim] | None:
        """Run a worker in the store state `start`, until it has its client's state from `before`.

        Return the store state and the steps so far, or None if it has no such state in the search.
        """

    @abstractmethod
    def describe(self, serial: SerialExecutions, store_state: int, difference: Difference) -> str:
        """Put a difference into words, which may say more than its values if it is that state."""

    @abstractmethod
    def blamed_patterns(self, serial: SerialExecutions, doubt: Doubt) -> tuple[str, ...] | None:
        """Return the patterns for that state if this doubt is about nothing else."""
