"""Give Laravel's file cache a private folder, as its Redis and its database have private copies.

The folder stands in for the project's own, and `file_cache.php` points every file store
into it. The setup and all workers share it, so a worker finds what the seeder has cached, and
nothing of the developer's. Reports and `ignore_files` use the usual paths.
"""

import os
import re
from pathlib import Path

from locklab.engine.isolation.own_files import OWN_FILES, PRIVATE_PREFIX

IN_CACHE = re.compile(r"/storage/framework/cache(/|$)")
_IN_PRIVATE_FOLDER = re.compile(rf"/{PRIVATE_PREFIX}\w+/(.+)")


def environment(run_file: Path) -> dict[str, str]:
    """Return the variables that name the folder, and a run's start-up caches beside its file."""
    folder = OWN_FILES.private_folder()
    # Laravel cannot flush a store whose folder is missing.
    os.makedirs(os.path.join(folder, "storage/framework/cache/data"), exist_ok=True)
    # Its cached configuration would override the check's addresses, and its other caches can hold
    # outdated code. `artisan optimize` also writes to these files instead.
    return {"LABKIT_PRIVATE_FOLDER": folder} | {
        f"APP_{cache}_CACHE": str(run_file.with_suffix(f".{cache}.php"))
        for cache in ("CONFIG", "ROUTES", "EVENTS")
    }


def usual_path(path: str) -> str:
    """Return where a file would be without the private folder."""
    match = _IN_PRIVATE_FOLDER.search(path)
    return os.path.realpath(match[1]) if match else path
