"""The advised move of the hexapod, from stars traced through the telescope to 9, 25 and 189 CCDs."""

import json
import re

import numpy as np
import pytest

from payloads.verdict.features.blur_budget import interpret_fit
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.image_quality import AuxiliaryMeasurements, FieldShapes, separate_contributions
from rapid.definitions.camera.geometry import focal_plane_to_field_angle
from rapid.definitions.camera.store import load_camera
from replay.simulated.causes import InjectedCauses
from replay.simulated.star_image import Turbulence
from tests.support.changed_exposures import make_untouched
from tests.support.faulty_exposures import SIGMA_TO_FWHM, true_star
from tests.support.features import judge_last, make_features
from tests.support.paths import ROOT
from tests.support.small_field import small_lsstcam

HIGHER_MOMENT_COLUMNS = {
    "kurtosis": "kurtosis",
    "coma_x": "coma1",
    "coma_y": "coma2",
    "trefoil_x": "trefoil1",
    "trefoil_y": "trefoil2",
}


def find_causes(n_ccds, air=Turbulence.KOLMOGOROV, *, has_hexapod=True, auxiliary=None, **causes):
    """Return the significant causes for a state of the telescope."""
    camera = small_lsstcam() if n_ccds == 25 else load_camera("LSSTComCam" if n_ccds == 9 else "LSSTCam")
    exposure = make_untouched(1).exposure.model_copy(
        update={"causes": InjectedCauses(**causes), "air": air, "seeing_arcsec": 0.7}
    )
    detectors = [camera.by_id[number] for number in sorted(camera.science_ids)]
    stars = [true_star(exposure, camera, detector) for detector in detectors]
    x, y = focal_plane_to_field_angle(camera, [d.x_mm for d in detectors], [d.y_mm for d in detectors])
    columns = {
        column: [star.named_higher_moments()[moment][0] for star in stars]
        for column, moment in HIGHER_MOMENT_COLUMNS.items()
    } | {
        "x_deg": x,
        "y_deg": y,
        "fwhm_arcsec": [SIGMA_TO_FWHM * camera.pixel_scale_arcsec * star.sigma_px[0] for star in stars],
        "e1": [star.e1[0] for star in stars],
        "e2": [star.e2[0] for star in stars],
        "n_stars": np.full(n_ccds, 100),
    }
    auxiliary = auxiliary or AuxiliaryMeasurements()
    shares = separate_contributions(
        FieldShapes(**{name: np.array(values, dtype=np.float64) for name, values in columns.items()}),
        camera=camera.name,
        band="r",
        pixel_arcsec=camera.pixel_scale_arcsec,
        auxiliary=auxiliary,
    )
    psf = {
        "budget": interpret_fit(shares, auxiliary, has_trails=False),
        "ellipticity": Estimate(value=shares.elongation, error=shares.elongation_error),
    }
    setup = {"camera": camera.name, "has_hexapod": has_hexapod}
    steady = [make_features(index, fwhm=shares.total_arcsec, ellipticity=0.0, setup=setup) for index in range(10)]
    verdict = judge_last([*steady, make_features(10, fwhm=shares.total_arcsec, psf=psf, setup=setup)])
    return [cause for cause in verdict.causes if cause.is_significant]


@pytest.mark.parametrize(
    ("n_ccds", "air", "offset_um"),
    [
        (9, Turbulence.KOLMOGOROV, -60),
        (9, Turbulence.VON_KARMAN, 60),
        (9, Turbulence.KOLMOGOROV, 120),
        (25, Turbulence.KOLMOGOROV, -68),
        (25, Turbulence.VON_KARMAN, 35),
        (189, Turbulence.KOLMOGOROV, -45),
    ],
)
def test_the_move_has_the_right_sign_and_size(n_ccds, air, offset_um):
    (focus,) = find_causes(n_ccds, air, focus_offset_um=offset_um)
    move = re.fullmatch(r"Move the camera hexapod by (\S+) µm.", focus.advice.replace("−", "-"))
    assert move, focus.advice
    assert float(move[1]) == pytest.approx(-offset_um, abs=10)


@pytest.mark.parametrize("air", Turbulence)
def test_a_camera_in_focus_is_left_alone(air):
    assert not find_causes(9, air)


@pytest.mark.parametrize("n_ccds", [9, 25])
def test_trefoil_is_neither_seeing_nor_focus(n_ccds):
    assert [cause.kind for cause in find_causes(n_ccds, mirror_um={9: 0.4})] == ["aberrations"]


def test_a_telescope_without_a_hexapod_is_told_to_run_a_sweep():
    (focus,) = find_causes(9, has_hexapod=False, focus_offset_um=80)
    assert focus.advice == "Run a focus sweep."


def test_long_trails_do_not_hide_the_focus_that_donuts_have_measured():
    donuts = AuxiliaryMeasurements(focus_um=30.0, focus_error_um=3.0)
    motion, focus = find_causes(9, auxiliary=donuts, drift_arcsec=(2.2, 0.5), focus_offset_um=30.0)
    assert motion.kind == "motion"
    assert focus.advice == "Move the camera hexapod by −30 µm."


def test_a_fit_that_stalls_on_the_true_side_does_not_reverse_the_move():
    # These shapes were measured in simulated raws of the binned LSSTComCam, at offsets of +130 and +249 µm.
    for line in (ROOT / "tests/data/defocused_shapes.jsonl").read_text().splitlines():
        measured = json.loads(line)
        shapes = FieldShapes(**{name: np.array(values) for name, values in measured.pop("shapes").items()})
        auxiliary = AuxiliaryMeasurements(monitor_arcsec=measured.pop("monitor_arcsec"))
        fit = separate_contributions(shapes, camera="LSSTComCam", auxiliary=auxiliary, **measured)
        assert fit.focus_um > 0 or not fit.is_side_known
