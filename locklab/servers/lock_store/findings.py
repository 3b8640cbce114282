"""Assess a Redis server's configuration for storing locks, with one finding per topic.

A finding is a "risk" if a lock could disappear, or be granted twice, while its holder is still
working. This module does no I/O, and allows for settings that the server did not disclose.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from textwrap import fill
from typing import Any

from locklab.servers.lock_store.texts import ASSESSMENTS, RISK, UNKNOWN

_INDENT = " " * 9


@dataclass(frozen=True)
class ServerConfig:
    """The data read from the server.

    Attributes:
        address: the host and port or the socket path, without credentials.
        info: the parsed INFO reply.
        settings: values from CONFIG GET, with None for those that could not be read.
        release_commands: which of DELEX and DELIFEQ exist, or None if that is unknown.
    """

    address: str
    info: Mapping[str, Any]
    settings: Mapping[str, str | None]
    release_commands: tuple[str, ...] | None


@dataclass(frozen=True)
class Finding:
    """The assessment of one aspect of the configuration.

    Attributes:
        topic: the topic: "role", "eviction", "persistence", "replicas", "other keys" or "release".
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

    def __str__(self) -> str:
        unknown = sum(finding.level == UNKNOWN for finding in self.findings)
        totals = f"{len(self.risks)} risk{'' if len(self.risks) == 1 else 's'}"
        totals += f", {unknown} unknown" if unknown else ""
        title = f"{self.name} at {self.address}: suitability for locks"
        footer = f"{totals}. This check is read-only."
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


def _role(config: ServerConfig) -> Observations:
    if config.info.get("role") == "slave":
        yield "role: replica", "this server is a replica"


def _eviction(config: ServerConfig) -> Observations:
    policy = config.settings["maxmemory-policy"] or config.info.get("maxmemory_policy")
    limit = int(config.settings["maxmemory"] or config.info.get("maxmemory", 0))
    evicted = int(config.info.get("evicted_keys", 0))
    size = f"maxmemory {limit:,} bytes" if limit else "no maxmemory"
    observed = f"maxmemory-policy {policy or 'unknown'}, {size}"
    observed += f", {evicted:,} keys evicted since it started" if evicted else ""
    if policy is None:
        yield "eviction: unknown", observed
    elif policy == "noeviction":
        yield "eviction: never, with a limit" if limit else "eviction: never", observed
    elif not limit:
        yield "eviction: no memory limit", observed
    else:
        all_keys = policy.startswith("allkeys")
        yield "eviction: any key" if all_keys else "eviction: with a TTL", observed


def _persistence(config: ServerConfig) -> Observations:
    aof_enabled = {0: "no", 1: "yes"}.get(config.info.get("aof_enabled", -1))
    appendonly = config.settings["appendonly"] or aof_enabled or "unknown"
    appendfsync, save = config.settings["appendfsync"] or "unknown", config.settings["save"]
    skips_fsync = config.settings["no-appendfsync-on-rewrite"] or "unknown"
    if appendonly == "yes" and appendfsync == "always" and skips_fsync != "no":
        kind = "always, except during rewrites" if skips_fsync == "yes" else "unknown"
        observed = f"appendonly yes, appendfsync always, no-appendfsync-on-rewrite {skips_fsync}"
        yield f"persistence: {kind}", observed
    elif appendonly == "yes":
        yield f"persistence: {appendfsync}", f"appendonly yes, appendfsync {appendfsync}"
    elif save is None:
        yield "persistence: unknown", f"appendonly {appendonly}, save unknown"
    else:
        yield f"persistence: {'snapshots' if save else 'none'}", f'appendonly no, save "{save}"'


def _replicas(config: ServerConfig) -> Observations:
    count = int(config.info.get("connected_slaves", 0))
    min_replicas = config.settings["min-replicas-to-write"]
    observed = f"{count} connected, min-replicas-to-write {min_replicas or 'unknown'}"
    kind = "none" if not count else "some" if min_replicas in (None, "0") else "minimum required"
    yield f"replicas: {kind}", observed


def _other_keys(config: ServerConfig) -> Observations:
    counts = [count for name, count in config.info.items() if re.fullmatch("db[0-9]+", name)]
    keys = sum(int(count["keys"]) for count in counts)
    without_ttl = keys - sum(int(count["expires"]) for count in counts)
    where = f" in {len(counts)} databases" if len(counts) > 1 else ""
    kind = "none" if not keys else "without a TTL" if without_ttl else "with a TTL"
    yield f"other keys: {kind}", f"{keys:,} in total{where}, {without_ttl:,} without a TTL"


def _release(config: ServerConfig) -> Observations:
    if config.release_commands is None:
        yield "release: unknown", "COMMAND INFO is not permitted"
    else:
        yield (
            "release: known",
            " or ".join([*config.release_commands, "a script that compares and deletes"]),
        )


CHECKS = (_role, _eviction, _persistence, _replicas, _other_keys, _release)
