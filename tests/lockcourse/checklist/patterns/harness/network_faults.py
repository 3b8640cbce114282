"""Run a scenario while the network delays or drops each reply of a real server in turn.

The workers run one after the other. If the fault surfaces as an error, the first worker's job is
retried in the same process, as a queue worker would, and the run counts as a crash. If the code
or its client hides the fault, the outcome must be that of a run without one.
"""

import itertools
import re

import redis

from tests.faulty_proxy import FaultyProxy
from tests.lockcourse.checklist.patterns.harness.lab import Lab, Violation, redis_url
from tests.lockcourse.checklist.patterns.harness.scenario import CodeError

READ_TIMEOUT_SECONDS = 0.1
#: Not 0, because phpredis 5 falls back to that one.
REDIS_DATABASE = 3
MAX_ATTEMPTS = 10


class Failed(BaseException):
    """Ends an attempt. A scenario could mistake a `CodeError` for one that it expects."""


class FaultyLab(Lab):
    """Subclasses put `proxy` in front of one server."""

    def sweep(self, kind, fault, count=1):
        """Disturb the reply to each of the first worker's steps of this kind."""
        for position in itertools.count():
            self.proxy.disarm()
            self.run(lambda worker, at=position: self._job(worker, kind, at, fault, count))
            if not self.proxy.fired:
                return position

    def _job(self, worker, kind, position, fault, count):
        gate, call = worker.gate, worker.call
        steps, depth = itertools.count(), 0

        def gate_and_arm(step_kind, text):
            gate(step_kind, text)
            is_first = worker.name == self.case.workers[0]
            if is_first and step_kind == kind and next(steps) == position:
                self.proxy.arm(fault, 0, count)

        def call_and_watch(*arguments):
            nonlocal depth
            depth += 1
            try:
                return call(*arguments)
            except CodeError as error:
                if depth == 1 and re.search(self.network_error, str(error)):
                    raise Failed(error) from error
                raise
            finally:
                depth -= 1

        worker.gate, worker.call = gate_and_arm, call_and_watch
        for _ in range(MAX_ATTEMPTS):
            try:
                return self.worker(worker)
            except (Failed, CodeError) as failure:
                if not re.search(self.network_error, str(failure)):
                    raise
                self.crashed, last_failure = True, failure
                self.after_error(worker)
                if self.case.expire:
                    self.case.expire(self)
        raise Violation(f"The worker never recovers: {last_failure}")


class RedisTimeoutLab(FaultyLab):
    network_error = "RedisException|ConnectionException|TimeoutError: Timeout reading"

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.default_database = self.enter_context(redis.Redis.from_url(redis_url()))
        self.default_database.flushall()
        self.settings = settings = self.default_database.connection_pool.connection_kwargs
        upstream = settings.get("path") or (settings["host"], settings["port"])
        self.proxy = self.enter_context(FaultyProxy(upstream))
        self.redis = self._client(socket_timeout=30)

    @property
    def redis_settings(self):
        return {
            "host": "127.0.0.1",
            "port": self.proxy.port,
            "password": self.settings.get("password"),
            "db": REDIS_DATABASE,
            "timeout": READ_TIMEOUT_SECONDS,
        }

    def redis_client(self):
        """With the constructor's defaults, redis-py resends a command after a timeout."""
        client = self._client(socket_timeout=READ_TIMEOUT_SECONDS, port=self.proxy.port)
        client.ping()  # Otherwise, the first fault would hit the handshake.
        return client

    def _client(self, **options):
        if "port" not in options:
            options |= {"unix_socket_path": self.settings.get("path")}
            options |= {"port": self.settings.get("port")}
        options |= {"password": self.settings.get("password"), "decode_responses": True}
        return self.enter_context(redis.Redis("127.0.0.1", db=REDIS_DATABASE, **options))

    def _job(self, worker, *arguments):
        """A release that times out is only logged, and leaves its lock to the TTL."""
        result = super()._job(worker, *arguments)
        logs_release = re.search("releaseOrLog|Could not release", "".join(self.sources))
        if logs_release and self.proxy.fired and worker.name == self.case.workers[0]:
            self.after_error(worker)
            for key in self.redis.keys("lock:*"):
                if self.redis.ttl(key) > 0:
                    self.redis.delete(key)
        return result

    def after_error(self, worker):
        """A probe that times out proves nothing, so repeat it until the stall is over."""
        if self.language in self.scenarios[0].get("EXITS_AFTER_AN_ERROR", ()):
            worker.runtime.disconnect()
            worker.runtime.connect()
        for _ in range(MAX_ATTEMPTS):
            try:
                reply = worker.runtime.echo("in step")
            except CodeError:
                continue
            if reply != "in step":
                raise Violation(f"The next command read an earlier command's reply: {reply!r}")
            return

    def run(self, *arguments):
        super().run(*arguments)
        if keys := self.default_database.keys():
            raise Violation(f"After reconnecting, the code wrote {keys} to database 0.")


class LostConnectionLab(FaultyLab):
    network_error = "gone away|Lost connection|Laravel has another|isolation level was lost"

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        address = self.db.server.address
        upstream = address.get("unix_socket") or (address["host"], address["port"])
        self.proxy = self.enter_context(FaultyProxy(upstream))
        place = f"host=127.0.0.1;port={self.proxy.port}"
        self.db.pdo[0] = f"mysql:{place};dbname={self.db.name};charset=utf8mb4"

    def after_error(self, worker):
        worker.runtime.control("reconnect")
