"""Give the engine this package's checks."""

from locklab.engine.invariants.serial.outcome.answer_checks import AnswerChecks
from locklab.web.responses import content, http_rules, unserved_requests


class ResponseChecks(AnswerChecks):
    describe_unserved = staticmethod(unserved_requests.describe_unserved)
    reject_unserved = staticmethod(unserved_requests.reject_unserved_requests)
    excess_successes = staticmethod(http_rules.excess_successes)
    content_objections = staticmethod(content.objections)
    empty_answer = staticmethod(http_rules.empty_answer)
