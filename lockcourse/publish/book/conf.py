"""The Sphinx configuration."""

from pathlib import Path

from lockcourse.checklist.web.building import situation_links
from lockcourse.publish.site import frame
from lockcourse.publish.site.build_site import repository

project = html_title = "Lock Lab"
extensions = ["myst_parser", "lockcourse.publish.book.links", "lockcourse.publish.book.page_assets"]
exclude_patterns = ["**/.*"]
smartquotes = False  # would turn the -- of an option into a dash
highlight_language = "none"
highlight_options = {"php": {"startinline": True}}
# Listings may be fragments, and a heading may skip a level, as on GitHub.
suppress_warnings = ["misc.highlighting_failure", "myst.header", "config.cache"]

myst_all_links_external = True  # lockcourse.publish.book.links resolves them
myst_heading_anchors = 6

html_theme = "furo"
html_theme_options = {"announcement": "navigation", "top_of_page_buttons": []}
html_context = {
    "navigation": frame.navigation,
    # Every page in a folder marks that folder's entry in the navigation bar.
    "sections": {url.partition("/")[0]: url for url, *_ in frame.NAVIGATION if "/" in url},
    "repository": repository(),
    "situation_links": situation_links,
}
_SITE = Path(frame.__file__).parent
html_static_path = ["static", str(_SITE / "shared.css"), str(_SITE / "saved.js")]
html_css_files = ["shared.css", "book.css"]
html_js_files = ["book.js"]
html_copy_source = html_show_copyright = html_use_index = False
templates_path = ["templates"]
pygments_style = "a11y-high-contrast-light"
pygments_dark_style = "a11y-high-contrast-dark"
