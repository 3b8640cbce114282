"""The renewal grader accepts any safe choice of TTLs and explains each mistake."""

import pytest

from lockcourse.exercises.ch03 import renew_between_stages


def report(render_ttl, upload_ttl, *, check=True, on_failure=False):
    def build(job):
        job.load()
        for ttl, stage in ((render_ttl, job.render), (upload_ttl, job.upload)):
            if ttl is not None and not job.renew(ttl) and check:
                return on_failure
            stage()
        return True

    return build


def retry_forever(job):
    for ttl, stage in ((10, job.load), (60, job.render), (10, job.upload)):
        while not job.renew(ttl):
            pass
        stage()
    return True


@pytest.mark.parametrize("ttls", [(60, 10), (30, 5)])
def test_safe_renewals_pass(ttls):
    assert renew_between_stages(report(*ttls)).solved


@pytest.mark.parametrize(
    ("answer", "feedback"),
    [
        (lambda job: True, "must call load()"),
        (lambda job: job.renew(), "TypeError"),
        (report(None, None), "only 6 left"),
        (report(10, 10), "only 10 left"),
        (report(0, 10), "positive TTL"),
        (report(3600, 10), "crash during render()"),
        (report(60, None), "crash during upload()"),
        (report(30, None), "still started upload()"),
        (report(60, 10, check=False), "still started render()"),
        (report(60, 10, on_failure=True), "reported success"),
        (retry_forever, "keeps renewing"),
    ],
)
def test_mistakes_are_explained(answer, feedback):
    mark = renew_between_stages(answer)
    assert not mark.solved
    assert feedback in mark.sentence


@pytest.mark.parametrize("ttls", [(75, 10), (60, 12)])
def test_the_chapters_rule_of_thumb_gets_an_explanation(ttls):
    mark = renew_between_stages(report(*ttls))
    assert not mark.solved
    assert "three times the work" in mark.sentence


def test_a_thin_margin_passes_with_a_warning():
    mark = renew_between_stages(report(25.001, 10))
    assert mark.solved and "only 0.001 seconds to spare in render()" in mark.sentence
    assert "to spare" not in renew_between_stages(report(60, 10)).sentence


def test_an_exception_shows_its_line():
    assert "job.renew()" in renew_between_stages(lambda job: job.renew()).source


def test_the_starters_bug_is_described_without_its_fix():
    assert "renew" not in renew_between_stages(report(None, None)).sentence.lower()
