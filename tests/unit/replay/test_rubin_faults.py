"""The faults of Rubin's list of excluded visits, as the simulator draws them and writes them into headers."""

import numpy as np
import pytest

from rapid.definitions.camera.geometry import detector_to_focal_plane
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.translate import TRANSLATORS
from rapid.definitions.pipeline.store import choose_pipelines, default_pipeline_registry
from replay.simulated.causes import InjectedCauses
from replay.simulated.moving_stars import move_stars
from replay.simulated.night import primary_header
from replay.simulated.plan import PlannedExposure, make_plan
from replay.simulated.render import Renderer
from tests.support.small_field import small_lsstcam

CAMERA = load_camera("LSSTCam")


def plan_exposure(camera: str = "LSSTCam", physical_filter: str = "r_57", **causes) -> PlannedExposure:
    block = {"kind": "science", "n": 1, "physical_filter": physical_filter, "causes": causes}
    return make_plan({"camera": camera, "day_obs": 20261120, "blocks": [block]}).exposures()[0]


def trace_path(detector_name: str, **causes) -> tuple[np.ndarray, np.ndarray]:
    """Return where the light of one star lands in the field, as complex numbers [arcsec], and its fractions."""
    detector, drawn = CAMERA.by_name[detector_name], []

    def draw(_image, x, y, flux):
        x_mm, y_mm = detector_to_focal_plane(detector, x, y)
        drawn.append(((x_mm + 1j * y_mm) * CAMERA.plate_scale_arcsec_per_mm, flux))

    star = np.array([2000.0])
    move_stars(draw, draw, InjectedCauses(**causes), CAMERA, detector)(np.zeros((1, 1)), star, star, np.ones(1))
    positions, fractions = map(np.concatenate, zip(*drawn, strict=True))
    assert fractions.sum() == pytest.approx(1.0)
    return positions, fractions


def test_a_tail_leaves_most_light_in_a_sharp_core():
    positions, fractions = trace_path("R22_S11", tail={"length_arcsec": (0.0, 60.0), "fraction": 0.4})
    assert fractions[0] == pytest.approx(0.6)
    assert positions[-1] - positions[0] == pytest.approx(60j, abs=0.2)
    assert np.abs(np.diff(positions)).max() <= CAMERA.pixel_scale_arcsec


def test_a_hexapod_jump_leaves_two_images():
    positions, fractions = trace_path("R22_S11", hexapod_jump={"shift_arcsec": (1.6, 0.0), "fraction": 0.25})
    assert (*np.diff(positions), *fractions) == pytest.approx((1.6, 0.75, 0.25))


@pytest.mark.parametrize("detector_name", ["R01_S00", "R24_S11"])
def test_a_rotator_error_draws_arcs_about_the_axis(detector_name):
    positions, _ = trace_path(detector_name, rotation_deg=0.1)
    assert np.ptp(np.abs(positions)) < 1e-6
    assert np.degrees(np.angle(positions[-1] / positions[0])) == pytest.approx(0.1, rel=0.05)


@pytest.mark.slow("renders two CCDs")
def test_the_dome_dims_stars_and_sky_alike():
    camera = small_lsstcam()
    renderer, detector = Renderer(camera, 1), camera.by_id[94]
    (clear, clear_stars), (dimmed, dimmed_stars) = (
        renderer.render(plan_exposure(dome_vignetting=fraction), detector) for fraction in (0.0, 0.4)
    )
    clear_sky, dimmed_sky = (
        np.median(stack[0, :200, 5:55]) - np.median(stack[0, :200, -15:]) for stack in (clear, dimmed)
    )
    assert dimmed_sky / clear_sky == pytest.approx(0.6, abs=0.02)
    assert dimmed_stars.flux_e == pytest.approx(0.6 * clear_stars.flux_e)


def test_faults_that_are_not_set_are_not_recorded():
    new_fields = {"tail", "hexapod_jump", "rotation_deg", "dome_vignetting", "coma_um", "open_loop"}
    assert not new_fields & InjectedCauses().model_dump().keys()


def translate(exposure: PlannedExposure, camera_name: str):
    camera = load_camera(camera_name)
    header = primary_header(exposure, camera, camera.detectors[0])
    return header, TRANSLATORS[camera.translator]().translate(header, camera=camera, name=None)


@pytest.mark.parametrize(("fraction", "expected"), [(0.0, None), (0.3, "PARTIALLY")])
def test_the_header_says_whether_the_dome_vignettes(fraction, expected):
    _, info = translate(plan_exposure(dome_vignetting=fraction), "LSSTCam")
    assert (info.vignetting, info.max_vignetting, info.can_see_sky) == (expected, expected, True)


@pytest.mark.parametrize(
    ("name", "grating", "pipeline"),
    [("SDSSr_65mm", "empty_1", "quicklook"), ("SDSSr_65mm~blue300lpmm_qn1", "blue300lpmm_qn1", "spectrum")],
)
def test_latiss_names_its_disperser_in_a_keyword_of_its_own(name, grating, pipeline):
    header, info = translate(plan_exposure("LATISS", name), "LATISS")
    assert (header["FILTER"], header["GRATING"]) == ("SDSSr_65mm", grating)
    purpose = load_camera("LATISS").detectors[0].purpose
    assert choose_pipelines(info, header, default_pipeline_registry(), purpose=purpose)[0].name == pipeline
