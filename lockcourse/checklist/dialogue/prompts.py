"""Numbered menus, and reading a paste as one answer."""

import os
import select
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from lockcourse.checklist.model import UNKNOWN
from lockcourse.checklist.model.schema import Fact
from lockcourse.checklist.view.text import wrapped

Ask = Callable[[str], str]
Say = Callable[[str], None]

HELP = "Type a number. b goes back, s saves, q quits, ? shows this help."
DONT_KNOW = {UNKNOWN: "I don't know"}
NONE = {UNKNOWN: "None of these"}
#: Input that follows a line within this time belongs to the same paste.
_PASTE_SECONDS = 0.05
#: A number with this many digits is an error code, such as 1213, and not a mistyped option.
_ERROR_CODE_DIGITS = 4


class Command(Exception):
    """The user typed b, s or q."""


@dataclass(frozen=True)
class Prompts:
    """The two directions of the conversation."""

    ask: Ask
    say: Say

    def choose(
        self,
        title: str,
        options: Mapping[str, str],
        free_text: bool = False,
        headings: Mapping[str, str] | None = None,
        default: str = UNKNOWN,
    ) -> str:
        """Return an option's key. An empty line chooses `default` where that is offered.

        Args:
            free_text: also accept a text to search for, and return it.
            headings: the text to print above an option, by its key.

        Raises:
            Command: the user typed b, s or q.
        """
        self.say("\n" + "\n".join(map(wrapped, title.splitlines())))
        keys = {str(number): key for number, key in enumerate(options, start=1)}
        for number, key in keys.items():
            if headings and key in headings:
                self.say("\n" + wrapped(headings[key]))
            self.say(wrapped(f"{number:>3}  {options[key]}").replace("\n", "\n  "))
        while True:
            line = self.ask("> ").strip()
            if line in ("b", "s", "q"):
                raise Command(line)
            if line in keys or (not line and default in options):
                return keys.get(line, default)
            is_error_code = line.isdigit() and len(line) >= _ERROR_CODE_DIGITS
            if free_text and (is_error_code or any(map(str.isalpha, line))):
                return line
            self.say(
                HELP if line == "?" else f"Type a number from 1 to {len(keys)}, or ? for help."
            )

    def line(self, prompt: str) -> str:
        """Ask for one line of text. The lines of a paste are joined."""
        return " ".join(self.ask(prompt).strip().splitlines())


def options_of(fact: Fact) -> dict[str, str]:
    """A question's choices, with their examples."""
    return {
        value: f"{choice.label} ({choice.example})" if choice.example else choice.label
        for value, choice in fact.choices.items()
    }


def read_paste(prompt: str) -> str:
    """Like `input`, but also return the lines that were pasted with the first. Needs a TTY."""
    first = input(prompt)
    rest = _waiting_input()
    return f"{first}\n{rest}" if rest else first


def _waiting_input() -> str:
    if sys.platform == "win32":
        import msvcrt
        import time

        characters = []
        time.sleep(_PASTE_SECONDS)
        while msvcrt.kbhit():
            characters.append(msvcrt.getwche())
        return "".join(characters)
    else:
        import termios
        import tty

        terminal, received = sys.stdin.fileno(), b""
        settings, unbuffered = termios.tcgetattr(terminal), termios.tcgetattr(terminal)
        # In canonical mode, the terminal would hold back a last line that has no newline.
        unbuffered[tty.LFLAG] &= ~termios.ICANON
        unbuffered[tty.CC][termios.VMIN], unbuffered[tty.CC][termios.VTIME] = 1, 0
        try:
            termios.tcsetattr(terminal, termios.TCSANOW, unbuffered)
            while select.select([terminal], [], [], _PASTE_SECONDS)[0]:
                if not (chunk := os.read(terminal, 65536)):
                    break
                received += chunk
        finally:
            termios.tcsetattr(terminal, termios.TCSANOW, settings)
        return received.decode(sys.stdin.encoding, "replace")
