"""Prepare a data directory and start a private MySQL or MariaDB process in it.

The server has no authentication, so it listens only on a Unix socket in a directory that only its
owner can access. If this process is root, the server runs as "nobody".
"""

import contextlib
import hashlib
import os
import shutil
import subprocess
from pathlib import Path

from locklab.engine.model.errors import NoServer
from locklab.stores.mysql.installation import MARIADB, MYSQL, Installation, cache_directory
from locklab.stores.server_process import (
    reap_server,
    spawn_server,
    temporary_folder,
    unprivileged_user,
)

#: Linux's in-memory file system. Containers often limit it to 64 MB, which is too small.
_SHM_PATH, _SHM_MIN_FREE_BYTES = "/dev/shm", 256 << 20
#: No durability, small buffers and effectively no lock timeouts: the checker ends waits itself.
_COMMON_OPTIONS = (
    "--skip-networking",
    "--skip-name-resolve",
    "--skip-log-bin",
    "--innodb-flush-log-at-trx-commit=0",
    "--innodb-doublewrite=0",
    "--innodb-flush-method=nosync",
    "--innodb-autoextend-increment=1",
    "--innodb-log-buffer-size=2M",
    "--innodb-buffer-pool-dump-at-shutdown=0",
    "--innodb-buffer-pool-load-at-startup=0",
    "--innodb-stats-persistent=0",
    "--innodb-lock-wait-timeout=100000000",
    "--lock-wait-timeout=31536000",
    "--key-buffer-size=8",
    "--max-connections=300",
    "--character-set-server=utf8mb4",
    "--default-time-zone=+00:00",
)
_OPTIONS = {
    MARIADB: (
        *_COMMON_OPTIONS,
        "--innodb-buffer-pool-size=16M",
        "--innodb-log-file-size=4M",
        "--innodb-temp-data-file-path=ibtmp1:1M:autoextend",
        "--innodb-data-file-path=ibdata1:1M:autoextend",
        "--performance-schema=OFF",
        "--max-allowed-packet=64M",  # MySQL's default. A whole file may be one INSERT.
        "--aria-pagecache-buffer-size=131072",
    ),
    MYSQL: (
        *_COMMON_OPTIONS,
        "--collation-server=utf8mb4_0900_ai_ci",  # Some builds have another default.
        "--innodb-buffer-pool-size=32M",
        "--innodb-use-native-aio=OFF",
        "--innodb-file-per-table=OFF",
        "--secure-file-priv=NULL",
        "--tls-version=",
        # With "loose", a version that lacks the option ignores it.
        "--loose-mysqlx=OFF",
        "--loose-innodb-redo-log-capacity=32M",
        "--loose-innodb-log-writer-threads=OFF",
        # Otherwise COUNT(*) starts threads, and MySQL spins until they get a core.
        "--loose-innodb-parallel-read-threads=1",
        # Only the lock tables and the list of threads are needed.
        "--performance-schema-instrument=%=OFF",
        *(
            f"--performance-schema-{table}-size=0"
            for table in ("digests", "error", "accounts", "hosts", "users")
        ),
        *(
            f"--performance-schema-events-{kind}-{history}-size=0"
            for kind in ("statements", "stages", "transactions", "waits")
            for history in ("history", "history-long")
        ),
    ),
}


def parent_directory(program: Installation) -> str | None:
    """Return an in-memory directory for the server's files, or None for the temporary directory.

    Truncating a table is about 100 times faster in memory.
    """
    # Ubuntu's AppArmor profile lets its MySQL use /tmp, but not /dev/shm.
    profile = os.path.realpath(program.path).strip("/").replace("/", ".")
    if program.product == MYSQL and os.path.exists(f"/etc/apparmor.d/{profile}"):
        return None
    with contextlib.suppress(OSError):
        if (
            os.access(_SHM_PATH, os.W_OK)
            and shutil.disk_usage(_SHM_PATH).free >= _SHM_MIN_FREE_BYTES
        ):
            return _SHM_PATH
    return None


def launch(program: Installation, socket: Path, *options: str) -> subprocess.Popen[bytes]:
    """Start a server that keeps all its files in the socket's directory."""
    directory, data = socket.parent, socket.parent / "data"
    command = [
        program.path,
        "--no-defaults",
        f"--datadir={data}",
        f"--socket={socket}",
        f"--pid-file={directory / 'pid'}",
        f"--tmpdir={directory}",
        *_OPTIONS[program.product],
    ]
    if program.product == MYSQL:
        _create_system_tables(program, command, data)
    else:
        data.mkdir()
        command.append(f"--secure-file-priv={directory}")
    for path in (data, *data.rglob("*")):
        unprivileged_user(path)
    # The server drops its privileges itself, because "nobody" cannot run a program in root's home.
    if user := unprivileged_user(directory):
        command.append(f"--user={user['user']}")
    return spawn_server([*command, *options], directory)


def stop(process: subprocess.Popen[bytes]) -> None:
    """Kill the server. Its data is disposable, so it needs no clean shutdown."""
    process.kill()
    reap_server(process)


def _create_system_tables(program: Installation, command: list[str], data: Path) -> None:
    """Initialize MySQL's data directory. That takes seconds, so a pristine copy is cached."""
    build = hashlib.sha256(repr((program, _OPTIONS[MYSQL])).encode()).hexdigest()[:12]
    template = cache_directory() / f"mysql-data-{program.version}-{build}"
    if _copy_template(template, data):
        return
    as_root = ["--user=root"] if os.geteuid() == 0 else []
    process = spawn_server([*command, *as_root, "--initialize-insecure"], data.parent)
    try:
        process.wait()
    finally:
        stop(process)
    if process.returncode:
        log = (data.parent / "log").read_text("utf-8", "replace")
        raise NoServer(f"{program.path} could not initialize {data}:\n{log[-1500:].strip()}")
    # The cache may be read-only or full, or a concurrent process may have filled it first.
    with contextlib.suppress(OSError):
        template.parent.mkdir(parents=True, exist_ok=True)
        with temporary_folder(template.parent) as staging:
            shutil.copytree(data, Path(staging, "data"))
            Path(staging, "manifest").write_text(_manifest(data), "utf-8")
            os.rename(staging, template)


def _copy_template(template: Path, data: Path) -> bool:
    """Copy a cached data directory if it is this user's own, and delete it if it is incomplete."""
    try:
        status = template.lstat()
    except OSError:
        return False
    if status.st_uid != os.geteuid() or status.st_mode & 0o077:
        return False
    with contextlib.suppress(OSError):
        shutil.copytree(template / "data", data)
        if (template / "manifest").read_text("utf-8", "replace") == _manifest(data):
            return True
    shutil.rmtree(data, ignore_errors=True)
    shutil.rmtree(template, ignore_errors=True)
    return False


def _manifest(data: Path) -> str:
    return "".join(
        f"{path.relative_to(data)} {path.stat().st_size if path.is_file() else ''}\n"
        for path in sorted(data.rglob("*"))
    )
