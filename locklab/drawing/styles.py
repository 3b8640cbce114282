"""How each class of element in a timeline looks.

Elements get these rules as presentation attributes, because some notebook viewers remove style
sheets. A picture's style sheet has only the text's halo and the colours that follow a dark page.
timeline.js reads the same tables.

quiet   secondary text           alarm, said  background and text of a warning label
move    a step of the schedule   clash        overlapping critical sections
number  a fencing token          stall, wait  a paused or waiting worker
ground  background fill          later        a worker's line beyond the last step
guide   grid line                open, full   hollow and filled markers
label   what a step does         result       what came of it
bar     text inside a lock's bar plain        other text without a halo
damage  the label of the step that does the damage; frame is the box around that step
"""

from functools import lru_cache

from locklab.drawing.vocabulary import COLOURS, THEMES

Rules = dict[str, dict[str, str]]

_MONOSPACE = "ui-monospace,Menlo,Consolas,DejaVu Sans Mono,monospace"

#: The attributes of the `svg` element, which every other element inherits.
INHERITED = {
    "font-family": "sans-serif",
    "font-size": "12",
    "font-weight": "400",
    "text-anchor": "middle",
    "fill": THEMES["card"]["ink"],
}
#: Classes -> the attributes of an element that has them all. "$ink" is a colour in `THEMES`. As in
#: CSS, a rule with more classes wins, and otherwise the later one.
RULES: Rules = {
    "code": {"font-family": _MONOSPACE, "font-size": "13"},
    "number": {"font-family": _MONOSPACE, "font-size": "13", "font-weight": "700"},
    "label": {"font-size": "13"},
    "result": {"font-size": "13", "font-weight": "700"},
    "small": {"font-size": "11"},
    "tiny": {"font-size": "9"},
    "start": {"text-anchor": "start"},
    "end": {"text-anchor": "end"},
    "quiet": {"fill": "$quiet"},
    "move": {"font-size": "18", "font-weight": "700"},
    "name": {"font-size": "15", "font-weight": "700"},
    "head": {"font-size": "15", "font-weight": "700"},
    "lane-title": {"font-weight": "700"},
    "strong": {"font-size": "13", "font-weight": "700"},
    "strong start": {"font-size": "14"},
    "said": {"fill": "$ground"},
    "alarm": {"fill": "$ink"},
    "damage": {"fill": "$damage"},
    "ink": {"fill": "$ink"},
    "success": {"fill": "$success"},
    "doubt": {"fill": "$doubt"},
    "frame": {"fill": "$damage", "fill-opacity": ".07", "stroke": "$damage", "stroke-width": "2"},
    "frame alarm": {"fill": "$ink", "stroke": "$ink"},
    "ground": {"fill": "$ground"},
    "card": {"fill": "$ground", "stroke": "$hair"},
    "guide": {"fill": "none", "stroke": "$hair"},
    "time": {"fill": "none", "stroke": "$ink", "stroke-dasharray": "2 3"},
    "clash": {
        "fill": "$ink",
        "fill-opacity": ".1",
        "stroke": "$ink",
        "stroke-width": "2",
        "stroke-dasharray": "5 3",
    },
    "line": {"fill": "none", "stroke-width": "2.5"},
    "thin": {"fill": "none", "stroke-width": "1.5"},
    "open": {"fill": "$ground", "stroke-width": "2.5"},
    "open thin": {"stroke-width": "1.5"},
    "tint": {"fill-opacity": ".13"},
    "tint area": {"stroke": "none"},
    "stall": {"fill": "$ground", "stroke-width": "1.5", "stroke-dasharray": "4 3"},
    "wait": {"stroke-dasharray": "2 4"},
    "later": {"stroke-dasharray": "6 5"},
    "crash": {"fill": "none", "stroke": "$ink", "stroke-width": "4"},
    "arrow": {"fill": "none", "stroke": "$ink", "stroke-width": "2"},
    "w": {"stroke": "$quiet"},
    "tint w": {"fill": "$quiet"},
    "full w": {"fill": "$quiet"},
}
#: The rules for each worker, where "@" stands for its name, and NAME for the picture's ID.
WORKER_RULES: Rules = {
    "w@": {"stroke": "$worker"},
    "tint w@": {"fill": "$worker"},
    "full w@": {"fill": "$worker"},
    "h@": {"fill": "url(#NAME-@)"},
}


@lru_cache(1024)
def presentation(class_: str, worker_names: tuple[str, ...] = ()) -> dict[str, str]:
    """Return the attributes of an element with these classes, in the "card" theme's colours."""
    classes, attributes = set(class_.split()), {}
    for needed, values in _rules(worker_names, "card").items():
        if classes.issuperset(needed.split()):
            attributes.update(values)
    return attributes


def style_sheet(worker_names: tuple[str, ...], theme: str) -> str:
    """Return the CSS of the picture with the ID NAME."""
    if theme == "card":
        return halo(theme)
    sheet = f"#NAME text{{fill:{THEMES[theme]['ink']}}}"
    rules = _rules(worker_names, theme) | {"card": {"fill": "none", "stroke": "none"}}
    for classes, values in rules.items():
        if colours := [f"{key}:{values[key]}" for key in ("fill", "stroke") if key in values]:
            sheet += f"#NAME .{classes.replace(' ', '.')}{{{';'.join(colours)}}}"
    return sheet + halo(theme)


def halo(theme: str) -> str:
    """Return the CSS that outlines text. As an attribute, it could outlive `paint-order`."""
    return (
        "@supports (paint-order:stroke){#NAME text{paint-order:stroke;"
        f"stroke:{THEMES[theme]['ground']};stroke-width:3px;stroke-linejoin:round}}"
        "#NAME .bar,#NAME .plain,#NAME .said{stroke:none}}"
    )


@lru_cache(64)
def _rules(worker_names: tuple[str, ...], theme: str) -> Rules:
    """Return all rules with the theme's colours, from the weakest to the strongest."""
    colours = {f"${name}": colour for name, colour in THEMES[theme].items()}
    rules = _fill_in(RULES, colours)
    for index, worker in enumerate(worker_names):
        colour = COLOURS[index % len(COLOURS)]
        if theme == "live":  # let a dark theme override the colour
            colour = f"var(--worker{index % len(COLOURS)}, {colour})"
        rules |= _fill_in(WORKER_RULES, {"$worker": colour}, worker)
    return dict(sorted(rules.items(), key=lambda rule: rule[0].count(" ")))


def _fill_in(rules: Rules, colours: dict[str, str], worker: str = "") -> Rules:
    return {
        classes.replace("@", worker): {
            key: colours.get(value, value).replace("@", worker) for key, value in values.items()
        }
        for classes, values in rules.items()
    }
