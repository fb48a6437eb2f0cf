"""Rules and judged summaries for the tests of receivers."""

from datetime import UTC, datetime, timedelta

from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.definitions.camera.store import load_camera
from tests.support.records import make_summary

CAMERA = load_camera("LSSTCam")
START = datetime(2025, 11, 21, 3, tzinfo=UTC)
GRADE_BY_LETTER = {"g": Judgement.GOOD, "u": Judgement.USABLE, "b": Judgement.BAD, "?": Judgement.CANNOT_TELL}

EXAMPLE_RULES = """
alerts:
  - name: wind
    telemetry: {measurement: lsst.sal.ESS.airFlow, field: speed, last_s: 60, take: mean}
    when: {min: 12}
    analysis: wind_forecast
    last_minutes: 30
    alert: warning
    pause_s: 1800
  - name: worse_than_the_sky
    summary: psf_fwhm_arcsec_median - seeing_arcsec
    when: {min: 0.4}
    in_a_row: 2
    alert: serious
  - name: flat_without_light
    summary: image_median_electron_median
    image_types: [flat]
    when: {max: 100}
    alert: serious
"""


def make_verdict(letter: str, kind: str = "", *, components=(), is_provisional=False) -> Verdict:
    """Return a verdict with one cause, or with none."""
    evidence = (Evidence(what="size", value=1.0),)
    return Verdict(
        judgement=GRADE_BY_LETTER[letter],
        reason=f"Reason {kind}." if kind else "",
        advice=f"Action {kind}." if kind else "",
        causes=(Cause(kind=kind, text=kind, evidence=evidence, components=components),) if kind else (),
        not_measured=(NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="Remaining CCDs", why="late"),)
        if is_provisional
        else (),
    )


def make_judged_summary(seq_num: int, letter: str, *, at: datetime | None = None, info=None, **changes):
    """Return a summary with a verdict, by default 40 s after the one before."""
    at = at or START + timedelta(seconds=40 * seq_num)
    end_tai = (at + timedelta(seconds=37)).replace(tzinfo=None).isoformat()
    fields = {"day_obs": 20251120, "exposure": 2025112000000 + seq_num, "gathered_at": at}
    verdict = make_verdict(letter)
    return make_summary(seq_num, **fields | {"verdict": verdict, "info": {"end": end_tai, **(info or {})}} | changes)
