"""A Hatch build hook that renders the page's data, so that the checklist's first use is fast."""

import subprocess
import sys
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

RENDER = "from lockcourse.checklist.web.data import packed; packed()"


class RenderPageData(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """If this fails, the installation still works, and renders the data on first use."""
        subprocess.run([sys.executable, "-B", "-c", RENDER], cwd=self.root, check=False)
        build_data["artifacts"].append("/lockcourse/checklist/web/page.packed")
