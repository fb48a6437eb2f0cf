"""A counter that no person has named may restart. Both exposures are then kept, and no stored id changes."""

from datetime import timedelta

import pytest

from rapid.cli.camera.new import infer_camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.reader import read_info
from rapid.head.raw_update import RawUpdate
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner
from rapid.outside.arrival.inspect_file import make_raw_version
from rapid.outside.arrival.listing import RawListing
from rapid.outside.arrival.messages import make_arrival
from rapid.stores.results.raw_contents import EnqueuedRaws
from tests.support.outside.other_programs import BEGIN, inspect_raw_file, make_pixels, write

COUNTERS = (1, 2, 1, 2, 3)


@pytest.fixture
def paths(tmp_path):
    starts = (BEGIN + timedelta(minutes=index) for index in range(len(COUNTERS)))
    return [
        write(tmp_path / f"raws/{index}.fits", make_pixels(index), EXPNUM=counter, **{"DATE-OBS": start.isoformat()})
        for index, (counter, start) in enumerate(zip(COUNTERS, starts, strict=True))
    ]


def define_camera(paths, old: str, new: str):
    folder = paths[0].parents[1]
    infer_camera(paths[:2], folder / "inferred")
    text = (folder / "inferred/Small.yaml").read_text()
    assert old in text
    (folder / "Small.yaml").write_text(text.replace(old, new))
    return load_camera(str(folder / "Small.yaml"))


@pytest.mark.parametrize(
    ("old", "new", "seq_nums"),
    [
        pytest.param("", "", [1, 2, 3, 4, 5], id="inferred"),
        pytest.param("number_by: counter", "", [1, 2, 3, 4, 5], id="inferred by version 0.7.0"),
        pytest.param("seq_num: EXPNUM\n  number_by: counter", "", [1, 2, 3, 4, 5], id="no key is named"),
        pytest.param("number_by: counter", "number_by: header", list(COUNTERS), id="confirmed"),
    ],
)
def test_a_number_that_repeats_is_a_retake_only_if_a_person_has_said_so(paths, old, new, seq_nums):
    camera = define_camera(paths, old, new)
    numbers = SequenceNumberAssigner(camera)
    raws = [numbers.assign(inspect_raw_file(path, camera).header) for path in paths]

    assert [raw.info.seq_num for raw in raws] == seq_nums
    for raw, path in zip(raws, paths, strict=True):
        assert read_info(path.read_bytes(), uri=raw.uri, camera=camera)[0].exposure_id == raw.info.exposure_id


def test_the_numbers_stay_after_a_restart_and_in_listings(paths):
    camera, records, uris = define_camera(paths, "", ""), {}, {}
    numbers = SequenceNumberAssigner(camera)
    for path in paths:
        file, update = inspect_raw_file(path, camera), RawUpdate(EnqueuedRaws())
        raw = numbers.assign(file.header)
        update.add((0, False), make_raw_version(raw.uri, file.stat_signature, file.fingerprint_text), raw.info.begin)
        records[raw.info.exposure_id], uris[raw.info.exposure_id] = update.record, raw.uri

    restarted = SequenceNumberAssigner(camera, lambda _day_obs: records)
    assert [restarted.resolve_uri(str(path)) for path in reversed(paths)] == list(uris.values())[::-1]
    listed = RawListing(str(paths[0].parent), camera, lambda _day_obs: records).night(20261120)
    assert {exposure_id: raws.raws[0] for exposure_id, raws in listed.items()} == uris


def test_another_file_with_the_same_counter_and_start_is_not_merged_silently(paths, monkeypatch):
    camera = define_camera(paths, "", "")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(paths[0].parents[1]))
    second_ccd = write(paths[0].with_name("second_ccd.fits"), make_pixels(9), EXPNUM=1)

    kept_raws, arrivals = KeptRaws(), []
    for path in (paths[0], second_ccd):
        file = inspect_raw_file(path, camera)
        version = make_raw_version(str(path), file.stat_signature, file.fingerprint_text)
        arrivals += kept_raws.admit(make_arrival(file.header, version))

    assert "those of different CCDs" in arrivals[-1].reason
