"""Duplicates and replacements of raws."""

from datetime import datetime

import pytest

from rapid.definitions.camera.headers import HeaderKeys
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identity import identify_exposure
from rapid.definitions.exposure.models import ExposureInfo
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.messages import format_uri, make_arrival
from rapid.outside.arrival.models import RawArrived, RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import RawRelation
from rapid.stores.results.raw_contents import EnqueuedRaws


def identify(camera, exposure_id, detector, *, is_guider=False):
    return ExposureInfo.model_construct(camera=camera, exposure_id=exposure_id, detector=detector, is_guider=is_guider)


RAW = identify("LSSTCam", 2026112000001, 94)
FIRST_VERSION = RawVersion("/a.fits", 100, "1")


def admit(kept_raws: KeptRaws, version: RawVersion, info: ExposureInfo = RAW) -> list:
    return kept_raws.admit(make_arrival(RawHeader(uri=version.uri, info=info), version))


def list_replaced(*versions: RawVersion) -> list[str | None]:
    """Return what each of the versions that count replaces."""
    kept_raws = KeptRaws()
    return [arrival.replaces for version in versions for arrival in admit(kept_raws, version)]


def test_each_detector_exposure_and_guider_is_new():
    kept_raws = KeptRaws()
    others = [
        RAW,
        identify("LSSTCam", 2026112000001, 95),
        identify("LSSTCam", 2026112000002, 94),
        identify("LATISS", 2026112000001, 94),
        identify("LSSTCam", 2026112000001, 94, is_guider=True),
    ]
    assert [len(admit(kept_raws, FIRST_VERSION, info)) for info in others] == [1] * 5


def test_the_same_content_is_a_duplicate_from_wherever_it_comes():
    copy, retake = RawVersion("/b.fits", 100, "2"), RawVersion("/a.fits", 101, "3")
    assert list_replaced(FIRST_VERSION, FIRST_VERSION, copy, FIRST_VERSION, retake) == [None, "/a.fits"]


def test_other_content_replaces_and_the_newer_wins():
    longer, touched = RawVersion("/b.fits", 101, "2"), RawVersion("/b.fits", 101, "3")
    assert list_replaced(FIRST_VERSION, longer, touched, touched) == [None, "/a.fits", "/b.fits"]


def test_memory_is_bounded_and_the_oldest_is_forgotten():
    kept_raws = KeptRaws(limit=2)
    for detector in range(3):
        admit(kept_raws, FIRST_VERSION, identify("LSSTCam", 1, detector))
    assert not admit(kept_raws, FIRST_VERSION, identify("LSSTCam", 1, 2))
    assert admit(kept_raws, FIRST_VERSION, identify("LSSTCam", 1, 0))


def test_a_uri_is_formatted_for_storage_and_two_long_ones_stay_distinct():
    assert format_uri("/raws/a b.fits") == "/raws/a b.fits"
    assert format_uri("/raws/M\udcfcller.fits") == "/raws/M\\udcfcller.fits"
    long = ["/" + "x" * 3000 + end for end in "ab"]
    formatted = {format_uri(uri) for uri in long}
    assert len(formatted) == 2
    assert max(map(len, formatted)) == 2000


def test_a_file_rewritten_with_the_same_content_is_not_a_retaken_exposure():
    versions = [RawVersion("/raws/a.fits", 100, mark, ends) for mark, ends in ("1x", "2x", "3y")]
    assert list_replaced(*versions) == [None, None, "/raws/a.fits"]


def test_an_object_of_another_etag_is_another_exposure():
    assert list_replaced(RawVersion("s3://a", 100, "1"), RawVersion("s3://a", 100, "2")) == [None, "s3://a"]


def _info_by_time(monkeypatch) -> ExposureInfo:
    camera = load_camera("LSSTCam").model_copy(update={"headers": HeaderKeys(preset="maxim")})
    monkeypatch.setattr("rapid.outside.arrival.copies.load_camera", lambda _name: camera)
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
    kept_raws = KeptRaws()
    arrivals = [item for name in names for item in admit(kept_raws, contents[name], info)]
    quarantined = [item for item in arrivals if isinstance(item, RawQuarantined)]
    assert [(item.uri, item.code) for item in quarantined] == [("/raws/a.fits", "raw_same_begin")]
    assert f"exposure {info.exposure_id} is also /raws/b.fits" in quarantined[0].reason
    assert [item.uri for item in arrivals if isinstance(item, RawArrived)][-1] == "/raws/b.fits"


def test_a_copied_or_rewritten_raw_is_not_quarantined(monkeypatch):
    info = _info_by_time(monkeypatch)
    kept_raws = KeptRaws()
    admit(kept_raws, RawVersion("/raws/a.fits", 100, "1", "x"), info)
    assert admit(kept_raws, RawVersion("/archive/a.fits", 100, "2", "x"), info) == []
    assert admit(kept_raws, RawVersion("/raws/a.fits.gz", 60, "1", "x"), info) == []
    (again,) = admit(kept_raws, RawVersion("/raws/a.fits", 100, "3", "z"), info)
    assert again.replaces == "/raws/a.fits"


def test_a_raw_that_is_compressed_later_is_not_new():
    packed, retake = RawVersion("/a.fits.fz", 40, "9", "other bytes"), RawVersion("/a.fits", 100, "10")
    assert list_replaced(FIRST_VERSION, packed, retake) == [None, "/a.fits"]


@pytest.mark.parametrize("order", [(0, 1), (1, 0)], ids=["the plain one first", "the compressed one first"])
@pytest.mark.parametrize("ending", [".fz", ".gz"])
def test_an_object_and_its_compressed_copy_are_one_raw_also_for_a_later_head(monkeypatch, order, ending):
    info = _info_by_time(monkeypatch)
    both = [
        RawVersion("s3://raws/M 31.FIT?endpoint_url=http://s3", 100, "a" * 32),
        RawVersion(f"s3://raws/M 31.FIT{ending}?endpoint_url=http://s3", 40, "b" * 32),
    ]
    first, second = (both[n] for n in order)
    kept_raws = KeptRaws()
    assert len(admit(kept_raws, first, info)) == 1
    assert admit(kept_raws, second, info) == []
    posted = RawUpdate(EnqueuedRaws())
    posted.add((94, False), first, None)
    assert posted.add((94, False), second, None) is not RawRelation.REPLACEMENT
    assert posted.add((94, False), RawVersion(second.uri, 99, "c" * 32), None) is RawRelation.REPLACEMENT
