"""The head enqueues most raws of a bucket by their keys, and bad ones among them still fail alone."""

import os

import pytest

from rapid.job_queue.models import EventKind
from rapid.stores.results.models import DetectorState
from tests.support.light import use_light_pipelines
from tests.support.night import make_plan, take_all
from tests.support.s3 import serve_s3

SCIENCE = {"kind": "science", "n": 2, "physical_filter": "r_57"}


class Night:
    """Two simulated exposures, of which the raws of the first are uploaded as a test says."""

    def __init__(self, roles, s3) -> None:
        self.roles, self._client = roles, s3.client()
        self._bucket = f"raws-{os.urandom(6).hex()}"
        self._url = s3.make_bucket(self._bucket)
        self.exposure_id, _ = take_all(make_plan([SCIENCE], stars_per_detector=1), roles.raws)
        paths = sorted(roles.raws.rglob("*.fits"))
        self._keys = [str(path.relative_to(roles.raws)) for path in paths]
        self.raws = [path.read_bytes() for path in paths]

    def upload(self, contents: dict[int, bytes]) -> None:
        for index, data in contents.items():
            self._client.put_object(Bucket=self._bucket, Key=self._keys[index], Body=data)

    def start_with_three_raws(self) -> None:
        self.upload(dict(enumerate(self.raws[:3])))
        for role in ("head", "worker", "gather"):
            self.roles.start(role, role, raws=self._url)
        for _ in range(3):
            self.roles.wait_for(lambda event: event.kind is EventKind.JOB_FINISHED)


@pytest.fixture(scope="module")
def s3():
    with serve_s3() as server:
        yield server


@pytest.fixture
def night(s3, roles, tmp_path, monkeypatch):
    use_light_pipelines(tmp_path / "pipelines", monkeypatch)
    return Night(roles, s3)


def test_damaged_and_misnamed_raws_fail_alone_and_can_be_replaced(night, roles):
    night.start_with_three_raws()
    bad_raws = {3: night.raws[3][:100_001], 4: bytes(len(night.raws[4])), 5: night.raws[8], 6: night.raws[9 + 6]}
    night.upload(bad_raws | {7: night.raws[7], 8: night.raws[8]})
    roles.wait_for_summary(night.exposure_id, n_finished=5)

    summary = roles.results.latest_summary("SmallCam9", night.exposure_id)
    truncated, zeros, other_ccd, other_exposure = (summary.detectors[key] for key in sorted(summary.detectors)[3:7])
    assert truncated.state is DetectorState.QUARANTINED
    assert zeros.state is other_ccd.state is other_exposure.state is DetectorState.FAILED
    assert "_000001_R22_S12.fits has the header of SC_O_20261120_000001 and R22_S22" in other_ccd.reason
    assert "_000001_R22_S20.fits has the header of SC_O_20261120_000002 and R22_S20" in other_exposure.reason
    for result in roles.results.results(night.exposure_id, camera="SmallCam9"):
        assert result.detector_name in result.provenance.raw

    night.upload({index: night.raws[index] for index in bad_raws})
    roles.wait_for_summary(night.exposure_id, n_finished=9)


def test_a_rule_on_a_key_of_single_ccds_still_routes_them(night, roles, tmp_path):
    (tmp_path / "pipelines/routes.yaml").write_text("rules: [{pipeline: flat, header: {CCDSLOT: S22}}]")
    night.start_with_three_raws()
    night.upload({8: night.raws[8]})
    event = roles.wait_for(lambda event: event.kind is EventKind.JOB_STARTED)
    assert event.batch_id == f"prompt.{night.exposure_id}.flat"
