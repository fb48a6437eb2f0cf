"""Exposures for the digest of a night."""

from datetime import timedelta

from payloads.verdict.models import CauseKind
from payloads.verdict.verdict import Judgement
from tests.support.reports.story import BEGIN, make_exposure

CLOUDS, FOCUS = CauseKind.CLOUDS, CauseKind.FOCUS


def expose(seq_num, *kinds, judgement=Judgement.BAD, **info):
    """Return an exposure of 60 s, one every two minutes from 02:26 UTC."""
    summary = make_exposure(seq_num, *kinds, judgement=judgement)
    summary.info |= {"begin": (BEGIN + timedelta(minutes=2 * seq_num)).isoformat(), "exposure_time_s": 60.0}
    summary.info |= {"object_name": "M31", "physical_filter": "r_57", "band": "r"} | info
    summary.metrics = {"psf_fwhm_arcsec_median": 1.0 + 0.1 * (seq_num % 2)}
    return summary
