"""Render the website's Open Graph link preview images with headless Chromium.

Open Graph requires absolute image URLs, so previews are built only if LABKIT_SITE_URL is set.
"""

import os
import re
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory

from lockcourse.command.checkup import chromium
from locklab.drawing.svg import escape

URL = "LABKIT_SITE_URL"
WIDTH, HEIGHT = 1200, 630  # the usual size of an Open Graph image
TIMEOUT_S = 120  # allows for a heavily loaded machine

#: Tall diagrams are cropped, because they would be illegible if scaled to fit.
_CARD = f"""<!doctype html><html lang="en"><meta charset="utf-8"><title>preview</title><style>
body {{ margin: 0; width: {WIDTH}px; height: {HEIGHT}px; padding: 36px 48px; box-sizing: border-box;
  display: flex; flex-direction: column; gap: 20px; overflow: hidden;
  font: 700 44px/1.2 system-ui, sans-serif; color: #1b1b1b; background: #fff; }}
svg {{ flex: 1; min-height: 0; width: 100%; }}
svg.high {{ flex: none; height: auto; width: 75%; align-self: center; }}
</style>"""


def site_url() -> str:
    """Return the site's public base URL, or "" if it is not configured."""
    return os.environ.get(URL, "").rstrip("/")


def available() -> bool:
    return bool(site_url() and chromium())


def with_preview(page: str, picture: str) -> str:
    """Add preview tags to a page. `picture` is a path relative to the site root.

    There is no og:url tag, because some services would share that URL instead of the original link,
    which contains the user's schedule.
    """
    tags = (
        f'<meta property="og:image" content="{escape(site_url())}/{picture}">\n'
        f'<meta property="og:image:width" content="{WIDTH}">\n'
        f'<meta property="og:image:height" content="{HEIGHT}">\n'
        '<meta name="twitter:card" content="summary_large_image">\n'
    )
    return page.replace("</head>", f"{tags}</head>", 1)


def render(caption: str, svg: str, path: Path) -> None:
    """Render a caption and an SVG diagram to a PNG file.

    Raises:
        OSError, subprocess.SubprocessError: Chromium failed or timed out.
    """
    view_box = re.search(r'viewBox="0 0 (\d+) (\d+)"', svg)
    assert view_box is not None
    if 4 * int(view_box[2]) > 3 * int(view_box[1]):  # taller than 4:3
        svg = svg.replace("<svg ", '<svg class="high" ', 1)
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        card = Path(folder, "card.html")
        card.write_text(f"{_CARD}<div>{escape(caption)}</div>{svg}", "utf-8")
        # Many CI machines cannot run Chromium's sandbox, and it loads only this generated file.
        subprocess.run(
            [
                chromium(),
                "--headless",
                "--no-sandbox",
                "--disable-gpu",
                "--hide-scrollbars",
                "--disable-background-networking",
                "--disable-component-update",
                "--no-first-run",
                f"--user-data-dir={folder}/profile",
                f"--window-size={WIDTH},{HEIGHT}",
                f"--screenshot={path.resolve()}",
                card.as_uri(),
            ],
            check=True,
            capture_output=True,
            timeout=TIMEOUT_S,
        )
