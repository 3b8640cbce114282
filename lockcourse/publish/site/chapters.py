"""The chapter that gives the background for each bug class, where there is one."""

CHAPTERS = {
    "01-break-a-naive-lock": "F01 F02 F03",
    "02-acquire-and-release": "F04 F05 F39 F40 F41 F47 F50",
    "03-outlive-your-lease": "F07 F08 F09 F11",
    "04-fence-the-late-write": "F24 F25",
    "05-let-the-database-decide": "F27 F28 F31 F33 F49",
    "05b-avoid-the-traps": "F29 F30 F35 F37",
    "06-wait-retry-or-queue": "F18 F36 F42 F43 F44 F46 F48",
    "07-handle-an-unknown-answer": "F13 F14 F15 F16 F17 F22 F32",
    "08-lose-the-lock-server": "F19 F23 F26",
}


def notebook_for(fault: str) -> str:
    """Return the notebook's name, or "" if the course does not cover this bug class."""
    return next((name for name, faults in CHAPTERS.items() if fault in faults.split()), "")
