"""A `php -S` process that serves one run after another, and the tests that it has kept nothing.

PHP discards a script's variables, classes, settings and resources after each request, and
`php/reused_server.php` resets a few things that it does not. So a used server behaves like a new
one, unless an extension or the kernel remembers something. It is therefore used again only if:

* it is PHP 8.2 or later, not thread-safe, and has only extensions from `STATELESS_EXTENSIONS`;
* it has the descriptors that it had before its first request, so no persistent connection;
* its working directory, user, umask, priority, limits and treatment of signals are unchanged too;
* it has not started a thread that is still there, or any process;
* OpenSSL has not seeded its generator, which it does once per process;
* the intl extension has not used ICU, which keeps its first default locale and time zone.

OPcache keeps the compiled code in memory, and checks each file's modification time on every
request, as it does for a new process. So an edit is seen at once, whoever makes it.

Known gaps:

* These outlive a request unnoticed: a persistent connection to an SQLite database in memory, the
  paths and catalogues of gettext, `mb_regex_set_options()`, the last errors of posix and sockets,
  the garbage collector's threshold, and counters such as those of `getrusage()`.
* `memory_get_usage()` does not count code in shared memory, so it is lower than in a new process.
  The IDs of resources and the answers of OPcache's own functions can differ too.
* `uniqid()` remembers its last time, and may rarely wait one microsecond longer.
* Runs in one server have the same process ID. Two runs that are compared to find such values never
  share a server.
"""

import os
import re
import stat
from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from typing import NamedTuple

from locklab.engine.isolation.endpoints import Endpoint
from locklab.programs.child_process import Launch
from locklab.programs.determinism import clock
from locklab.programs.determinism.seeding import RandomSource
from locklab.programs.isolation.shared_files import Run
from locklab.programs.php.php_settings import IN_MEMORY_SETTINGS, with_opcache
from locklab.programs.web.application import Application
from locklab.programs.web.icu_state import find_icu_variables
from locklab.programs.web.server_process import ServerProcess

#: The extensions that keep nothing between requests, other than connections, which have a
#: descriptor, and System V objects, which the sandbox sees. FFI counts only while it is disabled,
#: and intl only while it is unused.
STATELESS_EXTENSIONS = frozenset(
    """
    bcmath bz2 calendar cli_server core ctype curl date dom exif ffi fileinfo filter ftp gd gettext
    gmp hash iconv igbinary intl json lexbor libxml mbstring msgpack mysqli mysqlnd opcache openssl
    pcntl pcre pdo pdo_mysql pdo_pgsql pdo_sqlite pgsql phar posix random readline redis reflection
    session shmop simplexml sockets sodium spl sqlite3 standard sysvmsg sysvsem sysvshm tokenizer
    uri uuid xml xmlreader xmlwriter xsl zip zlib
    """.split()  # noqa: SIM905
)
_INHERITED_STATUS = re.compile(r"^(?:Umask|Uid|Gid|Groups|SigBlk|SigPnd|ShdPnd):.*", re.MULTILINE)
_IGNORED_SIGNALS = re.compile(r"\nSigIgn:\t(\w+)")
#: PHP handles these from its first request on, even if its parent ignored them: SIGHUP, SIGINT,
#: SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM, SIGTERM and SIGPROF.
_HANDLED_SIGNALS = sum(1 << number - 1 for number in (1, 2, 3, 10, 12, 14, 15, 27))
_OPENSSL_SEED = 48, 0  # the size and flags of its call of getrandom(2)


class _Snapshot(NamedTuple):
    """What the kernel and ICU remember about a process, and a script can change."""

    descriptors: dict[str, str]
    attributes: tuple[object, ...]
    icu_variables: dict[range, bytes]

    @classmethod
    def of(cls, pid: int, icu_addresses: Iterable[range]) -> _Snapshot:
        status = clock.read_proc(f"{pid}/status")
        (ignored_signals,) = _IGNORED_SIGNALS.findall(status)
        attributes = (
            int(ignored_signals, 16) & ~_HANDLED_SIGNALS,
            _INHERITED_STATUS.findall(status),
            os.readlink(f"/proc/{pid}/cwd"),
            clock.read_proc(f"{pid}/limits"),
            os.getpriority(os.PRIO_PROCESS, pid),
        )
        icu = {each: clock.read_memory(pid, each.start, len(each)) for each in icu_addresses}
        return cls(_descriptors(pid), attributes, icu)


class PhpServer(ServerProcess):
    """A server for runs with this launch.

    Attributes:
        is_stateless: whether its PHP is known to keep no state. Its first request shows that.
    """

    def __init__(self, app: Application, launch: Launch) -> None:
        self.key = launch
        php, *arguments = launch.command
        settings = (word for setting in IN_MEMORY_SETTINGS for word in ("-d", setting))
        environment = with_opcache(launch.environment, launch.folder)
        command = php, *settings, *arguments
        super().__init__(app, replace(launch, command=command, environment=environment))
        self._run_file = self.socket_path.with_suffix(".run")
        self.is_stateless = False
        self._initial: _Snapshot | None = None
        self._startup_draws = Counter[tuple[int, int]]()

    def _environment(self) -> dict[str, str]:
        return super()._environment() | {"LABKIT_RUN_FILE": str(self._run_file)}

    def begin_run(self, files: Run, now_ms: int, randomness: RandomSource | None) -> None:
        self._run_file.touch()
        self._randomness = randomness
        if randomness is not None:
            randomness.skip(self._startup_draws)
        super().begin_run(files, now_ms, randomness)

    def note_idle(self) -> None:
        if self._initial is not None:
            return
        super().note_idle()
        self._endpoints = self.own_endpoints()
        self._initial = _Snapshot.of(self.pid, find_icu_variables(self.pid))
        if self._randomness is not None:
            self._startup_draws = self._randomness.position()

    def note_extensions(self, names: Iterable[str]) -> None:
        assert self._initial is not None
        known = STATELESS_EXTENSIONS - (set() if self._initial.icu_variables else {"intl"})
        self.is_stateless = all(name.lower().removeprefix("zend ") in known for name in names)

    def own_endpoints(self) -> dict[Endpoint, set[int]]:
        """A run asks before its request, when the descriptors are known to be the initial ones."""
        return super().own_endpoints() if self._initial is None else self._endpoints

    def supervisors(self, endpoint: Endpoint) -> set[int]:
        return set() if self.is_alone else super().supervisors(endpoint)

    def stop_run(self) -> None:
        """From now on, refuse whatever the script tries, and tell it that a timeout is ours."""
        self.sandbox.refuses_all = True
        self._run_file.unlink()

    def has_writable_file(self) -> bool:
        """Whether the script has a file open for writing, which the sandbox cannot take back."""
        assert self._initial is not None
        opened = _descriptors(self.pid).items() - self._initial.descriptors.items()
        return any(
            os.lstat(f"/proc/{self.pid}/fd/{fd}").st_mode & stat.S_IWUSR
            for fd, target in opened
            if not target.startswith("socket:") and target != self._initial.descriptors["2"]
        )

    def is_as_new(self) -> bool:
        """While it is idle, return whether it is in the state that preceded its first request."""
        draws = self._randomness.position() if self._randomness else self._startup_draws
        has_seeded_openssl = draws[_OPENSSL_SEED] > self._startup_draws[_OPENSSL_SEED]
        assert self._initial is not None
        if has_seeded_openssl:
            return False
        return _Snapshot.of(self.pid, self._initial.icu_variables) == self._initial

    def _clean_up(self) -> None:
        self._run_file.unlink(missing_ok=True)
        super()._clean_up()


def _descriptors(pid: int) -> dict[str, str]:
    folder = f"/proc/{pid}/fd"
    return {fd: os.readlink(f"{folder}/{fd}") for fd in os.listdir(folder)}
