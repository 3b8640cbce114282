"""Compare the data that a schedule leaves behind with that of a serial execution.

states       the entry point: finds the differences between two store states
records      extracts the rows and keys that differ from the initial state
atoms        splits a value into fixed text, numbers, tokens and timestamps
variation    varies ID generators and random seeds for experimental runs
references   finds out which numbers refer to generated IDs
matching     pairs records up to a consistent renaming of IDs and tokens
differences  the result of a comparison, and its message
ignored      the patterns that exclude tables, columns and keys
bookkeeping  recognizes differences that affect only logs, queues and caches
versions     recognizes the dead keys that a versioned cache leaves behind
"""
