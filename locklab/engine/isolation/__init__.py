"""Which real servers and files a check may use. `programs.isolation` applies this to programs.

endpoints     parses and matches the addresses of `allow_connect`
changes       describes a change to a file
user_files    decides whether a change would damage a file of the user's
exempt_files  recognizes the logs, caches and lock files that a check may change
own_files     remembers the files that a check has created, and removes them

The same rules for workers that are Python functions:

guard         decides on each of their calls
interception  stops those calls before they take effect
drivers       does so for the database drivers that connect in C
open_handles  finds the files and SQLite databases that were opened outside a worker
callers       tells a worker's own calls from those of our stores and of debuggers
"""
