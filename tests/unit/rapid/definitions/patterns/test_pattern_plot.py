"""Pictures and sketches of patterns."""

from io import BytesIO

import numpy as np
import pytest
from PIL import Image

from payloads.focal_plane.detectors import draw_text_map, plot_pattern, plot_sheet
from rapid.definitions.camera.store import load_camera
from rapid.definitions.patterns import parse_pattern

pytestmark = pytest.mark.slow("draws focal planes with matplotlib")

AMBER, GREEN, VIOLET, OFF = (0xF0, 0xA6, 0x3C), (0x41, 0xB8, 0x83), (0xB4, 0x7A, 0xE0), (0x1A, 0x1F, 0x29)


def measure_colour_fractions(png: bytes) -> dict[str, float]:
    """Return the share of pixels of each face colour."""
    pixels = np.asarray(Image.open(BytesIO(png)).convert("RGB"))
    return {
        name: float((pixels == colour).all(axis=2).mean())
        for name, colour in {"on": AMBER, "guider": GREEN, "wavefront": VIOLET, "off": OFF}.items()
    }


def test_the_lit_area_is_that_of_the_detectors():
    camera = load_camera("LSSTCam")
    all_on = measure_colour_fractions(plot_pattern(camera, camera.science_ids, "all", dpi=25))
    half = measure_colour_fractions(
        plot_pattern(camera, parse_pattern("ccd_checkerboard").detectors(camera), "half", dpi=25)
    )
    assert all_on["guider"] == all_on["wavefront"] == 0
    assert half["on"] / all_on["on"] == pytest.approx(96 / 189, abs=0.02)
    assert half["off"] > all_on["off"]
    corners = measure_colour_fractions(
        plot_pattern(camera, parse_pattern("guiders|wavefront").detectors(camera), "corners", dpi=25)
    )
    assert corners["guider"] > corners["wavefront"] > 0
    assert corners["on"] == 0


@pytest.mark.parametrize("camera", ["LATISS", "LSST-UCDCam", "LSSTComCam"])
def test_any_camera_is_drawn_square(camera):
    camera = load_camera(camera)
    png = plot_pattern(camera, camera.science_ids, "$x_ " * 2000, dpi=25)
    assert Image.open(BytesIO(png)).size == (275, 285)
    assert measure_colour_fractions(png)["on"] > 0.01


def test_other_formats():
    camera = load_camera("LSSTComCam")
    assert plot_pattern(camera, {4}, "one", format="svg").lstrip().startswith(b"<?xml")
    assert plot_pattern(camera, {4}, "one", format="pdf").startswith(b"%PDF")


def test_the_sheet_shows_every_pattern_and_phase():
    camera = load_camera("LSSTComCam")
    width, height = Image.open(BytesIO(plot_sheet(camera, dpi=30))).size
    # 23 panels: what this camera has but raft, slot and vendor, four of them in two phases.
    assert (width, height) == (6 * 81, 4 * 93)
    single = load_camera("LATISS")
    assert plot_sheet(single, dpi=20)[:4] == b"\x89PNG"


def test_a_sketch_has_a_letter_for_each_science_detector():
    camera = load_camera("LSSTCam")
    chosen = parse_pattern("R22_S20 | R01_S00").detectors(camera)
    text = draw_text_map(camera, chosen)
    assert text.count("#") == 2
    assert text.count(".") == 187
    lines = text.splitlines()
    assert len(lines) == 15 + 4
    assert lines[-1] == "       # . .  . . .  . . ."
    assert lines[8] == ". . .  . . .  # . .  . . .  . . ."
    assert draw_text_map(load_camera("LATISS"), {0}) == "#"
