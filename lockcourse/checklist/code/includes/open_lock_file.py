import os


def open_lock_file(path):
    """Create the file if necessary. If another user created it, read access is enough."""
    return open(path, "r" if os.path.exists(path) and not os.access(path, os.W_OK) else "a")
