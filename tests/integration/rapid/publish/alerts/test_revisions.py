"""Alerts on exposures follow the current verdict, and an unsolved problem stays in the reports."""

import pytest

from payloads.verdict.verdict import Judgement, LimitedQuantity
from rapid.head.alerts.current_exposures import RevisionReader
from rapid.judging.hindsight import Hindsight
from rapid.publish.alerts.channels.pagerduty import PagerDuty
from rapid.publish.alerts.channels.webhook import Webhook
from rapid.publish.alerts.decide import find_due
from rapid.reports.report import night_report
from rapid.stores.alerts.models import Resolution
from rapid.stores.alerts.store import AlertStore
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import ObserverLimitStore
from tests.support.alerts.receivers import CAMERA, START, make_judged_summary, make_verdict
from tests.support.alerts.site import Site

DAY_OBS = CAMERA.day_obs_at(START)
CLOUDY = [DAY_OBS * 100_000 + number for number in (3, 4, 5)]


@pytest.fixture
def site(results, read):
    site = Site(results, read("").alerts)
    site.observe("..CCC")
    assert "Bad" in revise(site).problem.text
    return site


def revise(site):
    site.monitor.revisions = RevisionReader(site.results, CAMERA.name).read(site.monitor.recent.tonight)
    site.monitor.update_readings()
    site.decide()
    (alert,) = site.list_alerts()
    return alert


def grade(site, judgement):
    computed = dict.fromkeys(CLOUDY, Judgement.BAD)
    NightLog(site.results.engine).grade(CAMERA.name, computed, judgement, author="ann", now=site.now)


def test_an_override_to_good_withdraws_the_alert(site):
    grade(site, Judgement.GOOD)
    assert revise(site).resolution is Resolution.CORRECTED


def test_an_override_to_usable_rewords_it(site):
    grade(site, Judgement.USABLE)
    alert = revise(site)
    assert alert.is_open
    assert "Graded Usable by ann" in alert.problem.text
    assert "Bad" not in alert.problem.text


def test_an_exclusion_withdraws_it(site):
    BadExposureStore(site.results.engine).exclude(CAMERA.name, CLOUDY, reason="a test", author="ann", now=site.now)
    assert revise(site).resolution is Resolution.CORRECTED


def test_the_removal_of_its_limit_withdraws_it(site, monkeypatch):
    limits = ObserverLimitStore(site.results.engine)
    limits.accept(CAMERA.name, DAY_OBS, LimitedQuantity.TRANSPARENCY, 0.99, author="ann", now=START)
    monkeypatch.setattr(Hindsight, "get_verdict", lambda *_: make_verdict("g"))
    assert revise(site).is_open

    site.wait(1)
    limits.remove(CAMERA.name, 1, by="ann", now=site.now)
    assert revise(site).resolution is Resolution.CORRECTED


def test_the_report_of_the_next_night_has_the_unsolved_problem(site):
    site.set_night("ended")
    day_obs = DAY_OBS + 1
    site.results.put_summary(
        make_judged_summary(1, "g", day_obs=day_obs, exposure=day_obs * 100_000 + 1, image_type="bias")
    )
    assert [alert.id for alert in night_report(CAMERA, site.results, day_obs).handover.earlier_alerts] == [1]


@pytest.mark.parametrize(
    ("receiver", "expected"), [(Webhook(webhook="http://localhost"), ["update"]), (PagerDuty(pagerduty="a" * 32), [])]
)
def test_those_who_were_told_hear_once_of_a_rewording(site, receiver, expected):
    (alert,) = site.list_alerts()
    (told,) = find_due(alert, None, receiver, now=site.now)
    grade(site, Judgement.USABLE)
    site.monitor.revisions = RevisionReader(site.results, CAMERA.name).read(site.monitor.recent.tonight)
    site.monitor.update_readings()
    store = AlertStore(site.results.engine)
    (reworded,) = store.reconcile(CAMERA.name, site.monitor.decide(site.now), now=site.now, is_revision=True)

    due = find_due(reworded, told.state, receiver, now=site.now)
    assert [notification.status for notification in due] == expected
    assert not find_due(reworded, [told, *due][-1].state, receiver, now=site.now)
    assert [one.status for one in find_due(reworded, None, receiver, now=site.now)] == ["trigger"]
