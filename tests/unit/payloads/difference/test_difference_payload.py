"""Tests of template subtraction: transients are detected, and nothing else is."""

import io

import numpy as np
import pytest
from astropy.io import fits

from payloads.difference.payload import DIFFERENCE_METRICS, DifferenceConfig, SubtractTemplate
from rapid.errors import PayloadError
from tests.support.difference.difference_payload import (
    FLUX_E,
    TEMPLATE_INPUTS,
    make_transients,
    transient_pixels,
)
from tests.support.difference.sky_scene import (
    CENTRE,
    SIZE,
    Exposure,
    build,
    make_boresight,
    make_stars,
    simulate_frame,
    subtract_from,
    to_pixels,
)

pytestmark = [pytest.mark.slow("builds templates, and subtracts them from simulated images"), pytest.mark.timeout(900)]
"""Compiling the kernels takes a minute of CPU time, and longer on a busy machine."""

INPUT_TRANSIENT = (CENTRE[0] - 0.005, CENTRE[1] + 0.004, 20_000.0)
"""A transient in one of the templates' input exposures."""


@pytest.fixture(scope="module")
def sky():
    return make_stars(seed=4)


@pytest.fixture(scope="module")
def templates(sky, tmp_path_factory):
    """A folder of templates built from four exposures, one of which has a transient."""
    folder = tmp_path_factory.mktemp("templates") / "store"
    exposures = [*TEMPLATE_INPUTS[:3], Exposure(**{**vars(TEMPLATE_INPUTS[3]), "new": [INPUT_TRANSIENT]})]
    reports = build(folder, [simulate_frame(sky, exposure) for exposure in exposures])
    assert [report.reason for report in reports] == ["", ""]
    return folder


@pytest.mark.parametrize(
    "conditions",
    [
        {},
        {"seeing_arcsec": 0.6, "transparency": 1.1},
        {"seeing_arcsec": 1.3, "transparency": 0.7},
        {"angle_deg": 190.0, "dither_arcsec": (6.0, -9.0)},
        {"angle_deg": 100.0, "e1": -0.05, "e2": 0.06},
    ],
    ids=["as the templates", "better seeing", "worse seeing and cloud", "upside down", "other shape"],
)
def test_a_transient_is_detected_with_its_position_and_flux(sky, templates, conditions) -> None:
    exposure = Exposure(50, new=make_transients(), **conditions)
    frame = subtract_from(templates, simulate_frame(sky, exposure))
    metrics, table = frame.metrics, frame.tables["difference_sources"]
    assert set(DIFFERENCE_METRICS) <= set(metrics)
    assert metrics["difference_note"] is None
    assert metrics["difference_noise_ratio"] == pytest.approx(1.0, abs=0.05)
    x, y, flux, error = (np.array(table[name]) for name in ("x", "y", "flux_e", "flux_error_e"))
    true_x, true_y = transient_pixels(exposure)
    distance = np.hypot(true_x[:, None] - x, true_y[:, None] - y)
    nearest, detected = distance.argmin(axis=1), distance.min(axis=1) < 3.0
    assert np.count_nonzero(detected) >= 22  # of 25; some lie on bright stars, or on what is masked
    assert np.median(distance.min(axis=1)) < 0.5
    assert np.quantile(distance.min(axis=1)[detected], 0.9) < 1.0
    assert np.median(flux[nearest[detected]]) == pytest.approx(FLUX_E, rel=0.06)
    pulls = (flux[nearest[detected]] - FLUX_E) / error[nearest[detected]]
    assert np.median(np.abs(pulls)) < 1.3
    assert len(x) - len(set(nearest[detected].tolist())) <= 2
    assert all(np.array(table["is_positive"])[nearest[detected]])


def test_an_unchanged_sky_gives_no_sources(sky, templates) -> None:
    n_sources = 0
    for number, seeing in ((60, 0.8), (61, 0.65), (62, 1.2)):
        frame = subtract_from(templates, simulate_frame(sky, Exposure(number, seeing_arcsec=seeing)))
        n_sources += frame.metrics["n_difference_sources"]
        assert frame.metrics["difference_star_residual"] < 0.06
        assert frame.metrics["difference_usable_fraction"] > 0.7
    assert n_sources <= 2


def test_a_transient_in_one_input_is_not_in_the_template(sky, templates) -> None:
    frame = subtract_from(templates, simulate_frame(sky, Exposure(63)))
    table = frame.tables["difference_sources"]
    x, y = to_pixels(make_boresight(Exposure(63)), np.array(INPUT_TRANSIENT[:1]), np.array(INPUT_TRANSIENT[1:2]))
    assert not any(np.hypot(a - x[0], b - y[0]) < 10 for a, b in zip(table["x"], table["y"], strict=True))


def test_a_vanished_source_has_a_negative_flux(sky, templates) -> None:
    x, y = to_pixels(make_boresight(Exposure(64)), sky.ra_deg, sky.dec_deg)
    inside = (np.abs(x - SIZE[1] / 2) < 350) & (np.abs(y - SIZE[0] / 2) < 400)
    alone = np.sort(np.hypot(x[:, None] - x, y[:, None] - y), axis=1)[:, 1] > 30
    gone = int(np.flatnonzero(inside & alone & (sky.mag < 21.0) & (sky.mag > 20.0))[0])
    position = (float(x[gone]), float(y[gone]))
    remaining = type(sky)(*(np.delete(column, gone) for column in (sky.ra_deg, sky.dec_deg, sky.mag)))
    frame = subtract_from(templates, simulate_frame(remaining, Exposure(64)))
    table = frame.tables["difference_sources"]
    rows = [
        i
        for i, (x, y) in enumerate(zip(table["x"], table["y"], strict=True))
        if np.hypot(x - position[0], y - position[1]) < 1.5
    ]
    assert len(rows) == 1
    assert table["flux_e"][rows[0]] == pytest.approx(-30.0 * 10 ** (0.4 * (28.0 - sky.mag[gone])), rel=0.1)
    assert not table["is_positive"][rows[0]]
    assert frame.metrics["n_difference_negative"] >= 1


def test_a_pointing_offset_is_corrected_by_the_stars(sky, templates) -> None:
    exposure = Exposure(65, header_error_arcsec=(14.0, -9.0), new=[(CENTRE[0] + 0.004, CENTRE[1] + 0.006, 15_000.0)])
    frame = subtract_from(templates, simulate_frame(sky, exposure))
    table = frame.tables["difference_sources"]
    assert frame.metrics["difference_offset_arcsec"] == pytest.approx(np.hypot(14.0, 9.0), abs=0.3)
    assert frame.metrics["n_difference_sources"] == 1
    assert table["ra_deg"][0] == pytest.approx(exposure.new[0][0], abs=5e-5)
    assert table["dec_deg"][0] == pytest.approx(exposure.new[0][1], abs=5e-5)


def test_the_binned_difference_is_stored_and_shows_the_transient(sky, templates) -> None:
    exposure = Exposure(66, new=[(CENTRE[0] + 0.004, CENTRE[1] + 0.006, 40_000.0)])
    frame = subtract_from(templates, simulate_frame(sky, exposure))
    product = frame.files["difference"]
    with fits.open(io.BytesIO(product.data)) as hdus:
        image, header = hdus[0].data, hdus[0].header
    assert image.shape == (SIZE[0] // 8, SIZE[1] // 8)
    assert header["EXPID"] == 2026112000066
    y, x = np.unravel_index(int(np.argmax(image)), image.shape)
    true_x, true_y = transient_pixels(exposure)
    assert np.hypot(8 * x + 3.5 - true_x[0], 8 * y + 3.5 - true_y[0]) < 8
    assert 64 * image[y - 3 : y + 4, x - 3 : x + 4].sum() == pytest.approx(40_000.0, rel=0.1)


def test_saturated_stars_and_bad_columns_are_not_detected_as_sources(templates, tmp_path) -> None:
    bright = make_stars(n=200, bright=12.5, faint=22.0, seed=9)
    build(tmp_path / "store", [simulate_frame(bright, exposure) for exposure in TEMPLATE_INPUTS])
    frame = subtract_from(tmp_path / "store", simulate_frame(bright, Exposure(67)))
    assert frame.metrics["n_saturated_px"] > 10
    assert frame.metrics["difference_note"] is None
    assert frame.metrics["n_difference_sources"] <= 2
    assert 0.5 < frame.metrics["difference_usable_fraction"] < 0.97


@pytest.mark.parametrize(
    ("conditions", "config", "note"),
    [
        ({"band": "g"}, {}, "no template of band g here"),
        ({"header_error_arcsec": (7200.0, 0.0)}, {}, "no template of band r here"),
        ({}, {"min_stars": 200}, "too few stars"),
        ({}, {"templates": "away"}, "templates.yaml cannot be read"),
    ],
    ids=["another band", "another field", "few stars", "no folder"],
)
def test_a_missing_template_is_noted_and_is_not_a_failure(sky, templates, tmp_path, conditions, config, note) -> None:
    if "templates" in config:
        config = {"templates": tmp_path / config["templates"]}
    frame = simulate_frame(sky, Exposure(70, **conditions))
    SubtractTemplate(DifferenceConfig(**{"templates": templates, **config})).run(frame)
    assert note in frame.metrics["difference_note"]
    assert set(DIFFERENCE_METRICS) <= set(frame.metrics)
    assert "difference_sources" not in frame.tables
    if note.startswith("no template"):
        assert frame.metrics["template_fraction"] == 0.0


def test_without_a_folder_the_note_explains_how_to_set_one(sky, monkeypatch) -> None:
    monkeypatch.delenv("RAPID_TEMPLATES", raising=False)
    frame = simulate_frame(sky, Exposure(71))
    SubtractTemplate(DifferenceConfig()).run(frame)
    assert "RAPID_TEMPLATES" in frame.metrics["difference_note"]


def test_the_environment_may_name_the_folder(sky, templates, monkeypatch) -> None:
    monkeypatch.setenv("RAPID_TEMPLATES", str(templates))
    frame = simulate_frame(sky, Exposure(72))
    SubtractTemplate(DifferenceConfig()).run(frame)
    assert frame.metrics["template_fraction"] > 0.8


def test_an_image_that_is_not_calibrated_is_refused(sky) -> None:
    frame = simulate_frame(sky, Exposure(73), quality=False)
    with pytest.raises(PayloadError, match="after quality"):
        SubtractTemplate(DifferenceConfig()).run(frame)
    frame.unit = "ADU"
    with pytest.raises(PayloadError, match="electron"):
        SubtractTemplate(DifferenceConfig()).run(frame)
    frame.variance = None
    with pytest.raises(PayloadError, match="after isr"):
        SubtractTemplate(DifferenceConfig()).run(frame)
