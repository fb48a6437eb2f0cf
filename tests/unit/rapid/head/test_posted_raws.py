"""A new leader knows which enqueued raws need not be read again, and which were replaced."""

import asyncio
from collections.abc import Iterator

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.head.exposures import ArrivingExposure
from rapid.head.raw_index import RawIndex
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.models import RawVersion
from rapid.outside.arrival.raw_relation import RawRelation
from rapid.stores.results.raw_contents import EnqueuedRaws
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.raws import raw_name
from tests.support.records import make_summary

EXPOSURE = 2026112000001
DETECTOR_KEY = (94, False)
RAW = RawVersion(f"/raws/{raw_name()}", 100, "1700000000000000001", "ends")


@pytest.fixture
def results(tmp_path) -> Iterator[ResultsStore]:
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def record_enqueued_raw(
    results: ResultsStore, content: RawVersion = RAW, *, pipelines: tuple[str, ...] = ("quicklook",)
) -> RawIndex:
    """Record a raw as enqueued by one head; return the store as the next head loads it."""
    update = RawUpdate(EnqueuedRaws())
    update.add(DETECTOR_KEY, content, None)
    update.choose_pipelines(set(pipelines), retired=set())
    asyncio.run(RawIndex(load_camera("LSSTCam"), results).write(ArrivingExposure(EXPOSURE), update))
    return RawIndex(load_camera("LSSTCam"), results)


def test_a_raw_of_an_exposure_with_all_its_results_is_not_read_again(results):
    results.put_summary(make_summary())
    assert record_enqueued_raw(results).find_processed([RawVersion(RAW.uri, RAW.size_bytes, RAW.mtime_or_etag)])


@pytest.mark.parametrize(
    ("now", "pipelines"),
    [
        pytest.param(RawVersion(RAW.uri, 100, "1700000000000000002"), ("quicklook",), id="written since"),
        pytest.param(RawVersion(f"/raws/{raw_name(2)}", 100, RAW.mtime_or_etag), ("quicklook",), id="another exposure"),
        pytest.param(
            RawVersion(f"/raws/{raw_name(1, 'R22_S12')}", 100, RAW.mtime_or_etag), ("quicklook",), id="another detector"
        ),
        pytest.param(RAW, ("quicklook", "guider"), id="a pipeline without its summary"),
    ],
)
def test_all_other_raws_are_read_again(results, now, pipelines):
    results.put_summary(make_summary())
    assert not record_enqueued_raw(results, pipelines=pipelines).find_processed([now])


def test_a_summary_that_is_complete_without_an_enqueued_raw_does_not_count(results):
    results.put_summary(make_summary(detectors={95: {"state": "finished"}}))
    assert not record_enqueued_raw(results).find_processed([RAW])


def test_nothing_is_done_without_a_complete_summary(results):
    assert not record_enqueued_raw(results).find_processed([RAW])
    results.put_summary(make_summary(is_complete=False))
    assert not record_enqueued_raw(results).find_processed([RAW])


@pytest.mark.parametrize(
    ("now", "is_replaced"),
    [
        pytest.param(RawVersion(RAW.uri, 100, "1700000000000000002", "other"), True, id="taken again"),
        pytest.param(RawVersion(RAW.uri, 100, "1700000000000000002", "ends"), False, id="written again"),
        pytest.param(
            RawVersion("/archive/a.fits", 100, "1600000000000000001", "other"), False, id="an older take elsewhere"
        ),
        pytest.param(
            RawVersion("/archive/a.fits", 100, "1800000000000000001", "other"), True, id="a newer take elsewhere"
        ),
        pytest.param(RawVersion("/archive/a.fits", 100, RAW.mtime_or_etag, "ends"), False, id="moved"),
        pytest.param(RawVersion("/raws/a.fits.gz", 60, RAW.mtime_or_etag, "ends"), False, id="compressed"),
    ],
)
def test_the_next_head_knows_a_raw_that_was_replaced_meanwhile(results, now, is_replaced):
    before = asyncio.run(record_enqueued_raw(results).read(ArrivingExposure(EXPOSURE)))
    assert (RawUpdate(before).add(DETECTOR_KEY, now, None) is RawRelation.REPLACEMENT) is is_replaced
