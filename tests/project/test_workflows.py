"""The workflows run every group of tests, and only tested code is published."""

import pytest
import yaml

from tests.groups import GROUPS
from tests.project.source import ROOT

WORKFLOWS = sorted((ROOT / ".github" / "workflows").glob("*.yml"))


@pytest.mark.parametrize("path", WORKFLOWS, ids=lambda path: path.name)
def test_a_job_with_write_access_waits_for_the_tests_and_runs_no_project_code(path):
    text = path.read_text("utf-8")
    workflow = yaml.safe_load(text)
    assert workflow["permissions"] == {"contents": "read"}
    for job in workflow["jobs"].values():
        if "write" in job.get("permissions", {}).values():
            actions = {step["uses"].split("@")[0] for step in job["steps"] if "uses" in step}
            assert actions <= {"actions/deploy-pages", "actions/download-artifact"}
            needed = [workflow["jobs"][name].get("uses") for name in job["needs"]]
            assert "./.github/workflows/test.yml" in needed
    assert "secrets." not in text
    assert "pull_request_target" not in text


def test_every_group_has_a_job():
    workflow = yaml.safe_load((ROOT / ".github/workflows/test.yml").read_text("utf-8"))
    assert workflow["jobs"]["with-programs"]["strategy"]["matrix"]["group"] == list(GROUPS)
