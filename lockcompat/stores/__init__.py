"""Resources that no current chapter uses.

busy_timeout  a real-time demonstration of SQLite's busy timeout
object_store  versioned files or objects
"""
