"""Abbreviated options of `locklab explore` that newer options would make ambiguous."""

from argparse import SUPPRESS, ArgumentParser
from pathlib import Path

from locklab.engine.redis.versions import FLAG_VALUES


def add_released_abbreviations(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--a", dest="allow_connect", action="append", default=SUPPRESS, help=SUPPRESS
    )
    parser.add_argument("--f", dest="faults", default=SUPPRESS, help=SUPPRESS)
    parser.add_argument("--ht", dest="html", type=Path, default=SUPPRESS, help=SUPPRESS)
    parser.add_argument("--p", dest="pauses", type=int, default=SUPPRESS, help=SUPPRESS)
    parser.add_argument(
        "--red", dest="redis", choices=list(FLAG_VALUES), default=SUPPRESS, help=SUPPRESS
    )
