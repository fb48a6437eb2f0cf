"""The calibrations that observers take give the true sky, and those that do not fit are left out with the reason."""

import numpy as np
import pytest
from astropy.io import fits

from tests.support.head.small_night import (
    BIAS,
    DARK_RATE,
    DAY,
    LIGHT_S,
    RESPONSE,
    SHAPE,
    SKY_E,
    SmallNight,
    X,
    Y,
    assert_calibrated,
    make_response,
)


def test_darks_and_flat_darks_need_no_biases(small_night, judge):
    small_night.darks()
    small_night.darks(-240, 300.0)
    small_night.flats()
    small_night.series("Flat Dark", -220, 2.0)
    small_night.light()
    judged = judge()
    assert (judged.exposures["light"].calibs, judged.notes) == (("dark", "flat"), [])
    assert_calibrated(judged.calibrate("light").image)


@pytest.mark.parametrize(
    ("has_other_calibs", "cards"),
    [(False, {"CALSTAT": "BD"}), (True, {"CALSTAT": "BD"}), (True, {"HISTORY": "Auto Dark Subtraction"})],
)
def test_frames_with_an_automatic_dark_get_only_their_flat(small_night, judge, has_other_calibs, cards):
    if has_other_calibs:
        small_night.biases()
        small_night.darks()
    for path in [*small_night.flats(), small_night.light()]:
        with fits.open(path, mode="update") as (hdu,):
            hdu.data = np.rint(hdu.data - BIAS - DARK_RATE * hdu.header["EXPTIME"] + 100).astype(np.uint16)
            hdu.header.update(cards, PEDESTAL=-100)
    judged = judge()
    assert (judged.exposures["light"].calibs, judged.notes) == (("flat",), [])
    assert_calibrated(judged.calibrate("light").image)


@pytest.mark.parametrize(("warmth", "series"), [(1.0, "120s"), (2.0, "240s")], ids=["still right", "outdated"])
def test_an_old_library_serves_until_the_sky_prefers_fresh_darks_of_another_length(small_night, judge, warmth, series):
    small_night.biases(-45 * DAY - 20)
    small_night.darks(-45 * DAY)
    small_night.darks(time_s=240.0, warmth=warmth)
    small_night.light(warmth=warmth)
    assert f"-dark-{series}" in judge().calibrate("light").calib_ids["dark"]


@pytest.mark.parametrize(
    ("darks", "best"),
    [
        pytest.param([(240.0, -10.0), (120.0, -6.5)], "240s_-10C", id="a longer dark beats a warm one"),
        pytest.param([(120.0, -12.2), (120.0, -6.2)], "120s_-1", id="the closer of two that are off"),
        pytest.param([(13.0, -10.0), (120.0, -9.3)], "120s", id="a short dark is too noisy"),
    ],
)
def test_the_dark_that_leaves_the_smallest_error_wins(small_night, judge, darks, best):
    small_night.biases(-3 * DAY)
    for day, (time_s, temperature_c) in enumerate(darks, -2):
        warmth = 2 ** ((temperature_c + 10) / 6)
        small_night.darks(day * DAY, time_s, warmth=warmth, **{"CCD-TEMP": temperature_c})
    small_night.light()
    assert f"-dark-{best}" in judge().calibrate("light").calib_ids["dark"]


def test_tonights_dust_outweighs_the_rotator_angle_of_an_earlier_flat(small_night, judge):
    small_night.biases(-7 * DAY - 20)
    small_night.flats(-7 * DAY, make_response(centre=(100, 90)), ROTATANG=90.0)
    small_night.flats(ROTATANG=0.0)
    small_night.light(ROTATANG=90.0, sky_e=3000.0)
    assert "20261120" in judge().calibrate("light").calib_ids["flat"]


def test_a_library_of_later_days_gives_each_exposure_its_dark(small_night, judge):
    small_night.biases(2 * DAY)
    for minute, time_s, temperature_c, warmth in ((0, 120.0, -10, 1), (20, 30.0, -10, 1), (40, 120.0, 2, 4)):
        small_night.darks(5 * DAY + minute, time_s, warmth=warmth, **{"CCD-TEMP": temperature_c})
    small_night.flats(330)
    small_night.light("long")
    small_night.light("short", 5, 30.0)
    small_night.light("warm", 10, warmth=4, **{"CCD-TEMP": 1.0})
    small_night.light("hot", 15, warmth=8, **{"CCD-TEMP": 9.0})
    small_night.light("cold", 20, warmth=0.25, **{"CCD-TEMP": -22.0})
    judged = judge()
    for name, series in (("long", "120s_-10C"), ("short", "30s_-10C"), ("warm", "120s_0C")):
        frame = judged.calibrate(name)
        assert f"-dark-{series}-" in frame.calib_ids["dark"]
        assert_calibrated(frame.image)
    assert "-dark-120s_0C-" in judged.calibrate("hot").calib_ids["dark"]
    assert judged.reasons("cold", "dark") == 3 * ["temperature"]
    (note,) = judged.notes
    assert "cold.fits and similar exposures: it was taken at a sensor temperature of" in note


@pytest.mark.parametrize("has_thermometer", [True, False], ids=["with CCD-TEMP", "without"])
@pytest.mark.parametrize("dusk_c", [18.0, 6.0], ids=["the night cools", "the night warms"])
def test_an_uncooled_camera_gets_the_better_of_the_darks_before_and_after(small_night, judge, has_thermometer, dusk_c):
    def at(celsius: float) -> dict:
        return {"warmth": 2 ** ((celsius - 6) / 6), "CCD-TEMP": celsius if has_thermometer else None}

    small_night.biases()
    small_night.darks(**at(dusk_c))
    small_night.darks(400, **at(24.0 - dusk_c))
    temperatures_c = {"first": dusk_c, "early": 12.0, "late": 11.0, "last": 24.0 - dusk_c}
    for minute, (name, celsius) in zip((-200, 0, 200, 380), temperatures_c.items(), strict=True):
        small_night.light(name, minute, **at(celsius))

    judged = judge()
    darks = {celsius: judged.calibrate(name).calib_ids["dark"] for name, celsius in temperatures_c.items()}
    assert darks[6.0] == darks[11.0] == darks[12.0] != darks[18.0]


def test_calibs_with_the_other_row_order_are_flipped(small_night, judge):
    for take in (small_night.biases, small_night.darks, small_night.flats):
        take(is_flipped=True, ROWORDER="BOTTOM-UP")
    small_night.light(ROWORDER="TOP-DOWN")
    assert_calibrated(judge().calibrate("light").image)


def test_each_rotator_angle_has_its_own_flat(small_night, judge):
    responses = {0.0: RESPONSE, 90.0: make_response((40, 200), 0.2)}
    small_night.biases()
    small_night.darks()
    for index, (angle_deg, response) in enumerate(responses.items()):
        small_night.flats(-260 + 10 * index, response, ROTATANG=angle_deg)
        small_night.light(f"light{index}", 5 * index, response=response, ROTATANG=angle_deg + 0.3)
    judged = judge()
    for index, response in enumerate(responses.values()):
        assert judged.reasons(f"light{index}", "flat") == [None, "rotator"]
        assert_calibrated(judged.calibrate(f"light{index}").image, response)


def test_the_flat_of_another_telescope_is_not_applied(small_night, judge):
    small_night.biases(FOCALLEN=400.0)
    small_night.darks(FOCALLEN=400.0)
    small_night.flats(FOCALLEN=400.0)
    small_night.light()
    judged = judge()
    assert judged.exposures["light"].calibs == ("bias", "dark")
    (note,) = judged.notes
    assert "a telescope with a focal length of 400 mm, and the exposure has a focal length of 800 mm" in note


def write_sky_flats(night: SmallNight, *, step_px: int, **keys) -> None:
    """Write twilight flats with stars, whose exposure times grow as the sky fades."""
    for n, (time_s, level) in enumerate(((2.0, 24_000), (3.0, 22_000), (4.0, 20_000), (6.0, 21_000), (9.0, 19_000))):
        positions = np.random.default_rng(3).uniform(20, 230, (12, 2)) + step_px * n
        stars = sum(1500 * time_s * np.exp(-((X - x) ** 2 + (Y - y) ** 2) / 6) for x, y in positions)
        night.write(f"sky{step_px}_{n}", -260 + step_px + n, "SKYFLAT", time_s, (level + stars) * RESPONSE, **keys)


def test_sky_flats_are_used_unless_their_stars_remain(small_night, judge):
    small_night.biases()
    small_night.darks()
    write_sky_flats(small_night, step_px=15)
    write_sky_flats(small_night, step_px=0, FILTER="R")
    small_night.light()
    small_night.light("red", 5, FILTER="R")
    judged = judge()
    assert_calibrated(judged.calibrate("light").image)
    assert judged.exposures["red"].calibs == ("bias", "dark")
    (note,) = judged.notes
    assert "stars in the master flat (test STARS, limit 5). Move the telescope" in note


def test_darks_with_light_yield_to_those_of_the_night_before(small_night, judge):
    small_night.biases()
    small_night.darks(-280 - DAY)
    small_night.darks(electrons=3 * LIGHT_S * np.exp(-X / 100))
    small_night.flats()
    small_night.light()
    judged = judge()
    assert judged.reasons("light", "dark") == [None, "state"]
    assert "Light has reached the darks" in judged.notes[0]
    assert_calibrated(judged.calibrate("light").image)


@pytest.mark.parametrize(
    ("darks", "flats", "kind", "effect"),
    [
        ({"electrons": 600.0}, {}, "dark", "makes the sky negative"),
        ({"electrons": 100 * np.exp(-X / 100)}, {}, "dark", "adds structure to the sky"),
        ({"warmth": 4.0}, {}, "dark", "adds "),
        ({"is_flipped": True}, {}, "dark", "adds "),
        ({}, {"response": make_response((300, 250), 0.4)}, "flat", "adds structure to the sky"),
    ],
    ids=["even light", "faint leak", "too warm", "upside down", "flat of another telescope"],
)
def test_a_calib_that_harms_the_image_is_refused_though_its_header_fits(small_night, judge, darks, flats, kind, effect):
    small_night.biases()
    small_night.darks(**darks)
    small_night.flats(**flats)
    small_night.light()
    judged = judge()
    frame = judged.calibrate("light")
    assert set(frame.calib_ids) == {"bias", "dark", "flat"} - {kind}
    assert judged.reasons("light", kind) == ["refused"]
    assert frame.metrics["calib_problem"].startswith(f"A master {kind} was not applied, because it {effect}")
    assert frame.metrics["calib_problem"] in judged.exposures["light"].verdict.text
    assert np.median(frame.image) == pytest.approx(SKY_E * RESPONSE.mean(), rel=0.06)


def test_a_refusal_also_holds_for_floating_point_raws_and_for_a_part_of_the_rows(small_night, judge):
    small_night.biases()
    small_night.darks(electrons=600.0)
    small_night.light()
    small_night.light("floats", 5)
    for path in small_night.folder.iterdir():
        pixels, header = fits.getdata(path, header=True)
        tall = np.tile(pixels, (5, 1))  # a short detector has no strips
        fits.writeto(path, tall + np.float32(0.25) if path.stem == "floats" else tall, header, overwrite=True)
    judged = judge()
    strips = judged.calibrate("light", row_fraction=0.4)
    assert strips.strips is not None
    assert (set(strips.calib_ids), strips.metrics["calib_problem_kind"]) == ({"bias"}, "dark")
    strips.use_all_rows()
    for frame in (strips, judged.calibrate("floats")):
        assert (len(frame.image), frame.applied.count("bias"), "dark" in frame.applied) == (5 * SHAPE[0], 1, False)
        assert "makes the sky negative" in frame.metrics["calibs_refused"]


def test_good_calibs_are_not_blamed_for_the_sky_or_the_camera(small_night, judge):
    small_night.biases(electrons=8.0)
    small_night.darks(electrons=8.0)
    small_night.flats()
    skies = {
        "moon": SKY_E * (1 + X / SHAPE[1]),
        "nebula": SKY_E + 3000 * np.exp(-((X - 250) ** 2 + (Y - 200) ** 2) / 5000),
        "saturated": 90_000.0,
        "faint": 12.0,
        "no light": 0.0,
    }
    for minute, (name, sky_e) in enumerate(skies.items()):
        small_night.light(name, 3 * minute, sky_e=sky_e)
    judged = judge()
    assert {judged.exposures[name].calibs for name in skies} == {("bias", "dark", "flat")}
    problems = {name: judged.calibrate(name).metrics.get("calib_problem") for name in skies}
    assert problems == dict.fromkeys(skies) | {"no light": "The master dark makes the sky negative (-8 e⁻)"}


def test_new_dust_is_corrected_in_the_same_night_although_the_flats_are_taken_at_dawn(small_night, judge):
    dusty = RESPONSE * (1 - 0.12 * (np.hypot(X - 100, Y - 110) < 25))
    small_night.biases()
    small_night.darks()
    small_night.flats(-260 - DAY)
    small_night.light(response=dusty)
    small_night.flats(330, dusty)
    judged = judge()
    assert_calibrated(judged.calibrate("light").image, dusty)
    verdicts = [exposure.verdict for exposure in judged.exposures.values()]
    assert [verdict.text for verdict in verdicts if verdict.judgement == "bad"] == []


def test_a_wandering_pedestal_and_a_hot_column_leave_biases_good(tmp_path, judge):
    night = SmallNight(tmp_path / "raws", overscan_px=32)
    for minute in (-300 - DAY, -300):
        for n, pedestal_e in enumerate((3.0, 3.6, 4.0, 2.6)):
            night.write(f"bias{minute}_{n}", minute + n, "BIAS", 0.0, pedestal_e + 20_000 * (X == 77))
    night.light(sky_e=SKY_E + 20_000 * (X == 77), response=1.0)
    judged = judge()
    assert judged.exposures.pop("light").calibs == ("bias",)
    assert [
        exposure.verdict.text for exposure in judged.exposures.values() if exposure.verdict.judgement != "good"
    ] == []


def test_flats_that_are_typed_as_sky_give_a_master(small_night, judge):
    small_night.biases()
    small_night.darks()
    small_night.series("Light Frame", -260, 2.0, 20_000 * RESPONSE, OBJECT="sky_flatL")
    small_night.light(OBJECT="Flat Galaxy")
    assert_calibrated(judge().calibrate("light").image)
