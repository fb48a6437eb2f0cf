"""What a small telescope's headers leave out or get wrong is taken from the names, the pixels and the other raws."""

import numpy as np
import pytest

from rapid.cli.camera.new import infer_camera
from rapid.definitions.camera.headers import FilterKey
from rapid.definitions.exposure.reader import read_info
from tests.support.fork_server import run_rapid
from tests.support.garden_camera import SHAPE, draw_stars

VIGNETTED_SKY = 2000 * (1 - 0.3 * np.linspace(-1, 1, SHAPE[1]) ** 2)


def read(path, definition=None):
    definition = definition or infer_camera([path], path.parent).camera
    return read_info(path.read_bytes(), uri=str(path), camera=definition)[0]


def draw_hits():
    electrons, rng = np.full(SHAPE, 3.0), np.random.default_rng(1)
    electrons[rng.integers(0, SHAPE[0], 2000), rng.integers(0, SHAPE[1], 2000)] = 5000.0
    for row in range(20, 480, 20):
        electrons[row : row + 2, row : row + 15] = 2000.0
    return electrons


@pytest.mark.parametrize(
    ("name", "target", "exposure_s", "electrons", "image_type"),
    [
        ("Light_Dark_60s_0001", "M67", 60.0, draw_hits(), "dark"),
        ("darks/0001", None, 60.0, 3.0, "dark"),
        ("0001", "Dark", 60.0, 3.0, "dark"),
        ("Bias_0001", "M67", 0.001, 0.0, "bias"),
        ("Dark_0001", "Dark", 60.0, draw_stars(n=3) + 30, "science"),
        ("Dark_0001", "Dark", 60.0, VIGNETTED_SKY, "science"),
        ("Dark_Shark_0001", "Dark Shark", 60.0, 3.0, "science"),
        ("Tobias_0001", "M67", 0.001, 0.0, "science"),
    ],
    ids=["file", "folder", "target", "bias", "stars", "cloud", "nebula", "observer"],
)
def test_a_light_is_a_dark_or_bias_only_by_name_and_pixels(camera, name, target, exposure_s, electrons, image_type):
    info = read(camera.take(name, 0, electrons, OBJECT=target, EXPTIME=exposure_s))
    assert (info.image_type, info.can_see_sky) == (image_type, image_type == "science")


def test_a_site_can_take_the_filter_from_a_folder(camera):
    plain, named = camera.take("Duo/lights/1", 0, 300.0), camera.take("Duo/lights/2", 2, 300.0, FILTER="Ha")
    definition = infer_camera([plain], camera.folder).camera
    key = FilterKey(keys=("FILTER",), file_name="/{filter}/lights/")
    definition = definition.model_copy(
        update={"headers": definition.headers.model_copy(update={"physical_filter": key})}
    )
    assert [read(path, definition).physical_filter for path in (plain, named)] == ["Duo", "Ha"]


def test_iso_and_the_further_keys_of_the_temperature_are_read(camera):
    paths = [
        camera.take(key, 0, 300.0, **{"ISO": iso, key: -7.0}) for key, iso in (("DET-TEMP", 400), ("TEMPERAT", 1600))
    ]
    definition = infer_camera(paths[:1], camera.folder).camera
    first, second = (read(path, definition) for path in paths)
    assert (first.sensor_temperature_c, second.sensor_temperature_c) == (-7.0, -7.0)
    assert first.readout_mode != second.readout_mode


@pytest.mark.parametrize(
    ("cards", "ra_deg"), [({}, 132.43), ({"EQUINOX": 2000.0}, 132.8), ({"CREATOR": "NINA"}, 132.8)]
)
def test_the_coordinates_of_zwo_are_of_date_unless_a_key_says_otherwise(camera, cards, ra_deg):
    path = camera.take("light", 0, 300.0, **{"CREATOR": "ZWO ASIAIR Plus"} | cards)
    assert read(path).ra_deg == pytest.approx(ra_deg, abs=0.01)


@pytest.mark.parametrize(
    "local_times", [("2026-11-21T21:00:00", "2026-11-22T03:00:00"), (None, None)], ids=["zone", "gap"]
)
def test_a_night_in_australia_is_one_night_without_a_site(camera, local_times):
    minutes = (12 * 60, 18 * 60)  # 10:00 and 16:00 UTC
    paths = [camera.take(f"{n}", minutes[n], 300.0, **{"DATE-LOC": local_times[n]}) for n in range(2)]
    definition = infer_camera(paths, camera.folder).camera
    assert [read(path, definition).day_obs for path in paths] == [20261121] * 2


@pytest.mark.parametrize(("minutes_after_noon_utc", "day_obs"), [(-45, 20261120), (-15, 20261120), (15, 20261121)])
def test_a_first_frame_near_noon_utc_keeps_the_default_date_for_its_whole_night(
    camera, minutes_after_noon_utc, day_obs
):
    start = 14 * 60 + minutes_after_noon_utc
    first, later = camera.take("first", start, 300.0), camera.take("later", start + 180, 300.0)
    definition = infer_camera([first], camera.folder).camera
    assert [read(path, definition).day_obs for path in (first, later)] == [day_obs] * 2


@pytest.mark.slow("starts the command")
def test_an_unnamed_filter_has_its_own_stack_and_a_snapshot_has_none(camera):
    for n in range(3):
        camera.take(f"first_{n}", 20 * n, draw_stars() + 2000)
        camera.take(f"second_{n}", 3 * 1440 + 20 * n, (draw_stars() + 2000) / 8)
    camera.take("snapshot", -5, (draw_stars() + 2000) / 6, "SNAPSHOT", EXPTIME=10.0)

    judged = run_rapid("judge", "raws", "--link", "stack", "--by-target", cwd=camera.folder)
    assert judged.returncode == 0, judged.stderr
    links = (camera.folder / "stack").rglob("*.fits")
    assert {(link.parent.parent.name, link.stem.split("_")[0]) for link in links} == {
        ("no_filter", "first"),
        ("no_filter_2", "second"),
    }
