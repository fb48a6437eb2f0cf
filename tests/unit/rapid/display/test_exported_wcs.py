"""An exported image has the WCS of its raw, as astropy reads both, and valid checksums."""

import io

import numpy as np
import pytest
from astropy.io import fits
from astropy.wcs import WCS

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.raw_wcs import read_wcs
from rapid.display.images.fits_file import FitsCcd, Plane, encode_exposure_header, encode_missing_ccd
from rapid.display.images.wcs import WcsSources

CARDS = {"DETNAME": "A", "BUNIT": "electron", "FLATSCAL": 1.5}
DISTORTIONS = {
    "TAN": {},
    "TAN-SIP": {"A_ORDER": 5, "B_ORDER": 5, "A_3_0": 2e-9, "A_1_1": 3e-7, "B_2_1": -1e-9, "B_0_5": 1e-16},
    "TPV": {"PV1_1": 1.0, "PV1_5": 0.01, "PV1_7": 0.4, "PV2_1": 1.0, "PV2_9": -0.3, "PV2_12": 1.0},
}


@pytest.mark.filterwarnings("ignore::astropy.wcs.FITSFixedWarning")
@pytest.mark.parametrize("dec_deg", [-30.0, 89.95])
@pytest.mark.parametrize("projection", DISTORTIONS)
def test_every_pixel_is_where_the_raw_has_it(projection, dec_deg):
    camera = load_camera("LATISS")
    amp = camera.detectors[0].amps[0].model_copy(update={"flip_x": False, "flip_y": False})
    detector = camera.detectors[0].model_copy(update={"amps": (amp,)})
    scale_deg = camera.plate_scale_arcsec_per_mm * detector.pixel_mm / 3600
    values = {"CTYPE1": f"RA---{projection}", "CTYPE2": f"DEC--{projection}", "CRVAL1": 359.99, "CRVAL2": dec_deg}
    values |= {"CRPIX1": 1500.0, "CRPIX2": 2300.0, "CD1_1": -0.8 * scale_deg, "CD2_2": 0.8 * scale_deg}
    values |= {"CD1_2": 0.6 * scale_deg, "CD2_1": 0.6 * scale_deg} | DISTORTIONS[projection]
    sources = WcsSources(camera, detector, {}, read_wcs(HeaderValues(values), camera, detector), {}, dict)

    ccd = FitsCcd(CARDS, sources.sample_known(), {}, is_alone=True)
    header = fits.Header.fromstring(ccd.encode_header(Plane.IMAGE, np.zeros((2, 2), np.float32)))

    x, y = np.random.default_rng(1).uniform(0, (detector.width - 1, detector.height - 1), (500, 2)).T
    in_raw = x - amp.trimmed.x0 + amp.data.x0, y - amp.trimmed.y0 + amp.data.y0
    errors = WCS(fits.Header(values)).pixel_to_world(*in_raw).separation(WCS(header).pixel_to_world(x, y))
    assert errors.deg.max() < 0.01 * scale_deg


@pytest.mark.parametrize("shape", [(1, 1), (301, 333)])
def test_every_hdu_has_valid_checksums(shape):
    pixels = np.random.default_rng(2).normal(100, 50, shape).astype(np.float32)
    planes = {Plane.IMAGE: pixels, Plane.MASK: (pixels > 99).astype(np.uint8), Plane.VARIANCE: pixels**2}
    ccd = FitsCcd(CARDS, None, {"BAD": 0}, is_alone=False)
    data = b"".join([encode_exposure_header(CARDS), *ccd.encode(planes), encode_missing_ccd("B", "no raw")])
    with fits.open(io.BytesIO(data)) as hdus:
        assert [(hdu.verify_checksum(), hdu.verify_datasum()) for hdu in hdus] == [(1, 1)] * 5


def test_astropy_reads_every_kind_of_card():
    cards = {
        "K" * 56: 1234567890,
        "A.B": 1e-05,
        "OBSERVER": "O'Neil, " * 20 + "Grün",
        "NCOMBINE": np.int64(3),
        "SCALE": np.float32(0.5),
        "SHUTTER": np.True_,
    }
    with fits.open(io.BytesIO(encode_exposure_header(cards)), checksum=True) as hdus:
        hdus.verify("exception")
        values = [hdus[0].header[key] for key in cards]
    assert values == [1234567890, 1e-05, "O'Neil, " * 20 + "Gr\\xfcn", 3, 0.5, True]
