"""Which real servers and files a check may use. `programs.isolation` applies this to programs.

endpoints     parses and matches the addresses of `allow_connect`
changes       describes a change to a file
user_files    decides whether a change would damage a file of the user's
exempt_files  recognizes the logs, caches and lock files that a check may change
own_files     remembers the files that a check has created, and removes them
"""
