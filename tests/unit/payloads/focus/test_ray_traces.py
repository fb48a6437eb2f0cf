"""The wavefront fit, the test for blends and the simulator against independent ray traces."""

from functools import cache

import batoid
import numpy as np
import pytest

from payloads.focus.defocus import defocus_from_diameter_um
from payloads.focus.donut import measure_donuts
from payloads.focus.intended_defocus import find_camera_defocus_mm
from payloads.focus.wavefront import NOLL_INDICES, DonutStamp, bin_stamp, fit_wavefront
from payloads.quality.mode import MeasurementMode, choose_mode
from rapid.definitions.exposure.models import ImageType
from replay.simulated.render import donut_template
from tests.support.focus.focus_images import make_frame, with_noise
from tests.support.traced_donuts import N_PIXELS, nominal_telescope, trace_donut, wavefront_um, with_mirror_figure

pytestmark = pytest.mark.slow("traces rays through the telescope")

CORNER_FIELD_ANGLE_RAD = float(np.deg2rad(1.19))


def fit_traced_pair(figure_um: dict[int, float], field_deg: tuple[float, float], prescription: str = "LSST_r.yaml"):
    """Return the change of the wavefront by a bent mirror, and the fit to the donuts of that telescope."""
    thx, thy = np.deg2rad(field_deg)
    telescope = with_mirror_figure(batoid.Optic.fromYaml(prescription), figure_um)
    truth_um = (wavefront_um(telescope, thx, thy) - wavefront_um(nominal_telescope(), thx, thy))[4:]
    stamps = [
        DonutStamp(bin_stamp(2e7 * trace_donut(telescope, thx, thy, defocus_mm=z), 2), 4000.0, 20e-6, 0.4, z, thx, thy)
        for z in (1.5, -1.5)
    ]
    return truth_um, fit_wavefront(stamps)


@pytest.mark.parametrize(
    "field_deg", [(0.0, 0.0), (0.9, -0.5), (-1.3, 1.2)], ids=["axis", "midway", "behind the filter's edge"]
)
def test_the_fit_finds_every_zernike_term_of_a_traced_telescope(field_deg):
    # The sizes differ by more than the tolerance, so that a wrong sign or two exchanged terms cannot pass.
    sizes = [0.3, -0.4, 0.2, -0.1, 0.15, 0.35, -0.2, -0.08, 0.1, -0.15, 0.25, -0.1]
    sizes += [0.08, -0.09, 0.12, -0.12, -0.2, 0.16, 0.07, 0.2, -0.15, 0.11, -0.08]
    truth_um, fit = fit_traced_pair(dict(zip(NOLL_INDICES, sizes, strict=True)), field_deg)
    assert np.abs(truth_um).min() > 0.06
    assert fit.zernikes_um == pytest.approx(truth_um, abs=0.02)
    assert fit.fwhm_arcsec == pytest.approx((0.8, 0.8), abs=0.02)


@pytest.mark.parametrize("prescription", ["LSST_r.yaml", "Rubin_v1000_r.yaml"], ids=["design", "as built"])
def test_tertiary_astigmatism_does_not_appear_as_primary_astigmatism(prescription):
    truth_um, fit = fit_traced_pair({23: 0.2, 24: -0.15}, (1.19, 1.19), prescription)
    assert fit.zernikes_um[1:3] == pytest.approx(truth_um[1:3], abs=0.012)


@pytest.mark.parametrize("defocus_mm", [1.5, -1.5], ids=["extra", "intra"])
@pytest.mark.parametrize(("index", "noll"), [(0, 8), (1, 7), (2, 6)], ids=["coma x", "coma y", "astigmatism"])
def test_the_simulator_draws_each_aberration_as_traced_rays_do(index, noll, defocus_mm):
    def centred(image):
        rows, columns = np.indices(image.shape)
        y, x = (round(float((image * axis).sum() / image.sum())) for axis in (rows, columns))
        return np.pad(image, 20)[y - 60 : y + 101, x - 60 : x + 101]

    def simulated(size_um):
        return centred(donut_template(defocus_mm, 1.7, 1.234, 0.01, tuple(size_um * np.eye(3)[index])))

    def traced(size_um):
        telescope = with_mirror_figure(nominal_telescope(), {noll: size_um})
        assert wavefront_um(telescope, 0.0, 0.0)[noll] == pytest.approx(size_um, rel=0.1)
        return centred(trace_donut(telescope, 0.0, 0.0, defocus_mm=defocus_mm))

    changes = [bin_stamp(draw(1.0) - draw(-1.0), 7).ravel() for draw in (simulated, traced)]
    assert np.corrcoef(*changes)[0, 1] > 0.7


@cache
def trace_corner_donut(defocus_mm: float, fwhm_arcsec: float = 0.8, aberration_um: float = 0.0) -> np.ndarray:
    terms = {5: 2 * aberration_um, 7: aberration_um, 10: aberration_um}
    telescope = with_mirror_figure(nominal_telescope(), terms)
    return trace_donut(
        telescope, CORNER_FIELD_ANGLE_RAD, CORNER_FIELD_ANGLE_RAD, defocus_mm=defocus_mm, fwhm_arcsec=fwhm_arcsec
    )


def find_selected_donuts(donut: np.ndarray, stars: list[tuple[int, int, float]]) -> list[tuple[int, int]]:
    """Return the stars that are used, brightest first."""
    light = np.zeros((700, 1100))
    for x, y, flux in stars:
        light[y - N_PIXELS // 2 :, x - N_PIXELS // 2 :][:N_PIXELS, :N_PIXELS] += flux * donut
    image = with_noise(light)
    image[395, 860:875] += 4e3  # a cosmic ray beside the isolated donut
    frame = make_frame(image, focus_z_mm=1.5)
    donuts = measure_donuts(image, None, camera=frame.camera, detector=frame.detector, info=frame.info).donuts
    return [min(stars, key=lambda star: np.hypot(star[0] - donut.x, star[1] - donut.y))[:2] for donut in donuts]


@pytest.mark.parametrize("defocus_mm", [1.5, -1.5], ids=["extra", "intra"])
@pytest.mark.parametrize(
    ("dx", "dy", "fraction"), [(100, 0, 0.1), (-70, -70, 0.04), (0, 35, 0.15), (-25, 25, 0.6), (60, 0, 1.0), (0, -125, 0.3)]
)  # fmt: skip
def test_a_blended_donut_is_not_used_although_it_is_the_brightest(dx, dy, fraction, defocus_mm):
    stars = [(300, 350, 8e6), (300 + dx, 350 + dy, fraction * 8e6), (850, 310, 2e6)]
    assert find_selected_donuts(trace_corner_donut(defocus_mm), stars) == [(850, 310)]


@pytest.mark.parametrize("defocus_mm", [1.5, -1.5], ids=["extra", "intra"])
@pytest.mark.parametrize(("fwhm_arcsec", "aberration_um"), [(0.8, 0.0), (2.0, 0.0), (0.8, 1.0), (1.6, -1.0)])
def test_vignetting_aberrations_and_bad_seeing_are_no_blends(fwhm_arcsec, aberration_um, defocus_mm):
    stars = [(300, 350, 2e8), (850, 310, 1e6)]
    assert find_selected_donuts(trace_corner_donut(defocus_mm, fwhm_arcsec, aberration_um), stars) == [
        (300, 350),
        (850, 310),
    ]


@pytest.mark.parametrize("focus_z_mm", [0.8, -0.8])
def test_the_focus_position_of_latiss_moves_the_secondary_mirror(focus_z_mm):
    telescope = batoid.Optic.fromYaml("AuxTel.yaml").withGloballyShiftedOptic("M2", [0.0, 0.0, focus_z_mm * 1e-3])
    beam = {"optic": telescope, "wavelength": 632e-9, "theta_x": 0.0, "theta_y": 0.0}
    edge = telescope.trace(batoid.RayVector.fromStop(0.6, 0.0, **beam))
    frame = make_frame(None, camera="LATISS", detector=0, focus_z_mm=focus_z_mm, image_type=ImageType.CWFS)
    size_um = defocus_from_diameter_um(2e5 * abs(edge.x[0]), f_ratio=frame.camera.f_ratio, pixel_mm=0.01)
    commanded_um = 1000 * find_camera_defocus_mm(frame.info, frame.camera)
    assert abs(commanded_um) == pytest.approx(size_um, rel=0.08)
    assert np.sign(commanded_um) == -np.sign(focus_z_mm)
    in_focus = make_frame(None, camera="LATISS", detector=0, focus_z_mm=0.3, image_type=ImageType.SCIENCE)
    assert choose_mode(in_focus.info, in_focus.detector) is MeasurementMode.PHOTO
