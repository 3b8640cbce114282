"""Give Laravel's file cache a private folder, as its Redis and its database have private copies.

The folder stands in for the project's own, and `file_cache.php` points every file store
into it. The setup and all workers share it, so a worker finds what the seeder has cached, and
nothing of the developer's. Reports and `ignore_files` use the usual paths.
"""

import os
import re

from locklab.engine.isolation.own_files import OWN_FILES, PRIVATE_PREFIX

IN_CACHE = re.compile(r"/storage/framework/cache(/|$)")
_IN_PRIVATE_FOLDER = re.compile(rf"/{PRIVATE_PREFIX}\w+/(.+)")


def environment() -> dict[str, str]:
    """Return the variable that names the folder."""
    folder = OWN_FILES.private_folder()
    # Laravel cannot flush a store whose folder is missing.
    os.makedirs(os.path.join(folder, "storage/framework/cache/data"), exist_ok=True)
    return {"LABKIT_PRIVATE_FOLDER": folder}


def usual_path(path: str) -> str:
    """Return where a file would be without the private folder."""
    match = _IN_PRIVATE_FOLDER.search(path)
    return os.path.realpath(match[1]) if match else path
