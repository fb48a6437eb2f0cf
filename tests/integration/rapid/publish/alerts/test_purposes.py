"""Alerts allow for what an exposure is for, and say when the system cannot see."""

import pytest

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.verdict.causes import CauseKind
from payloads.verdict.header_claims import judge_experiment
from payloads.verdict.models import Cause, Evidence
from payloads.verdict.verdict import Judgement, Verdict
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.alerts.site import Site

GOOD, BAD = Verdict(judgement=Judgement.GOOD), Verdict(judgement=Judgement.BAD, reason="Defocus.")
UNGRADED = Verdict(judgement=Judgement.CANNOT_TELL, reason="No pipeline has measured stars.")


@pytest.fixture
def site(results, read):
    return Site(results, read("").alerts, cadence_s=40)


def list_severities(site):
    return [alert.problem.severity for alert in site.list_alerts()]


@pytest.mark.parametrize(
    ("fwhms", "severities"),
    [
        ([4.2, 2.6, 1.8], []),
        ([1.8, 2.6, 4.2], ["serious"]),
        ([4.2, 2.6, 2.6, 2.6], ["serious"]),
        ([None] * 3, ["serious"]),
    ],
    ids=["converges", "diverges", "stalls", "has no stars"],
)
def test_an_alignment_pages_only_if_it_does_not_converge(site, fwhms, severities):
    for fwhm in fwhms:
        for _ in range(2):
            site.expose(
                BAD,
                image_type="acq",
                info={"reason": "infocus_initial_alignment"},
                metrics={"psf_fwhm_arcsec_median": fwhm},
            )
    assert list_severities(site) == severities


def test_three_ungraded_science_exposures_give_one_alert_with_the_reason_and_the_override(site):
    for verdict in (UNGRADED, UNGRADED, GOOD, UNGRADED, UNGRADED):
        site.expose(verdict)
    assert site.list_alerts() == []

    site.expose(UNGRADED)
    site.restart()
    site.expose(UNGRADED)
    [alert] = site.list_alerts()
    assert alert.problem.text.startswith("The last 4 science exposures could not be graded. No pipeline has measured")
    assert "mode: photo" in alert.problem.text

    for _ in range(60):
        site.expose(GOOD)
    assert [alert.is_open for alert in site.list_alerts()] == [False]


@pytest.mark.parametrize(("sun_altitude_deg", "severities"), [(-4.0, []), (None, []), (-40.0, ["serious"])])
def test_flats_that_are_typed_as_science_page_only_at_night(site, sun_altitude_deg, severities):
    evidence = (Evidence(what="Stars", value=0),)
    cause = Cause(kind=CauseKind.LOOKS_LIKE_FLAT, text="This looks like a flat", advice="", evidence=evidence)
    for _ in range(4):
        site.expose(UNGRADED.model_copy(update={"causes": (cause,)}), metrics={"sun_altitude_deg": sun_altitude_deg})
    assert list_severities(site) == severities


def test_another_pipeline_that_measures_no_stars_is_named_with_the_way_back(site):
    for _ in range(3):
        site.expose(UNGRADED, pipeline="assemble")
    [alert] = site.list_alerts()
    assert "The pipeline is assemble" in alert.problem.text
    assert "rapid control set pipelines.science=quicklook" in alert.problem.text


def test_a_step_that_always_fails_is_named(site):
    for _ in range(4):
        site.expose(GOOD, metrics={"add_ghosts_note": "failed: division by zero"})
    [alert] = site.list_alerts()
    assert "The step add_ghosts failed: division by zero" in alert.problem.text


def test_a_catalogue_that_no_ccd_can_read_is_named_with_its_setting(site):
    metrics = focal_plane_metrics({detector: {"catalogue_note": "failed: no such folder"} for detector in (93, 94)})
    for _ in range(3):
        site.expose(GOOD, metrics=metrics)
    [alert] = site.list_alerts()
    assert "no such folder. Correct `reference_catalogue`" in alert.problem.text


def test_a_pipeline_that_always_fails_beside_the_quick_look_is_named(site):
    failed = {191: DetectorStatus(state=DetectorState.FAILED, reason="Singular matrix")}
    for _ in range(4):
        site.expose(GOOD)
        site.expose(None, is_again=True, pipeline="wavefront", n_finished=0, detectors=failed)
    [alert] = site.list_alerts()
    assert "The pipeline wavefront failed on every CCD (Singular matrix)" in alert.problem.text


def test_experiments_raise_no_alert(site):
    for _ in range(4):
        site.expose(BAD, image_type="acq", info={"reason": "infocus_sensitivity_m2_b7", "can_see_sky": True})
        site.expose(BAD, image_type="flat", info={"reason": "cbp_focus_sweep"})
        site.expose(judge_experiment("a test in a closed dome"), info={"can_see_sky": False})
    assert site.list_alerts() == []


@pytest.mark.parametrize(
    ("failures_of_dark", "n_alerts"), [("R22_S11 C13 NOISE", 1), ("R22_S11 C13 NOISE, R22_S11 C14 MEAN", 2)]
)
def test_one_amplifier_is_reported_once_for_all_kinds_of_calibration(site, failures_of_dark, n_alerts):
    site.expose(BAD, image_type="bias", metrics={"verify_failures": "R22_S11 C13 NOISE, R22_S11 C13 READ_NOISE"})
    site.expose(BAD, image_type="dark", metrics={"verify_failures": failures_of_dark})
    assert len(site.list_alerts()) == n_alerts


def miss_site_limit(metric, judgement):
    evidence = (Evidence(what=metric, value=1.0),)
    cause = Cause(kind=CauseKind.SITE_LIMIT, variant=metric, text=metric, advice=f"Mend {metric}.", evidence=evidence)
    return Verdict(judgement=judgement, reason=f"{metric}.", advice=cause.advice, causes=(cause,))


def test_each_limit_of_the_site_has_an_alert_of_its_own(site):
    for metric in ("frost", "frost", "ghosts"):
        site.expose(miss_site_limit(metric, Judgement.BAD))
    problems = [alert.problem for alert in site.list_alerts() if alert.problem.rule == "bad_exposure"]
    assert sorted(problem.subject for problem in problems) == ["site_limit.frost", "site_limit.ghosts"]


def test_a_limit_of_the_site_that_stays_missed_is_a_lasting_loss(site):
    for _ in range(8):
        site.expose(miss_site_limit("frost", Judgement.USABLE))
    assert [alert.problem.rule for alert in site.list_alerts()] == ["lasting_loss"]
