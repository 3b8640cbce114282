import pytest

from labkit.glossary import Glossary
from locklab.engine.model.errors import LabkitError


def terms(glossary):
    return [line.partition("  ")[0] for line in repr(glossary).splitlines()]


def test_default_glossary_has_course_terms_only():
    assert {"race condition", "atomic", "lost update", "deadlock"} <= set(terms(Glossary()))
    assert "carrier" not in terms(Glossary())


def test_requested_terms_are_shown_in_order():
    glossary = Glossary("schedule", "move", "fault")
    assert terms(glossary) == ["schedule", "move", "fault"]
    assert glossary._repr_html_().count("<dt>") == 3


def test_unknown_term_lists_the_choices():
    with pytest.raises(LabkitError, match='No definition of "mutex". Choose from: .*worker'):
        Glossary("mutex")
