"""Establish the facts about one worker of a schedule that the table in `excuses` asks for."""

from itertools import pairwise

from locklab.engine.invariants.serial.outcome.conflicts import DUPLICATE_KEY, Request
from locklab.engine.invariants.serial.outcome.endings import (
    Baseline,
    Ending,
    FinalState,
    sessions_in,
)
from locklab.engine.invariants.serial.outcome.history import is_within
from locklab.engine.invariants.serial.serializability import SerialResult, SoloRun
from locklab.engine.model.answer import answer_in
from locklab.engine.model.commands import RETURNED, Ended
from locklab.engine.model.value_guesses import IN_MESSAGE

_READS = {"SELECT", "GET", "MGET", "HGET", "HMGET", "HGETALL", "LRANGE", "SMEMBERS"}


class Evidence:
    """One worker of a schedule, beside a serial `result` that has the same data.

    Attributes:
        run: its part of that result, unless it is left out.
        refusals: the locks and guarded writes that it was refused because of another worker.
        failure: its aborted statement, unless that only means that a row used as a lock exists.
        met_conflict: whether it was refused, had a statement aborted, or found a lock held.
        is_writer: whether it has work to do. Saving a session is routine, so that counts only if
            the worker is left out after a conflict.
    """

    def __init__(
        self, baseline: Baseline, final: FinalState, worker: str, result: SerialResult | None = None
    ) -> None:
        self._baseline, self._final, self.worker = baseline, final, worker
        self._runs = {run.worker: run for run in result.runs} if result else {}
        self.run = self._runs.get(worker)
        self.ended = final.endings[worker]
        self.answer = answer_in(self.ended)
        self.conflicts = conflicts = final.history.conflicts_of(worker)
        self.faulted = conflicts.faulted
        self.saw_temporary_value = bool(conflicts.contended & baseline.temporary)
        self.refusals = baseline.contended_refusals(worker, conflicts)
        locks, failure = baseline.serial.locks, conflicts.failure
        self.met_conflict = bool(self.refusals or failure or conflicts.contended & locks)
        self.is_writer = worker in baseline.writers or (
            self.met_conflict and not self.run and any(map(sessions_in, baseline.runs[worker]))
        )
        self.ending = baseline.classify(worker, self.ended, is_writer=self.is_writer)
        is_lock_row = (
            failure is not None
            and failure[0] == DUPLICATE_KEY
            and any(is_within(lock, failure[1].target) for lock in locks)
        )
        self.failure = None if is_lock_row else failure

    def has_new_status(self) -> bool:
        """Whether it is a request that gets this status in no serial run."""
        serial = self._baseline.serial
        return self.answer is not None and not any(
            (usual := answer_in(run.ended)) and usual.status == self.answer.status
            for result in serial.results(serial.worker_names, self._elapsed_ms())
            for run in result.runs
            if run.worker == self.worker
        )

    def has_status_of_success(self) -> bool:
        """Whether only the user can tell if the rest of the response says "busy"."""
        alone = self._baseline.alone(self.worker)
        ours, usual = self.answer, alone and answer_in(alone.ended)
        return bool(ours and usual and ours.may_pass_for(usual) and ours.output != "compare")

    def only_reads(self) -> bool:
        """Whether it has no work to do, or only fills a cache and has a result that is compared.

        One that has seen a temporary value, such as "building", may have given up on purpose.
        """
        if not self.is_writer:
            return True
        if self.ending is not Ending.UNCLEAR or self.saw_temporary_value:
            return False
        serial = [run.ended for run in self._baseline.runs[self.worker]]
        if ours := self.answer:
            usual = [each for each in map(answer_in, serial) if each]
            is_new = not (self.has_new_status() or any(map(ours.resembles, usual)))
            is_wrong = is_new and ours.output == "compare"
        else:
            is_wrong = self.ended.value is not None and str(self.ended) not in map(str, serial)
        return is_wrong and self._baseline.only_fills_cache(self.worker)

    def came_too_late(self) -> bool:
        """Whether an expiry, such as that of its session, turns it away whatever the others do.

        It must get its response only by starting late, both before and after the others' work.
        """
        serial, ours, elapsed_ms = self._baseline.serial, self.answer, self._elapsed_ms()
        alone = self._baseline.alone(self.worker)
        usual = alone and answer_in(alone.ended)
        if not (elapsed_ms and ours and usual) or ours.headline() == usual.headline():
            return False

        def is_alike(run: SoloRun) -> bool:
            theirs = answer_in(run.ended) if run.worker == self.worker else None
            return theirs is not None and ours.resembles(theirs)

        orders = [result.runs for result in serial.results(serial.worker_names, elapsed_ms)]
        return any(is_alike(runs[0]) for runs in orders) and any(
            runs[0].start == serial.start and is_alike(runs[-1]) for runs in orders
        )

    def has_other_message(self) -> bool:
        """Whether it is a request whose response says something else than in its serial run."""
        usual = self.run and answer_in(self.run.ended)
        return bool(self.answer and usual and not self.answer.resembles(usual))

    def timed_out(self) -> bool:
        """Whether time passed while a lock was unavailable. Few applications handle that.

        `refusals` omits those of Symfony Lock, whose release also ends with a script that says no.
        """
        has_waited = any(key in self.conflicts.waited_for for key, _ in self._baseline.serial.locks)
        return bool(self.refusals or has_waited) and self._elapsed_ms() > 0

    def has_serial_failure(self) -> bool:
        """Whether the same statement is aborted in a serial run, and it then fails or not alike."""
        failed = self.ending is Ending.FAILED
        return any(
            conflicts.failure == self.failure
            and (self._baseline.classify(self.worker, run.ended) is Ending.FAILED) == failed
            for run, conflicts in self._baseline.runs[self.worker].items()
        )

    def has_new_failure(self) -> bool:
        """Whether only a race aborted its statement, and it did not end as if it found the row."""
        if not self.failure or self.has_serial_failure():
            return False
        serial = (_wording(run.ended) for run in self._baseline.runs[self.worker])
        return self.failure[0] != DUPLICATE_KEY or _wording(self.ended) not in serial

    def lost_needless_work(self) -> bool:
        """Whether a conflict stopped it, and it is refused or skips work in its serial run too.

        For example, it times out on the lock of a slot that it would have found taken. A worker
        that fails after doing all its work does not qualify, because a retry would repeat it.
        """
        was_stopped = self.met_conflict if self.ending is Ending.REFUSED else self.refusals
        if not was_stopped or self.run is None:
            return False
        serial_ending = self._baseline.classify(self.worker, self.run.ended)
        return serial_ending is Ending.REFUSED or self._baseline.skips_work(self.run)

    def failed_second_check(self) -> bool:
        """Whether it got as far as a row lock, although its serial run refuses it too.

        It must succeed when it runs first. Otherwise its refusal may be the work, as for a wrong
        guess at a code that allows only one.
        """
        alone, classify = self._baseline.alone(self.worker), self._baseline.classify
        if not (self.conflicts.has_locked_rows and self.run and alone):
            return False
        return (
            classify(self.worker, alone.ended) is Ending.SUCCEEDED
            and classify(self.worker, self.run.ended) is Ending.REFUSED
        )

    def may_have_shared_work(self) -> bool:
        """Workers that skip what another has claimed divide the work as no serial run does."""
        if self.run is None or not self.ended.how == self.run.ended.how == RETURNED:
            return False
        conflicts_of = self._final.history.conflicts_of
        return any(self._baseline.contended_refusals(w, conflicts_of(w)) for w in self._runs)

    def ignored_refusal(self) -> bool:
        """Whether it read the data behind a refused lock, or ignored a refused last write."""
        alone, ended, refused = self._baseline.alone(self.worker), self.ended, self.refusals
        if not alone or ended.how != RETURNED or self.answer:  # An answer says if it succeeded.
            return False
        sent = (Request.of(step.command) for step in alone.steps if step.command)
        requests = [each for each in sent if each.target or each in refused]
        writes = [request for request in requests if request.verb not in _READS]
        ignored_last_write = (
            bool(writes)
            and writes[-1] in refused
            and writes.count(writes[-1]) == 1  # otherwise the first may have acquired a lock
            and (str(ended), ended.output) == (str(alone.ended), alone.ended.output)
            and all(event.name == "note" for event in alone.events)
        )
        return ignored_last_write or any(
            refused.get(first) == second
            and second.verb in _READS
            and any(is_within(location, second.target) for location in self._baseline.written)
            for first, second in pairwise(requests)
        )

    def _elapsed_ms(self) -> int:
        return self._baseline.serial.now_ms(self._final.store_state)


def _wording(ended: Ended) -> str:
    """Return an ending as text, without the values in an answer's message."""
    answer = answer_in(ended)
    return f"{answer.status} {IN_MESSAGE.sub('#', answer.describe())}" if answer else str(ended)
