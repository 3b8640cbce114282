"""Exporting a trace as SVG, HTML or Markdown."""

import importlib
import re
import xml.etree.ElementTree as ET
from dataclasses import replace
from html.parser import HTMLParser

import pytest

import locklab.drawing.saving  # noqa: F401  (adds the endings)
from locklab.drawing.sequence import sequence
from locklab.engine.model.errors import LabkitError
from tests.labkit.traces import TRACES

EXPIRY_MD = """\
**Only the owner releases a lock: violated**

Schedule `A A t B A`: A runs SET lock 1 NX PX 100; A runs INCRBY n 1; time passes to 101 ms \
(lock expires); B runs SET lock 1 NX PX 100; A runs DEL lock.

```mermaid
sequenceDiagram
    participant A
    participant store_redis as Redis
    participant B
    A->>store_redis: SET lock 1 NX PX 100 → OK
    Note over A,B: A enters the critical section
    A->>store_redis: INCRBY n 1 → 1
    Note over A,B: A leaves the critical section
    Note over A,B: time passes to 101 ms
    Note over A,B: lock expires
    B->>store_redis: SET lock 1 NX PX 100 → OK
    Note over A,B: B enters the critical section
    A->>store_redis: DEL lock → 1
    Note over A,B: A returned
    Note over A,B: ✗ A's DEL lock deleted a lock held by B
```

```text
{trace}
```

```python
replay(constant_value, "A A t B A", check=only_the_owner_releases)
```
"""


def saved(tmp_path, name, ending):
    return TRACES[name]().save(tmp_path / f"trace{ending}").read_text("utf-8")


def test_the_svg_shows_the_invariant_schedule_and_replay_call(tmp_path):
    root = ET.fromstring(saved(tmp_path, "overlap", ".svg"))
    output = " ".join(text.text for text in root.iter("{http://www.w3.org/2000/svg}text"))
    assert "At most one worker is in the critical section: violated" in output
    assert "Schedule: A B A B" in output
    assert 'replay(look_then_take, "A B A B",' in output and "check=mutual_exclusion)" in output


def test_the_markdown_export_matches_the_expected_text(tmp_path):
    assert saved(tmp_path, "expiry", ".md") == EXPIRY_MD.format(trace=TRACES["expiry"]())


class _Page(HTMLParser):
    def __init__(self):
        super().__init__()
        self.open, self.tags, self.text, self.addresses = [], [], [], []

    def handle_starttag(self, tag, attributes):
        self.tags.append(tag)
        self.addresses += [v for k, v in attributes if k in ("src", "href")]
        if tag != "meta":
            self.open.append(tag)

    def handle_startendtag(self, tag, attributes):
        self.tags.append(tag)

    def handle_endtag(self, tag):
        assert self.open.pop() == tag

    def handle_data(self, data):
        self.text.append(data)


@pytest.mark.parametrize("name", ["expiry", "nasty", "partial"])
def test_the_html_page_is_well_formed_and_self_contained(tmp_path, name):
    text, trace = saved(tmp_path, name, ".html"), TRACES[name]()
    page = _Page()
    page.feed(text)
    assert text.startswith('<!doctype html>\n<html lang="en">') and not page.open
    assert page.tags.count("tr") == len(trace.steps) + 1 and "svg" in page.tags
    assert not page.addresses and "script" not in page.tags and "b" not in page.tags
    assert trace.call in page.text
    assert "prefers-color-scheme: dark" in text


def test_an_unknown_extension_is_rejected_with_the_supported_ones(tmp_path):
    importlib.import_module("locklab.command.result")  # its .sh format must not appear here
    with pytest.raises(LabkitError, match=r"Use one of \.html, \.md, \.svg"):
        TRACES["expiry"]().save(tmp_path / "trace.png")


def test_user_text_is_escaped_in_the_mermaid_diagram(tmp_path):
    """In Mermaid, `;` ends a statement and `#` starts an entity."""
    output = [line.partition(": ")[2] for line in sequence(TRACES["nasty"]()).splitlines()]
    assert all(re.fullmatch(r"(?:#\d+;|[^#;<>&`\\])*", line) for line in output), output
    assert any("#60;b#62;" in line for line in output)


@pytest.mark.parametrize(
    ("text", "escaped"),
    [
        ("@name $x$ a&amp;b #12 :lock:", "`@name` `$x$` `a&amp;b` `#12` `:lock:`"),
        ("https://a.test/a_b, www.example.com", "`https://a.test/a_b`, `www.example.com`"),
        ("`item` @a``b", "`` `item` `` ``` @a``b ```"),
        ("*a* <b>\n\n- c", r"\*a\* \<b\> - c"),
    ],
)
def test_markdown_displays_user_text_literally(tmp_path, text, escaped):
    report = replace(TRACES["expiry"](), rule=f"No {text} here").save(tmp_path / "trace.md")
    assert report.read_text("utf-8").startswith(f"**No {escaped} here: violated**\n")


def test_markdown_shows_control_characters_as_escapes(tmp_path):
    trace = replace(TRACES["overlap"](), rule="Key \x1b[2J", broken="key \x01 is held twice")
    text = trace.save(tmp_path / "trace.md").read_text("utf-8")
    assert "x1b" in text and "x01" in text
    assert text.replace("\n", "").isprintable()
