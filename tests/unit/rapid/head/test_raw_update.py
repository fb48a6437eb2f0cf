"""A change of a raw makes its results due, and a retake withdraws those of the earlier take, in one transaction."""

from contextlib import closing
from datetime import datetime, timedelta

import pytest

from rapid.errors import LeaseLostError
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.models import RawVersion
from rapid.stores.results.afterburner import OutdatedError
from rapid.stores.results.raw_contents import EnqueuedRaws, EnqueuedRawStore
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary

EXPOSURE = 2026112000001
FIRST = datetime.fromisoformat("2026-11-21T03:00:00")
SECOND = FIRST + timedelta(minutes=5)


class Mosaic:
    """An exposure of three objects in a bucket, whose starts differ by seconds, with a result of each."""

    def __init__(self, results) -> None:
        self.results = results
        self._store = EnqueuedRawStore(results.engine)
        self._n_uploads = 0
        for detector in range(3):
            self.upload(detector, FIRST)
            results.put_result(make_result(1, detector))
        results.put_summary(make_summary())

    @property
    def record(self) -> EnqueuedRaws:
        return self._store.get("LSSTCam", EXPOSURE)

    @property
    def stored_detectors(self) -> list[int]:
        return [result.detector for result in self.results.results(EXPOSURE)]

    def upload(self, detector: int, start: datetime) -> None:
        self._n_uploads += 1
        version = RawVersion(f"s3://raws/{detector}.fits", 100, f"{self._n_uploads:032x}")
        update = RawUpdate(self.record)
        update.add((detector, False), version, start + timedelta(seconds=2 * detector))
        self.choose("quicklook", update=update)

    def choose(self, pipeline: str, *retired: str, update: RawUpdate | None = None) -> None:
        update = update or RawUpdate(self.record)
        update.choose_pipelines({pipeline}, retired=set(retired))
        self._store.put("LSSTCam", EXPOSURE, update.record, withdrawn_detectors=update.withdrawn_detectors)


@pytest.fixture
def mosaic(tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        yield Mosaic(results)


def test_a_mended_raw_keeps_its_result_until_there_is_a_new_one(mosaic):
    mosaic.upload(1, FIRST)

    is_current = [mosaic.record.changes.is_of_current_raw(result) for result in mosaic.results.results(EXPOSURE)]
    assert is_current == [True, False, True]


def test_one_raw_of_a_retake_withdraws_the_whole_earlier_take(mosaic):
    mosaic.upload(1, SECOND)

    assert mosaic.stored_detectors == []
    assert [mosaic.record.is_current(key) for key in "012"] == [False, True, False]
    with pytest.raises(OutdatedError):
        mosaic.results.put_result(make_result(1, 0))


def test_further_raws_join_a_retake_unless_they_are_of_the_earlier_take(mosaic):
    mosaic.upload(1, SECOND)
    revision = mosaic.record.changes.revision
    mosaic.results.put_result(make_result(1, 1, raw_revision=revision))

    mosaic.upload(0, SECOND)
    mosaic.upload(3, FIRST)

    assert (mosaic.stored_detectors, mosaic.record.changes.revision) == ([1], revision)
    assert [mosaic.record.is_current(key) for key in "0123"] == [True, True, False, False]


def test_the_pipeline_of_a_wrong_type_stores_nothing_until_it_is_chosen_again(mosaic):
    mosaic.results.put_result(make_result(1, 0, run="campaign"))
    mosaic.choose("dark", "quicklook")

    assert [result.run for result in mosaic.results.results(EXPOSURE)] == ["campaign"]
    assert mosaic.results.summary_versions("LSSTCam", EXPOSURE) == []
    with pytest.raises(OutdatedError):
        mosaic.results.put_result(make_result(1, 0))
    with pytest.raises(LeaseLostError):
        mosaic.results.put_summary(make_summary())

    mosaic.choose("quicklook", "dark")
    mosaic.results.put_summary(make_summary())
    assert mosaic.results.latest_summary("LSSTCam", EXPOSURE).pipeline == "quicklook"
