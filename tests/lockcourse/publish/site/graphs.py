"""The graph of a catalogue case, without its page."""

from lockcourse.publish.site.graph import STATES_MAX, export_case


def build_graph(case, states_max=STATES_MAX):
    """Export the buggy worker's states, or only its counterexample's if there are too many."""
    export = export_case(case, case.buggy, states_max)
    if export.complete and export.shortest is None:  # this also checks the coverage condition
        export.undecided_reason = case.explore(case.buggy).undecided
    return export.graph()
