"""What a request answers, and how that is compared with a serial run.

response           a response in a form that can be compared, which is the engine's `Answer`
livewire           the same for the reply to a Livewire update, whose status says little
checks             gives the engine the checks below, as its `AnswerChecks`
summary            describes the responses of a schedule
http_rules         finds more successful requests than any serial run has, and empty successes
content            compares the bodies, cookies and sessions of responses
varying_words      finds the words of a response that vary without a race
unserved_requests  stops a check in which the application never serves a request
"""
