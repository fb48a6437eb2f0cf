"""Duplicates and replacements of raws."""

from datetime import datetime

import pytest

from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identity import identify_exposure
from rapid.definitions.exposure.models import ExposureInfo
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.arrival_filter import ArrivalFilter, format_uri
from rapid.outside.arrival.models import RawArrived, RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation
from rapid.stores.results.raw_contents import EnqueuedRaws


def identify(camera, exposure_id, detector, *, is_guider=False):
    return ExposureInfo.model_construct(camera=camera, exposure_id=exposure_id, detector=detector, is_guider=is_guider)


RAW = identify("LSSTCam", 2026112000001, 94)
FIRST_VERSION = RawVersion("/a.fits", 100, "1")


def test_each_detector_exposure_and_guider_is_new():
    deduper = ArrivalFilter()
    others = [
        RAW,
        identify("LSSTCam", 2026112000001, 95),
        identify("LSSTCam", 2026112000002, 94),
        identify("LATISS", 2026112000001, 94),
        identify("LSSTCam", 2026112000001, 94, is_guider=True),
    ]
    assert [deduper.classify(item, FIRST_VERSION)[0] for item in others] == [RawRelation.NEW] * 5


def test_the_same_content_is_a_duplicate_from_wherever_it_comes():
    deduper = ArrivalFilter()
    deduper.classify(RAW, FIRST_VERSION)
    assert deduper.classify(RAW, FIRST_VERSION) == (RawRelation.DUPLICATE, FIRST_VERSION)
    assert deduper.classify(RAW, RawVersion("/b.fits", 100, "2")) == (RawRelation.DUPLICATE, FIRST_VERSION)
    assert deduper.classify(RAW, FIRST_VERSION) == (RawRelation.DUPLICATE, FIRST_VERSION), (
        "a copy does not take its place"
    )


def test_other_content_replaces_and_the_newer_wins():
    deduper = ArrivalFilter()
    deduper.classify(RAW, FIRST_VERSION)
    longer = RawVersion("/b.fits", 101, "2")
    touched = RawVersion("/b.fits", 101, "3")
    assert deduper.classify(RAW, longer) == (RawRelation.REPLACEMENT, FIRST_VERSION)
    assert deduper.classify(RAW, touched) == (RawRelation.REPLACEMENT, longer)
    assert deduper.classify(RAW, touched) == (RawRelation.DUPLICATE, touched)


def test_memory_is_bounded_and_the_oldest_is_forgotten():
    deduper = ArrivalFilter(remembered=2)
    for detector in range(3):
        deduper.classify(identify("LSSTCam", 1, detector), FIRST_VERSION)
    assert deduper.classify(identify("LSSTCam", 1, 2), FIRST_VERSION)[0] is RawRelation.DUPLICATE
    assert deduper.classify(identify("LSSTCam", 1, 0), FIRST_VERSION)[0] is RawRelation.NEW


def test_a_uri_is_formatted_for_storage_and_two_long_ones_stay_distinct():
    assert format_uri("/raws/a b.fits") == "/raws/a b.fits"
    assert format_uri("/raws/M\udcfcller.fits") == "/raws/M\\udcfcller.fits"
    long = ["/" + "x" * 3000 + end for end in "ab"]
    formatted = {format_uri(uri) for uri in long}
    assert len(formatted) == 2
    assert max(map(len, formatted)) == 2000


def test_a_file_rewritten_with_the_same_content_is_not_a_retaken_exposure():
    info = ExposureInfo.model_construct(camera="LSSTCam", exposure_id=2026112000001, detector=94, is_guider=False)
    arrival_filter = ArrivalFilter()

    def arrive(mark, ends):
        return arrival_filter.admit(
            RawHeader(uri="/raws/a.fits", info=info), RawVersion("/raws/a.fits", 100, mark, ends)
        ).replaces

    assert [arrive("1", "x"), arrive("2", "x"), arrive("3", "y")] == [None, None, "/raws/a.fits"]


def test_an_object_of_another_etag_is_another_exposure():
    info = ExposureInfo.model_construct(camera="LSSTCam", exposure_id=2026112000001, detector=94, is_guider=False)
    arrival_filter = ArrivalFilter()
    arrivals = [
        arrival_filter.admit(RawHeader(uri="s3://a", info=info), RawVersion("s3://a", 100, etag)) for etag in ("1", "2")
    ]
    assert [arrival.replaces for arrival in arrivals] == [None, "s3://a"]


def _info_by_time(monkeypatch) -> ExposureInfo:
    camera = load_camera("LSSTCam").model_copy(update={"headers": HeaderKeys(preset="maxim")})
    monkeypatch.setattr("rapid.outside.arrival.arrival_filter.load_camera", lambda _name: camera)
    begin = datetime.fromisoformat("2026-11-21T03:15:59")  # TAI
    identity = identify_exposure({}, camera=camera, name=None, begin=begin)
    return ExposureInfo.model_construct(
        camera="LSSTCam",
        exposure_id=identity.exposure_id,
        seq_num=identity.seq_num,
        detector=94,
        is_guider=False,
        begin=begin,
    )


@pytest.mark.parametrize("names", ["ab", "ba"])
def test_of_two_files_with_the_same_start_the_older_is_quarantined_with_the_reason(monkeypatch, names):
    info = _info_by_time(monkeypatch)
    contents = {"a": RawVersion("/raws/a.fits", 100, "1", "x"), "b": RawVersion("/raws/b.fits", 100, "2", "y")}
    arrival_filter = ArrivalFilter()
    arrivals = [
        item for name in names for item in arrival_filter.admit_all(RawHeader(uri=name, info=info), contents[name])
    ]
    quarantined = [item for item in arrivals if isinstance(item, RawQuarantined)]
    assert [(item.uri, item.code) for item in quarantined] == [("/raws/a.fits", "raw_same_begin")]
    assert f"exposure {info.exposure_id} is also /raws/b.fits" in quarantined[0].reason
    assert [item.uri for item in arrivals if isinstance(item, RawArrived)][-1] == "/raws/b.fits"


def test_a_copied_or_rewritten_raw_is_not_quarantined(monkeypatch):
    header = RawHeader(uri="a", info=_info_by_time(monkeypatch))
    arrival_filter = ArrivalFilter()
    arrival_filter.admit_all(header, RawVersion("/raws/a.fits", 100, "1", "x"))
    assert arrival_filter.admit_all(header, RawVersion("/archive/a.fits", 100, "2", "x")) == []
    assert arrival_filter.admit_all(header, RawVersion("/raws/a.fits.gz", 60, "1", "x")) == []
    (again,) = arrival_filter.admit_all(header, RawVersion("/raws/a.fits", 100, "3", "z"))
    assert again.replaces == "/raws/a.fits"


def test_a_raw_that_is_compressed_later_is_not_new():
    deduper, packed = ArrivalFilter(), RawVersion("/a.fits.fz", 40, "9", "other bytes")
    deduper.classify(RAW, FIRST_VERSION)
    assert deduper.classify(RAW, packed) == (RawRelation.DUPLICATE, FIRST_VERSION)
    assert deduper.classify(RAW, RawVersion("/a.fits", 100, "10"))[0] is RawRelation.REPLACEMENT, "taken again"


@pytest.mark.parametrize("order", [(0, 1), (1, 0)], ids=["the plain one first", "the compressed one first"])
@pytest.mark.parametrize("ending", [".fz", ".gz"])
def test_an_object_and_its_compressed_copy_are_one_raw_also_for_a_later_head(monkeypatch, order, ending):
    header = RawHeader(uri="a", info=_info_by_time(monkeypatch))
    both = [
        RawVersion("s3://raws/M 31.FIT?endpoint_url=http://s3", 100, "a" * 32),
        RawVersion(f"s3://raws/M 31.FIT{ending}?endpoint_url=http://s3", 40, "b" * 32),
    ]
    first, second = (both[n] for n in order)
    arrival_filter = ArrivalFilter()
    assert len(arrival_filter.admit_all(header, first)) == 1
    assert arrival_filter.admit_all(header, second) == []
    posted = RawUpdate(EnqueuedRaws())
    posted.add((94, False), first, None)
    assert posted.add((94, False), second, None) is not RawRelation.REPLACEMENT
    assert posted.add((94, False), RawVersion(second.uri, 99, "c" * 32), None) is RawRelation.REPLACEMENT
