"""Runs Python workers deterministically, suspending them before every command.

process       one run of a worker, with a greenlet for each thread
watchdog      interrupts a worker that is stuck in a busy loop
handles       the `me` and `lab` objects that user code receives
connection    redis-py clients whose sockets lead to the checker
virtual_time  patches the standard library's clocks, randomness and concurrency
dates         replacements for the `datetime` classes
threads       replacements for `threading`
tasks         the asyncio event loop for workers
patching      distinguishes bugs in these replacements from errors in worker code
interrupts    what Ctrl-C does to a search
time_limit    the wall-clock limit for a search
"""
