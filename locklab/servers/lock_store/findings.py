"""Assess a Redis server's configuration for storing locks, with one finding per topic.

A finding is a "risk" if a lock could disappear, or be granted twice, while its holder is still
working. This module does no I/O, and never assumes a value that the server did not disclose.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from textwrap import fill
from typing import Any

from locklab.servers.lock_store.texts import ASSESSMENTS, RISK, UNKNOWN

_INDENT = " " * 9
#: A server cannot pass the check while one of these topics is unknown.
ESSENTIAL_TOPICS = ("cluster", "eviction", "persistence", "replicas")


@dataclass(frozen=True)
class ServerConfig:
    """The data read from the server.

    Attributes:
        address: the host and port or the socket path, without credentials.
        info: the parsed INFO reply.
        settings: values from CONFIG GET, with None for those that could not be read.
        release_commands: which of DELEX and DELIFEQ exist, or None if that is unknown.
        sections: INFO's headings in lower case, which tell an empty section from an omitted one.
    """

    address: str
    info: Mapping[str, Any]
    settings: Mapping[str, str | None]
    release_commands: tuple[str, ...] | None
    sections: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Finding:
    """The assessment of one aspect of the configuration.

    Attributes:
        topic: "role", "cluster", "eviction", "persistence", "replicas", "other keys" or "release".
        level: "good", "risk", "note" or "unknown".
        observed: the observed settings.
        explanation: their consequences for locks.
        advice: the recommended action, or "".
    """

    topic: str
    level: str
    observed: str
    explanation: str
    advice: str

    def __str__(self) -> str:
        text = (
            f"{self.explanation} Recommendation: {self.advice}."
            if self.advice
            else self.explanation
        )
        indented = fill(text, 96, initial_indent=_INDENT, subsequent_indent=_INDENT)
        return f"{self.level:{len(_INDENT)}}{self.topic}: {self.observed}\n{indented}"

    __repr__ = __str__


@dataclass(frozen=True)
class LockStore:
    """The report on one server. Index it by topic, as in `report["eviction"]`.

    Attributes:
        address: the server's address, without credentials.
        name: its product name and version.
    """

    address: str
    name: str
    findings: tuple[Finding, ...]

    def __getitem__(self, about: str) -> Finding:
        by_topic = {finding.topic: finding for finding in self.findings}
        if about not in by_topic:
            raise KeyError(f"{about!r}: there are findings about {', '.join(by_topic)}.")
        return by_topic[about]

    @property
    def risks(self) -> tuple[Finding, ...]:
        return tuple(finding for finding in self.findings if finding.level == RISK)

    @property
    def essential_unknowns(self) -> tuple[Finding, ...]:
        """The unknown findings that could hide a lost lock."""
        return tuple(
            finding
            for finding in self.findings
            if finding.level == UNKNOWN and finding.topic in ESSENTIAL_TOPICS
        )

    @property
    def exit_code(self) -> int:
        """1 if there is a risk, otherwise 2 if an essential topic is unknown, otherwise 0."""
        return 1 if self.risks else 2 if self.essential_unknowns else 0

    def __str__(self) -> str:
        unknown = sum(finding.level == UNKNOWN for finding in self.findings)
        totals = f"{len(self.risks)} risk{'' if len(self.risks) == 1 else 's'}"
        totals += f", {unknown} unknown" if unknown else ""
        title = f"{self.name} at {self.address}: suitability for locks"
        footer = f"{totals}. This check is read-only."
        if self.essential_unknowns and not self.risks:
            footer = (
                "The check is inconclusive, because the unknown settings may allow locks to be "
                f"lost.\n{footer}"
            )
        return "\n\n".join([title, *map(str, self.findings), footer])

    __repr__ = __str__


def assess(config: ServerConfig) -> LockStore:
    """Run every check and return the report."""
    info = config.info
    kind = "Valkey" if "valkey_version" in info else "Redis"
    name = f"{kind} {info.get('valkey_version') or info.get('redis_version', '')}".strip()
    findings = [_finding(case, observed) for check in CHECKS for case, observed in check(config)]
    return LockStore(config.address, name, tuple(findings))


def _finding(case: str, observed: str) -> Finding:
    level, explanation, advice = ASSESSMENTS[case]
    return Finding(case.partition(":")[0], level, observed, explanation, advice)


# Each check yields a key of `ASSESSMENTS` and a description of the observed settings.

Observations = Iterator[tuple[str, str]]


def _number(value: object) -> int | None:
    """Return a field as a count, or None if it is missing or has another format."""
    return int(str(value)) if re.fullmatch("[0-9]+", str(value)) else None


def _is_replica(config: ServerConfig) -> bool:
    return config.info.get("role") in ("slave", "replica")


def _role(config: ServerConfig) -> Observations:
    if _is_replica(config):
        yield "role: replica", "this server is a replica"


def _cluster(config: ServerConfig) -> Observations:
    modes = config.info.get("redis_mode"), config.info.get("server_mode")
    if "cluster" in modes or _number(config.info.get("cluster_enabled")):
        yield "cluster: one node", "only this node was checked"


def _eviction(config: ServerConfig) -> Observations:
    policy = str(config.settings["maxmemory-policy"] or config.info.get("maxmemory_policy") or "")
    limit = _number(config.settings["maxmemory"] or config.info.get("maxmemory"))
    evicted = _number(config.info.get("evicted_keys"))
    size = {None: "maxmemory unknown", 0: "no maxmemory"}.get(limit)
    observed = f"maxmemory-policy {policy or 'unknown'}, {size or f'maxmemory {limit:,} bytes'}"
    observed += f", {evicted:,} keys evicted since it started" if evicted else ""
    if policy == "noeviction":
        kind = "never" if limit == 0 else "never, with a limit"
    elif not policy.startswith(("allkeys", "volatile")):
        kind = "observed" if evicted else "unknown"
    elif limit == 0 and not evicted:
        kind = "no memory limit"
    else:
        kind = "any key" if policy.startswith("allkeys") else "with a TTL"
    yield f"eviction: {kind}", observed


def _persistence(config: ServerConfig) -> Observations:
    aof_enabled = {"0": "no", "1": "yes"}.get(str(config.info.get("aof_enabled")))
    appendonly = config.settings["appendonly"] or aof_enabled or "unknown"
    appendfsync, save = config.settings["appendfsync"] or "unknown", config.settings["save"]
    skips_fsync = config.settings["no-appendfsync-on-rewrite"] or "unknown"
    if appendonly != "yes":
        observed = f"appendonly {appendonly}, save " + ("unknown" if save is None else f'"{save}"')
        kind = {None: "no append-only file", "": "none"}.get(save, "snapshots")
        kind = kind if appendonly == "no" else "unknown"
    elif appendfsync == "always" and skips_fsync != "no":
        observed = f"appendonly yes, appendfsync always, no-appendfsync-on-rewrite {skips_fsync}"
        kind = "always, except during rewrites" if skips_fsync == "yes" else "unknown"
    else:
        observed = f"appendonly yes, appendfsync {appendfsync}"
        kind = appendfsync if appendfsync in ("always", "everysec", "no") else "unknown"
    yield f"persistence: {kind}", observed


def _replicas(config: ServerConfig) -> Observations:
    count = _number(config.info.get("connected_slaves"))
    minimum = _number(config.settings["min-replicas-to-write"])
    connected = "number unknown" if count is None else f"{count} connected"
    observed = f"{connected}, min-replicas-to-write {'unknown' if minimum is None else minimum}"
    if _is_replica(config):
        yield "replicas: some", "this server replicates a primary"
    elif count or minimum:
        yield "replicas: minimum required" if minimum else "replicas: some", observed
    elif count is None:
        yield "replicas: unknown", observed
    elif _number(config.info.get("repl_backlog_active")):
        yield "replicas: disconnected", f"{observed}, replication backlog active"
    else:
        yield "replicas: none", observed


def _other_keys(config: ServerConfig) -> Observations:
    databases = [
        fields if isinstance(fields, dict) else {}
        for name, fields in config.info.items()
        if re.fullmatch("db[0-9]+", name)
    ]
    counts = [_number(fields.get(name)) for fields in databases for name in ("keys", "expires")]
    if None in counts or not (databases or "keyspace" in config.sections):
        yield "other keys: unknown", "the server does not report its key counts"
        return
    keys = sum(int(fields["keys"]) for fields in databases)
    without_ttl = keys - sum(int(fields["expires"]) for fields in databases)
    where = f" in {len(databases)} databases" if len(databases) > 1 else ""
    kind = "none" if not keys else "without a TTL" if without_ttl else "with a TTL"
    yield f"other keys: {kind}", f"{keys:,} in total{where}, {without_ttl:,} without a TTL"


def _release(config: ServerConfig) -> Observations:
    if config.release_commands is None:
        yield "release: unknown", "COMMAND INFO is not available"
    else:
        yield (
            "release: known",
            " or ".join([*config.release_commands, "a script that compares and deletes"]),
        )


CHECKS = (_role, _cluster, _eviction, _persistence, _replicas, _other_keys, _release)
