import os
import secrets
from contextlib import suppress


def with_export_file(directory, work):
    """Call `work` with the path of a new, empty file, and delete the file afterwards."""
    # begin excerpt
    path = os.path.join(directory, f"export-{secrets.token_hex(16)}.csv")
    open(path, "xb").close()  # Mode x fails if the file exists.
    try:
        return work(path)
    finally:
        with suppress(FileNotFoundError):  # The work may have moved it.
            os.unlink(path)
    # end excerpt
