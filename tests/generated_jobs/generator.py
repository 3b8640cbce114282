"""Generate PHP jobs whose verdicts under the default invariant are known by construction.

Job 2n is a correct pattern from patterns.toml, and job 2n + 1 is the same program without its
safeguard. The seed chooses details that must not affect the verdict. Nothing here uses the checker.
"""

import random
import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).parent
PATTERNS = tomllib.loads((HERE / "patterns.toml").read_text())

#: Independent choices for the `@name` placeholders.
VALUES = {
    "table": ["accounts", "wp_items", "catalog", "blog_credits", "pedidos", "t1"],
    "log_table": ["audit_log", "logs", "activity", "job_history"],
    "lock": ["lock:@table:@id", "mutex_@id", "app:busy:@id"],
    "id": ["1", "42", "100731"],
    "date": ["2019-02-28 23:59:58", "2025-12-31 23:59:59", "2026-09-14 08:30:00"],
    "token": [
        "bin2hex(random_bytes(16))",
        "base64_encode(random_bytes(12))",
        "uniqid($user, true)",
        "md5($user . mt_rand())",
    ],
    "comment": ["$sql", "/* DELETE job */ $sql", "$sql /* FOR UPDATE */", r"-- COMMIT later\n$sql"],
    "emulate": ["true", "false"],
    "refusal_status": ["0", "1", "75"],
    "report": ["", r'echo "labkit: returned $result\n";'],
    "foreign_key": ["", ", FOREIGN KEY (receipt_id) REFERENCES receipts (id)"],
}

_LOG_TABLE = """CREATE TABLE @log_table (
    id INT AUTO_INCREMENT PRIMARY KEY, message VARCHAR(80), created_at @time_type);"""
_LOG_ROW = "write('INSERT INTO @log_table (message, created_at) VALUES (?, ' . @now . ')', {});"
_RECEIPTS = """CREATE TABLE receipts (
    id {0} {1} PRIMARY KEY, customer VARCHAR(20), code VARCHAR(40), created_at @time_type);
CREATE TABLE receipt_lines (
    id INT AUTO_INCREMENT PRIMARY KEY, receipt_id {0}, amount INT@foreign_key);"""
_RECEIPT = "write('INSERT INTO receipts VALUES (?, ?, ?, ' . @now . ')', {}, $user, {});"
_LINE = "\n    write('INSERT INTO receipt_lines (receipt_id, amount) VALUES (?, ?)', {}, $amount);"
_NUMBERED = _RECEIPTS.format("INT", "AUTO_INCREMENT")
_HANDLER = "set_exception_handler(fn ($error) => finish('failed', {}));"

#: Named choices that set related placeholders. Those that a choice omits are empty.
FEATURES: dict[str, dict[str, dict[str, str]]] = {
    "timestamps": {
        "sql": {"time_type": "DATETIME", "now": "'NOW()'"},
        "default": {"time_type": "TIMESTAMP DEFAULT CURRENT_TIMESTAMP", "now": "'DEFAULT'"},
        "php": {"time_type": "DATETIME", "now": "$db->quote(date('Y-m-d H:i:s'))"},
        "epoch": {"time_type": "BIGINT", "now": "time()"},
    },
    "log": {
        "none": {},
        "file": {"log_result": r'file_put_contents("job.log", "$user $result\n", FILE_APPEND);'},
        "start-row": {"log_schema": _LOG_TABLE, "log_start": _LOG_ROW.format('"$user started"')},
        "result-row": {"log_schema": _LOG_TABLE, "log_result": _LOG_ROW.format('"$user $result"')},
        "list": {"log_result": '$redis->rPush("@log_table", "$user $result");'},
    },
    "receipt": {
        "none": {},
        "token": {"receipt_schema": _NUMBERED, "record": _RECEIPT.format("null", "@token")},
        "child-row": {
            "receipt_schema": _NUMBERED,
            "record": _RECEIPT.format("null", "null") + _LINE.format("$db->lastInsertId()"),
        },
        "random-id": {
            "receipt_schema": _RECEIPTS.format("VARCHAR(40)", ""),
            "record": _RECEIPT.format("$id = @token", "null") + _LINE.format("$id"),
        },
    },
    "errors": {
        "uncaught": {},
        "handled": {"handler": _HANDLER.format(1)},
        "swallowed": {"handler": _HANDLER.format(0)},
    },
}


@dataclass(frozen=True)
class Job:
    number: int
    pattern: str
    correct: bool
    features: dict[str, str]
    files: dict[str, str]
    arguments: list[str]

    @property
    def name(self) -> str:
        return f"{self.number:03}-{self.pattern}-{'correct' if self.correct else 'buggy'}"


def generate(seed: int, number: int) -> Job:
    """Return one job, which depends only on the seed and its number."""
    pair, buggy = divmod(number, 2)
    name = list(PATTERNS)[pair % len(PATTERNS)]
    pattern = PATTERNS[name]
    rng = random.Random(f"{seed}:{pair}")
    values = {key: rng.choice(choices) for key, choices in VALUES.items()}
    values |= {"body": pattern["php"], "schema": pattern.get("schema", "")}
    features = {feature: rng.choice(list(choices)) for feature, choices in FEATURES.items()}
    if "record(" not in pattern["php"]:
        features["receipt"] = "none"
    for feature, choices in FEATURES.items():
        values |= {key: "" for choice in choices.values() for key in choice}
        values |= choices[features[feature]]

    def expand(text: str) -> str:
        text = re.sub(r"<<(.*?)\|(.*?)>>", r"\2" if buggy else r"\1", text)
        return re.sub(rf"@({'|'.join(values)})\b", lambda match: expand(values[match[1]]), text)

    schema = expand("@schema\n@receipt_schema\n@log_schema").strip()
    values["uses_sql"] = "true" if schema else "false"
    files = {"job.php": expand((HERE / "job.php.in").read_text())}
    arguments = [expand(option) for option in pattern.get("options", [])]
    if schema:
        files["schema.sql"] = schema
        arguments += ["--sql", "schema.sql"]
    return Job(number, name, not buggy, features, files, arguments)
