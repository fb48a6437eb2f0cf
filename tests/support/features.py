"""Feature records of a normal exposure, in which a test sets only the values that it is about."""

import math
from datetime import UTC, datetime, timedelta

from payloads.verdict.contributions import AuxiliaryMeasurements
from payloads.verdict.features.blur_budget import split_elongation
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.models import Features
from tests.support.judged_series import StoredSeries

DUSK = datetime(2026, 11, 21, 1, 0, tzinfo=UTC)


def make_features(
    index, *, night=0, fwhm=2.5, ellipticity=0.08, kurtosis=2.15, dimming=0.0, system=1, sky=900.0, noise=None, **groups
):
    """Return the features of a small telescope's exposure. ``groups`` update the groups of the record, such as ``setup``."""
    begin = DUSK + timedelta(days=night, minutes=2 * index)
    day_obs = int(f"{DUSK + timedelta(days=night - 1):%Y%m%d}")
    shape = Estimate(value=ellipticity, error=0.01)
    record = {
        "exposure_id": day_obs * 100_000 + index + 1,
        "day_obs": day_obs,
        "setup": {
            "camera": "Backyard",
            "begin": begin,
            "exposure_time_s": 60.0,
            "physical_filter": "R",
            "target": "field",
            "ra_deg": 60.0,
            "dec_deg": -30.0,
            "airmass": 1.2,
            "pixel_arcsec": 0.6,
            "field_arcsec": 1200.0,
        },
        "electronics": {"n_expected": 1, "n_results": 1, "n_amplifiers": 1},
        "sources": {"n_sources": 200, "n_stars": 60},
        "psf": fwhm
        and {
            "fwhm_arcsec": Estimate(value=fwhm, error=0.005 * fwhm),
            "fwhm_px": fwhm / 0.6,
            "ellipticity": shape,
            "kurtosis": Estimate(value=kurtosis, error=0.005),
            "budget": split_elongation(fwhm, shape, AuxiliaryMeasurements()),
        },
        "photometry": None
        if dimming is None
        else {"system": system, "dimming_mag": Estimate(value=dimming, error=0.005)},
        # No two real exposures have exactly the same noise.
        "background": {"level_e": sky, "noise_e": (noise or math.sqrt(sky + 100.0)) + 1e-4 * index},
        "regions": {},
    }
    return Features.model_validate(record | {name: record[name] | fields for name, fields in groups.items()})


def judge_last(records, requirements=None):
    """Return the verdict on the last of some records."""
    return StoredSeries(records[:-1], requirements).judge(records[-1])


def reported(verdict):
    """Return the kinds of the reported causes."""
    return [cause.kind.value for cause in verdict.causes_to_correct]
