"""Finds two races in unmodified WordPress: a duplicate slug, and a cron event that runs twice.

It then checks two requests that comment on different posts, which is correct, to compare the
checker's CPU time with that of the programs.

    python benchmarks/applications/wordpress.py [--keep FOLDER] [--baseline CHECKOUT]

Downloads and unpacks Debian's package. Requires apt, PHP with mysqli, and MariaDB.
"""

import os
import subprocess

import measure
from real_databases import MariaDB

COMMENT = "POST /wp-comments-post.php --form wp-comment-cookies-consent=yes comment=Hello"
REQUESTS = (
    f"A={COMMENT} comment_post_ID=1 author=ana email=ana@example.test",
    f"B={COMMENT} comment_post_ID=10 author=ben email=ben@example.test",
    "--app=index.php",
    "--pauses=0",
)
#: The script that is timed without the checker, and the arguments of the search.
SCENARIOS = {
    "slug": ("publish.php", "php publish.php", "--first"),
    "cron": ("cron.php", "php cron.php", "--first"),
    "requests": ("config.php", *REQUESTS),
}


def main() -> None:
    with measure.workspace("wordpress") as folder:
        if not (folder / "usr").exists():
            subprocess.run(["apt-get", "download", "wordpress"], cwd=folder, check=True)
            subprocess.run(["dpkg", "--extract", *folder.glob("*.deb"), folder], check=True)
        (folder / "usr/share/wordpress/wp-config.php").write_text("<?php // See config.php.\n")
        database = MariaDB(folder / "dump.sql")
        for script in ("install.php", "schedule.php"):
            environment = os.environ | database.environment
            subprocess.run(["php", script], cwd=folder, env=environment, check=True)
        database.save()
        checkouts = {"": measure.ROOT}
        if baseline := measure.options().baseline:
            checkouts[" (baseline)"] = baseline.resolve()
        for name, (script, *arguments) in SCENARIOS.items():
            command = ["php", script]
            plain_s = measure.plain_cpu_s(command, folder, database.environment, database.reset)
            for label, checkout in checkouts.items():
                search = measure.explore([*arguments, "--sql=dump.sql"], folder, checkout=checkout)
                measure.report(f"WordPress {name}{label}", search, plain_s)


if __name__ == "__main__":
    main()
