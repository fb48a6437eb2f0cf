"""A raw's WCS gives the positions and directions on the sky that astropy finds in the same header."""

import itertools

import numpy as np
import pytest
from astropy.coordinates import SkyCoord
from astropy.io import fits
from astropy.wcs import WCS

from payloads.astrometry.projections import Pointing, pixels_to_field_angle
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.raw_wcs import angle_from_wcs, read_wcs
from rapid.definitions.exposure.translate import merge_headers

AXIS_KEYS = {"CTYPE1": "RA---TAN", "CTYPE2": "DEC--TAN"}


@pytest.mark.parametrize(
    "cards",
    [
        {"CD1_1": -8e-5, "CD1_2": 6e-5, "CD2_1": 6e-5, "CD2_2": 8e-5},
        {"CD1_2": 1e-4, "CD2_1": -1e-4},
        {"CDELT1": -1e-4, "CDELT2": 1e-4, "CROTA2": 130.0},
        {"CDELT1": -1e-4, "CDELT2": 1e-4, "PC1_1": 0.6, "PC1_2": -0.8, "PC2_1": 0.8, "PC2_2": 0.6},
        {"CD1_1": 1e-4, "CD2_2": -1e-4, "CTYPE1": "DEC--TAN", "CTYPE2": "RA---TAN"},
    ],
)
def test_a_pixel_step_has_the_same_direction_on_the_sky_as_in_astropy(cards):
    camera, wcs = load_camera("LATISS"), WCS(AXIS_KEYS | cards, fix=False)
    theirs = wcs.pixel_to_world(0, 0).position_angle(wcs.pixel_to_world(10, 30)).rad
    for x, y, n_quarter in itertools.product((10, -10), (30, -30), range(4)):
        amp = camera.detectors[0].amps[0].model_copy(update={"flip_x": x < 0, "flip_y": y < 0})
        detector = camera.detectors[0].model_copy(update={"amps": (amp,), "n_quarter": n_quarter})
        angles = {parity: angle_from_wcs(HeaderValues(AXIS_KEYS | cards), detector, parity) for parity in (1, -1)}
        (pointing,) = (Pointing(0, 0, angle, parity) for parity, angle in angles.items() if angle is not None)
        start, end = pointing.to_plane(*pixels_to_field_angle(camera, detector, [2000, 2000 + x], [2000, 2000 + y]))
        assert (end - start) / np.hypot(*(end - start)) == pytest.approx([np.sin(theirs), np.cos(theirs)], abs=1e-4)


@pytest.mark.parametrize("cards", [{}, AXIS_KEYS, {"CTYPE1": "LINEAR", "CD1_1": 1.0, "CD2_2": 1.0}])
def test_without_a_wcs_of_the_sky_there_is_no_angle(cards):
    detector = load_camera("LATISS").detectors[0]
    assert [angle_from_wcs(HeaderValues(cards), detector, parity) for parity in (1, -1)] == [None, None]


COMPLETE_WCS_KEYS = AXIS_KEYS | {
    "CRVAL1": 359.99,
    "CRVAL2": 61.0,
    "CRPIX1": -700.0,
    "CRPIX2": 950.5,
    "CD1_1": -3e-5,
    "CD2_2": 3e-5,
}


def make_projection_keys(projection):
    return {"CTYPE1": f"RA---{projection}", "CTYPE2": f"DEC--{projection}"}


@pytest.mark.parametrize("is_flipped", [False, True])
@pytest.mark.parametrize(
    ("cards", "arcsec"),
    [
        ({"CD1_2": 1e-5, "CD2_1": 2e-5}, 1e-4),
        ({"CTYPE1": "DEC--TAN", "CTYPE2": "RA---TAN", "CRVAL1": -89.99, "CRVAL2": 12.0}, 1e-4),
        ({"LONPOLE": 150.0}, 1e-4),
        *((make_projection_keys(projection) | {"CRPIX1": 2e5}, 1e-4) for projection in ("SIN", "ARC", "STG", "ZEA")),
        (
            make_projection_keys("TAN-SIP")
            | {"A_ORDER": 3, "B_ORDER": 2, "A_2_0": 1e-6, "A_1_2": 1e-9, "B_1_1": -2e-6},
            1e-4,
        ),
        (
            make_projection_keys("TPV")
            | {"PV1_0": 1e-3, "PV1_1": 1.02, "PV1_5": 0.1, "PV2_1": 0.99, "PV2_4": 0.2, "PV2_11": 1.0},
            1e-4,
        ),
        ({"RADESYS": "FK5", "EQUINOX": 2026.9}, 0.05),
        ({"RADESYS": "ICRS", "EQUINOX": 2026.9}, 1e-4),
        ({"EQUINOX": 1950.0}, 0.1),
        ({"EQUINOX": 1975.0}, 0.1),
        ({"EPOCH": 1950.0}, 0.1),
        ({"RADESYS": "FK4"}, 0.1),
        ({"RADESYS": "FK5", "EQUINOX": 1950.0}, 0.1),
        ({"CRVAL2": 90.0}, 1e-4),
        (make_projection_keys("ZPN") | {"PV2_1": 1.0, "PV2_3": 220.0, "CRPIX1": 2e4}, 1e-3),
    ],
)
def test_pixel_positions_agree_with_astropy(cards, arcsec, is_flipped):
    camera = load_camera("LATISS")
    amp = camera.detectors[0].amps[0].model_copy(update={"flip_x": is_flipped, "flip_y": is_flipped})
    detector = camera.detectors[0].model_copy(update={"amps": (amp,)})
    x, y, ra, dec = np.array(read_wcs(HeaderValues(COMPLETE_WCS_KEYS | cards), camera, detector).points).T
    u, v = (amp.trimmed.x1 - 1 - x, amp.trimmed.y1 - 1 - y) if is_flipped else (x - amp.trimmed.x0, y - amp.trimmed.y0)
    theirs = WCS(fits.Header(COMPLETE_WCS_KEYS | cards), fix=False).pixel_to_world(u + amp.data.x0, v + amp.data.y0)
    assert SkyCoord(ra, dec, unit="deg").separation(theirs.icrs).arcsec.max() < arcsec


def test_the_old_spelling_of_the_rotation_is_read():
    camera = load_camera("LATISS")
    scaled = {key: value for key, value in COMPLETE_WCS_KEYS.items() if key[:2] != "CD"} | {
        "CDELT1": -3e-5,
        "CDELT2": 3e-5,
    }
    turn = {(1, 1): 0.6, (1, 2): -0.8, (2, 1): 0.8, (2, 2): 0.6}
    old, new = ({key.format(*axes): value for axes, value in turn.items()} for key in ("PC00{}00{}", "PC{}_{}"))
    unturned, *turned = (read_wcs(HeaderValues(scaled | keys), camera, camera.detectors[0]) for keys in ({}, old, new))
    assert turned[0] == turned[1] != unturned


@pytest.mark.parametrize(
    "cards",
    [
        {"CRVAL1": 0.0, "CRVAL2": 0.0},
        {"CRVAL2": 91.0},
        {"CRPIX1": "unknown"},
        {"CD1_1": 1.0, "CD2_2": 1.0},
        {"CD2_2": 0.0},
        {"CTYPE1": "GLON-TAN", "CTYPE2": "GLAT-TAN"},
        make_projection_keys("CAR"),
        make_projection_keys("SIN") | {"CRPIX1": 1e9},
        make_projection_keys("TAN-SIP") | {"A_7_7": 1e30, "CRPIX1": 1e30, "CRPIX2": 1e30},
    ],
)
def test_an_implausible_wcs_is_ignored(cards):
    camera = load_camera("LATISS")
    assert read_wcs(HeaderValues(COMPLETE_WCS_KEYS | cards), camera, camera.detectors[0]) is None


def test_each_image_of_a_mosaic_keeps_its_own_wcs():
    joined = merge_headers({"CRPIX1": 1.0, "CRVAL1": 5.0, "OBJECT": "M31"}, {"CRPIX1": -2000.0, "OBJECT": "chip 2"})
    assert joined == {"CRPIX1": -2000.0, "CRVAL1": 5.0, "OBJECT": "M31"}
