"""Replay a schedule on a real server, and check that every step matches the simulation.

The schedule is first replayed in the simulation, which rejects impossible steps. The workers then
run again with their commands sent to the server, using one connection per session. The first
difference in a step, a reply or the verdict raises an error.

A real Redis server can follow only one schedule from start to end. It cannot be used for a search,
which needs to snapshot and restore its stores.
"""

import contextlib
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial

from locklab.engine.invariants.checks import Check, violation_in_history
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import (
    CRASHED,
    LOST,
    Command,
    Ended,
    Lost,
    Pending,
    Reply,
    Waiting,
    blocked_thread,
    final_outcome,
)
from locklab.engine.model.errors import LabkitError
from locklab.engine.model.schedule import Move, thread_name
from locklab.engine.model.store import Contents
from locklab.engine.model.trace import Step, Trace, step_of
from locklab.engine.model.transitions import Completion, Transition, Turn
from locklab.engine.program import Program, Setup
from locklab.engine.replay import executing, replay
from locklab.engine.runtime.handles import Lab, Me
from locklab.engine.runtime.process import Process
from locklab.engine.search.reply_tree import Worker
from locklab.engine.search.state_space import PASS_TIME
from locklab.engine.search.store_states import merge_contents
from locklab.servers.differential import ComparedServer, Disagreement, KeysDiffer
from locklab.servers.real_resources import RealResources
from locklab.servers.server import Server


def replay_on(
    server: Server,
    worker: Worker | Mapping[str, Worker],
    schedule: str | Iterable[Move],
    *,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | Iterable[Check] | None = None,
    lag: int = 1,
    evict: str | None = None,
    partial: bool = False,
) -> Trace:
    """Replay a schedule on a real server. The other arguments are the same as for `replay`.

    Args:
        server: a temporary server is flushed first. Your own server must already be empty.

    Raises:
        Disagreement: at the first step that differs from the simulation.
        ServerGone: if the server stops or does not respond.
        ScheduleError: if the schedule is invalid.
    """
    simulated = replay(
        worker,
        schedule,
        workers=workers,
        setup=setup,
        check=check,
        lag=lag,
        evict=evict,
        partial=partial,
    )
    program = Program(worker, workers, setup, check, lag=lag, evict=evict)
    return replay_trace(server, program, simulated)


def replay_trace(server: Server, program: Program, simulated: Trace, attempts: int = 3) -> Trace:
    """Repeat a simulated trace on a real server. Retry if a key may have expired in real time."""
    try:
        with program.virtual(), contextlib.closing(_LiveReplay(server, program, simulated)) as run:
            return run.trace()
    except KeysDiffer:
        if attempts == 1:
            raise
    return replay_trace(server, program, simulated, attempts - 1)


class _LiveReplay:
    """One attempt to repeat a simulated trace. A `Process` is a Python worker's execution."""

    def __init__(self, server: Server, program: Program, simulated: Trace) -> None:
        self.server = server
        self.program = program
        self.simulated = simulated
        self.violation: str | None = None
        self.monitor_states = [monitor.start for monitor in program.checks.monitors]
        self.processes: dict[str, Process] = {}
        self.redis = ComparedServer(server)
        self.started_ms: dict[str, int] = {}
        #: The (thread, reply, virtual time) of every reply delivered to each worker.
        self.delivered: dict[str, list[tuple[int, Reply, int]]] = {}
        #: The Redis servers by store name: the default one, and any that the setup declares.
        self.redis_servers = {"redis": self.redis}
        self.resources = RealResources(
            self._execute_nonblocking,
            lambda *unblocked: self.unblocked.append(unblocked),
            self._start_extra_redis,
            in_virtual_time=True,
        )
        #: Requests that are delayed in the network, each with its sender.
        self.delayed: list[tuple[str, Command]] = []
        self.crashed: set[str] = set()
        #: A queue of sessions that have been unblocked, each with the reply to deliver.
        self.unblocked: list[tuple[str, bytes | Lost]] = []
        self.first_lost_steps = _first_lost_steps(simulated.steps)

    def close(self) -> None:
        for process in self.processes.values():
            process.close()
        for redis in self.redis_servers.values():
            redis.close()
        self.resources.close()

    def trace(self) -> Trace:
        """Run the setup, all steps and the final checks, and return the resulting trace."""
        if self.program.setup is not None:
            self.program.setup(
                Lab(
                    self._execute_nonblocking,
                    0,
                    self.resources.declared,
                    self.resources.declare,
                    self.redis.set_dialect,
                )
            )
        for worker_name in self.program.workers:
            self._start(worker_name)
        turns = tuple(self._turn(worker_name, 1) for worker_name in self.processes)
        contents = self._contents()
        self._observe(Transition(PASS_TIME, None, None, turns, contents, contents, 0))
        steps = tuple(map(self._step, self.simulated.steps))
        if self.violation is None and self.simulated.complete:
            self._set_location("The final check")
            self.redis.end_outage()  # final checks read the data even during an outage
            self.violation = self._check_final_state() or self._check_history()
        self._expect_equal("the verdict", self.simulated.broken, self.violation)
        pending = {
            thread_name(worker_name, number): pending
            for worker_name in self.processes
            for number, pending in enumerate(self._pending_actions(worker_name), 1)
        }
        return replace(self.simulated, steps=steps, pending=pending, broken=self.violation)

    def _step(self, simulated: Step) -> Step:
        """Execute one step on the real server and compare it with the simulated step."""
        move, redis = simulated.move, self.redis
        self._set_location(f"Step {simulated.number}, {move} {simulated.command}".rstrip())
        if simulated.number in self.first_lost_steps:
            redis.sync_replica()
        before = self._contents()
        reply: bytes | Waiting | Lost | None = None
        command = simulated.transition.command
        turns: list[Turn]
        if move.worker is None:
            turns = self._environment_step(move, simulated)
        elif move.kind == moves.LATE_START:
            turns = [self._start_late(move.worker)]
        else:
            command, reply, turns = self._worker_step(move, command)
        while self.unblocked:
            session, delivered = self.unblocked.pop(0)
            turns.append(self._resume(*self._blocked_thread(session), delivered))
        transition = Transition(
            move,
            command,
            reply if isinstance(reply, bytes) else None,
            tuple(turns),
            before,
            self._contents(),
            redis.now_ms,
            refused=isinstance(reply, Lost),
            lost_writes=simulated.transition.lost_writes,
            blocked_until=reply.until if isinstance(reply, Waiting) else "",
            passed_deadlines=simulated.transition.passed_deadlines,
            calls=simulated.transition.calls,
        )
        self._observe(transition)
        step = step_of(simulated.number, transition)
        self._expect_equal("the step", simulated, step)
        return step

    def _environment_step(self, move: Move, simulated: Step) -> list[Turn]:
        """Apply a step that belongs to no worker: an eviction, outage, failover or time advance."""
        if move.kind == moves.EVICTION:
            self.redis.evict(self.program.options["evict"])
            return []
        if move.kind == moves.UP:
            self.redis.end_outage()
            return []
        if move.kind in (moves.FAILOVER, moves.DOWN):
            self.delayed = [entry for entry in self.delayed if entry[1].store != "redis"]
            (self.redis.begin_outage if move.kind == moves.DOWN else self.redis.fail_over)()
            self.unblocked += self.redis.unblocked_replies
            return []
        for redis in self.redis_servers.values():
            redis.expire(simulated.at_ms)
        self.resources.expire(simulated.at_ms)
        return [
            self._resume(turn.worker, turn.thread, self._take_unblocked_reply(turn))
            for turn in simulated.transition.turns
        ]

    def _take_unblocked_reply(self, turn: Turn) -> bytes | Lost | None:
        """Return the reply queued for an unblocked thread, or None if its wait just timed out."""
        for entry in self.unblocked:
            if self._blocked_thread(entry[0]) == (turn.worker, turn.thread):
                self.unblocked.remove(entry)
                return entry[1]
        return None

    def _worker_step(
        self, move: Move, simulated: Command | None
    ) -> tuple[Command | None, bytes | Waiting | Lost | None, list[Turn]]:
        """Execute a worker's step or injected fault. Return the command, reply and worker turns."""
        worker_name, sender = move.worker or "", thread_name(move.worker or "", move.thread)
        if move.kind == moves.LATE_REQUEST and simulated is not None:
            self.delayed.remove((sender, simulated))
            reply = self._execute(simulated)
            self.resources.end(simulated.session, self.redis.now_ms)
            self._server_for(simulated).end(simulated.session)
            return simulated, reply, []
        pending = self._pending_actions(worker_name)[move.thread - 1]
        command = pending if isinstance(pending, Command) else None
        self._expect_equal("the pending command", simulated, command)
        if move.kind == moves.CRASH:
            return command, None, [self._crash(worker_name)]
        if isinstance(pending, Waiting):  # a delayed reply arrives
            return None, None, [self._resume(worker_name, move.thread, pending.arriving)]
        assert command is not None
        if move.kind == moves.LOST_REQUEST:
            self.delayed.append((sender, command))
            self.resources.end(command.session, self.redis.now_ms)
            return command, None, [self._resume(worker_name, move.thread, LOST)]
        reply = self._execute(command)
        if isinstance(reply, Lost):  # the server is down
            self._server_for(command).end(command.session)
        delivered: Reply = reply
        if move.kind == moves.LATE_REPLY and isinstance(reply, bytes):
            delivered = Waiting.for_late(reply, command)
        if move.kind == moves.LOST_REPLY:
            self.resources.end(command.session, self.redis.now_ms)
            delivered = LOST
        return command, reply, [self._resume(worker_name, move.thread, delivered)]

    def _pending_actions(self, worker_name: str) -> tuple[Pending, ...]:
        """What each thread of a worker is about to do."""
        return (
            (Ended(CRASHED),)
            if worker_name in self.crashed
            else self.processes[worker_name].pending_actions
        )

    def _blocked_thread(self, session: str) -> tuple[str, int]:
        """Return the worker and thread that are blocked on this session."""
        return session[0], blocked_thread(session, self.processes[session[0]].pending_actions)

    def _execute_nonblocking(self, command: Command) -> bytes:
        """Execute a command for the setup or a check, neither of which may block."""
        reply = self._execute(command)
        if not isinstance(reply, bytes):
            raise LabkitError(f'{self.redis.where} would wait in "{command}".')
        return reply

    def _execute(self, command: Command) -> bytes | Waiting | Lost:
        if command.store not in self.redis_servers:
            return self.resources.execute(command, self.redis.now_ms)
        reply = self._server_for(command).execute(command)
        self.unblocked += self._server_for(command).unblocked_replies
        return reply

    def _server_for(self, command: Command) -> ComparedServer:
        return self.redis_servers.get(command.store, self.redis)

    def _set_location(self, where: str) -> None:
        for redis in self.redis_servers.values():
            redis.where = where

    def _start_extra_redis(self, name: str) -> None:
        """Start another real server for a Redis resource that the setup declares."""
        self.redis_servers[name] = ComparedServer(
            self.server.extra_server(name, f"lab.shared.{name}")
        )

    def _start(self, worker_name: str, now_ms: int = 0) -> None:
        function, make_handle = (
            self.program.workers[worker_name],
            partial(Me, resources=self.resources.declared, server=self.redis.model),
        )
        self.processes[worker_name] = Process(worker_name, function, make_handle)
        self.processes[worker_name].start(now_ms)
        self.started_ms[worker_name], self.delivered[worker_name] = now_ms, []

    def _start_late(self, worker_name: str) -> Turn:
        """Rerun a worker with its start, or the delivery of its last reply, delayed until now."""
        self.processes[worker_name].close()
        delivered, now_ms = self.delivered[worker_name], self.redis.now_ms
        if not delivered:
            self._start(worker_name, now_ms)
            return self._turn(worker_name, 1)
        self._start(worker_name, self.started_ms[worker_name])
        thread, reply, _ = delivered.pop()
        for earlier in delivered:
            self._send(worker_name, *earlier)
        self._send(worker_name, thread, reply, now_ms)
        return self._turn(worker_name, thread)

    def _send(self, worker_name: str, thread: int, reply: Reply, now_ms: int) -> None:
        self.processes[worker_name].send(reply, now_ms, thread)
        self.delivered[worker_name].append((thread, reply, now_ms))

    def _crash(self, worker_name: str) -> Turn:
        self.processes[worker_name].close()
        self.crashed.add(worker_name)
        for redis in self.redis_servers.values():
            redis.crash(worker_name)
        self.resources.end(worker_name, self.redis.now_ms)
        return Turn(worker_name, (), Ended(CRASHED))

    def _resume(self, worker_name: str, thread: int, reply: Reply) -> Turn:
        """Resume a thread with a reply, or with None when its sleep or timeout has elapsed."""
        process, answered = self.processes[worker_name], None
        pending = process.pending_actions[thread - 1] if thread else None
        if isinstance(pending, Waiting) and pending.command is not None:
            delivered = pending.timeout_reply if reply is None else reply
            assert isinstance(delivered, bytes | Lost)
            reply, answered = delivered, Completion(pending.command, delivered)
        self._send(worker_name, thread, reply, self.redis.now_ms)
        for session in process.dropped:
            self.redis.end(session)
        turn = replace(self._turn(worker_name, thread), unblocked=answered)
        if turn.ended:
            self.resources.end(worker_name, self.redis.now_ms)
        return turn

    def _contents(self) -> Contents:
        return {
            **merge_contents(
                (name, redis.snapshot()) for name, redis in self.redis_servers.items()
            ),
            **self.resources.contents(),
        }

    def _turn(self, worker_name: str, thread: int) -> Turn:
        """What the worker did since it was last resumed."""
        process, pending_actions = self.processes[worker_name], self._pending_actions(worker_name)
        finished = all(isinstance(pending, Ended) for pending in pending_actions)
        ended = final_outcome(*pending_actions) if finished else None
        is_first = not self.delivered[worker_name]
        return Turn(worker_name, tuple(process.events), ended, thread=thread, is_first=is_first)

    def _observe(self, transition: Transition) -> None:
        """Pass a transition to the per-step invariants, and keep the first violation."""
        states = self.monitor_states
        for index, monitor in enumerate(self.program.checks.monitors):
            if self.violation is None:
                states[index], self.violation = monitor.observe(states[index], transition)

    def _check_final_state(self) -> str | None:
        """Run the final checks against the real server, and return the violation, if any."""
        with self.program.serial_labs() as serial:
            resources = self.resources.declared
            lab = Lab(self._execute_nonblocking, self.redis.now_ms, resources, serial=serial)
            for worker_name in self.processes:
                lab.end(worker_name, final_outcome(*self._pending_actions(worker_name)))
            finding = self.program.checks.finding_in(lab)
        return finding if isinstance(finding, str) else None

    def _check_history(self) -> str | None:
        """Run the final checks that judge the steps, such as the comparison with serial runs.

        They need a state space, so they run in the simulation. Its steps matched the server's.
        """
        if self.simulated.broken is None:
            return None
        schedule = [step.move for step in self.simulated.steps]
        faults = [move.kind for move in schedule if move.is_fault]
        with executing(self.program, faults) as execution:
            for move in schedule:
                execution.make(move)
            return violation_in_history(execution.space, execution.state)

    def _expect_equal(self, what: str, simulated: object, real: object) -> None:
        if simulated != real:
            raise Disagreement(self.redis.where, what, simulated, real, self.server.name)


def _first_lost_steps(steps: Iterable[Step]) -> set[int]:
    """Return, for each failover, the number of the first step whose write is not replicated."""
    first_lost, changes = set[int](), list[int]()
    for step in steps:
        if step.move.kind == moves.FAILOVER:
            first_lost.add(changes[-step.transition.lost_writes])
            changes.clear()
        elif step.move.worker is not None and step.transition.needs_replication:
            changes.append(step.number)
    return first_lost
