"""A survey never returns to a field, and its telescope reports the state of its dome, its optics and its axes."""

import math

import numpy as np
import pytest

from payloads.verdict.contributions import AuxiliaryMeasurements
from payloads.verdict.features.blur_budget import split_elongation
from payloads.verdict.features.groups.telescope import TelescopeState
from payloads.verdict.features.inputs import PlainDetector
from payloads.verdict.features.models import Features
from payloads.verdict.features.rotation import measure_arcs
from rapid.definitions.camera.store import load_camera
from tests.support.features import judge_last, make_features, reported

CAMERA = load_camera("LSSTCam")
DARK_E = 1000.0
DOUBLES = {"double_fraction": 0.9, "double_distance_arcsec": 3.0}


def make_visit(index, *, night=0, fwhm=1.0, light=1.0, sky=1.4, moon=1.0, telescope=None, **groups):
    """Return a visit to a new field. ``sky`` is relative to the packaged dark sky."""
    setup = {"camera": "LSSTCam", "ra_deg": 4.0 * index, "target": None, "has_hexapod": True, "exposure_time_s": 30.0}
    features = make_features(
        index,
        night=night,
        fwhm=fwhm,
        system=0,
        dimming=light and -2.5 * math.log10(light),
        sky=sky * DARK_E,
        setup=setup,
        background={"dark_level_e": DARK_E, "moon_ratio": moon, "sun_altitude_deg": -40.0},
        **groups,
    )
    return features.model_copy(update={"telescope": telescope and TelescopeState(**telescope)})


def judge_after_ordinary_visits(*, usual=None, **fields):
    return judge_last([*(make_visit(index, **usual or {}) for index in range(6)), make_visit(6, **fields)])


@pytest.mark.parametrize("moon", [1.0, 4.0])
@pytest.mark.parametrize("light", [0.6, 0.3])
def test_the_neighbouring_visits_tell_an_obstruction_from_cloud(light, moon):
    usual = {"sky": 1.4 * moon, "moon": moon}
    blocked = judge_after_ordinary_visits(usual=usual, light=light, sky=1.4 * moon * light, moon=moon)
    cloudy = judge_after_ordinary_visits(usual=usual, light=light, sky=1.3 * moon, moon=moon)
    assert (reported(blocked), reported(cloudy)) == (["light_missing"], ["clouds"])


def test_cloud_far_from_the_moon_is_no_obstruction():
    assert reported(judge_after_ordinary_visits(usual={"sky": 5.6, "moon": 4.0}, light=0.5, sky=2.8, moon=2.0)) == [
        "clouds"
    ]


@pytest.mark.parametrize(
    ("light", "grade", "variants"), [(0.5, "bad", ["vignetted"]), (None, "good", ["reported"]), (1.0, "good", [])]
)
def test_the_dome_is_blamed_if_the_header_says_so_unless_the_stars_contradict_it(light, grade, variants):
    verdict = judge_after_ordinary_visits(
        light=light, telescope={"vignetting": "partial", "is_vignetted_throughout": True}
    )
    assert (verdict.judgement, [cause.variant for cause in verdict.causes_to_correct]) == (grade, variants)


@pytest.mark.parametrize(
    ("telescope", "fields", "kind"),
    [
        ({"camera_hexapod_travel_arcsec": 3.0}, {"sources": DOUBLES}, "hexapod"),
        ({"hexapod_focus_travel_um": 200.0}, {"fwhm": 1.9}, "hexapod"),
        ({"rotator_rms_arcsec": 0.9}, {"fwhm": 1.8}, "rotator"),
        (
            {"active_optics": "open"},
            {"fwhm": 2.4, "sources": {"ring_fraction": 1.0, "ring_diameter_arcsec": 3.0}},
            "active_optics",
        ),
    ],
)
def test_the_telemetry_names_the_subsystem_and_leaves_the_grade(telescope, fields, kind):
    verdict = judge_after_ordinary_visits(telescope=telescope, **fields)
    assert reported(verdict) == [kind]
    assert verdict.judgement == judge_after_ordinary_visits(**fields).judgement == "bad"
    assert not judge_after_ordinary_visits(telescope=telescope).reason


def test_the_routine_motion_of_a_hexapod_is_not_blamed_for_poor_seeing():
    routine = {"camera_hexapod_travel_arcsec": 0.2, "hexapod_focus_travel_um": 8.0, "active_optics": "open"}
    assert reported(judge_after_ordinary_visits(fwhm=1.9, telescope=routine)) == ["blur"]


@pytest.mark.parametrize(("light", "grade"), [(0.6, "bad"), (1.0, "good")])
def test_a_mount_that_leaves_its_track_is_neither_wind_nor_cloud(light, grade):
    budget = split_elongation(1.0, None, AuxiliaryMeasurements(mount_fwhm_arcsec=30.0))
    verdict = judge_after_ordinary_visits(light=light, psf={"budget": budget})
    assert (verdict.judgement, reported(verdict)) == (grade, ["tracking"])


def test_one_ccd_that_takes_a_small_donut_for_a_tail_does_not_blame_the_mount():
    sources = {
        "ring_fraction": 1.0,
        "ring_diameter_arcsec": 5.0,
        "displaced_fraction": 0.22,
        "displaced_distance_arcsec": 12.0,
    }
    assert reported(judge_after_ordinary_visits(fwhm=4.0, sources=sources)) == ["focus"]


def test_without_telemetry_a_jump_may_be_the_hexapods():
    assert "hexapod" in judge_after_ordinary_visits(sources=DOUBLES).advice


def make_rows(extra_moments):
    """Return the shapes of round stars with further moments along and across the circle, from the radius [arcsec]."""
    rows, rng = [], np.random.default_rng(3)
    for detector in (CAMERA.by_id[number] for number in sorted(CAMERA.science_ids)[::4]):
        position = complex(detector.x_mm, detector.y_mm) * CAMERA.plate_scale_arcsec_per_mm
        along, across = 0.18 + np.array(extra_moments(abs(position)))
        shape = -(along - across) / (along + across) * np.exp(2j * np.angle(position)) + complex(
            *rng.normal(0, 0.05, 2)
        )
        fwhm = 2.355 * (along * across) ** 0.25
        rows.append(
            PlainDetector(detector.id, {"psf_fwhm_arcsec": fwhm, "psf_e1": shape.real, "psf_e2": shape.imag}, {}, {})
        )
    return rows


@pytest.mark.parametrize("angle_deg", [0.02, 0.05])
def test_arcs_give_the_angle_by_which_the_field_has_turned(angle_deg):
    arcs = measure_arcs(make_rows(lambda radius: ((math.radians(angle_deg) * radius) ** 2 / 12, 0.0)), CAMERA)
    assert arcs.angle_deg == pytest.approx(angle_deg, rel=0.15)


@pytest.mark.parametrize(
    "extra_moments",
    [lambda _: (0.0, 0.0), lambda r: (0.0, (r / 6000) ** 2), lambda r: (2 * (r / 6000) ** 2, (r / 6000) ** 2)],
    ids=["round", "radial", "blurred edge"],
)
def test_other_patterns_are_no_arcs(extra_moments):
    assert measure_arcs(make_rows(extra_moments), CAMERA) is None


def make_nights(n_nights, **fields) -> list[Features]:
    return [make_visit(index, night=night, **fields) for night in range(n_nights) for index in range(4)]


@pytest.mark.parametrize(("n_nights", "grade"), [(2, "usable"), (6, "good")])
def test_the_packaged_limit_yields_to_what_is_usual_over_several_nights(n_nights, grade):
    assert judge_last(make_nights(n_nights, fwhm=1.45)).judgement == grade


@pytest.mark.parametrize(("n_nights", "ratio"), [(2, 2.0), (6, 1.0)])
def test_the_packaged_dark_sky_yields_to_that_of_several_nights(n_nights, ratio):
    checks = judge_last(make_nights(n_nights, sky=2.0)).checks
    assert next(check.value for check in checks if check.requirement == "sky") == pytest.approx(ratio, rel=0.01)
