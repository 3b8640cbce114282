"""Answer the engine's questions about sessions and throttles."""

from locklab.engine.invariants.serial.client_rules import ClientRules
from locklab.engine.invariants.serial.serializability import SerialExecutions
from locklab.engine.model.verdict import Doubt, Reason
from locklab.web.middleware.late_logins import begin_logged_in
from locklab.web.middleware.private_middleware import find_separation, separate
from locklab.web.middleware.refusals import describe_difference
from locklab.web.middleware.session_rules import RULES
from locklab.web.middleware.shared_middleware import Scope


class SessionsAndThrottles(ClientRules):
    rules = RULES
    find_state = staticmethod(find_separation)
    begin_late = staticmethod(begin_logged_in)
    describe = staticmethod(describe_difference)

    def blamed_patterns(self, serial: SerialExecutions, doubt: Doubt) -> tuple[str, ...] | None:
        if doubt.reason is not Reason.SHARED_MIDDLEWARE or doubt.details["rest"]:
            return None
        return Scope.of(separate(serial).private).patterns
