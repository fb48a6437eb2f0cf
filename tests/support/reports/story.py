"""Exposures for the story of a night."""

from datetime import datetime, timedelta

from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Check, Judgement, Verdict
from tests.support.records import make_summary

BEGIN = datetime(2026, 11, 21, 2, 26, 37)  # noqa: DTZ001 - TAI, 37 s ahead of UTC


def make_exposure(seq_num, *kinds, judgement=Judgement.BAD, minutes=0):
    """Return an exposure with some causes; without any it is good."""
    causes = tuple(Cause(kind=k, text=k.value, evidence=(Evidence(what="x", value=1.0),)) for k in kinds)
    check = Check(requirement="transparency", title="", value=0.4, limit=0.75, is_upper=False, judgement=judgement)
    verdict = Verdict(judgement=judgement if kinds else Judgement.GOOD, causes=causes, checks=(check,) if kinds else ())
    info = {"begin": (BEGIN + timedelta(seconds=20 * seq_num, minutes=minutes)).isoformat(), "exposure_time_s": 15.0}
    products = {"mosaic": f"{seq_num}/mosaic.jpg"}
    return make_summary(seq_num, image_type="science", info=info, verdict=verdict, products=products)
