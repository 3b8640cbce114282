"""Recognize common log formats, and tell the user how to extract durations from them.

Logs are rejected instead of parsed, because only the user knows which lines belong to the work that
the lock protects. Where possible, the error includes a shell command for them to adapt.
"""

import re
import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from lockcourse.ttl.files.units import LIKELY, detect_unit, duration_score
from locklab.engine.model.errors import LabkitError

_SAMPLE_LINES = 50  #: the number of lines used to detect the format
_MEASURE_HINT = (
    "Log the duration of each run. In PHP, set $t = hrtime(true) before the run; "
    "afterward, (hrtime(true) - $t) / 1e6 is the duration in milliseconds."
)


@dataclass(frozen=True)
class LogFormat:
    """A recognizable log format.

    Attributes:
        description: the format's name in the error message.
        pattern: must match more than a tenth of the sampled lines.
        file: an example file name, used when the text was pasted.
        command: a shell command that extracts durations from FILE, or "" if the log has none.
        hint: additional advice.
    """

    description: str
    pattern: re.Pattern[str]
    file: str = ""
    command: str = ""
    hint: str = ""


_ACCESS = r'\S+ \S+ \S+ \[\d\d/\w{3}/\d{4}:[^]]+\] "'
LOG_FORMATS = (
    LogFormat(
        "an access log without times",
        re.compile(rf'{_ACCESS}.*(" \d+ (\d+|-)|")\s*'),
        hint="Add them as the last field of the log format: $request_time for nginx, %D for "
        "Apache.",
    ),
    LogFormat(
        "an access log, with the times of all requests",
        re.compile(rf"{_ACCESS}.*"),
        "access.log",
        "grep 'POST /' FILE | awk '{gsub(/[^0-9.]/, \"\", $NF); print $NF}'",
        "After POST, add the path of the request that acquires the lock. The command "
        'extracts the last field of each line. Set unit="s" for nginx\'s $request_time, '
        'or unit="us" for Apache\'s %D.',
    ),
    LogFormat(
        "the output of Laravel's queue worker or Horizon",
        re.compile(r".*(\.{2,}| ) ?([\d,.]+ms|(\d+[hm] )*\d+s) (DONE|FAIL)\s*"),
        "worker.log",
        "grep 'App.Jobs.' FILE | grep -oE '([0-9]+h )?([0-9]+m )?[0-9][0-9,.]*m?s (DONE|FAIL)' | "
        "sed 's/ [DF].*//'",
        "Add the job's name after App.Jobs. Newer versions round runs longer than a "
        "second down to whole seconds; from Laravel 11.27 on, queue:work --json logs "
        'exact durations, and you can load that output directly (unit="s").',
    ),
    LogFormat(
        "the output of an older Laravel queue worker, in whole seconds",
        re.compile(r"\[\d{4}-\d\d-\d\d [\d:]+\]\[[^]]+\] (Processing|Processed|Failed): .*"),
        "worker.log",
        "php -r 'foreach (file($argv[1]) as $line) { "
        'if (!preg_match("/^\\[(.+?)\\]\\[(.+?)\\] (\\w+)/", $line, $m)) continue; '
        '$now = strtotime($m[1]); if ($m[3] === "Processing") $began[$m[2]] = $now; '
        'elseif (isset($began[$m[2]])) echo $now - $began[$m[2]] + 1, "s\\n"; }\' FILE',
        "The command adds one second to each run, because the timestamps are rounded down.",
    ),
    LogFormat(
        "the output of redis-cli --latency, which measures Redis rather than your code",
        re.compile(r".*min: \d+, max: \d+, avg: [\d.]+.*|\d+ \d+ \d+\.\d\d \d+"),
        hint='Enter the largest "max" value as the Redis round trip (redis_p999_ms). '
        + _MEASURE_HINT,
    ),
    LogFormat(
        "output from pg_stat_statements, which aggregates many runs",
        re.compile(r"(?=.*\bcalls\b).*\b(total|mean)_(exec_)?time\b.*"),
        hint="PostgreSQL logs single statements with log_min_duration_statement = 0. "
        + _MEASURE_HINT,
    ),
    LogFormat(
        "a PostgreSQL log, with the durations of all statements",
        re.compile(r".*LOG:  duration: [\d.]+ ms.*"),
        "postgresql.log",
        "grep 'UPDATE' FILE | sed -nE 's/.*duration: ([0-9.]+ ms).*/\\1/p'",
        "Replace UPDATE with part of your statement. If a run has several statements, "
        "add up their durations.",
    ),
    LogFormat(
        "a MySQL or MariaDB slow log",
        re.compile(r"# Query_time: [\d.]+ .*"),
        "slow.log",
        "sed -nE 's/^# Query_time: ([0-9.]+).*/\\1s/p' FILE",
        "Statements that took less than long_query_time are missing, so the sample is biased.",
    ),
    LogFormat(
        "a Prometheus histogram, which has bucket counts instead of individual runs",
        re.compile(r"\w+_bucket\{.*le=.*\} .*"),
        hint=_MEASURE_HINT,
    ),
    LogFormat(
        "the index of Symfony's profiler, which has no durations",
        re.compile(r"[0-9a-f]{6},[\d.:a-f]*,(GET|POST|PUT|PATCH|DELETE|HEAD),.*"),
        hint=_MEASURE_HINT,
    ),
    LogFormat(
        "the output of time",
        re.compile(r"real\s+\d+m[\d.,]+s"),
        "times.log",
        "sed -nE 's/^real[[:space:]]+//p' FILE",
    ),
)

#: A numeric field inside a log message, such as duration=300 or "duration_ms":300.5.
_NUMERIC_FIELD = re.compile(r"""["']?([^\W\d]\w*)["']?[=:] ?["']?\d[\d.,]*(?![\d:-])""")


def reject_log(lines: Sequence[tuple[int, str]], origin: str, pasted: bool) -> None:
    """Raise LabkitError with extraction instructions if the lines look like a log."""
    sample = [line.strip() for _, line in lines[:_SAMPLE_LINES]]
    for log in LOG_FORMATS:
        if sum(log.pattern.fullmatch(line) is not None for line in sample) * 10 > len(sample):
            raise LabkitError(_error_message(log, origin, pasted))
    keys = [
        {key for key in _NUMERIC_FIELD.findall(line) if duration_score(key) == LIKELY}
        for line in sample
    ]
    key = next(iter(sorted(set.union(*keys))), None) if keys else None
    if key and len(sample) > 1 and sum(key in line_keys for line_keys in keys) * 2 > len(sample):
        unit = detect_unit(key)
        hint = f'The field name suggests unit="{unit}".' if unit else ""
        command = f"sed -nE 's/.*{key}[\"=: ]+([0-9.]+ ?[a-zµ]*).*/\\1/p' FILE"
        log = LogFormat(
            "a log with durations inside its messages", _NUMERIC_FIELD, "app.log", command, hint
        )
        raise LabkitError(_error_message(log, origin, pasted))


def _error_message(log: LogFormat, origin: str, pasted: bool) -> str:
    if not log.command:
        return f"{origin} is {log.description}. {log.hint}"
    file = shlex.quote(log.file if pasted else origin)
    return (
        f"{origin} is {log.description}. Extract the durations with this command, then load the "
        'new file with decimal=".":\n    '
        f"{log.command.replace('FILE', file)} > durations.txt\n{log.hint}"
    ).strip()
