"""Write to standard output and standard error when their reader may be gone, as with `| head`."""

import errno
import os
from typing import TextIO

from locklab.engine.model.secret_values import without_known_secrets


def write(stream: TextIO | None, text: str) -> None:
    """Write and flush. Output to a closed pipe or a closed terminal is discarded."""
    if stream is None:  # the process was started with this descriptor closed
        return
    encoding = stream.encoding or "utf-8"  # It may not cover the text, such as a file's name.
    text = without_known_secrets(text)  # A traceback, for example, has passed no other mask.
    try:
        stream.write(text.encode(encoding, "backslashreplace").decode(encoding))
        stream.flush()
    except OSError as error:
        if error.errno not in (errno.EPIPE, errno.EIO):
            raise
        # Python flushes again at exit, and a failure there would change the exit code to 120.
        with open(os.devnull, "wb") as null:
            os.dup2(null.fileno(), stream.fileno())
