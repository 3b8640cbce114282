"""Notice that a process has used ICU, the library behind PHP's intl extension.

ICU reads its default locale and time zone from the environment once, when a script first needs
them, and nothing resets them. Asking for them would set them too. But they are static variables, so
a process whose static variables are unchanged has not read them.
"""

import re
from pathlib import Path

from locklab.programs.determinism import clock

#: In /proc/PID/maps: a library's .data, and the anonymous mapping for the rest of its .bss.
_STATIC_DATA = re.compile(
    r"^(\w+)-(\w+) rw-p .*/libicu(?:uc|i18n)\.so.*\n(?:\2-(\w+) rw-p 0+ 00:00 0 *$)?", re.MULTILINE
)


class IcuState:
    """A copy of ICU's static variables in an idle process."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        mappings = _STATIC_DATA.findall(Path(f"/proc/{pid}/maps").read_text("latin-1"))
        self._ranges = [(int(start, 16), int(bss or end, 16)) for start, end, bss in mappings]
        self._initial = self._read()

    @property
    def is_visible(self) -> bool:
        """False if the process has no ICU, or has it linked statically."""
        return bool(self._ranges)

    def has_changed(self) -> bool:
        return self._read() != self._initial

    def _read(self) -> list[bytes]:
        return [clock.read_memory(self._pid, start, end - start) for start, end in self._ranges]
