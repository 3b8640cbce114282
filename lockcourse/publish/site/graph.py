"""Export a program's state space as JSON data, so that the stepper can run without the checker.

To keep pages small, strings in `steps`, `stores`, `pending` and `nodes` are indexes into `strings`,
and the tables refer to each other by index. Node 0 is the initial state.

The graph has these fields:
    workers    the workers' names
    bounds     a description of the search bounds
    complete   false if the graph contains only the shortest counterexample
    undecided  why finding no violation is inconclusive, or ""
    outcome    the checker's conclusion, which reveals no schedule of a challenge
    counts     how many schedules there are, and how many violate the invariant
    listings   [workers, lines of HTML] for each distinct program
    places     a worker's [markers, variables, result, what blocks it], where a marker is
               [CURRENT or CALLER, rows of the worker's listing]
    php        only in a chapter: null, or `listings`, `places` and some `strings` for the PHP view
    strings    the string table
    moves      [notation, worker, is_fault, description], in the checker's tie-breaking order
    steps      [at_ms, command, reply, notes, long description, short description, effects,
               masked], where effects are the step's `StepEffects` and writes, and masked is a list
               with its row of the trace while lanes are hidden, if it has one
    stores     store states, each a list of [key, value, expiry, shown name, shown value]
    pending    the workers' next actions, each a list of
               [worker, COMMAND or WAITING, text, keys, label]
    nodes      [store, verdict, options, path, pending, each worker's place, masked options]

A node's verdict is NO_VIOLATION, ALREADY_VIOLATED or the message of a failed final-state check. Its
path is the shortest list of moves to a violation, or null. An option is [move, reason] if it is
disabled, and otherwise [move, label, next node, step, violation message or NO_VIOLATION].
A masked option, which is shown while lanes are hidden, is [move, label, is_enabled].
"""

from collections.abc import Callable, Collection, Iterator
from contextlib import closing
from functools import partial
from types import CodeType
from typing import Any

from lockcourse.bugs.case import Case, Workers
from lockcourse.publish.site.positions import Positions
from locklab.drawing.labels import DEFAULT_LOCKS, step_label
from locklab.drawing.stepper import challenge, page
from locklab.drawing.stepper.bounded_space import BoundedSpace, Edges, Node
from locklab.drawing.stepper.model import Stepper, limit_reached
from locklab.drawing.stepper.options import Option, options, visible_options
from locklab.drawing.story import command_keys, step_effects, write_to
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import Command, Ended
from locklab.engine.model.lazy import InternTable
from locklab.engine.model.schedule import Move, Schedule
from locklab.engine.model.store import Contents
from locklab.engine.model.trace import Step, step_of
from locklab.engine.search.breadth_first import Search
from locklab.engine.search.state_space import MONITOR_STATE, STORE_STATE, VIOLATED

#: Limits the size of a page. For a larger program, only one schedule is exported.
STATES_MAX = 2_000
NO_VIOLATION, ALREADY_VIOLATED = -1, -2
COMMAND, WAITING = "command", "waiting"
_TOO_LARGE = "this code has too many states for a page, so only one schedule is included"

Graph = dict[str, Any]


class Export(Stepper):
    """The notebook's stepper with its search completed, so that both give the same answers.

    Args:
        fallback: the only schedule to export if there are more than `states_max` states.
        hide: as for `be_the_scheduler`.
        settings: as for `Stepper`.

    Attributes:
        complete: whether the graph has every state.
    """

    _reductions = "off"  # see `Positions`

    def __init__(
        self,
        worker: Workers,
        *,
        fallback: str = "",
        states_max: int = STATES_MAX,
        hide: str = "",
        **settings: Any,
    ) -> None:
        super().__init__(worker, bounded=True, **settings)
        self._explore = partial(self._explore, seconds_max=None)  # a build has no time limit
        self.hidden = page.hidden_lanes(hide, self.bounds.workers)
        self.positions_in_code = Positions(self._space)
        space = self._bounded_space
        with self._program.virtual(), closing(self._space):
            search = self.full_search = _run_search(space, space.edges, states_max)
            self.complete = not search.stopped
            if not self.complete:
                edges = _edges_along(space, Schedule.parse(fallback))
                search = _run_search(space, edges.__getitem__, len(edges))
            self._tables = _GraphEncoder(self, space, search).tables()

    def graph(self, has_goal: bool = False, lock_methods: Collection[CodeType] = ()) -> Graph:
        """Return the fields that the module docstring describes."""
        positions = self.positions_in_code
        holds = self.complete and self.has_invariant and self.shortest is None
        return {
            "workers": list(self.bounds.workers),
            "bounds": str(self.bounds),
            "complete": self.complete,
            "undecided": self.undecided_reason if holds else "",
            "outcome": (challenge.verdict if has_goal else page.hint)(self),
            "counts": (challenge.counts if has_goal else page.counts)(self),
            **positions.export(positions.listings(lock_methods)),
            **self._tables,
        }


def export_case(case: Case, worker: Workers, states_max: int = STATES_MAX) -> Export:
    """Search a worker's states within a case's bounds. The fallback is its counterexample."""
    return Export(
        worker,
        fallback=case.counterexample,
        states_max=states_max,
        workers=case.workers,
        setup=case.setup,
        check=case.check,
        pauses=case.pauses,
        faults=case.faults,
    )


def _run_search(
    bounded_space: BoundedSpace, successors: Callable[[Node], Edges], states_max: int
) -> Search[Node]:
    """Search from the initial state, stopping early if there are more than `states_max` states."""
    search = Search(
        bounded_space.start,
        successors,
        bounded_space.is_violated,
        states_max=states_max + 1,
        moves_max=states_max,
    )
    for _ in search.steps:
        if search.stopped:
            break
    return search


def _edges_along(bounded_space: BoundedSpace, schedule: Schedule) -> dict[Node, Edges]:
    """Return a linear graph that contains one schedule, as far as it is possible."""
    edges: dict[Node, Edges] = {}
    node = bounded_space.start
    for move in schedule:
        after = dict(bounded_space.edges(node)).get(move)
        if after is None or after == node or after in edges:
            break
        edges[node] = [(move, after)]
        node = after
    edges[node] = []
    return edges


class _GraphEncoder:
    """Encodes a finished search in the format that the module docstring describes."""

    def __init__(self, export: Export, bounded_space: BoundedSpace, search: Search[Node]) -> None:
        self._bounded_space, self._space = bounded_space, bounded_space.space
        self._search, self._edges = search, search.edges
        self._export = export
        self._node_index = {node: number for number, node in enumerate(self._edges)}
        self._strings, self._steps, self._stores = (
            InternTable[str](),
            InternTable[Any](),
            InternTable[Any](),
        )
        self._pending_table = InternTable[Any]()
        self._keys = sorted({key for node in self._edges for key in self._contents(node)})
        self._moves: dict[Move, int] = {}

    def tables(self) -> Graph:
        possible = {node: options(self._space, node[0]) for node in self._edges}
        all_moves = {option.move for node_options in possible.values() for option in node_options}
        in_order = sorted(all_moves, key=lambda move: move.rank)
        self._moves = {move: number for number, move in enumerate(in_order)}
        nodes = [
            [
                self._store(node),
                self._verdict(node),
                list(self._options(node, possible[node])),
                self._path_to_violation(node),
                self._pending_table[self._pending(node)],
                self._export.positions_in_code.record(node[0]),
                self._masked_options(possible[node]),
            ]
            for node in self._edges
        ]
        return {
            "moves": [
                [str(move), move.worker or "", int(move.is_fault), moves.MEANING[move.kind]]
                for move in in_order
            ],
            "strings": self._strings.value_of,
            "steps": self._steps.value_of,
            "stores": self._stores.value_of,
            "pending": self._pending_table.value_of,
            "nodes": nodes,
        }

    def _contents(self, node: Node) -> Contents:
        return self._space.store_states.contents(node[0][STORE_STATE])

    def _store(self, node: Node) -> int:
        contents = self._contents(node)
        shown = zip(sorted(contents), page.store_rows(contents), strict=True)
        rows = [
            (key, contents[key].text, expiry, name, text) for key, (name, text, expiry) in shown
        ]
        return self._stores[self._intern(rows)]

    def _intern(self, value: Any) -> Any:
        """Replace the strings in a nested sequence with their indexes in the string table."""
        return self._strings[value] if isinstance(value, str) else tuple(map(self._intern, value))

    def _pending(self, node: Node) -> Any:
        """What each worker and thread will do next, if it has not ended."""
        return self._intern(
            [
                (
                    worker,
                    COMMAND if isinstance(pending, Command) else WAITING,
                    str(pending),
                    sorted(command_keys(pending)) if isinstance(pending, Command) else (),
                    step_label(pending, "", self._contents(node), DEFAULT_LOCKS),
                )
                for worker, pending in self._space.pending(node[0]).items()
                if not isinstance(pending, Ended)
            ]
        )

    def _verdict(self, node: Node) -> int:
        """Return the node's verdict. Final-state checks run only if no step is enabled."""
        if node[0][MONITOR_STATE] == VIOLATED:
            return ALREADY_VIOLATED
        if self._space.successors(node[0]):
            return NO_VIOLATION
        message = self._bounded_space.program.checks.final_violation(self._space, node[0])
        return NO_VIOLATION if message is None else self._strings[message]

    def _path_to_violation(self, node: Node) -> list[int] | None:
        path = self._search.path(node)
        return None if path is None else [self._moves[move] for move in path]

    def _options(self, node: Node, possible: list[Option]) -> Iterator[list[int]]:
        edges = dict(self._edges[node])
        for option in possible:
            move = self._moves[option.move]
            if option.move in edges:
                after = edges[option.move]
                transition = self._space.transition(node[0], option.move)
                step = self._step(step_of(0, transition))
                violation = NO_VIOLATION
                if after[0][MONITOR_STATE] == VIOLATED != node[0][MONITOR_STATE]:
                    message = self._space.observe(node[0][MONITOR_STATE], transition)[1]
                    violation = self._strings[message or ""]
                yield [move, self._strings[option.text], self._node_index[after], step, violation]
            else:
                text = self._omission(node, option.move) if option.enabled else option.text
                yield [move, self._strings[text]]

    def _omission(self, node: Node, move: Move) -> str:
        """Why an enabled step is not in the graph."""
        if not self._export.complete and move in dict(self._bounded_space.edges(node)):
            return _TOO_LARGE
        return f"{limit_reached(move)} (this page is limited to {self._export.bounds})"

    def _masked_options(self, possible: list[Option]) -> list[list[int]]:
        hidden = self._export.hidden
        return [
            [self._moves[option.move], self._strings[option.text], int(option.enabled)]
            for option in (visible_options(possible, hidden) if hidden else ())
        ]

    def _step(self, step: Step) -> int:
        notes = "; ".join(step.notes)
        texts = (step.command, step.reply, notes, page.describe_step(step), step.spoken)
        hidden = self._export.hidden
        masked = self._intern(page.visible_row(step, hidden) if hidden else ())
        return self._steps[(step.at_ms, *self._intern(texts), self._effects(step), masked)]

    def _effects(self, step: Step) -> Any:
        effects = step_effects(step)
        marks = [
            (
                worker,
                mark.kind,
                mark.fault,
                mark.command,
                mark.reply,
                mark.notes,
                mark.fencing_token,
                mark.label,
                mark.result,
            )
            for worker, mark in effects.marks
        ]
        writes = [
            (key, "yes" * change.accepted, change.before, change.after, change.fencing_token)
            for key in sorted({*self._keys, *effects.keys})
            if (change := write_to(step, key)) is not None
        ]
        return self._intern(
            (
                marks,
                effects.ended,
                effects.sections,
                tuple(effects.wait_states.items()),
                effects.keys,
                effects.sets,
                writes,
                effects.connection,
                effects.sql,
                effects.locks,
                effects.accesses,
            )
        )
