"""Breadth-first search of a state space, and selection of the shortest counterexample.

`explore`, the interactive stepper, the schedule tables and the website all use these algorithms.
Each supplies its own state type and successor function. States must be hashable, and the successors
of a state must not change during a search.
"""

import heapq
import math
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from locklab.engine.model import schedule as moves
from locklab.engine.model.errors import LabkitBug
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.runtime import time_limit

type Edges[S] = Sequence[tuple[Move, S]]


class Layers[S]:
    """Iterates over the states at depth 0, 1, 2 and so on, counting the paths to each.

    Schedules that reach the same state at the same depth are counted together from there on, so a
    few thousand states can represent billions of schedules. The caller expands each state by
    passing its edges to `expand`:

    >>> moves = {"start": [(Move("", "A"), "a"), (Move("", "B"), "b")],
    ...          "a": [(Move("", "B"), "both")], "b": [(Move("", "A"), "both")], "both": []}
    >>> layers = Layers("start")
    >>> for layer in layers:
    ...     print(layers.depth, layer)
    ...     for state, path_count in layer.items():
    ...         layers.expand(path_count, moves[state])
    0 {'start': 1}
    1 {'a': 1, 'b': 1}
    2 {'both': 2}

    Attributes:
        start: the initial state.
        depth: the depth of the current layer, in steps.
        layer: the states at that depth, each with the number of paths that lead to it.
        next_layer: the part of the next layer that has been discovered so far.
    """

    def __init__(self, start: S) -> None:
        self.start = start
        self.depth = 0
        self.layer = {start: 1}
        self.next_layer: dict[S, int] = {}

    def __iter__(self) -> Iterator[dict[S, int]]:
        while self.layer:
            yield self.layer
            self.layer, self.next_layer, self.depth = self.next_layer, {}, self.depth + 1

    def expand(self, path_count: int, edges: Iterable[tuple[Move, S]]) -> None:
        """Add to the next layer the successors of a state that `path_count` paths reach."""
        next_layer = self.next_layer
        get = next_layer.get
        for _, successor in edges:
            next_layer[successor] = get(successor, 0) + path_count


def best_schedule[S](
    start: S,
    length: int,
    successors: Callable[[S], Iterable[tuple[Move, S]]],
    is_target: Callable[[S], bool],
) -> Schedule:
    """Return the simplest schedule of exactly `length` steps that ends in a target state.

    Schedules are compared by their number of injected faults, then time steps, then context
    switches, and finally by the rank of each step. Extending a schedule never lowers this cost, so
    a uniform-cost search reaches the best target first.
    """
    moves_by_rank: dict[Any, Move] = {}
    queue: list[tuple[Any, ...]] = [(0, 0, 0, (), start, "")]
    seen = set()
    while queue:
        faults, time_steps, switches, path, state, last_worker = heapq.heappop(queue)
        if len(path) == length:
            if is_target(state):
                return Schedule(moves_by_rank[rank] for rank in path)
        elif (len(path), state, last_worker) not in seen:
            seen.add((len(path), state, last_worker))
            for move, successor in successors(state):
                if (len(path) + 1, successor, move.worker or last_worker) in seen:
                    continue
                rank = move.rank
                moves_by_rank[rank] = move
                heapq.heappush(
                    queue,
                    (
                        faults + move.is_fault,
                        time_steps + (move.kind == moves.TIME),
                        switches
                        + (move.worker is not None and last_worker not in ("", move.worker)),
                        (*path, rank),
                        successor,
                        move.worker or last_worker,
                    ),
                )
    raise LabkitBug("No schedule leads to a state that was reached.")


class Search[S]:
    """An incremental breadth-first search that keeps the state graph for later queries.

    Args:
        successors: returns the enabled steps of a state and the states that they lead to.
        is_broken: returns whether a state violates an invariant. Its second argument is true for a
            terminal state.
        states_max, moves_max: limits on the number of states and on the depth.
        work_max: a limit on what `successors` may `time_limit.spend`.

    Attributes:
        edges: the outgoing edges of each state, in order of discovery.
        schedules, violating: the number of complete schedules, and of those with a violation.
        shortest: the best of the shortest counterexamples, set as soon as its layer is complete.
        stopped: the limit that ended the search early, or "".
        finished: whether the search has finished.
        steps: a generator that drives the search. Each `next` processes one state.
    """

    def __init__(
        self,
        start: S,
        successors: Callable[[S], Edges[S]],
        is_broken: Callable[[S, bool], bool],
        *,
        states_max: int,
        moves_max: int,
        work_max: float = math.inf,
    ) -> None:
        self._work_left = work_max
        self.edges: dict[S, Edges[S]] = {}
        self.schedules = self.violating = 0
        self.shortest: Schedule | None = None
        self.stopped = ""
        self.finished = False
        self.steps = self._run(Layers(start), states_max, moves_max)
        self._successors, self._is_violation = successors, is_broken
        self._predecessors: dict[S, list[S]] = {}
        self._distance: dict[S, int] = {}  # steps to the nearest violation

    def path(self, state: S) -> Schedule | None:
        """Return the counterexample that `explore` would choose from `state`, if there is one."""
        distance = self._distance
        if state not in distance:
            return None

        def edges_towards_violation(current: S) -> Edges[S]:
            return [
                edge
                for edge in self.edges[current]
                if distance.get(edge[1]) == distance[current] - 1
            ]

        return best_schedule(
            state, distance[state], edges_towards_violation, lambda current: distance[current] == 0
        )

    def _run(self, layers: Layers[S], states_max: int, moves_max: int) -> Iterator[None]:
        for layer in layers:
            if layers.depth > moves_max:
                self.stopped = f"{moves_max} moves"
                break
            for state, path_count in layer.items():
                edges = self._expand(state)
                if not edges:
                    self.schedules += path_count
                    self.violating += path_count * (state in self._distance)
                layers.expand(path_count, edges)
                yield
                if len(self.edges) >= states_max or self._work_left <= 0:
                    self.stopped = f"{len(self.edges):,} states"
                    break
            if self._distance and self.shortest is None:
                self.shortest = best_schedule(
                    layers.start, layers.depth, self.edges.__getitem__, self._distance.__contains__
                )
            if self.stopped:
                break
        yield from self._compute_distances()
        self.finished = True

    def _expand(self, state: S) -> Edges[S]:
        edges = self.edges.get(state)
        if edges is None:
            spent_before = time_limit.work_spent()
            edges = self.edges[state] = self._successors(state)
            self._work_left -= time_limit.work_spent() - spent_before
            for _, successor in edges:
                self._predecessors.setdefault(successor, []).append(state)
            if self._is_violation(state, not edges):
                self._distance[state] = 0
        return edges

    def _compute_distances(self) -> Iterator[None]:
        """Search backwards from all violations to find each state's distance to the nearest."""
        queue = deque(self._distance)
        while queue:
            state = queue.popleft()
            for predecessor in self._predecessors.get(state, ()):
                if predecessor not in self._distance:
                    self._distance[predecessor] = self._distance[state] + 1
                    queue.append(predecessor)
            yield
