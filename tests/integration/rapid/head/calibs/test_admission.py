"""A new master is used only if the images gain from it, with a small telescope as with Rubin's cameras."""

import numpy as np
import pytest

from rapid.coordination.requests.calibs import certify_calibs, reject_calibs
from rapid.coordination.requests.verify import make_calib_answer
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.calibs.chooser import CalibChooser
from tests.support.head.lab import DETECTOR
from tests.support.head.weeks import (
    CAMERAS,
    KINDS,
    TIME_S,
    ChangingCamera,
    play_days,
    play_portable_nights,
)


@pytest.fixture
def camera(make) -> ChangingCamera:
    """A camera with overscans and a master of each kind."""
    camera = ChangingCamera(make(definition=CAMERAS["scripted"]))
    camera.first = {kind: camera.build(kind, n=4).calib_id for kind in KINDS}
    return camera


def read_status(camera, record) -> str:
    return camera.lab.results.calib("LabCam", record.calib_id).status


def find_calibs(camera, sky_e: float = 1000.0) -> dict[str, str]:
    return camera.observe(sky_e)[0].provenance.calibs


@pytest.mark.slow("plays two weeks")
@pytest.mark.parametrize(("name", "seed"), [("small telescope", 101), ("LSSTCam", 102)])
def test_each_exposure_is_within_a_tenth_of_the_error_with_the_best_calibs(make, name, seed):
    outcomes = play_days(ChangingCamera(make(definition=CAMERAS[name], seed=seed)), 14)
    assert [(ratio, events) for ratio, events in outcomes if ratio > 1.1] == []
    story = " ".join(events for _, events in outcomes)
    assert all(word in story for word in ("changes", "spare", "unconfirmed", "odd"))


@pytest.mark.slow("plays two weeks")
@pytest.mark.parametrize(("seed", "is_cooled"), [(201, True), (202, False)])
def test_so_is_each_exposure_of_a_portable_camera(make, seed, is_cooled):
    camera = ChangingCamera(make(definition=CAMERAS["small telescope"], seed=seed))
    outcomes = play_portable_nights(camera, 14, is_cooled=is_cooled)
    assert [(ratio, events) for ratio, events in outcomes if ratio > 1.1] == []
    assert any("dewed" in events for _, events in outcomes)


def test_a_sky_that_cannot_tell_gets_its_own_nights_flat_but_no_later_one(camera):
    camera.lab.day = 5
    before, _ = camera.observe(2.0)
    camera.lab.day = 8
    camera.mount_anew()
    after, _ = camera.observe(2.0)
    at_dawn = camera.build("flat")
    flats = [camera.lab.process(result.exposure).provenance.calibs["flat"] for result in (before, after)]
    assert flats == [camera.first["flat"], at_dawn.calib_id]


def test_a_gradient_that_resembles_a_spoiled_flat_misleads_no_other_exposure(camera):
    lab, tilt = camera.lab, 1 - 0.12 * camera.x
    tilted = lab.build_calib("flat", [lab.take("flat", time_s=2.0, image=25_000 * tilt) for _ in range(4)])
    moonlit = lab.process(lab.take("science", time_s=TIME_S, image=3000 * tilt))
    assert moonlit.provenance.calibs["flat"] == tilted.calib_id
    assert find_calibs(camera) == camera.first


def test_among_equals_the_newer_wins_and_a_short_series_is_a_spare(camera):
    newer = {kind: camera.build(kind, n=4) for kind in KINDS}
    assert [camera.build(kind, "short").status for kind in KINDS] == 3 * ["spare"]
    assert find_calibs(camera) == {kind: record.calib_id for kind, record in newer.items()}
    assert camera.first["flat"] in newer["flat"].admission.comparison


def test_a_spare_serves_once_its_rival_is_rejected(camera):
    spare = camera.build("bias", "short")
    reject_calibs(camera.lab.results, "LabCam", [camera.first["bias"]], author="pat", reason="a test")
    assert find_calibs(camera)["bias"] == spare.calib_id


@pytest.mark.parametrize("kind", KINDS)
def test_the_sky_rejects_a_spoiled_series_and_confirms_a_change(camera, kind):
    spoiled = camera.build(kind, "spoiled", n=4)
    answer = make_calib_answer(kind, inputs=(), built=[camera.lab.results_of_build[kind]], not_built={})
    assert (spoiled.status, answer.passed) == ("unconfirmed", False)
    assert find_calibs(camera, 200.0) == camera.first

    camera.change(kind)
    changed = camera.build(kind, n=4)
    camera.observe(200.0)  # Its galaxy may hide the change.
    assert find_calibs(camera, 200.0)[kind] == changed.calib_id
    assert read_status(camera, changed) == changed.status, "the answer holds for one exposure only"


def find_late_biases(camera, result) -> list[str]:
    metadata = StoredMetadata({"image_type": "science", "begin": result.begin})
    candidates = CalibChooser(camera.lab.results).find_newer_candidates(result, metadata, "bias")
    return [record.calib_id for record in candidates]


@pytest.mark.parametrize("is_new_one_right", [True, False])
def test_a_sky_that_has_refused_its_bias_tries_a_late_unconfirmed_one_once(make, is_new_one_right):
    camera = ChangingCamera(make(definition=CAMERAS["scripted"]))
    truth = camera.lab.truth
    first, second, third = (
        truth.bias + height_e * np.sin(n * camera.x) * np.sin(n * camera.y)
        for height_e, n in ((30, 12), (18, 19), (30, 26))
    )
    truth.bias = first
    old = camera.build("bias", n=4)
    truth.bias = second
    refused, _ = camera.observe(100.0)
    assert (refused.provenance.calibs, find_late_biases(camera, refused)) == ({}, [])

    truth.bias = second if is_new_one_right else third
    new = camera.build("bias", n=4)
    assert new.status == "unconfirmed"
    assert find_late_biases(camera, refused) == [old.calib_id, new.calib_id]

    repeated = camera.lab.process(refused.exposure)
    assert repeated.provenance.calibs == ({"bias": new.calib_id} if is_new_one_right else {})
    assert find_late_biases(camera, repeated) == []


def test_only_a_second_series_confirms_even_light_in_the_darks(camera):
    lab = camera.lab
    leaky = [lab.take("dark", time_s=TIME_S, level_e=36.0) for _ in range(8)]
    first = lab.build_calib("dark", leaky)
    assert "light leak" in first.state_reason
    assert lab.build_calib("dark", leaky[1:]).status == "unconfirmed", "the same exposures confirm nothing"
    assert find_calibs(camera) == camera.first

    second = lab.build_calib("dark", [lab.take("dark", time_s=TIME_S, level_e=36.0) for _ in range(8)])
    assert find_calibs(camera)["dark"] == second.calib_id
    assert camera.build("dark", n=4).status == "certified", "darker darks cannot be from a leak"


def test_the_sky_overrules_two_shaded_series(camera):
    lab = camera.lab
    shaded = [
        lab.build_calib("flat", [lab.take("flat", time_s=2.0, image=25_000 * (1 - 0.2 * camera.x)) for _ in range(3)])
        for _ in range(2)
    ]
    assert [record.status for record in shaded] == ["unconfirmed", "provisional"]
    assert [find_calibs(camera), find_calibs(camera)] == 2 * [camera.first]

    lab.build("flat", [lab.take("flat", time_s=2.0, image=25_000 * (1 - 0.3 * camera.y)) for _ in range(3)])
    assert find_calibs(camera) == camera.first


def test_a_person_has_the_last_word_and_is_told_of_the_harm(camera):
    results = camera.lab.results
    camera.change("flat")
    dusty = camera.build("flat")
    reject_calibs(results, "LabCam", [dusty.calib_id], author="pat", reason="dew")
    assert find_calibs(camera) == camera.first

    flats = [camera.lab.take("flat", time_s=2.0, image=25_000 * (1 - 0.5 * camera.x)) for _ in range(3)]
    shaded = camera.lab.build_calib("flat", flats)
    certify_calibs(results, "LabCam", [shaded.calib_id], author="pat")
    result, _ = camera.observe()
    assert (result.provenance.calibs["flat"], read_status(camera, shaded)) == (shaded.calib_id, "certified")
    assert result.metrics["calib_problem"].startswith("The master flat adds structure")


def test_a_dark_without_dark_current_is_left_out_where_its_noise_matters(make):
    camera = ChangingCamera(make(definition=CAMERAS["scripted"]))
    camera.lab.truth.dark_rate = 0.0
    camera.build("bias")
    camera.lab.build("dark", [camera.lab.take("dark", time_s=TIME_S / 3) for _ in range(5)])
    faint, _ = camera.observe(200.0)
    assert set(faint.provenance.calibs) == {"bias"}
    assert "adds more noise than it removes" in faint.metrics["calibs_refused"]
    assert "calib_problem" not in faint.metrics
    assert set(find_calibs(camera, 10_000.0)) == {"bias", "dark"}


def test_a_faint_sky_keeps_the_bias_whose_noise_the_dark_cancels(camera):
    newer = camera.build("bias", n=4)
    assert find_calibs(camera, 10.0) == camera.first
    assert find_calibs(camera)["bias"] == newer.calib_id


@pytest.mark.parametrize("is_request_first", [False, True])
def test_a_requested_master_takes_the_place_of_the_automatic_one(camera, is_request_first):
    biases = camera.take_series("bias", n=6)
    builds = [(biases, "prompt"), (biases[1:-1], "request-1")][:: -1 if is_request_first else 1]
    records = {run: camera.lab.build_calib("bias", inputs, run) for inputs, run in builds}
    assert find_calibs(camera)["bias"] == records["request-1"].calib_id


@pytest.mark.parametrize(
    ("kind", "odd"),
    [
        ("bias", {"offset_e": 20.0}),
        ("dark", {"time_s": 1.0}),
        ("flat", {"time_s": 2.0, "offset_e": -5.0}),
        ("flat", {"time_s": 2.0, "level_e": 400_000.0}),
    ],
    ids=["glowing bias", "short dark", "unlit flat", "saturated flat"],
)
def test_an_odd_frame_is_left_out_even_if_it_is_the_newest(camera, kind, odd):
    sound = camera.take_series(kind, n=4)
    record = camera.lab.build_calib(kind, [*sound, camera.lab.take(kind, **odd)])
    assert (record.inputs, record.status) == (sound, "certified"), record.state_reason


def test_the_defects_of_short_darks_do_not_replace_those_in_use(camera):
    def build_defects(how):
        inputs = camera.build("dark", how, n=4).inputs + camera.build("flat", n=4).inputs
        return camera.lab.build_calib("defects", inputs)

    sound = build_defects("sound")
    assert build_defects("short").status == "spare"
    assert find_calibs(camera)["defects"] == sound.calib_id


@pytest.mark.parametrize("is_imported", [False, True])
def test_new_gains_do_not_spoil_an_earlier_flat(camera, is_imported):
    lab, store = camera.lab, camera.lab.worker.calibs
    flat = lab.results.calib("LabCam", camera.first["flat"])
    here = {"camera": "LabCam", "detector": DETECTOR, "valid_from": flat.valid_from}
    if is_imported:
        store.certify(
            kind="flat", physical_filter="r_57", image=0.7 * store.load(flat).image, butler_dataset="1", **here
        )
    gains = {amp.name: {"gain": amp.gain * (1 + 0.06 * (n % 2))} for n, amp in enumerate(lab.detector.amps)}
    store.certify(kind="ptc", image=np.zeros((1, 1), np.float32), table=gains, **here)

    result, scene = camera.observe(5000.0)
    ratio = camera.calibrate(result) / scene / lab.truth.bad.mean()
    levels = [np.median(ratio[amp.trimmed.slices]) for amp in lab.detector.amps]
    assert np.ptp(levels) < 0.003
    assert np.mean(levels) == pytest.approx(1 / 0.7 if is_imported else 1.03, rel=0.015)
    assert lab.process(camera.take_series("flat", n=1)[0]).metrics["verify_outcome"] == "pass"
