"""The provisional verdict, made from the first CCDs before the others have a result."""

import pytest

from payloads.verdict.requirements import load_requirements
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.store import load_camera
from rapid.display.headline import HeadlineStatus, make_progress_headline
from rapid.display.live.exposure_state import LiveBatch
from rapid.display.live.provisional_verdict import count_ccds_if_verdict_due, make_provisional_verdict
from rapid.display.models import LiveDetectorStatus
from rapid.stores.results.models import DetectorState

CAMERA = load_camera("LSSTCam")
INFO = {"exposure_time_s": 30.0, "airmass": 1.1, "band": "r", "physical_filter": "r_57"}


def make_batch(n_finished: int, *, fwhm_arcsec: float = 0.8) -> LiveBatch:
    """Return a batch of all CCDs, in which those without a result have not arrived yet."""
    stars = {"psf_fwhm_arcsec": fwhm_arcsec, "psf_e": 0.02, "psf_e1": 0.02, "psf_e2": 0.0, "psf_kurtosis": 2.1}
    stars |= {"psf_coma1": 0.0, "psf_coma2": 0.0, "n_psf_stars": 100, "n_sources": 400, "sky_level_e": 600.0}
    batch = LiveBatch("quicklook", image_type="science", info=INFO, control={"pattern": "all"})
    for position, number in enumerate(sorted(CAMERA.science_ids)):
        state = DetectorState.FINISHED if position < n_finished else DetectorState.WAITING
        detector_status = LiveDetectorStatus(detector=number, name=str(number), state=state, pipeline="quicklook")
        detector_status.metrics = dict(stars) if position < n_finished else {}
        batch.detector_statuses[number] = detector_status
    return batch


@pytest.mark.parametrize(
    ("fwhm_arcsec", "mark", "word"), [(0.8, HeadlineStatus.GOOD, "Checking"), (2.4, HeadlineStatus.BAD, "Bad")]
)
def test_a_few_ccds_give_a_verdict_and_late_ones_are_not_missing(fwhm_arcsec, mark, word):
    provisional_verdict = make_provisional_verdict(make_batch(3, fwhm_arcsec=fwhm_arcsec), CAMERA, load_requirements())
    shown = make_progress_headline(
        3, 189, has_ended=False, available_roles=None, provisional_verdict=provisional_verdict
    )
    assert (shown.mark, shown.so_far) == (HeadlineStatus.IN_WORK, mark)
    assert (shown.word, shown.is_plain) == (f"{word} (provisional)", False)
    assert shown.reason.endswith("3 of 189 CCDs so far.")
    assert "missing" not in str(provisional_verdict)
    assert provisional_verdict.unchecked
    assert not shown.unchecked  # The final verdict may still compare with an earlier exposure.


def test_the_verdict_is_updated_only_after_many_more_ccds():
    judged = []
    batch = make_batch(0)
    for n in range(1, 190):
        batch.detector_statuses = make_batch(n).detector_statuses
        if due := count_ccds_if_verdict_due(batch):
            batch.n_provisional_ccds = due
            judged.append(due)
    assert judged == [1, 2, 4, 8, 16, 32, 64, 128, 189]
    assert (
        count_ccds_if_verdict_due(LiveBatch("bias", image_type="bias", detector_statuses=batch.detector_statuses)) == 0
    )


def test_ccds_without_star_measurements_give_no_verdict():
    batch = make_batch(3)
    for detector_status in batch.detector_statuses.values():
        detector_status.metrics = {"sky_level_e": 600.0}
    assert make_provisional_verdict(batch, CAMERA, load_requirements()) is None
    assert Judgement.CANNOT_TELL.word == "Cannot tell"
