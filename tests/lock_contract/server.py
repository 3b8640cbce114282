"""A real Redis server, and the ways in which it fails."""

import atexit
import signal
import socket
import subprocess
import tempfile
import time
from contextlib import closing, contextmanager, suppress
from functools import cache

import redis

#: Not 0, so that a client that reconnects without selecting it again loses sight of the locks.
DATABASE = 3


class Server:
    """Each fault is a context manager. Afterwards, the server works again."""

    def __init__(self, folder):
        self.folder = folder
        # While the server is down, this bound socket keeps other tests away from its port.
        self.reservation = socket.socket()
        self.reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.reservation.bind(("127.0.0.1", 0))
        self.port = self.reservation.getsockname()[1]
        self.url = f"redis://127.0.0.1:{self.port}/{DATABASE}"
        self.client = redis.Redis.from_url(self.url, socket_timeout=60)
        self._start()

    def close(self):
        self._stop()
        self.reservation.close()

    def _start(self, *options, is_loading=False):
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(self.port), "--save", ""]
        command += ["--rdbcompression", "no", *options]
        self.process = subprocess.Popen(command, cwd=self.folder, stdout=subprocess.DEVNULL)
        while self.process.poll() is None:
            with suppress(redis.ConnectionError):
                if self.client.info("persistence")["loading"] == is_loading:
                    return
            time.sleep(0.005)
        raise RuntimeError(f"Redis did not start on port {self.port}.")

    def _stop(self):
        self.client.close()
        self.process.kill()
        self.process.wait()

    def become_a_cluster(self):
        """Restart as a cluster of one node, which has only database 0."""
        self._stop()
        self.client = redis.Redis.from_url(f"redis://127.0.0.1:{self.port}", socket_timeout=60)
        with socket.create_server(("127.0.0.1", 0)) as free:
            bus_port = free.getsockname()[1]
        self._start("--cluster-enabled", "yes", "--cluster-port", str(bus_port))
        self.client.execute_command("CLUSTER ADDSLOTSRANGE 0 16383")
        while self.client.cluster("INFO")["cluster_state"] != "ok":
            time.sleep(0.05)

    def snapshot(self):
        """Return the data, without the key that Symfony sets for a millisecond."""
        keys = {*self.client.keys()} - {b"symfony_check_support_time"}
        return {key.decode(): self.client.dump(key) for key in keys}

    def restore(self, snapshot):
        self.client.flushall()
        for key, value in snapshot.items():
            self.client.restore(key, 0, value)

    @contextmanager
    def down(self):
        self.client.save()
        self._stop()
        yield
        self._start()

    @contextmanager
    def loading(self):
        """The server has restarted, and answers LOADING."""
        with self.down():
            slowly = "--key-load-delay 1000 --loading-process-events-interval-bytes 1024"
            self._start(*slowly.split(), "--dir", _large_dump().name, is_loading=True)
            yield
            self._stop()

    @contextmanager
    def failed_over(self):
        """New connections reach a new primary, while open ones stay on a read-only replica."""
        replica = self.process
        self.client.save()
        self.client.config_set("port", 0)
        self.client.replicaof("127.0.0.1", self.port)
        self.client.close()
        try:
            self._start()
            yield
        finally:
            replica.kill()
            replica.wait()

    @contextmanager
    def stalled(self):
        """The commands still run, and their replies arrive after the client's timeout."""
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)
        for _ in range(3):  # Redis needs a turn to accept a connection, and one to read from it.
            self.client.ping()

    @contextmanager
    def refusing_writes(self):
        """A cache can still be read, so the acquire is the first command to fail."""
        self.client.config_set("min-replicas-to-write", 1)
        yield
        self.client.config_set("min-replicas-to-write", 0)

    @contextmanager
    def refusing_releases(self):
        """A cache can still be written, so only a release or a renewal fails."""
        self.client.execute_command("ACL SETUSER default -@scripting -zrem")
        yield
        self.client.execute_command("ACL SETUSER default +@all")

    @contextmanager
    def expired(self):
        self.client.flushall()
        yield

    @contextmanager
    def idle(self):
        """Close the other connections, as the server's `timeout` does."""
        self.client.client_kill_filter(_type="normal", skipme=True)
        yield


@cache
def _large_dump():
    """Return a folder with the dump of a server that has many keys."""
    folder = tempfile.TemporaryDirectory(prefix="locklab-dump-")
    atexit.register(folder.cleanup)
    with closing(Server(folder.name)) as server:
        server.client.mset({f"filler:{number}": "x" * 1024 for number in range(20_000)})
        server.client.save()
    return folder
