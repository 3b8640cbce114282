"""Dimensions, colours and labels of a timeline.

Every upper-case name is also exported as JSON to `timeline.js`, so values must be plain data.
"""

# -- dimensions, in SVG units ---------------------------------------------------------------------

LABEL_WIDTH = 80  # width of the lane labels on the left
MARGIN = 10
WIDTH_MIN, DEFAULT_WIDTH = 440, 600
COLUMN_MIN, COLUMN_MAX = 85, 150  # width of one step, if all steps are equally wide
#: A timeline fits each column to its text. It keeps words of up to WORD_MAX characters whole, and
#: if there is room, it keeps phrases of up to PHRASE_MAX characters on one line, unless they are
#: in small print.
WORD_MAX, PHRASE_MAX = 12, 24
COLUMN_NARROWEST, COLUMN_GAP, COLUMN_PADDING = 44, 7, 36
LINE_HEIGHT = 14
SCALE_MAX = 1.35  # narrow pictures are enlarged by up to this factor
#: The room for a cell's output in a 1440 x 900 window. No picture is enlarged beyond it.
PAGE_WIDTH, PAGE_HEIGHT = 980, 640
VALUE_LANES_MAX = 4
WRITE_LABEL_MAX = 240  # width of the text below a write
#: Width of a character in units of the font size: exact for monospace, ample for sans-serif.
MONO_EM, SANS_EM = 0.602, 0.56

# -- colours --------------------------------------------------------------------------------------

#: Worker colours: the part of the Okabe-Ito palette that is dark enough for lines on white. They
#: repeat from the fifth worker on, with different hatching.
COLOURS = ("#0072B2", "#D55E00", "#009E73", "#CC79A7")
#: Each worker's hatching, as a path in an 8 x 8 tile, to distinguish workers in greyscale.
HATCHES = (
    "M-2 2 2-2M0 8 8 0M6 10 10 6",
    "M-2 6 2 10M0 0 8 8M6-2 10 2",
    "M2 0V8M6 0V8",
    "M0 2H8M0 6H8",
    "M0 4H8M4 0V8",
    "M1 1h2v2h-2zM5 5h2v2h-2z",
)
#: Colours of text (ink), secondary text (quiet), grid lines (hair), background (ground) and the
#: damaging step. "card" is fixed, and "live" follows the theme of JupyterLab or the website.
THEMES = {
    "card": {
        "ink": "#1b1b1b",
        "quiet": "#595959",
        "hair": "#d4d4d4",
        "ground": "#ffffff",
        "damage": "#b3261e",
        "success": "#1a7f37",
        "doubt": "#8a5c00",
    },
    "live": {
        "ink": "var(--jp-ui-font-color1, #1b1b1b)",
        "quiet": "var(--jp-ui-font-color2, #595959)",
        "hair": "var(--jp-border-color2, #d4d4d4)",
        "ground": "var(--jp-layout-color0, #ffffff)",
        # Mixing in the text colour darkens the red on a light page and lightens it on a dark one.
        "damage": "color-mix(in srgb, #e5352b 70%, var(--jp-ui-font-color1, #1b1b1b))",
        "success": "color-mix(in srgb, #2da44e 65%, var(--jp-ui-font-color1, #1b1b1b))",
        "doubt": "color-mix(in srgb, #bf8700 65%, var(--jp-ui-font-color1, #1b1b1b))",
    },
}

# -- labels ---------------------------------------------------------------------------------------

PAUSE, WAITS, NEXT, VIOLATED = "paused", "waiting", "next", "Invariant violated"
CRASHES, CRASHES_BEFORE, NONE, REFUSED = "crashes", "crashes before", "(none)", "rejected"
EXISTS, DELETED, CREATED, DELAYED = "(exists)", "deleted", "new:", "(request delayed)"
#: The state of a worker that resumes after a fixed time. It is labeled with that time.
TIMED = "timed"
#: The label of a `me.work()` that is still running when the trace ends.
WORKS = "working"
NO_TTL, DELETED_BY = "no TTL", "deleted by"
SERVER_STEPS = {"f": "failover", "e": "eviction", "d": "Redis down", "u": "Redis up"}
#: Why a lock disappeared without being deleted, by kind of step.
ENDINGS = {"t": "expires", "f": "lost in a failover", "e": "evicted"}

#: A command that needs more lines than this is abbreviated in its lane and listed below the lanes.
COMMAND_LINES = 7
#: A random token in hexadecimal, whole or already cut to six digits. The group is what is shown.
LONG_TOKEN = r"([0-9a-f]{4})(?:[0-9a-f]{20,}|[0-9a-f]{2}\.\.\.)"
#: A short assignment or condition, such as "if fence = 1", which stays on one line.
EXPRESSION = r"^(?=.{0,18}$).* [-+<>=]+ "
#: How a step can be stopped, as (its result, label), with the most telling first.
STOPPED = (
    ("error", "is rejected"),
    ("0 rows", "changes nothing"),
    ("duplicate ignored", "has no second effect"),
    ("waits", "has to wait"),
    ("busy", "is kept out"),
)
LOCK_KEYS = "*lock*"  # the keys that are drawn as locks by default

# -- legend ---------------------------------------------------------------------------------------

_circle = "m-6 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0"
_bar = "m-11-6h22v12h-22z"
#: Symbol -> label and icon. An icon is a list of (path relative to its centre, CSS class), where
#: "@" stands for the first worker's name.
LEGEND = {
    "read": ("read", [("m-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0", "open w@")]),
    "write": ("write", [(_circle, "full w@")]),
    "removed": ("removed", [(_circle + "m3 0h6", "thin w@")]),
    "refused": ("rejected or no effect", [(_circle + "m3-3l6 6m0-6l-6 6", "thin w@")]),
    "control": ("transaction control", [("m-5-5h10v10h-10z", "full w@")]),
    "unsent": ("blocked, delayed or lost", [(_circle, "open wait w@")]),
    "?": ("reply lost", [("m0 8v-6m0-3v-7m-4 4l4-4l4 4", "arrow")]),
    "~": ("request lost or delayed", [("m0-8v6m0 3v7m-4-4l4 4l4-4", "arrow")]),
    "crash": ("crash", [("m-5-5l10 10m0-10l-10 10", "crash")]),
    "section": ("critical section", [(_bar, "h@"), (_bar + "m0 6h22", "thin w@")]),
    "overlap": ("overlap", [(_bar, "clash")]),
    "lease": ("lock (holder · TTL · value)", [(_bar, "tint w@"), (_bar, "thin w@")]),
    "row lock": ("database lock held", [(_bar, "tint w@"), (_bar, "thin w@")]),
    TIMED: ("working or waiting", [(_bar, "thin wait w@")]),
    "time": ("time passes", [("m0-8v16", "time")]),
    "end": ("finished", [("m-8 0h12m0-6v12", "line w@")]),
}

#: A row whose first column after its foreign keys is a short number, which a stepper shows in large
#: type. The groups are the columns before it, its name, its value and the columns after it.
ROW_NUMBER = r"^((?:\w+_id \d+, )*)(\w+) (-?\d{1,6})(?:, (.*))?$"
