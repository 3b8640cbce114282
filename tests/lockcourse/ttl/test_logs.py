"""Log formats are recognized, and the suggested command extracts their durations."""

import re
import subprocess
import sys

import pytest

from lockcourse.ttl.files.durations import read_durations
from locklab.engine.model.errors import LabkitError

ACCESS = '10.0.0.1 - - [02/Mar/2026:10:00:01 +0000] "POST /bills HTTP/1.1" 201 512 "-" "curl/8 (x)"'
LARAVEL = "  2026-03-02 10:00:01 App\\Jobs\\Report"

#: Log lines, the format's name in the error message, and the durations in ms.
LOGS = {
    "nginx": (
        [f"{ACCESS} 1.{n}23" for n in range(5)],
        "access log",
        [1_023, 1_123, 1_223, 1_323, 1_423],
    ),
    "named": (
        [f"{ACCESS} rt=0.{n}2" for n in range(1, 6)],
        "access log",
        [120, 220, 320, 420, 520],
    ),
    "Laravel": (
        [
            f"{LARAVEL} {'.' * 20} {took}"
            for took in (
                "RUNNING",
                "1,203.45ms DONE",
                "40.12ms DONE",
                "3s FAIL",
                "1m 5s DONE",
                "999.00ms DONE",
            )
        ],
        "Laravel's queue worker",
        [40.12, 999, 1_203.45, 3_000, 65_000],
    ),
    "Laravel 8": (
        [
            f"[2026-03-02 10:00:{second:02}][k{n}] {what}: App\\Jobs\\Report"
            for n in range(5)
            for what, second in (("Processing", n), ("Processed", 2 * n))
        ],
        "older Laravel queue worker",
        [1_000, 2_000, 3_000, 4_000, 5_000],
    ),
    "PostgreSQL": (
        [
            f"2026-03-02 10:00:01.1 UTC [77] LOG:  duration: {n}.123 ms  statement: UPDATE x SET y"
            for n in range(1, 6)
        ],
        "PostgreSQL log",
        [1.123, 2.123, 3.123, 4.123, 5.123],
    ),
    "MariaDB": (
        [
            line
            for n in range(1, 6)
            for line in (
                "# User@Host: a[a] @ localhost []",
                f"# Query_time: {n}.000120  Lock_time: 0.000010",
                "# Rows_affected: 1  Bytes_sent: 52",
                "SET timestamp=1;",
                "UPDATE x SET y = 1;",
            )
        ],
        "slow log",
        [1_000.12, 2_000.12, 3_000.12, 4_000.12, 5_000.12],
    ),
    "monolog": (
        [
            '[2026-03-02T10:00:01.123456+00:00] app.INFO: done {"job":"a","duration_ms":'
            f"{n}.5}} []"
            for n in range(5)
        ],
        "inside its messages",
        [0.5, 1.5, 2.5, 3.5, 4.5],
    ),
    "logfmt": ([f"level=info job=a took={n}ms" for n in range(1, 6)], "inside", [1, 2, 3, 4, 5]),
    "time": (
        [
            line
            for n in range(1, 6)
            for line in (f"real\t0m{n}.300s", "user\t0m0.2s", "sys\t0m0.1s")
        ],
        "output of time",
        [1_300, 2_300, 3_300, 4_300, 5_300],
    ),
}


@pytest.mark.needs("php")
@pytest.mark.skipif(sys.platform == "win32", reason="commands of a Unix shell")
@pytest.mark.parametrize("name", LOGS)
def test_the_suggested_command_extracts_the_durations(name, tmp_path):
    lines, what, right = LOGS[name]
    log = tmp_path / "it's Jörg's log; 1.txt"
    log.write_text("\n".join(lines) + "\n", "utf-8")
    with pytest.raises(LabkitError, match=what) as error:
        read_durations(log)
    output = str(error.value)
    (command,) = re.findall(r"^ {4}(.*)$", output, re.M)
    subprocess.run(["sh", "-c", command], cwd=tmp_path, check=True)
    assert 'decimal="."' in output
    unit = re.search(r'unit="(\w+)"', output)
    found = read_durations(tmp_path / "durations.txt", decimal=".", unit=unit[1] if unit else None)
    assert found.ordered == pytest.approx(right)


@pytest.mark.parametrize(
    ("lines", "part"),
    [
        ([ACCESS] * 5, "Add them as the last field of the log format: $request_time"),
        (["min: 0, max: 7, avg: 0.19 (1359 samples) -- 15.01 seconds range"] * 5, "redis_p999_ms"),
        (["0 1 0.06 16", "0 1 0.06 17", "0 1 0.05 18"], "redis_p999_ms"),
        (
            ["query,calls,total_exec_time,mean_exec_time", "a,5,10,2", "b,7,21,3"],
            "log_min_duration",
        ),
        (['x_seconds_bucket{le="0.5"} 12', 'x_seconds_bucket{le="+Inf"} 15'], "bucket counts"),
        (["a1b2c3,127.0.0.1,GET,http://x/,1700000000,,200,request"] * 3, "no durations"),
    ],
)
def test_a_log_without_individual_durations_is_rejected_with_advice(lines, part):
    with pytest.raises(LabkitError) as error:
        read_durations("\n".join(lines))
    assert part in str(error.value)


def test_laravel_worker_json_is_parsed():
    lines = [
        f'{{"job":"R","status":"starting"}}\n{{"job":"R","status":"success","duration":{took}}}'
        for took in (0.1, 0.25, 1.5, 0.75, 0.5)
    ]
    found = read_durations("\n".join(lines), unit="s")
    assert [*found.ordered] == [100, 250, 500, 750, 1_500]
    assert found.notes == ("Skipped 5 of 10 objects that have no duration.",)
