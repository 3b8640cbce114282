"""What the runs of a program learn from each other."""

from dataclasses import dataclass, field


@dataclass
class RunHistory:
    """Shared by all runs of a program.

    Attributes:
        http_timeouts: each HTTP session, with a pause that has made its client time out.
        absolute_sleeps_ms: the lengths of the absolute sleeps; see `Clock.age_ms`.
    """

    http_timeouts: set[tuple[str, int]] = field(default_factory=set)
    absolute_sleeps_ms: set[int] = field(default_factory=set)
