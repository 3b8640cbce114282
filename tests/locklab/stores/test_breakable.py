"""Only an interrupt or a lost connection makes a workspace untrusted."""

import pytest

from locklab.stores.recovery import Breakable, breaks_if_interrupted
from locklab.stores.server_process import ServerGone


@pytest.mark.parametrize(
    "error, breaks", [(ServerGone, True), (KeyboardInterrupt, True), (ValueError, False)]
)
def test_an_error_marks_the_workspace(error, breaks):
    @breaks_if_interrupted
    def query(workspace):
        raise error("The query was cut short.")

    with pytest.raises(error):
        query(workspace := Breakable())
    assert workspace.broken is breaks
