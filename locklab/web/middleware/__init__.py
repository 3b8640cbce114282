"""Sessions and throttles, which a framework's middleware writes in every request.

client_rules        what the engine asks about them. Start reading here.
session_rules       the judge's rules about them
request_program     the interface of a program that serves a request
separation          their state, and which of it a search leaves out
private_middleware  finds them by call stack, and tests what they carry
shared_middleware   leaves their state out of one comparison
limiters            recognizes the application's own rate limiter
refusals            recognizes them in a request that was refused
sessions            compares sessions by their contents
session_keys        reads a session's payload
saved_session       tells what a request has changed in its session
expired_sessions    finds a session that expired during a pause
late_logins         keeps a session alive until a late request begins
"""
