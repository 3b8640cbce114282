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
