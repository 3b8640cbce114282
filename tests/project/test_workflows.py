"""The workflows run every test, and only tested code is published."""

import subprocess
import sys

import pytest
import yaml

from tests.project.source import ROOT

WORKFLOWS = sorted((ROOT / ".github" / "workflows").glob("*.yml"))
#: YAML 1.1 reads the key `on` as a boolean.
TRIGGERS = True
WEBSITE = [
    "tests/browser",
    *(f"tests/lockcourse/publish/{name}" for name in ("book", "browser", "site")),
]
PRINT_THE_WEBSITES_NEEDS = """
import pytest, sys

class Plugin:
    def pytest_collection_finish(self, session):
        from tests.tiers import needs_of
        print(*set().union(*map(needs_of, session.items)))

options = ["--collect-only", *sys.argv[1:]]
raise SystemExit(pytest.main([*options, "-p", "no:terminal"], [Plugin()]))
"""


def load(name):
    return yaml.safe_load((ROOT / ".github/workflows" / name).read_text("utf-8"))


@pytest.mark.parametrize("path", WORKFLOWS, ids=lambda path: path.name)
def test_a_job_with_write_access_waits_for_the_tests_and_runs_no_project_code(path):
    text = path.read_text("utf-8")
    workflow = yaml.safe_load(text)
    assert workflow["permissions"] == {"contents": "read"}
    for job in workflow["jobs"].values():
        if "write" in job.get("permissions", {}).values():
            actions = {step["uses"].split("@")[0] for step in job["steps"] if "uses" in step}
            assert actions <= {"actions/deploy-pages", "actions/download-artifact"}
            assert "test" in job["needs"]
    assert "secrets." not in text
    assert "pull_request_target" not in text


def test_every_change_runs_every_test():
    workflow = load("test.yml")
    job = workflow["jobs"]["with-programs"]
    assert {"push", "pull_request"} <= workflow[TRIGGERS].keys()
    assert job["steps"][-1] == {"run": 'python3 lab.py test "--$TIER"'}
    assert job["env"]["TIER"] == "${{ inputs.tier || 'full' }}"
    assert workflow[TRIGGERS]["workflow_call"]["inputs"]["tier"]["default"] == "full"


def test_the_windows_job_runs_the_command_of_the_readme():
    assert {"run": "python lab.py test"} in load("test.yml")["jobs"]["windows"]["steps"]


@pytest.mark.parametrize("path", WORKFLOWS, ids=lambda path: path.name)
def test_a_scheduled_workflow_checks_no_change_because_github_may_disable_it(path):
    triggers = load(path.name)[TRIGGERS].keys()
    assert "schedule" not in triggers or triggers <= {"schedule", "workflow_dispatch"}


def test_the_image_waits_for_every_test_and_every_stack_runs_weekly():
    every_test = {"uses": "./.github/workflows/test.yml"}
    assert load("images.yml")["jobs"]["test"] == every_test
    assert load("weekly.yml")["jobs"]["test"] == every_test | {"with": {"tier": "all"}}


@pytest.mark.slow
def test_the_website_waits_only_for_its_own_tests_which_need_no_php():
    jobs = load("pages.yml")["jobs"]
    assert not any("uses" in job for job in jobs.values())
    commands = [step["run"] for step in jobs["test"]["steps"][-2:]]
    assert commands == [".ci/install website", f"python3 lab.py test --full {' '.join(WEBSITE)}"]
    command = [sys.executable, "-c", PRINT_THE_WEBSITES_NEEDS, *WEBSITE]
    needs = set(subprocess.check_output(command, cwd=ROOT, text=True).split())
    assert {"chromium"} <= needs <= {"chromium", "node", "mariadb", "postgresql", "redis"}
