"""What changed in the last hour of a night."""

from datetime import datetime, timedelta

from payloads.last_hour import describe_last_hour
from payloads.verdict.models import Cause, CauseKind, Evidence
from payloads.verdict.verdict import Judgement, NotMeasured, UnmeasuredCode, Verdict
from rapid.stores.nightlog.night import Night
from rapid.stores.results.models import ExposureSummary, GatherReason

EVIDENCE = Evidence(what="blur", value=0.2)
BEGIN = datetime.fromisoformat("2026-11-21T03:00:37")


def make_night(fwhms: list[float], *, step_min: float = 5, sweep: int | None = None) -> Night:
    """Return a night whose exposures are Bad above a FWHM of 3″."""
    return Night.of(
        ExposureSummary(
            camera="LATISS",
            exposure=2026112000001 + index,
            day_obs=20261120,
            seq_num=1 + index,
            pipeline="quicklook",
            image_type="focus" if index == sweep else "science",
            version=1,
            reason=GatherReason.COMPLETE,
            n_finished=1,
            n_expected=1,
            is_complete=True,
            detectors={},
            metrics={"psf_fwhm_arcsec_median": fwhm},
            info={"begin": (BEGIN + timedelta(minutes=step_min * index)).isoformat()},
            verdict=Verdict(judgement=Judgement.BAD if fwhm > 3 else Judgement.GOOD),
        )
        for index, fwhm in enumerate(fwhms)
    )


def test_scatter_and_focus_sweeps_are_no_change():
    hour = describe_last_hour(make_night([2.0, 2.3, 1.9, 2.3, 2.0, 2.4, 2.3, 9.0], sweep=7))
    assert hour.text == "03:00–03:30 UTC: 7 Good. The conditions were steady."


def test_a_drift_a_new_fault_and_a_past_fault_are_told_apart():
    drift = [2.0, 2.05, 2.1, 2.15, 2.2, 2.25, 2.3, 2.35, 2.4]
    assert describe_last_hour(make_night(drift)).changes == ["FWHM rose from 2.05″ to 2.40″."]
    assert describe_last_hour(make_night([2.0] * 8 + [4.0])).changes == ["FWHM rose from 2.00″ to 4.00″."]
    past = describe_last_hour(make_night([2.0] * 4 + [4.0] + [2.0] * 3 + [2.1]), has_pixel_scale=False)
    assert past.changes == ["FWHM is back at 2.10 px after 4.00 px."]
    ended = describe_last_hour(make_night([2.0] * 6 + [4.0] * 3 + [2.1]))
    assert ended.changes == ["FWHM is back at 2.10″ after 4.00″."]


def test_only_the_hour_up_to_the_newest_exposure_counts():
    assert describe_last_hour(make_night([4.0, 2.0, 2.0], step_min=40)).changes == []
    assert describe_last_hour(make_night([2.0, 2.0], step_min=61)) is None
    assert describe_last_hour(make_night([])) is None


def test_an_exposure_is_not_counted_as_good_while_its_ccds_are_awaited():
    night = make_night([2.0, 2.0, 2.0])
    pending = NotMeasured(code=UnmeasuredCode.PENDING_DETECTORS, what="CCDs", why="they are late")
    night.exposures[-1].verdict = Verdict(judgement=Judgement.GOOD, not_measured=(pending,))
    assert "2 Good, 1 Cannot tell." in describe_last_hour(night).text
    assert night.explain_grade(night.exposures[-1]) == "Some of its CCDs are still awaited."


def test_the_cause_of_a_bad_exposure_is_named_before_more_frequent_ones():
    night = make_night([2.0] * 5)
    kinds = [CauseKind.CLOUDS, CauseKind.CLOUDS, CauseKind.WIND_SHAKE, CauseKind.WIND_SHAKE, CauseKind.FOCUS]
    for exposure, kind in zip(night.exposures, kinds, strict=True):
        grade = Judgement.BAD if kind is CauseKind.FOCUS else Judgement.USABLE
        cause = Cause(kind=kind, variant=next(iter(kind.spec.messages)), text=kind.value, evidence=(EVIDENCE,))
        exposure.verdict = Verdict(judgement=grade, causes=(cause,))
    assert f"({night.exposures[-1].verdict.main_cause_title}, " in describe_last_hour(night).text
