"""Run workers as real processes, in the order of a schedule, and describe what happened.

Every worker waits at a barrier before each of its commands, and the schedule decides who passes
next. So the race happens in every run, however busy the machine is.
"""

import contextlib
import linecache
import signal
import time
from collections.abc import Iterable, Mapping

from locklab.engine.invariants.checks import Check
from locklab.engine.model import resp
from locklab.engine.model import schedule as moves
from locklab.engine.model.commands import RAISED, RETURNED, STUCK, Command, Ended, Waiting
from locklab.engine.model.errors import LabkitError, NoServer, NotModelled, ScheduleError
from locklab.engine.model.formatting import format_value
from locklab.engine.model.schedule import Schedule
from locklab.engine.program import Program, Setup
from locklab.engine.runtime.handles import Lab
from locklab.engine.search.reply_tree import Worker
from locklab.servers.failover import FailoverPair, command_sender
from locklab.servers.launcher import running
from locklab.servers.real_resources import RealResources
from locklab.servers.real_run import faults, process
from locklab.servers.real_run.messages import Finished, Job, Printed, Ready, Replied
from locklab.servers.real_run.process import WorkerProcess
from locklab.servers.server import RawConnection, Server

MAX_STEPS = 200
#: The replies line up after commands of up to this length.
COMMAND_WIDTH = 42
EVICTION_POLICIES = ("noeviction", "volatile-lru", "volatile-ttl", "allkeys-lru")


def run_processes(
    worker: Worker | Mapping[str, Worker],
    schedule: str = "",
    *,
    workers: str | None = None,
    setup: Setup | None = None,
    check: Check | Iterable[Check] | None = None,
    fast_forward: bool = True,
    maxmemory_policy: str = "volatile-lru",
) -> str:
    """Run each worker in its own process on a temporary Valkey server, and return an account.

    Args:
        schedule: worker names, and `t` (SIGSTOP until the leases expire), `f` (a failover to a
            replica that has only the initial data) or `e` (eviction). The steps of a worker that
            has finished or waits for a row are skipped. When the schedule ends, the remaining
            workers take turns.
        check: functions that examine the final state.
        fast_forward: whether `t` first cuts every TTL to one second.
        maxmemory_policy: the server's policy during `e`.

    Raises:
        NoServer: if Valkey is not installed, as on Windows.
    """
    program = Program(worker, workers, setup, check)
    steps = Schedule.parse(schedule)
    _validate(program, steps, maxmemory_policy)
    if not hasattr(signal, "SIGSTOP"):
        raise NoServer("Running workers as real processes requires Linux or macOS.")
    with contextlib.ExitStack() as stack:
        processes = {name: stack.enter_context(process.started(name)) for name in program.workers}
        run = _Run(stack.enter_context(running("valkey")), processes)
        stack.callback(run.resources.close)
        run.begin(program, steps)
        for step in steps:
            if step.worker:
                run.step(processes[step.worker])
            elif step.kind == moves.TIME:
                run.pause(fast_forward)
            elif step.kind == moves.FAILOVER:
                run.announce(faults.fail_over(run.pair))
            else:
                run.announce(faults.fill_memory(run.pair.server, maxmemory_policy))
        run.finish(program, steps)
    return "\n".join(run.lines)


def _validate(program: Program, steps: Schedule, maxmemory_policy: str) -> None:
    supported = [*program.workers, moves.TIME, moves.FAILOVER, moves.EVICTION]
    for step in steps:
        if str(step) not in supported:
            raise ScheduleError(
                f'Real processes cannot take the step "{step}". Use only {", ".join(supported)}, '
                "or run this schedule with replay()."
            )
    if sum(step.kind == moves.FAILOVER for step in steps) > 1:
        raise ScheduleError('There is only one replica, so the schedule can have only one "f".')
    if len(program.functions) > len(program.workers):
        raise NotModelled("A real process runs one function. For threads, use replay().")
    if program.checks.monitors:
        raise NotModelled(
            "Real processes can only be checked by a function that examines the final state. "
            "For an invariant that watches every step, use replay()."
        )
    if maxmemory_policy not in EVICTION_POLICIES:
        raise LabkitError(
            f"maxmemory_policy={maxmemory_policy!r}: choose from {', '.join(EVICTION_POLICIES)}."
        )


class _Run:
    """One run. `lines` is its account so far."""

    def __init__(self, server: Server, processes: Mapping[str, WorkerProcess]) -> None:
        self.pair = FailoverPair(server)
        self.processes = processes
        self._blocked: dict[str, Command] = {}  # by worker
        self._unblocked: list[tuple[str, bytes]] = []  # a session, and the reply for it
        self.resources = RealResources(
            self._execute_on_redis, lambda *completion: self._unblocked.append(completion)
        )
        self.ended: dict[str, Ended] = {}
        self.lines: list[str] = []
        self._turns: list[str] = []

    def begin(self, program: Program, steps: Schedule) -> None:
        """Store the initial data, and run each worker up to its first command."""
        resources = self.resources
        if program.setup is not None:
            program.setup(
                Lab(resources.execute_nonblocking, 0, resources.declared, resources.declare)
            )
        self.lines.append(
            f"Each worker ({', '.join(self.processes)}) is a real process, "
            "connected to a real Valkey server."
        )
        if not steps:
            self.lines.append("A barrier before each command makes the workers take turns.")
        if any(step.kind == moves.FAILOVER for step in steps):
            self.pair.sync_replica()
            self.lines.append("A second server is its replica. A network fault has cut their link.")
        self.lines.append("")
        for name, function in zip(program.workers, program.functions, strict=True):
            job = Job(name, function, self.pair.server.url, resources.declared)
            self.processes[name].channel.send_bytes(process.pickled(job))
        for worker in self.processes.values():
            self._follow(worker)

    def step(self, worker: WorkerProcess) -> None:
        """Let a worker send its next command, unless it has finished or is blocked."""
        if worker not in self._ready():
            return
        self._turns.append(worker.name)
        if len(self._turns) > MAX_STEPS:
            raise LabkitError(
                f"The workers have not finished after {MAX_STEPS} commands. Worker {worker.name} "
                f"is about to send {worker.next_command}. Look for an endless loop."
            )
        worker.channel.send(self.pair.server.url)
        if worker.is_stopped:
            worker.resume()
            self.announce([f"{worker.name} resumes (SIGCONT), unaware that any time has passed."])
        worker.has_taken_step = True
        self._follow(worker)
        while self._unblocked:
            session, reply = self._unblocked.pop(0)
            waiter = self.processes[session[0]]
            waiter.channel.send(reply)
            self._follow(waiter, _format_reply(self._blocked.pop(waiter.name), reply))

    def pause(self, fast_forward: bool) -> None:
        """Stop the workers that are in the middle of their work, until the leases have expired."""
        sentences = []
        for worker in self._ready():
            if worker.has_taken_step and not worker.is_stopped:
                worker.stop()
                sentences.append(f"The operating system freezes {worker.name} (SIGSTOP).")
        self.announce(sentences + faults.expire_leases(self.pair.server, fast_forward=fast_forward))

    def finish(self, program: Program, steps: Schedule) -> None:
        """Let the remaining workers take turns, and describe the final state."""
        while ready := self._ready():
            for worker in ready:
                self.step(worker)
        conclusion = []
        if steps and self._turns != [step.worker for step in steps if step.worker]:
            conclusion.append(f'The workers took other steps than those of "{steps}".')
        if values := self._string_values():
            conclusion.append(f"The server now holds {', '.join(values)}.")
        if program.checks.all:
            conclusion.append(self._verdict(program))
        self._add_paragraph(conclusion)
        self.lines.pop()

    def _verdict(self, program: Program) -> str:
        with program.serial_labs() as serial:
            lab = Lab(self.resources.execute_nonblocking, 0, self.resources.declared, serial=serial)
            for name in self.processes:
                lab.end(name, self.ended.get(name, Ended(STUCK)))
            finding = program.checks.finding_in(lab)
        if finding is None:
            return "This run did no damage, but another schedule may. explore() tries them all."
        return f"The damage: {finding}." if isinstance(finding, str) else f"Undecided: {finding}"

    def announce(self, sentences: list[str]) -> None:
        self._add_paragraph([f"*** {sentence}" for sentence in sentences])

    def _add_paragraph(self, lines: list[str]) -> None:
        if self.lines[-1]:
            self.lines.append("")
        if lines:
            self.lines += [*lines, ""]

    def _ready(self) -> list[WorkerProcess]:
        return [
            worker
            for name, worker in self.processes.items()
            if worker.next_command is not None and name not in self._blocked
        ]

    def _follow(self, worker: WorkerProcess, reply: str = "(no reply)") -> None:
        """Record what a worker does until it reaches its next command, blocks or finishes."""
        deadline = time.monotonic() + process.STEP_TIMEOUT_S
        printed = ""
        while not isinstance(message := worker.receive(deadline), Ready | Finished):
            if isinstance(message, Printed):
                printed += message.text
            elif isinstance(message, Replied):
                reply = message.reply  # for a transaction, the last reply is that of EXEC
            else:
                reply = self._execute_for(worker, message)
                if worker.name in self._blocked:
                    break
        if worker.next_command is not None:
            self.lines.append(f"{worker.name}  {worker.next_command:{COMMAND_WIDTH}}  -> {reply}")
        self.lines += [f"{worker.name}  prints: {line}" for line in printed.splitlines()]
        if isinstance(message, Ready):
            worker.next_command = message.command
        elif isinstance(message, Finished):
            self._end(worker, message)

    def _end(self, worker: WorkerProcess, message: Finished) -> None:
        worker.next_command = None
        self.resources.end(worker.name)
        if message.error:
            ended = Ended(RAISED, reason=message.error)
        else:
            ended = Ended(RETURNED, message.value)
        self.ended[worker.name] = ended
        self.lines.append(f"{worker.name}  {ended}")
        if source := linecache.getline(message.file, message.line).strip():
            self.lines.append(f"   in line {message.line}: {source}")

    def _execute_for(self, worker: WorkerProcess, command: Command) -> str:
        """Execute a worker's command on a shared resource, and return the reply for display."""
        reply = self.resources.execute(command)
        if isinstance(reply, Waiting):
            self._blocked[worker.name] = command
            return "(waits for another worker)"
        worker.channel.send(reply)
        return _format_reply(command, reply)

    def _execute_on_redis(self, command: Command) -> bytes:
        with contextlib.closing(RawConnection(self.pair.server)) as connection:
            return b"".join(connection.exchange(command.argvs, command.db))

    def _string_values(self) -> list[str]:
        with command_sender(self.pair.server) as send:
            keys = sorted(resp.decode(send((b"KEYS", b"*"))))
            values = resp.decode(send((b"MGET", *keys))) if keys else []
        return [
            f"{format_value(key)} = {format_value(value)}"
            for key, value in zip(keys, values, strict=True)
            if value is not None
        ]


def _format_reply(command: Command, reply: bytes) -> str:
    """Format a resource's reply. A single SQL value has no brackets, and a count has its unit."""
    if command.statement is not None:
        match resp.decode(reply):
            case int(rows) if command.statement.verb in ("INSERT", "UPDATE", "DELETE"):
                return "1 row" if rows == 1 else f"{rows} rows"
            case [[value]]:
                return resp.show(resp.encode(value))
    return resp.show(reply)
