"""A head's memory of a night is bounded: of old exposures it keeps the raws' URIs, but not their headers."""

from datetime import UTC, datetime

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.head.exposures import MAX_EXPOSURES, MAX_EXPOSURES_WITH_HEADERS, RecentExposures
from rapid.head.requests.known_exposures import ExposureFinder
from rapid.outside.arrival.models import RawHeader
from rapid.stores.results.store import open_results

FIRST_EXPOSURE = 2026112000001


def make_raw(exposure_id: int, detector: int) -> RawHeader:
    info = ExposureInfo(
        camera="LSSTComCam",
        obs_id=f"CC_O_20261120_{exposure_id % 100000:06d}",
        exposure_id=exposure_id,
        day_obs=20261120,
        seq_num=exposure_id % 100000,
        controller="O",
        image_type=ImageType.SCIENCE,
        detector=detector,
        detector_name=f"R22_S{detector // 3}{detector % 3}",
        begin=datetime(2026, 11, 21, tzinfo=UTC),
    )
    return RawHeader(uri=f"/raws/{exposure_id}/{detector}.fits", info=info, header={"OBSID": info.obs_id})


def test_headers_of_old_exposures_are_released_and_all_else_stays():
    exposures = RecentExposures()
    for n in range(MAX_EXPOSURES_WITH_HEADERS + 1):
        for detector in range(2):
            exposures.add(make_raw(FIRST_EXPOSURE + n, detector))
    exposures.free_memory()
    old, new = exposures.find(FIRST_EXPOSURE), exposures.find(FIRST_EXPOSURE + 1)
    assert (len(old.raws), len(new.raws)) == (0, 2)
    assert old.uris == {(0, False): f"/raws/{FIRST_EXPOSURE}/0.fits", (1, False): f"/raws/{FIRST_EXPOSURE}/1.fits"}
    assert old.info.exposure_id == FIRST_EXPOSURE
    # A late raw is enqueued by itself, and the URIs of the others are still known.
    exposures.add(make_raw(FIRST_EXPOSURE, 2))
    assert list(old.raws) == [(2, False)]
    assert len(old.uris) == 3
    assert sum(len(exposure.raws) for exposure in exposures.all()) <= 2 * MAX_EXPOSURES_WITH_HEADERS + 1


def test_unposted_exposures_are_never_evicted():
    exposures = RecentExposures()
    ids = [FIRST_EXPOSURE + n for n in range(MAX_EXPOSURES + MAX_EXPOSURES_WITH_HEADERS + 10)]
    for exposure_id in reversed(ids):
        exposures.add(make_raw(exposure_id, 0))
    exposures.free_memory(not_yet_enqueued=ids)
    assert all(len(exposures.find(exposure_id).raws) == 1 for exposure_id in ids)
    exposures.free_memory()
    assert len(exposures.all()) == MAX_EXPOSURES
    assert exposures.find(ids[-1]).uris, "the newest is remembered, though it came first"
    assert sum(len(exposure.raws) for exposure in exposures.all()) == MAX_EXPOSURES_WITH_HEADERS


def test_a_request_still_finds_the_raws_of_an_old_exposure(tmp_path):
    results = open_results(str(tmp_path / "results.sqlite"))
    exposures = RecentExposures()
    for n in range(MAX_EXPOSURES_WITH_HEADERS + 1):
        exposures.add(make_raw(FIRST_EXPOSURE + n, 0))
    exposures.free_memory()
    known = ExposureFinder(load_camera("LSSTComCam"), results, exposures)
    assert known.find_arrived(FIRST_EXPOSURE).raws == {0: f"/raws/{FIRST_EXPOSURE}/0.fits"}
    assert known.find_arrived(FIRST_EXPOSURE).header == {"OBSID": "CC_O_20261120_000001"}
    assert known.find_arrived(FIRST_EXPOSURE - 1) is None
    results.close()
