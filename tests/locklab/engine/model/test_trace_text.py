"""A trace as text: at most 100 columns, with long cells wrapped."""

import re

from locklab import replay
from locklab.engine.model.formatting import shortened, wrapped
from locklab.stores import sqlite


def page(lab):
    lab.shared.db = sqlite(
        "CREATE TABLE page (id INTEGER PRIMARY KEY, text TEXT, fence INTEGER)",
        f"INSERT INTO page VALUES (1, '{'word ' * 60}end', 0)",
    )


def reads_and_writes(me):
    me.shared.db.execute("SELECT text FROM page WHERE id = 1")
    me.shared.db.execute(
        "UPDATE page SET text = ?, fence = fence + 1 WHERE id = 1 AND fence < ?",
        "a text that is longer than a line of a terminal",
        7,
    )
    me.redis.set("key:" + "x" * 200, "y")
    me.note("a note with several words that goes on and on, as notes sometimes do")


def test_long_commands_and_notes_wrap_and_long_replies_are_elided():
    text = str(replay(reads_and_writes, "A A A", workers="A", setup=page))
    assert max(map(len, text.splitlines())) <= 100
    assert re.search(r'\[\["word .*\.\.\..*end"\]\]', text, re.DOTALL)
    for words in ("UPDATE page SET text = 'a text", "AND fence < 7", "a note with several"):
        assert words in text, text


def test_only_words_that_do_not_fit_are_shortened():
    assert shortened("abcdef", 6) == "abcdef" and shortened("abcdefgh", 7) == "ab...gh"
    assert wrapped("a  b", 4) == ["a  b"]
    assert wrapped("one two three", 8) == ["one two", "three"]
    assert wrapped("one abcdefghijk", 7) == ["one", "ab...jk"]


def test_a_long_argument_keeps_its_beginning_and_end():
    def queues(me):
        me.redis.lpush("queue", "first " + "word " * 300 + "last")

    lines = str(replay(queues, "A", workers="A")).splitlines()
    assert len(lines) <= 10 and "first" in lines[1] and lines[-1].endswith('last"')


def test_an_error_reply_is_wrapped_without_losing_words():
    def insert_duplicate(me):
        me.shared.db.execute("INSERT INTO page (id, text, fence) VALUES (1, 'a duplicate row', 0)")

    trace = replay(insert_duplicate, "A", workers="A", setup=page)
    header, *lines = str(trace).splitlines()
    column = slice(header.index("reply"), lines[0].index("A raised"))
    shown = "".join(line[column] for line in lines)
    assert shown.replace(" ", "") == trace.steps[0].reply.replace(" ", "")
