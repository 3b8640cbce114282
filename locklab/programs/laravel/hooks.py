"""Load `packages.php` into every Laravel application that a program starts, at any depth.

Laravel takes the path of its package manifest from APP_PACKAGES_CACHE, which other programs ignore.
The hooks append to two logs in the check's private folder. The sandbox attributes their text to a
run and a step, as for any other log, even if the process's output is discarded.

Known gap: only the first application that a PHP process creates gets the hooks.
"""

from pathlib import Path

MAIL_LOG, TASK_LOG = "locklab-mail.log", "locklab-tasks.log"
_MANIFEST = Path(__file__).resolve().with_name("packages.php")


def hook_environment(folder: Path) -> dict[str, str]:
    """Return the variables that load the hooks, whose files go in a private folder."""
    # Composer's scripts delete the manifest without loading it, so they must not get ours.
    manifest = folder / "locklab-packages.php"
    if not manifest.exists():
        manifest.write_text("<?php return require getenv('LABKIT_LARAVEL_HOOKS');\n")
    return {
        "APP_PACKAGES_CACHE": str(manifest),
        "LABKIT_LARAVEL_HOOKS": str(_MANIFEST),
        "LABKIT_HASH_CACHE": str(folder / "locklab-hashes"),
        "LABKIT_MAIL_LOG": str(folder / MAIL_LOG),
        "LABKIT_TASK_LOG": str(folder / TASK_LOG),
    }
