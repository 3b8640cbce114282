"""Build the website: `python -m lockcourse.publish.book [FOLDER [FAULT ...]]`."""

import argparse
import sys
from pathlib import Path

from lockcourse.command.commands import site_arguments
from lockcourse.publish.book.build import build
from lockcourse.publish.site.build_site import cannot_write
from locklab.engine.model.errors import LabkitError

if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        "python -m lockcourse.publish.book", description="Build the website."
    )
    site_arguments(parser)
    arguments = parser.parse_args()
    try:
        sys.exit(build(Path(arguments.folder), *arguments.faults))
    except LabkitError as error:
        sys.exit(str(error))
    except OSError as error:
        sys.exit(cannot_write(arguments.folder, error))
