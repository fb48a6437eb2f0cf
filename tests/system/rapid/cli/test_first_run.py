"""What a first `rapid judge` says about a folder with the usual mistakes of a night."""

import numpy as np
import pytest
from astropy.io import fits

from tests.support.fork_server import run_rapid
from tests.support.garden_camera import SHAPE, GardenCamera, draw_stars

SKY_E = 300.0
STARS = draw_stars() + SKY_E


@pytest.fixture
def camera(tmp_path):
    return GardenCamera(tmp_path)


def judge(camera, *options):
    done = run_rapid("judge", "raws", "--no-cache", "--workers", "1", *options, cwd=camera.folder)
    assert done.returncode == 0, done.stderr
    return done


def read_rows(done):
    """Return the rest of each row of the table by the stem of its file."""
    return dict(line.split(".fits ", 1) for line in done.stdout.splitlines()[1:])


def list_links(folder):
    return sorted(sorted(path.stem for path in one.iterdir()) for one in folder.rglob("lights"))


def test_it_ends_with_what_to_keep_and_what_to_do(camera):
    trailed = draw_stars(path=[(dx, 0.0) for dx in np.linspace(-4, 4, 9)]) + SKY_E
    for minute, image in enumerate([STARS] * 3 + [trailed] * 4):
        camera.take(f"{'a_long_name_' * 12}{minute}", minute, image)

    done = judge(camera)
    keep, action = done.stderr.splitlines()[-2:]
    assert keep == "Keep: 3 of 7 exposures of the sky, which --keep lists."
    assert action.startswith("To do: Check guiding and wind")
    assert "from tracking or wind" in done.stdout.splitlines()[4]


def test_long_exposures_that_are_typed_bias_count_as_darks_and_get_one_note(camera):
    for minute in range(8):
        camera.take(f"cal_{minute}", minute, kind="BIAS", EXPTIME=0.0 if minute < 5 else 60.0 + minute // 7)
    camera.take("light", 30, STARS)

    done = judge(camera, "--link", "stack", "--by-target")
    biases = sorted(path.stem for path in camera.folder.glob("stack/*/*/biases/*"))
    assert biases == [f"cal_{minute}" for minute in range(5)]
    assert done.stderr.count("so it counts as a dark") == 1
    assert "--verbose shows 1 further note" in done.stderr


def test_the_flats_that_were_applied_are_named_only_on_request(camera):
    for minute in range(5):
        camera.take(f"bias_{minute}", minute, kind="BIAS")
        camera.take(f"flat_{minute}", 10 + minute, 20_000.0, "FLAT", EXPTIME=2.0)
    camera.take("light", 30, STARS)
    assert ["got the flat" in judge(camera, *more).stderr for more in ([], ["--verbose"])] == [False, True]


def test_a_frame_that_was_saved_twice_is_no_error(camera):
    camera.take("m67.001", 0, STARS)
    camera.take("m67.001.NoAutoDark", 0, STARS + 40.0)
    assert "saved twice" in judge(camera).stdout


def test_a_frame_without_noise_is_saturated_whatever_the_range(camera):
    camera.take("dark_sky", 9, STARS)
    daylight = camera.take("daylight", 0, IMAGETYP=None)
    with fits.open(daylight, mode="update") as hdus:
        hdus[0].data[:] = 4095

    row = read_rows(judge(camera))["daylight"]
    assert ("Overexposed" in row, "may be a dark" in row) == (True, False)


@pytest.mark.parametrize(("comment", "is_doubted"), [("arcsec/unbinned pixel", False), ("arcsec/pixel", True)])
def test_a_scale_of_unbinned_pixels_is_read_or_else_doubted(camera, comment, is_doubted):
    path = camera.take("light", 0, STARS, XPIXSZ=None, FOCALLEN=None, CCDSUM="3 3")
    fits.setval(path, "PIXSCAL1", value=0.143, comment=comment)
    assert ("only the best sites" in judge(camera).stderr) is is_doubted


def test_warm_pixels_that_share_their_charge_are_no_stars(camera):
    chip, warm = np.random.default_rng(3), np.zeros(SHAPE)
    warm[chip.integers(0, SHAPE[0], 900), chip.integers(0, SHAPE[1], 900)] = 10 ** chip.uniform(2, 4, 900)
    dark = 60 + 0.76 * warm + 0.06 * sum(np.roll(warm, shift, axis) for shift in (1, -1) for axis in (0, 1))
    for n in range(3):
        camera.take(f"closed_{n}", n, dark, OBJECT="M44", DEC=19.7)
        camera.take(f"sky_{n}", 5 + n, dark + np.roll(STARS, 9 * n, axis=1))

    rows = read_rows(judge(camera))
    assert [rows[f"sky_{n}"].split()[0] for n in range(3)] == ["Good"] * 3
    assert {rows[f"closed_{n}"].split()[0] for n in range(3)} <= {"Bad", "Cannot"}


def test_bright_rows_are_no_satellite_and_no_spectrum(camera):
    rows = np.zeros((SHAPE[0], 1))
    rows[[90, 250, 410]] = 900.0
    camera.take("clear", 0, STARS + rows)
    camera.take("overcast", 1, SKY_E + rows * np.linspace(1.0, 2.0, SHAPE[1]))
    camera.take("clear_again", 2, STARS + np.roll(rows, 20))

    table = read_rows(judge(camera))
    assert "Streak" not in table["clear"] + table["clear_again"]
    assert "No stars" in table["overcast"]


def test_speckled_frames_that_come_first_do_not_spoil_the_others(camera):
    chip = np.random.default_rng(4)
    snow = (chip.uniform(size=SHAPE) < 0.05) * chip.exponential(900, SHAPE)
    for n in range(5):
        camera.take(f"light_{n}", n, np.roll(STARS, 7 * n, axis=0) + snow * (n < 2))

    done = judge(camera)
    assert [row.split()[0] == "Good" for row in read_rows(done).values()] == [False] * 2 + [True] * 3
    assert "Thin cloud" not in done.stdout


def test_stacks_follow_the_stars_of_dithers_and_of_panels_that_take_turns(camera):
    for n in range(9):
        panel = draw_stars(seed=1 + n % 3) + SKY_E
        camera.take(f"panel{n % 3}_{n // 3}", n, np.roll(panel, 20 * (n // 3), axis=1))

    judge(camera, "--link", "stack", "--by-target")
    assert list_links(camera.folder / "stack") == [[f"panel{panel}_{n}" for n in range(3)] for panel in range(3)]
