"""A few headers stand for an exposure only while nothing about its raws is unusual."""

import random
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.naming import raw_key
from rapid.definitions.exposure.translate import translate
from rapid.errors import TruncatedRawError
from rapid.head.header_vote import HeaderVote
from rapid.image_files.fits_cards import BLOCK_BYTES
from rapid.outside.arrival.models import RawHeader, RawVersion
from rapid.outside.arrival.shared_headers import N_SAMPLES, SharedHeaders
from tests.support.waiting import TIMEOUT_S

CAMERA = load_camera("LSSTCam")
ALL_NAMES = [CAMERA.by_id[number].name for number in sorted(CAMERA.science_ids)]
NAMES = [f"{raft}_{slot}" for slot in ("S00", "S01", "S02") for raft in ("R21", "R22", "R23")]
OBS_ID = "MC_O_20261120_000007"
SIZE_BYTES = 1000 * BLOCK_BYTES
CARDS = {
    "INSTRUME": "LSSTCam",
    "OBSID": OBS_ID,
    "IMGTYPE": "OBJECT",
    "PROGRAM": "BLOCK-365",
    "EXPTIME": 30.0,
    "DATE-BEG": "2026-11-21T03:00:00.000",
    "FILTER": "r_57",
    "RA": 50.0,
    "DEC": -30.0,
    "CCD_MANU": "ITL",
    "LSST_NUM": "ITL-3800C-001",
}
NO_TELESCOPE = {"RA": None, "DEC": None}


class Uploads:
    """The raws of one exposure, and the names of the CCDs whose header was read."""

    def __init__(self) -> None:
        self.headers = SharedHeaders(CAMERA)
        self.read_names = []

    def add(self, name, *, cards=None, size_bytes=SIZE_BYTES, etag="1", uri=None, before_reading=lambda: None):
        uri = uri or f"s3://raws/{raw_key('LSSTCam', OBS_ID, name)}"

        def read():
            self.read_names.append(name)
            before_reading()
            header = CARDS | {"RAFTBAY": name[:3], "CCDSLOT": name[4:]} | (cards or {})
            return RawHeader(uri, translate(header, camera=CAMERA), header)

        return self.headers.get_header(RawVersion(uri, size_bytes, etag), read)


@pytest.fixture
def uploads():
    return Uploads()


@pytest.fixture
def confirmed(uploads):
    for name in NAMES[:N_SAMPLES]:
        uploads.add(name)
    uploads.read_names.clear()
    return uploads


def test_a_burst_of_raws_waits_for_three_rafts_and_the_others_are_read_afterwards(uploads, monkeypatch):
    monkeypatch.setattr("rapid.outside.arrival.shared_headers.SAMPLE_TIMEOUT_S", TIMEOUT_S)
    for name in NAMES[:N_SAMPLES]:
        uploads.add(name)
    with ThreadPoolExecutor(14) as pool:
        raws = list(pool.map(uploads.add, ALL_NAMES))
    assert len(uploads.read_names) == N_SAMPLES
    assert (uploads.headers.check(), len(uploads.read_names), uploads.headers.has_unchecked) == ([], 21, False)
    assert [raw.info.detector_name for raw in raws] == ALL_NAMES
    assert [raw.info.detector for raw in raws] == sorted(CAMERA.science_ids)
    assert {(raw.info.exposure_id, raw.header["PROGRAM"]) for raw in raws} == {(2026112000007, "BLOCK-365")}


@pytest.mark.parametrize("names", [ALL_NAMES, ALL_NAMES[::-1], random.Random(1).sample(ALL_NAMES, 189)])
@pytest.mark.parametrize("rafts", [["R01"], ["R01", "R02", "R03"]], ids=" ".join)
def test_stale_rafts_are_outvoted_and_reported_in_any_order(uploads, names, rafts):
    cards_by_raft = {raft: {"FILTER": "g_6"} for raft in rafts}
    raws = [uploads.add(name, cards=cards_by_raft.get(name[:3])) for name in names]
    info = HeaderVote([*raws, *uploads.headers.check()]).info
    assert info.physical_filter == "r_57"
    assert "disagree on the filter" in info.header_conflicts["filter"]


def test_a_copy_that_was_not_read_has_no_vote(uploads):
    stale = [uploads.add(name, cards={"FILTER": "g_6"}) for name in ALL_NAMES[:9]]
    sound = [uploads.add(name) for name in ALL_NAMES[9:13]]
    assert sum(raw.is_shared for raw in stale) == 6
    assert HeaderVote([*stale, *sound]).info.physical_filter == "r_57"


def test_a_raft_whose_first_raw_is_damaged_is_still_checked(confirmed):
    def fail():
        raise TruncatedRawError("cut short")

    confirmed.add("R01_S00", before_reading=fail)
    confirmed.add("R01_S01", cards={"FILTER": "g_6"})
    assert [raw.info.physical_filter for raw in confirmed.headers.check()] == ["g_6"]


def test_a_shared_header_has_no_value_of_another_ccd(confirmed):
    raw = confirmed.add("R22_S11")
    assert raw.is_shared
    assert raw.info.detector_serial is None
    assert raw.header.keys().isdisjoint({"CCD_MANU", "LSST_NUM", "RAFTBAY", "CCDSLOT"})


def test_a_header_that_was_read_speaks_for_the_exposure(uploads):
    vote = HeaderVote(uploads.add(name) for name in reversed(NAMES))
    assert vote.winner.info.detector_name == NAMES[-N_SAMPLES]


@pytest.mark.parametrize("position", range(N_SAMPLES))
@pytest.mark.parametrize(
    "cards",
    [NO_TELESCOPE, {"FILTER": "g_6"}, {"OBSANNOT": "other"}, {"OBSID": "MC_O_20261120_000008"}, {"RAFTBAY": "R11"}],
    ids=["no telescope", "stale filter", "another routing key", "another exposure", "another CCD"],
)
def test_one_odd_sample_has_all_headers_read(uploads, position, cards):
    for index, name in enumerate(NAMES[:9]):
        uploads.add(name, cards=cards if index == position else None)
    assert uploads.read_names == NAMES[:9]


@pytest.mark.parametrize(("image_type", "n_read"), [("OBJECT", 9), ("BIAS", N_SAMPLES)])
def test_only_the_sky_needs_the_values_of_the_telescope(uploads, image_type, n_read):
    for name in NAMES[:9]:
        uploads.add(name, cards=NO_TELESCOPE | {"IMGTYPE": image_type})
    assert len(uploads.read_names) == n_read


@pytest.mark.parametrize("size_bytes", [0, SIZE_BYTES - 7, SIZE_BYTES // 2], ids=["empty", "cut anywhere", "half"])
def test_an_object_of_an_odd_size_is_read(confirmed, size_bytes):
    assert not confirmed.add("R22_S11", size_bytes=size_bytes).is_shared
    assert confirmed.add("R22_S12").is_shared


def test_a_small_raw_that_is_complete_vouches_for_others_of_its_size(confirmed):
    confirmed.add("R22_S11", size_bytes=SIZE_BYTES // 2)
    assert confirmed.add("R22_S12", size_bytes=SIZE_BYTES // 2).is_shared


@pytest.mark.parametrize(
    ("name", "file"),
    [
        ("R00_SW0", f"{OBS_ID}/{OBS_ID}_R00_SW0.fits"),
        ("R22_S11", f"{OBS_ID}/{OBS_ID}_R22_S11_guider.fits"),
        ("R22_S11", f"{OBS_ID}/{OBS_ID}_R22_S11.fits.fz"),
        ("R22_S11", f"{OBS_ID}/copy of {OBS_ID}_R22_S11.fits"),
        ("R22_S11", f"backup/{OBS_ID}_R22_S11.fits"),
        ("R22_S11", f"{OBS_ID}/image.fits"),
    ],
)
def test_other_sensors_names_and_folders_are_read(confirmed, name, file):
    assert not confirmed.add(name, uri=f"s3://raws/LSSTCam/20261120/{file}").is_shared


def test_an_exposure_that_is_uploaded_again_is_read_but_a_repeated_notification_is_not(confirmed):
    assert confirmed.add("R22_S11").is_shared
    assert confirmed.add("R22_S11").is_shared
    assert confirmed.add("R22_S11", etag="2", cards={"FILTER": "g_6"}).info.physical_filter == "g_6"
    assert not confirmed.add("R22_S12").is_shared


def test_a_damaged_sample_is_replaced_by_the_next_raw(uploads):
    def fail():
        raise TruncatedRawError("cut short")

    with pytest.raises(TruncatedRawError):
        uploads.add(NAMES[0], before_reading=fail)
    for name in NAMES[1:9]:
        uploads.add(name)
    assert uploads.read_names == NAMES[: N_SAMPLES + 1]


def test_a_sample_that_never_comes_does_not_hold_up_the_exposure(uploads, monkeypatch):
    monkeypatch.setattr("rapid.outside.arrival.shared_headers.SAMPLE_TIMEOUT_S", 0.01)
    has_begun, may_end = threading.Event(), threading.Event()

    def hang():
        has_begun.set()
        may_end.wait(TIMEOUT_S)

    with ThreadPoolExecutor(1) as pool:
        slow = pool.submit(uploads.add, NAMES[0], before_reading=hang)
        assert has_begun.wait(TIMEOUT_S)
        raws = [uploads.add(name) for name in NAMES[1:9]]
        assert not slow.done()
        may_end.set()
    assert sum(raw.is_shared for raw in raws) == 8 - N_SAMPLES
