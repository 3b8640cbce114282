import os
import secrets
import shutil
from contextlib import suppress


def replace_file(path, text):
    """Replace the file atomically, keeping its permissions. Requires Unix."""
    path = os.path.realpath(path)  # Replace the target of a symbolic link, not the link.
    # begin excerpt
    temporary = f"{path}.{secrets.token_hex(16)}.tmp"  # In the same directory.
    try:
        with open(temporary, "xb") as file:
            with suppress(FileNotFoundError):
                shutil.copymode(path, temporary)
            file.write(text.encode())
            file.flush()
            os.fsync(file.fileno())
        os.replace(temporary, path)  # Readers see either the old file or the new one.
    except BaseException:
        with suppress(FileNotFoundError):
            os.unlink(temporary)
        raise
    # end excerpt
    directory = os.open(os.path.dirname(path) or ".", os.O_RDONLY)
    try:
        os.fsync(directory)  # Makes the rename survive a power failure.
    finally:
        os.close(directory)
