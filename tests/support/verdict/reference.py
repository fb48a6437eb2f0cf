"""A summary and a result with stars, for the tests of a field's reference."""

import numpy as np

from payloads.quality.area_grid import find_area
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LATISS")
N_STARS = 60
INFO = {
    "physical_filter": "SDSSr_65mm",
    "band": "r",
    "airmass": 1.1,
    "exposure_time_s": 30.0,
    "ra_deg": 60.0,
    "dec_deg": -30.0,
    "image_type": "science",
}


def make_summary_and_result(
    seq_num, *, field=1, loss_mag=0.0, hidden=(), n_seen=N_STARS, shift_px=0.0, is_flipped=False, turn_deg=0.0, **info
):
    """Return summary and result of one CCD; ``hidden`` are areas without stars."""
    rng, detector = np.random.default_rng(field), CAMERA.detectors[0]
    x, y = rng.uniform(0, detector.width, N_STARS) + shift_px, rng.uniform(0, detector.height, N_STARS)
    if is_flipped:
        x, y = detector.width - 1 - x, detector.height - 1 - y
    if turn_deg:
        centre = complex(detector.width, detector.height) / 2
        turned = centre + (x + 1j * y - centre) * np.exp(1j * np.radians(turn_deg))
        x, y = turned.real, turned.imag
    area = find_area(x, y, (detector.height, detector.width))
    mag = np.sort(rng.uniform(-13.0, -8.0, N_STARS)) + loss_mag
    seen = [n for n in range(n_seen) if area[n] not in (-1, *hidden)]
    areas = {
        "usable": [1.0] * 16,
        "sky_e": [600.0] * 16,
        "star_x": x[seen].tolist(),
        "star_y": y[seen].tolist(),
        "star_mag": mag[seen].tolist(),
        "star_core_mag": mag[seen].tolist(),
        "star_range_mag": [None, float(mag[n_seen - 1])],
    }
    metrics = {"psf_fwhm_arcsec": 1.0, "psf_fwhm_zenith_arcsec": 1.0, "psf_e": 0.01, "psf_e1": 0.01, "psf_e2": 0.0,
               "psf_kurtosis": 2.13, "psf_coma1": 0.0, "psf_coma2": 0.0,
               "n_psf_stars": len(seen), "n_stars": len(seen), "n_sources": len(seen), "sky_level_e": 600.0}  # fmt: skip
    result = make_result(seq_num, 0, camera="LATISS", metrics=metrics, areas=areas)
    summary = make_summary(
        seq_num,
        camera="LATISS",
        metrics={f"{name}_median": value for name, value in metrics.items()} | {"n_stars_total": len(seen)},
        detectors={0: DetectorStatus(state=DetectorState.FINISHED)},
        info=INFO | info,
    )
    return summary, result
