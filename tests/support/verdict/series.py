"""Series of feature records that the tests of baselines and signatures share."""

import math

import numpy as np

from payloads.verdict.requirements import load_requirements
from tests.support.features import make_features

RING_FEATURES = {"ring_fraction": 0.9, "ring_diameter_arcsec": 12.0}
TRAIL_FEATURES = {"trail_fraction": 0.9, "trail_length_arcsec": 23.0, "n_stars": 0}
CALIBRATED = {"dark_level_e": 900.0, "moon_ratio": 1.0, "sun_altitude_deg": -40.0}


def make_steady_series(n=12, **fields):
    return [make_features(index, **fields) for index in range(n)]


def make_random_walk_series(n, step, seed):
    rng, level, records = np.random.default_rng(seed), 0.0, []
    for index in range(n):
        level = 0.8 * level + rng.normal(0, step)
        scatter = {"ellipticity": abs(rng.normal(0.1, 0.04)), "dimming": rng.normal(0, 0.015)}
        records.append(make_features(index, fwhm=2.5 * math.exp(level), **scatter))
    return records


def load_site_requirements(tmp_path, text):
    (path := tmp_path / "requirements.yaml").write_text(text, encoding="utf-8")
    return load_requirements(path)


def make_defocused_series(**setup):
    return [
        make_features(
            12 + index, fwhm=9.0, sources=RING_FEATURES, setup={"ra_deg": 90.0, "target": "WASP-12"} | setup, system=2
        )
        for index in range(30)
    ]


def make_series_with_changing_seeing(kurtosis_by_fwhm):
    """Return a night with two fields. The stars of the first are flatter, and the seeing of the second changes."""
    other_field = [make_features(index, fwhm=3.0, kurtosis=2.1, setup={"ra_deg": 90.0}) for index in range(20)]
    fwhms = (2.9, 2.3, 2.6, 2.2, 2.8, 2.5, 2.7)
    return other_field + [
        make_features(20 + index, fwhm=fwhm, kurtosis=kurtosis_by_fwhm(fwhm)) for index, fwhm in enumerate(fwhms)
    ]


def make_new_field(index, **fields):
    return make_features(index, system=index + 1, setup={"ra_deg": 10.0 * index, "target": f"field {index}"}, **fields)


def make_single_source(index, *, fwhm=2.5, ellipticity=0.08):
    psf = {"is_certain": False, "ellipticity": {"value": ellipticity, "error": 0.2}}
    return make_features(index, fwhm=fwhm, ellipticity=ellipticity, psf=psf, sources={"n_stars": 1})
