"""A raw that is typed as an image of the sky is a flat only if a name and its pixels say so."""

import io

import numpy as np
import pytest
from astropy.io import fits

from rapid.definitions.camera.store import load_camera
from rapid.outside.arrival.range_reader import RangedBytes, read_raw_header

CAMERA = """
{name: Plain, code: PL, pixel_arcsec: 1, f_ratio: 8, witness_detector: 0, headers: {preset: maxim},
 detectors: [{id: 0, name: R00_S00, physical_type: CCD, x_mm: 0, y_mm: 0}],
 ccd_types: {CCD: {pixel_mm: 0.01, electronics: {gain: 1, read_noise: 5, saturation_e: 65535},
   amp: {data_width: 256, data_height: 128, serial_prescan: 0, serial_overscan: 0, parallel_overscan: 0},
   rows: [{amps: [A], row: 0, columns: ascending, flip_x: false, flip_y: false}]}}}
"""
Y, X = np.indices((128, 256))
STARS = 3000 * np.exp(-((X % 50 - 25) ** 2 + (Y % 50 - 25) ** 2) / 8)


@pytest.fixture
def read_type(tmp_path):
    (tmp_path / "Plain.yaml").write_text(CAMERA)

    def read(path="night/a.fits", target="", light_e=20_000.0, time_s=5.0, hdu_type=fits.PrimaryHDU) -> str:
        counts = 2500 + np.random.default_rng(0).poisson(light_e + 25 + 0 * X)
        cards = {"IMAGETYP": "Light Frame", "OBJECT": target, "EXPTIME": time_s, "DATE-OBS": "2026-11-21T00:00:00"}
        file = io.BytesIO()
        hdu_type(counts.astype(np.uint16), fits.Header(cards | {"INSTRUME": "Plain"})).writeto(file)
        data = file.getvalue()
        ranges = RangedBytes(len(data), lambda offset, length: data[offset : offset + length])
        return read_raw_header(ranges, uri=f"/{path}", camera=load_camera(str(tmp_path / "Plain.yaml"))).info.image_type

    return read


@pytest.mark.parametrize(
    "raw",
    [
        *({"target": name} for name in ("flat", "sky_flatI", "Dome Flat R", "FLATFIELD", "TwilightFlats", "Vflat")),
        *({"path": path} for path in ("flats/a.fits", "Sky Flats/R/a.fits", "n/flat-R.3.fits", "2026_flats_Ha/a.fit")),
        {"target": "skyflat", "light_e": 1800.0},
        {"target": "flat", "hdu_type": fits.CompImageHDU},
    ],
    ids=str,
)
def test_a_name_and_even_light_make_a_flat(read_type, raw):
    assert read_type(**raw) == "flat"


@pytest.mark.parametrize(
    "raw",
    [
        {},
        *({"target": name} for name in ("Flat Galaxy", "Flatiron", "inflation field")),
        *({"path": path} for path in ("Anderson Flat/a.fits", "flats_and_lights/a.fits", "n/m31_no_flat.fits")),
        pytest.param({"target": "flat", "light_e": 0.0}, id="only an offset"),
        pytest.param({"target": "flat", "light_e": 4000.0, "time_s": 600.0}, id="night sky"),
        pytest.param({"target": "Flat 12", "light_e": 6000.0 + STARS}, id="stars under the moon"),
    ],
    ids=str,
)
def test_either_alone_leaves_a_science_exposure(read_type, raw):
    assert read_type(**raw) == "science"
