"""Other programs edit, copy, stack and preallocate the files in a watched folder, and cameras write them quickly."""

import errno
from datetime import timedelta
from pathlib import Path

import numpy as np
import pytest
from astropy.io import fits
from structlog.testing import capture_logs
from xisf import XISF

from rapid.cli.camera.new import infer_camera
from rapid.cli.judge.cameras import sort_by_camera
from rapid.cli.up.camera import find_folder_camera
from rapid.cli.up.guesses import revise_definitions
from rapid.definitions.exposure.processed_files import load_rules
from rapid.definitions.exposure.reader import read_info
from rapid.definitions.pipeline.store import load_pipeline
from rapid.errors import TruncatedRawError
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.decide import SettleTimes
from rapid.outside.arrival.directory import DirectorySource
from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner
from rapid.outside.arrival.inspect_file import make_raw_version
from rapid.outside.arrival.listing import RawListing
from rapid.outside.arrival.messages import make_arrival
from rapid.outside.arrival.models import RawArrived, RawHeader, RawQuarantined
from rapid.outside.arrival.range_reader import RangedBytes, read_raw_header
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws
from rapid.outside.arrival.source import open_source, read_raw
from rapid.stores.results.raw_contents import EnqueuedRaws
from rapid.system.standalone.exposures import read_exposures
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.outside.bucket import Bucket
from tests.support.outside.other_programs import BEGIN, HEADER, inspect_raw_file, make_pixels, write
from tests.support.waiting import async_wait_until

pytestmark = pytest.mark.filterwarnings("ignore:Callback with id:RuntimeWarning")


@pytest.fixture
def camera(tmp_path):
    return infer_camera([write(tmp_path / "sample.fits")], tmp_path / "cameras").camera


def content(path, camera):
    look = inspect_raw_file(path, camera)
    return make_raw_version(str(path), look.stat_signature, look.fingerprint_text)


@pytest.mark.parametrize(
    ("pixels", "keys", "novelty"),
    [
        pytest.param(None, {f"SOLVED{n}": n for n in range(60)}, RawRelation.TOUCHED, id="a solver adds keys"),
        pytest.param(None, {"FILTER": "V"}, RawRelation.HEADER_UPDATE, id="the filter is corrected"),
        pytest.param(make_pixels() / 65535.0, {"CALSTAT": "BD"}, RawRelation.PROCESSED_COPY, id="calibrated in place"),
        pytest.param(make_pixels(1), {}, RawRelation.REPLACEMENT, id="taken again"),
        pytest.param(None, {"DATE-OBS": "2026-11-21T04:00:00"}, RawRelation.REDATED, id="the start is corrected"),
    ],
)
def test_only_new_pixels_count_as_a_retaken_exposure(tmp_path, camera, pixels, keys, novelty):
    path = tmp_path / "light.fits"
    before = content(write(path), camera)
    assert compare_raws(content(write(path, pixels, **keys), camera), before) is novelty


@pytest.mark.parametrize("order", [1, -1], ids=["raw first", "copy first"])
@pytest.mark.parametrize(
    ("name", "pixels", "keys"),
    [
        ("copy.fits", make_pixels() / 65535.0, {}),
        ("copy.fits", make_pixels() - 100, {"CALSTAT": "B"}),
        ("registered/light.fits", np.roll(make_pixels(), 3), {}),
        ("small.fits", make_pixels()[::2, ::2], {"XBINNING": 2, "YBINNING": 2}),
    ],
    ids=["floats", "CALSTAT", "folder", "binned"],
)
def test_the_raw_counts_and_its_processed_copy_is_listed(tmp_path, camera, order, name, pixels, keys):
    raw, copy = write(tmp_path / "light.fits"), write(tmp_path / name, pixels, **keys)
    arrivals, admitted = [], KeptRaws()
    for path in (raw, copy)[::order]:
        arrivals += admitted.admit(make_arrival(inspect_raw_file(path, camera).header, content(path, camera)))
    listed = [(arrival.uri, arrival.code) for arrival in arrivals if isinstance(arrival, RawQuarantined)]
    last = [arrival for arrival in arrivals if isinstance(arrival, RawArrived)][-1]
    assert listed == [(str(copy), "raw_smaller_copy" if "XBINNING" in keys else "raw_processed_copy")]
    assert (last.uri, last.replaces) == (str(raw), None)


@pytest.mark.parametrize("copy_time", ["03:00:00", "03:00:00.647"])
def test_a_processed_copy_whose_start_was_cut_is_no_other_exposure(tmp_path, camera, copy_time):
    raw = write(tmp_path / "light.fits", **{"DATE-OBS": "2026-11-21T03:00:00.6477108"})
    copy = write(tmp_path / "light.cal.fits", make_pixels() / 65535.0, **{"DATE-OBS": f"2026-11-21T{copy_time}"})
    exposures, problems = read_exposures([raw, copy], camera)
    assert ([exposure.files for exposure in exposures], [problem.path for problem in problems]) == ([[raw]], [copy])


def test_a_master_goes_to_the_exposures_and_not_to_the_stack_beside_it(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    light = write(tmp_path / "night/lights/1.fits", FOCALLEN=400.0, OBJECT="M31")
    dark = write(tmp_path / "night/master/dark.fits", make_pixels(1), IMAGETYP="Master Dark", INSTRUME="")
    write(tmp_path / "night/master/M33.fits", make_pixels(2), IMAGETYP="Master Light", FOCALLEN=800.0, OBJECT="M33")
    cameras, _ = sort_by_camera([tmp_path / "night"], tmp_path / "cameras", camera=None)
    assert {light, dark} in [set(camera_files.paths) for camera_files in cameras]


@pytest.mark.parametrize("is_edited", [False, True])
def test_a_definition_from_stacks_is_revised_by_the_first_raw_unless_it_is_edited(tmp_path, is_edited):
    raws, data = tmp_path / "raws", tmp_path / "data"
    write(raws / "result.fits", make_pixels()[:150], NCOMBINE=20)
    definition = Path(find_folder_camera(raws, data))
    assert "skip_stacks: false" in definition.read_text()
    assert not list(revise_definitions(raws, data))
    if is_edited:
        definition.write_text(definition.read_text().replace("f_ratio: 5", "f_ratio: 4"))
    write(raws / "light.fits", make_pixels(1))
    assert len(list(revise_definitions(raws, data))) == (not is_edited)
    assert ("skip_stacks: true" in definition.read_text()) is not is_edited


APP, DWARF = {"SOFTWARE": "Astro Pixel Processor by Aries Productions", "IMAGETYP": ""}, {"ORIGIN": "DWARFLAB"}
STACKS = {
    "Stacked_20_M31.fit": {"CREATOR": "ZWO Seestar S50", "STACKCNT": 20, "TOTALEXP": 600.0},
    "stacked-16_M31_30s60_Astro_20261121-030000000.fits": DWARF | {"EXPTIME": 600.0, "IMAGETYP": ""},
    "M31.fit": {"CREATOR": "ZWO ASIAIR Plus", "STACKCNT": 20},
    "Stack_16bits_20frames_600s.fits": {"EXPTIME": 600.0, "IMAGETYP": ""},
    "result.fit": {"PROGRAM": "Siril 1.4.0", "STACKCNT": 20, "LIVETIME": 600.0},
    "light.fits": {"IMAGETYP": "Master Light", "NCOMBINE": 20},
    "Dark_Shark-L.fits": APP | {"INTEGRAT": "Integration", "NUMFRAME": 20, "EXPTIME": 600.0},
    "renamed.fits": {"SWCREATE": "SharpCap v4.1", "EXPTIME": 600.0, "SUBEXP": 30.0, "IMAGETYP": ""},
    "integration.fits": {"HISTORY": "ImageIntegration.numberOfImages: 20"},
    "Autosave.fts": {"SOFTWARE": "DeepSkyStacker 5.1.6", "NCOMBINE": 20, "EXPTIME": 600.0},
}


@pytest.mark.parametrize("name", STACKS)
def test_a_stack_counts_with_its_total_time_unless_its_sub_frames_are_there(tmp_path, camera, name):
    stack = write(tmp_path / "stacks" / name, OBJECT="M31", **STACKS[name])
    others = [
        write(tmp_path / "frames/1.fits", make_pixels(1), OBJECT="M33", **{"DATE-OBS": "2026-11-21T02:00:00"}),
        write(tmp_path / "frames/2.fits", make_pixels(2), OBJECT="M31", **{"DATE-OBS": "2026-11-19T02:00:00"}),
    ]
    exposures, problems = read_exposures([stack, *others], camera)
    info = exposures[-1].info
    assert (info.n_stacked, info.exposure_time_s, info.readout_mode, problems) == (20, 600.0, "stack", [])
    frame = write(tmp_path / "frames/3.fits", make_pixels(3), OBJECT="M 31")
    exposures, problems = read_exposures([stack, *others, frame], camera)
    assert (len(exposures), [(problem.path, problem.code) for problem in problems]) == (3, [(stack, "raw_stack")])


async def test_a_watcher_skips_a_stack_that_it_finds_before_the_sub_frames(tmp_path, camera, watch):
    frame = write(tmp_path / "raws/M31_sub/light.fit")
    stack = write(tmp_path / "raws/M31/Stacked_20_M31.fit", make_pixels(1), **{"DATE-OBS": "2026-11-21T04:00:00"})
    arrivals = await watch(DirectorySource(tmp_path / "raws", camera=camera)).count(2)
    assert {type(one): one.uri for one in arrivals} == {RawArrived: str(frame), RawQuarantined: str(stack)}


async def test_a_bucket_skips_stacks_and_processed_copies_beside_their_raw(tmp_path, camera, watch, s3_server):
    bucket, files = (
        Bucket(s3_server),
        {
            "M31_sub/light.fit": {},
            "M31/Stacked_20_M31.fit": {"pixels": make_pixels(1), "DATE-OBS": "2026-11-21T04:00:00"},
            "M31/Stacked_9_M31.fit": {"pixels": make_pixels(2), "DATE-OBS": "2026-11-19T04:00:00"},
            "process/pp_light.fit": {"pixels": make_pixels() / 65535.0},
        },
    )
    for key, keys in files.items():
        bucket.put(key, write(tmp_path / key, **keys).read_bytes())
    watched = watch(open_source(bucket.url, camera=camera))
    await watched.wait_for(lambda _: len(watched.quarantined) == 2 and len(watched.raws) >= 2)
    skipped = {raw.uri.partition("?")[0].rpartition("/")[2]: raw.code for raw in watched.quarantined}
    assert skipped == {"Stacked_20_M31.fit": "raw_stack", "pp_light.fit": "raw_processed_copy"}


@pytest.mark.parametrize("order", [1, -1], ids=["dark first", "master first"])
@pytest.mark.parametrize("keys", [{}, {"SEQNUM": 7}], ids=["numbered by time", "numbered by a key"])
def test_a_master_with_the_header_of_its_first_input_is_an_exposure_of_its_own(tmp_path, camera, order, keys):
    dark = write(tmp_path / "dark.fits", IMAGETYP="DARK", **keys)
    master = write(tmp_path / "master.fits", make_pixels(1) / 65535.0, IMAGETYP="Master Dark", **keys)
    numbers = SequenceNumberAssigner(camera)
    raws = [numbers.assign(inspect_raw_file(path, camera).header) for path in (dark, master)[::order]]
    assert len({raw.info.exposure_id for raw in raws}) == 2
    for raw in raws:
        assert read_info(read_raw(raw.uri), uri=raw.uri, camera=camera)[0] == raw.info
    exposures, problems = read_exposures([dark, master], camera)
    assert (len(exposures), problems) == (2, [])


async def test_a_bucket_numbers_undated_masters(tmp_path, camera, watch, s3_server):
    bucket = Bucket(s3_server)
    for seed, kind in enumerate(["Bias", "Dark", "Flat"]):
        path = write(tmp_path / f"{kind}.fits", make_pixels(seed), IMAGETYP=f"Master {kind}", **{"DATE-OBS": ""})
        bucket.put(path.name, path.read_bytes())
    raws = await watch(open_source(bucket.url, camera=camera)).count(3)
    infos = [read_info(read_raw(raw.uri), uri=raw.uri, camera=camera)[0] for raw in raws]
    assert len({raw.exposure_id for raw in raws}) == 3
    assert [(info.exposure_id, info.is_master) for info in infos] == [(raw.exposure_id, True) for raw in raws]


def test_a_frame_without_a_type_is_no_sub_frame_of_a_stack_with_one(tmp_path, camera):
    stack = write(tmp_path / "result.fits", OBJECT="M31", STACKCNT=20)
    dark = write(tmp_path / "1.fits", make_pixels(1), OBJECT="M31", IMAGETYP="", **{"DATE-OBS": "2026-11-21T05:00:00"})
    assert read_exposures([stack, dark], camera)[1] == []


def test_of_a_growing_stack_only_the_longest_counts(tmp_path, camera):
    stacks = [
        write(tmp_path / f"Stacked_{n}_M31.fit", make_pixels(n), **{"DATE-OBS": f"2026-11-21T{time}:00"})
        for n, time in [(10, "03:05"), (20, "03:11"), (60, "03:33"), (5, "05:00")]
    ]
    assert [exposure.files for exposure in read_exposures(stacks, camera)[0]] == [stacks[2:3], stacks[3:]]


@pytest.mark.parametrize("seed", range(4))
def test_every_file_of_a_folder_is_accounted_for_once(tmp_path, monkeypatch, seed):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    rng, folder, expected = np.random.default_rng(seed), tmp_path / "night", {}
    for n in range(12):
        keys = {"DATE-OBS": (BEGIN + timedelta(minutes=n)).isoformat()}
        raw, other = write(folder / f"{n}.fits", make_pixels(n), **keys), folder / f"{n}_other.fits"
        outcome = rng.choice(["duplicate", "raw_stack", "raw_processed_copy", "raw_truncated", "raw_corrupt", "other"])
        content = raw.read_bytes()
        if outcome == "raw_stack":
            write(other, make_pixels(99), STACKCNT=5, **keys)
        elif outcome == "raw_processed_copy":
            write(other, make_pixels(n) / 65535.0, **keys)
        else:
            other = other.with_suffix(".jpg") if outcome == "other" else other
            damaged = {"raw_truncated": content[:5000], "raw_corrupt": content.replace(b"BITPIX", b"BITPIC")}
            other.write_bytes(damaged.get(outcome, content))
        expected |= {raw: "used", other: outcome}
    others = []
    (camera_files,), problems = sort_by_camera([folder], tmp_path / "cameras", camera=None, others=others)
    found = [(path, "used") for exposure in camera_files.exposures for path in exposure.files]
    found += [(problem.path, problem.code) for problem in problems] + [(path, "other") for path in others]
    assert sorted(found) == sorted(expected.items())


def test_a_camera_is_inferred_although_the_pixels_of_its_first_raw_are_damaged(tmp_path):
    paths = [tmp_path / f"{n}.fits.fz" for n in range(2)]
    for path in paths:
        fits.CompImageHDU(make_pixels(), fits.Header(HEADER)).writeto(path)
    content = paths[0].read_bytes()
    paths[0].write_bytes(content[:5760] + b"\xff" * (len(content) - 5760))
    assert infer_camera(paths, tmp_path / "cameras").samples == paths[1:]


def test_every_entry_on_a_program_has_a_source():
    assert all(rule.source.startswith("https://") for rule in load_rules() if rule.program)


def test_a_master_with_only_electrons_per_count_has_the_mode_of_the_raws(tmp_path):
    camera = infer_camera([write(tmp_path / "light.fits", GAIN=100, EGAIN=0.2429)], tmp_path / "cameras").camera
    masters = (write(tmp_path / f"{gain}.fits", IMAGETYP="Master Dark", EGAIN=gain) for gain in (0.243, 0.8))
    assert [inspect_raw_file(path, camera).header.info.readout_mode for path in masters] == ["", "gain0.8"]


@pytest.mark.parametrize(
    ("name", "keys", "image_type", "is_master"),
    [
        ("result.fits", {"IMAGETYP": "Master Dark"}, "dark", True),
        ("result.fits", {"IMAGETYP": "FLAT", "STACKCNT": 20}, "flat", True),
        ("flatdark_stacked.fits", {"IMAGETYP": "", "STACKCNT": 20}, "dark", True),
        ("for_master.fits", {"IMAGETYP": "FLAT"}, "flat", False),
        ("MD-IG_100.0.fits", APP | {"CALFRAME": "MasterDark"}, "dark", True),
        ("dark_exp_60.000000_gain_60_bin_1_20C_stack_8.fits", {"IMAGETYP": ""}, "dark", True),
        ("DWARF_DARK/tele_exp_60/raw_60s.fits", DWARF | {"IMAGETYP": ""}, "dark", False),
        ("Flats/0001.fits", {"IMAGETYP": "", "OBJECT": "M31"}, "flat", False),
        ("bias_0001.fits", {"IMAGETYP": "", "EXPTIME": 0.0}, "bias", False),
        ("Dark_Shark_0001.fits", {"IMAGETYP": "", "OBJECT": "Dark Shark"}, "unknown", False),
        ("darks/0001.fits", {}, "dark", False),  # It is typed as sky, but has no stars.
        ("Dark Shark/0001.fits", {}, "science", False),
    ],
)
def test_a_calibration_of_another_program_is_recognised(tmp_path, camera, name, keys, image_type, is_master):
    info = inspect_raw_file(write(tmp_path / name, **keys), camera).header.info
    assert (info.image_type, info.is_master) == (image_type, is_master)


async def test_a_preallocated_file_arrives_once_it_is_filled(tmp_path, camera, watch):
    whole = write(tmp_path / "whole.fits").read_bytes()
    (root := tmp_path / "raws").mkdir()
    (root / "light.fits").write_bytes(whole[:40_000].ljust(len(whole), b"\0"))
    watched = watch(DirectorySource(root, camera=camera, settle_times=SettleTimes(settle_s=0.1, open_s=600.0)))
    write(root / "other.fits", make_pixels(1), **{"DATE-OBS": "2026-11-21T02:00:00"})
    assert [arrival.uri for arrival in await watched.count(1)] == [str(root / "other.fits")]
    (root / "light.fits").write_bytes(whole)
    filled = (await watched.count(2))[-1]
    assert (filled.uri, filled.replaces) == (str(root / "light.fits"), None)


async def test_a_preallocated_file_that_stays_unfilled_is_quarantined_until_it_is_filled(tmp_path, camera, watch):
    whole = write(tmp_path / "whole.fits").read_bytes()
    (root := tmp_path / "raws").mkdir()
    (root / "light.fits").write_bytes(whole[:40_000].ljust(len(whole), b"\0"))
    watched = watch(DirectorySource(root, camera=camera, settle_times=SettleTimes(settle_s=0.1, open_s=0.2)))
    await async_wait_until(lambda: watched.quarantined or watched.raws)
    assert [(record.code, "never written" in record.reason) for record in watched.quarantined] == [
        ("raw_truncated", True)
    ]
    (root / "light.fits").write_bytes(whole)
    await async_wait_until(lambda: watched.raws)
    assert [raw.uri for raw in watched.raws] == [str(root / "light.fits")]


@pytest.mark.parametrize("timespec", ["milliseconds", "seconds"])
def test_ten_frames_a_second_get_ids_that_survive_a_restart(tmp_path, camera, timespec):
    paths = []
    for number in range(30):
        begin = (BEGIN + timedelta(seconds=number / 10)).isoformat(timespec=timespec)
        paths.append(write(tmp_path / f"fast_{number}.fits", make_pixels(number), EXPTIME=0.05, **{"DATE-OBS": begin}))
    numbers, posted = SequenceNumberAssigner(camera), {}
    raws = [numbers.assign(inspect_raw_file(path, camera).header) for path in paths]
    first = read_info(paths[0].read_bytes(), uri=str(paths[0]), camera=camera)[0].exposure_id
    assert [raw.info.exposure_id for raw in raws] == list(range(first, first + 30))
    for raw, path in zip(raws, paths, strict=True):
        assert read_info(read_raw(raw.uri), uri=raw.uri, camera=camera)[0] == raw.info
        look, exposure = inspect_raw_file(path, camera), RawUpdate(EnqueuedRaws())
        exposure.add((0, False), make_raw_version(raw.uri, look.stat_signature, look.fingerprint_text), None)
        posted[raw.info.exposure_id] = exposure.record
    restarted = SequenceNumberAssigner(camera, lambda _day_obs: posted)
    assert [restarted.resolve_uri(str(path)) for path in reversed(paths)] == [raw.uri for raw in reversed(raws)]


@pytest.mark.parametrize("codec", [None, "zlib"])
def test_an_xisf_file_gives_the_pixels_and_header_of_its_fits_twin(tmp_path, camera, codec):
    path = tmp_path / "light.xisf"
    write_xisf(path, make_pixels(), codec)
    twin = write(tmp_path / "light.fits")
    assert inspect_raw_file(path, camera).header.info == inspect_raw_file(twin, camera).header.info
    images = [
        PipelineRunner().run(RawInput(str(file), file.read_bytes()), pipeline=load_pipeline("assemble"), camera=camera)
        for file in (path, twin)
    ]
    np.testing.assert_array_equal(images[0].frame.image, images[1].frame.image)
    path.write_bytes(path.read_bytes()[:-5000])
    assert isinstance(inspect_raw_file(path, camera).problem, TruncatedRawError)


def write_compressed(path, pixels, **keys):
    path.parent.mkdir(parents=True, exist_ok=True)
    fits.HDUList([fits.PrimaryHDU(), fits.CompImageHDU(pixels, fits.Header(HEADER | keys))]).writeto(path)
    return path


@pytest.mark.parametrize(
    ("pixels", "keys", "relations"),
    [
        pytest.param(make_pixels(), {}, ("duplicate", "duplicate"), id="unpacked"),
        pytest.param(make_pixels(), {"FILTER": "V"}, ("header_update", "header_update"), id="corrected"),
        pytest.param(make_pixels() / 65535.0, {"CALSTAT": "BD"}, ("processed_copy", "original"), id="calibrated"),
        pytest.param(make_pixels()[::2, ::2], {}, ("processed_copy", "original"), id="binned"),
    ],
)
def test_only_the_same_image_passes_for_its_compressed_raw(tmp_path, camera, pixels, keys, relations):
    raw = content(write_compressed(tmp_path / "a/light.fits.fz", make_pixels()), camera)
    other = content(write(tmp_path / "b/light.fits", pixels, **keys), camera)
    assert (compare_raws(other, raw), compare_raws(raw, other)) == relations


def write_xisf(path, pixels, codec=None, **keys):
    keywords = {key: [{"value": repr(value), "comment": ""}] for key, value in (HEADER | keys).items()}
    XISF.write(str(path), pixels[..., None], image_metadata={"FITSKeywords": keywords}, codec=codec)


WRITERS = {".fits": write, ".fits.gz": write, ".fits.fz": write_compressed, ".xisf": write_xisf}


@pytest.mark.parametrize(
    "endings",
    [".fits .fits", ".fits.fz .fits.fz", ".xisf .xisf", ".fits .fits.fz", ".fits.fz .fits", ".fits .fits.gz"],
)
@pytest.mark.parametrize(
    ("pixels", "is_gone", "n_exposures"),
    [
        pytest.param(make_pixels(), True, 1, id="moved and corrected"),
        pytest.param(make_pixels() // 30, True, 1, id="with hardly any noise"),
        pytest.param(make_pixels(), False, 2, id="copied"),
        pytest.param(np.full((200, 300), 65535, np.uint16), True, 2, id="saturated"),
        pytest.param(np.zeros((200, 300), np.uint16), True, 2, id="empty"),
    ],
)
def test_equal_pixels_with_another_start_are_one_exposure_if_the_file_is_gone(
    tmp_path, camera, endings, pixels, is_gone, n_exposures
):
    numbers, ids = SequenceNumberAssigner(camera), set()
    for hour, ending in enumerate(endings.split(), 3):
        path = tmp_path / f"{hour}{ending}"
        WRITERS[ending](path, pixels, **{"DATE-OBS": f"2026-11-21T0{hour}:00:00"})
        ids.add(numbers.assign(inspect_raw_file(path, camera).header).info.exposure_id)
        if is_gone:
            path.unlink()
    assert len(ids) == n_exposures


def test_a_packed_raw_with_damaged_tiles_still_arrives(tmp_path, camera):
    path = write_compressed(tmp_path / "light.fits.fz", make_pixels())
    whole = path.read_bytes()
    path.write_bytes(whole[:5760] + b"\xff" * 1600 + whole[7360:])  # the table of the tiles' positions
    with capture_logs() as lines:
        assert not inspect_raw_file(path, camera).header.fingerprint.unpacked_digest
    assert [line["uri"] for line in lines if line["log_level"] == "warning"] == [str(path)]


def test_a_disk_that_fails_under_the_tiles_of_a_packed_raw_leaves_no_partial_fingerprint(tmp_path, camera):
    whole = write_compressed(tmp_path / "light.fits.fz", make_pixels()).read_bytes()
    offsets, n_working = [], len(whole)

    def fetch(offset: int, length: int) -> bytes:
        offsets.append(offset)
        if len(offsets) > n_working:
            raise OSError(errno.EIO, "Input/output error")
        return whole[offset : offset + length]

    def read() -> RawHeader:
        offsets.clear()
        data = RangedBytes(len(whole), fetch, ahead=0)
        return read_raw_header(data, uri="light.fits.fz", camera=camera, with_fingerprint=True)

    assert read().fingerprint.unpacked_digest
    n_working = len(offsets) - 1
    with pytest.raises(OSError, match="Input/output error"):
        read()


def test_a_listing_has_the_raws_of_a_fast_series_under_their_posted_numbers_and_no_copy(tmp_path, camera):
    root, numbers, posted = tmp_path / "night", SequenceNumberAssigner(camera), {}
    for number in (2, 0, 1):  # not in the order of their names
        path = write(
            root / f"fast_{number}.fits", make_pixels(number), **{"DATE-OBS": f"2026-11-21T03:00:00.{number}5"}
        )
        write(
            root / f"zz_{number}.fits", make_pixels(number) / 65535.0, **{"DATE-OBS": f"2026-11-21T03:00:00.{number}5"}
        )
        look, exposure = inspect_raw_file(path, camera), RawUpdate(EnqueuedRaws())
        raw = numbers.assign(look.header)
        exposure.add((0, False), make_raw_version(raw.uri, look.stat_signature, look.fingerprint_text), None)
        posted[raw.info.exposure_id] = exposure.record, raw.uri
    listing = RawListing(str(root), camera, lambda _day_obs: {key: raws for key, (raws, _) in posted.items()})
    listed = {exposure_id: raws.raws[0] for exposure_id, raws in listing.night(20261120).items()}
    assert listed == {exposure_id: uri for exposure_id, (_, uri) in posted.items()}
