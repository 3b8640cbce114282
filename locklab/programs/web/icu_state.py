"""Notice that a process has used ICU, the library behind PHP's intl extension.

ICU reads its default locale and time zone from the environment once, when a script first needs
them, and nothing resets them. Asking for them would set them too. But they are static variables, so
a process whose static variables are unchanged has not read them.
"""

import re
from pathlib import Path

#: In /proc/PID/maps: a library's .data, and the anonymous mapping for the rest of its .bss.
_STATIC_DATA = re.compile(
    r"^(\w+)-(\w+) rw-p .*/libicu(?:uc|i18n)\.so.*\n(?:\2-(\w+) rw-p 0+ 00:00 0 *$)?", re.MULTILINE
)


def find_icu_variables(pid: int) -> list[range]:
    """Return their addresses. There are none if the process lacks ICU, or links it statically."""
    mappings = _STATIC_DATA.findall(Path(f"/proc/{pid}/maps").read_text("latin-1"))
    return [range(int(start, 16), int(bss or end, 16)) for start, end, bss in mappings]
