"""Parse the action of a LIVEWIRE request, which is written as in `wire:click`, after its component.

    gift-form.claim    shop.cart.add(7, 'red')    row[2].remove    row[product=7].remove

The brackets choose among several instances of a component, by position or by a property.
"""

import json
import re
import shlex
from dataclasses import dataclass
from typing import Any

from locklab.engine.model.reading import parse_json

EXAMPLE = "LIVEWIRE /gifts gift-form.claim code=XMAS"

_STRING = r"""'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*\""""
_ACTION = re.compile(
    rf"""(?P<component>[^\s()\[\]='"]+?) (?:\[(?P<instance>[1-9][0-9]*|\w+=[^\]]+)\])?
    \.(?P<method>\$?\w+) (?:\((?P<parameters>(?:{_STRING}|[^()'"])*)\))? (?:\s+|$)""",
    re.VERBOSE | re.DOTALL,
)
#: What JavaScript and JSON write differently: a string, a placeholder, or a word without quotes.
_TOKEN = re.compile(rf"{_STRING}|\{{[\w.-]+\}}|[^\s,:\[\]{{}}]+", re.DOTALL)
_JSON_WORD = re.compile(r"true|false|null|-?(0|[1-9][0-9]*)(\.[0-9]+)?")
_ONE_WORD = re.compile(rf"(?:{_STRING})+")


@dataclass(frozen=True)
class Action:
    """A call of a component's method.

    Attributes:
        component: its name, or the end of that name.
        instance: a position such as "2", a property such as "product=7", or "".
    """

    component: str
    instance: str
    method: str
    parameters: list[Any]

    def __str__(self) -> str:
        return f"{self.component}.{self.method}"


def split_action(text: str) -> tuple[Action, str]:
    """Return the action with which a text begins, and the rest.

    >>> action, rest = split_action("shop.cart.add(7, 'red wine', {gift: true}) note=Hi")
    >>> action.component, action.method, action.parameters, rest
    ('shop.cart', 'add', [7, 'red wine', {'gift': True}], 'note=Hi')

    Raises:
        ValueError: if there is no action, or it is malformed.
    """
    if quoted := _ONE_WORD.match(text):
        text = shlex.split(quoted[0])[0] + text[quoted.end() :]
    match = _ACTION.match(text)
    if match is None:
        raise ValueError(
            f'the page must be followed by a component and its method, as in "{EXAMPLE}". Write '
            "parameters as cart.add(7, 'red'), and one of several instances as row[2].remove."
        )
    parameters = _parse_parameters(match["parameters"] or "")
    action = Action(match["component"], match["instance"] or "", match["method"], parameters)
    return action, text[match.end() :]


def property_path(name: str) -> str:
    """Return a field's name as in `wire:model`.

    >>> property_path("items[0][sku]")
    'items.0.sku'
    """
    if "[]" in name:
        raise ValueError(
            f'"{name}" would append to a property. Give its whole value, as in ids:=[1,2].'
        )
    return re.sub(r"\[([^\]]+)\]", r".\1", name)


def _parse_parameters(text: str) -> list[Any]:
    try:
        parameters: list[Any] = parse_json(f"[{_TOKEN.sub(_as_json, text)}]")
    except ValueError:
        raise ValueError(
            f"the parameters ({text}) cannot be read. Separate them with commas, and put text in "
            "quotes, as in cart.add(7, 'red wine', {gift: true})."
        ) from None
    return parameters


def _as_json(token: re.Match[str]) -> str:
    word = token[0]
    if word[0] in "'\"":
        return json.dumps(re.sub(r"""\\(['"\\])""", r"\1", word[1:-1]))
    is_key = token.string[token.end() :].lstrip().startswith(":")
    return word if _JSON_WORD.fullmatch(word) and not is_key else json.dumps(word)
