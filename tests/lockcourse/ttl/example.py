"""The seeded generator that produces the example durations in `labkit.ttl`.

It models 2,000 runs of a report job. Most durations are log-normal, one in fifty comes from a
Pareto tail, and a few include a pause of several seconds, as from garbage collection or a busy
host. The shape is realistic, but real measurements are always preferable.
"""

import random

RUNS, SEED = 2_000, 4
HEADER = f"""\
# Durations of a report job. Not measured: made by tests/lockcourse/ttl/example.py with seed {SEED}.
# Body: log-normal, median 180 ms, sigma 0.35. One run in 50: a Pareto tail from 500 ms on.
# Five runs: stopped for 1 to 6 s on top, as by a garbage collector.
started,duration_ms
"""


def example_csv() -> str:
    """The text of the file."""
    rng = random.Random(SEED)
    stopped = set(rng.sample(range(RUNS), 5))
    lines = []
    for run in range(RUNS):
        duration = rng.lognormvariate(5.193, 0.35)  # e^5.193 is 180
        if rng.random() < 0.02:
            duration = 500 * rng.paretovariate(1.8)
        if run in stopped:
            duration += rng.uniform(1_000, 6_000)
        minute, second = divmod(run * 43 // 10, 60)
        lines.append(f"{8 + minute // 60:02}:{minute % 60:02}:{second:02},{duration:.1f}\n")
    return HEADER + "".join(lines)
