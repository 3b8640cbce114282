"""Redis lock implementations and helpers that can be copied into an application.

ladder   a series of locks, from naive to fenced, re-exported by this package
retries  backoff with jitter

So that they can be copied, these modules import nothing from the rest of Lock Lab.
"""

from lockcourse.locks.ladder import *  # noqa: F403
