"""Symmetry reduction, which the user requests with `symmetry=True`.

If several workers run the same function, it does not matter which of them starts first. This
assumes that neither the workers nor the invariants make decisions based on a worker's name.

Two BEGINs commute, so in a transaction every order would return with the second statement. Workers
that have sent only BEGIN are therefore interchangeable too.
"""

from collections.abc import Mapping
from typing import Any, TypeVar

from locklab.engine.model.commands import Command
from locklab.engine.model.schedule import Move
from locklab.engine.search.reply_tree import Node

S = TypeVar("S")


class Symmetry:
    """The groups of workers that run the same function."""

    def __init__(self, workers: Mapping[str, Any]) -> None:
        groups: dict[Any, list[str]] = {}
        for worker, function in workers.items():
            groups.setdefault(function, []).append(worker)
        self._groups = groups.values()

    def reduce(self, edges: list[tuple[Move, S]], alike: set[str]) -> list[tuple[Move, S]]:
        """Keep the edges of only the first of the `alike` workers in each group.

        Those edges are repeated once per member, so that schedule counts stay exact.
        """
        weights: dict[Any, int] = {}
        for group in self._groups:
            members = [worker for worker in group if worker in alike]
            weights |= dict.fromkeys(members, 0) | dict.fromkeys(members[:1], len(members))
        return [edge for edge in edges for _ in range(weights.get(edge[0].worker, 1))]


def has_only_begun(node: Node) -> bool:
    """Whether the worker has sent nothing but a plain BEGIN, which takes no lock or snapshot."""
    # Monitors have seen the events in order. No loop returns to this node, because the states of a
    # worker that has used a database are never merged.
    if node.parent is None or node.step != 1 or node.thread != 1 or node.events:
        return False
    sent = node.parent.pending
    statement = sent.statement if isinstance(sent, Command) else None
    return statement is not None and statement.words == ("begin",)
