"""An acknowledged order is new only if it differs by more than its error, or if it has been carried out."""

from datetime import UTC, datetime, timedelta

import pytest

from payloads.verdict.verdict import Cause, NotMeasured, Verdict
from rapid.alerts.exposures import AlertExposure
from rapid.alerts.monitor import AlertMonitor
from rapid.reports.handover import read_handover, read_unsolved
from rapid.reports.page import render_handover
from rapid.stores.alerts.models import AlertCondition, Order
from rapid.stores.alerts.night_state import NightState, NightStateChange
from rapid.stores.alerts.store import AlertStore
from tests.support.alerts.orders import make_defocus
from tests.support.alerts.receivers import CAMERA, START, make_judged_summary
from tests.support.current_verdicts import word_current_verdict


class Watch:
    """The packaged rules and the store of alerts during a night."""

    def __init__(self, rules, results):
        self.monitor = AlertMonitor(CAMERA, rules, now=START)
        self.store = AlertStore(results.engine)
        self.results = results
        self.summaries = []
        self.now = START

    def expose(self, verdict, **info):
        self.now += timedelta(seconds=40)
        summary = make_judged_summary(len(self.summaries) + 1, "g", at=self.now, info=info, verdict=verdict)
        self.summaries.append(summary)
        self.monitor.add_exposure(AlertExposure.from_summary(summary), now=self.now)
        self.monitor.update_readings()
        self.decide()

    def decide(self):
        problems = self.monitor.decide(self.now)
        self.store.reconcile(CAMERA.name, problems, now=self.now, resolutions=self.monitor.engine.resolutions)

    def set_night(self, state):
        self.monitor.set_night(NightStateChange(state=state, at=self.now, by="ann"))
        self.decide()

    def acknowledge(self):
        self.store.acknowledge(CAMERA.name, 1, by="ann", now=self.now)

    @property
    def alerts(self):
        return self.store.of_night(CAMERA, 20251120)

    @property
    def problem(self):
        return self.store.get(CAMERA.name, 1).as_shown().problem

    def hand_over(self):
        handover = read_handover(
            self.results, CAMERA, 20251120, summaries=self.summaries, alerts=self.alerts, now=self.now
        )
        return render_handover(handover, link_to=None)


@pytest.fixture
def watch(read, results):
    """Return a night whose first exposure has ordered a move of +60 µm, which is acknowledged."""
    watch = Watch(read("").alerts, results)
    watch.expose(make_defocus(60), focus_z_mm=1.0)
    assert [(order.code, order.value) for order in watch.problem.orders] == [("move_hexapod", 60)]
    watch.acknowledge()
    return watch


def test_another_measurement_is_no_new_order_even_when_the_alert_gets_serious(watch):
    for move_um, focus_z_mm in ((61, 1.002), (57, 0.94), (64, 1.3)):  # The hexapod follows the elevation.
        watch.expose(make_defocus(move_um), focus_z_mm=focus_z_mm)
        assert watch.problem.action == ""
    assert (watch.problem.severity, watch.problem.title) == ("serious", "Defocus")


@pytest.mark.parametrize(("move_um", "focus_z_mm"), [(90, 1.0), (-60, 1.0), (61, 1.06)])
def test_a_different_order_or_one_after_the_move_is_new_until_it_is_acknowledged(watch, move_um, focus_z_mm):
    watch.expose(make_defocus(move_um), focus_z_mm=focus_z_mm)
    assert watch.problem.action == make_defocus(move_um).advice

    watch.acknowledge()
    watch.expose(make_defocus(move_um + 1), focus_z_mm=focus_z_mm)
    assert watch.problem.action == ""


def test_the_terminal_gives_no_order_that_was_acknowledged(watch, results):
    for move_um, words in ((61, "The advice at the time was “Move"), (90, "Action: Move")):
        watch.expose(make_defocus(move_um), focus_z_mm=1.0)
        summary = watch.summaries[-1].model_copy(update={"gathered_at": datetime.now(UTC)})
        results.put_summary(summary)
        assert words in word_current_verdict(summary, results)


def test_the_terminal_names_a_serious_problem_until_an_exposure_is_good(watch, results):
    for _ in range(6):
        watch.expose(make_defocus(60), focus_z_mm=1.0)
    watch.set_night(NightState.ENDED)
    for summary in watch.summaries:
        results.put_summary(summary)
    assert [alert.id for alert in read_unsolved(results, CAMERA)] == [1]

    watch.expose(Verdict(judgement="good"))
    results.put_summary(watch.summaries[-1])
    assert read_unsolved(results, CAMERA) == []


def test_an_order_does_not_return_while_the_exposure_after_its_move_is_processed(watch):
    pending = NotMeasured(code="pending_detectors", what="Remaining CCDs", why="they have no result yet")
    watch.expose(Verdict(judgement="good", not_measured=(pending,)), focus_z_mm=1.06)
    assert watch.problem.action == ""


def test_a_further_action_does_not_bring_the_move_back(watch):
    dome = Cause(kind="dark_part", variant="edge", text="Shadow", advice="Check.", evidence=[{"what": "", "value": 1}])
    watch.expose(make_defocus(61, dome), focus_z_mm=1.0)
    assert watch.problem.text.endswith("was “Move the camera hexapod by +61 µm.” Action: Check.")


@pytest.mark.parametrize(("focus_z_mm", "is_new"), [(None, True), (1.0, False)], ids=["no header", "not moved"])
def test_a_fault_that_returns_while_its_alert_recovers_has_a_new_order(watch, focus_z_mm, is_new):
    watch.expose(Verdict(judgement="good"), focus_z_mm=focus_z_mm)
    assert watch.problem.is_recovering

    watch.expose(make_defocus(61), focus_z_mm=focus_z_mm)
    assert bool(watch.problem.action) is is_new


def test_the_handover_says_that_an_alert_is_recovering(watch):
    assert "Recovering." not in watch.hand_over()

    watch.expose(Verdict(judgement="good"))
    assert "Recovering." in watch.hand_over()


def test_ending_the_night_keeps_an_unsolved_problem_in_the_handover(watch):
    watch.set_night(NightState.ENDED)
    assert not any(alert.is_open for alert in watch.alerts)
    assert "Defocus." in watch.hand_over()

    watch.set_night(NightState.OBSERVING)
    watch.expose(Verdict(judgement="good"))
    watch.set_night(NightState.ENDED)
    assert "Defocus." not in watch.hand_over()


@pytest.mark.parametrize(("reason", "n_alerts"), [("pair_15_filter_change_close_loop", 0), ("pair_15", 1)])
def test_the_closed_loop_after_a_filter_change_raises_no_alert(read, results, reason, n_alerts):
    watch = Watch(read("").alerts, results)
    watch.expose(make_defocus(60), reason=reason)
    assert len(watch.alerts) == n_alerts


@pytest.mark.parametrize(
    ("entry", "codes"),
    [
        ("name: bad_exposure, message: 'Look at {exposure}.'", ["move_hexapod"]),
        ("name: bad_exposure, with_actions: false", []),
        ("name: mine, formula: verdict, when: bad, message: 'Look at {exposure}.'", []),
        (
            "name: mine, formula: verdict, when: bad, message: 'Look at {exposure}.', with_actions: true",
            ["move_hexapod"],
        ),
        ("name: mine, formula: verdict, when: bad, message: '{detail}'", ["move_hexapod"]),
    ],
)
def test_a_rule_says_whether_its_alert_has_the_actions_of_the_verdict(read, results, entry, codes):
    watch = Watch(read(f"alerts: [{{{entry}}}]").alerts[-1:], results)

    watch.expose(make_defocus(60))

    assert [order.code for order in watch.problem.orders] == codes


@pytest.mark.parametrize(("began_s", "is_ordered"), [(-10, False), (10, True)])
def test_a_new_alert_does_not_order_a_move_that_was_acknowledged_during_its_exposure(results, began_s, is_ordered):
    store, move = AlertStore(results.engine), Order(code="move_hexapod", text="Move.", value=60, error=3, unit="µm")
    store.add_acknowledged_orders(CAMERA.name, 1, [move], by="ann", now=START)
    again = move.model_copy(update={"value": 90, "exposed_at": START + timedelta(seconds=began_s)})
    problem = AlertCondition(
        key="focus", severity="warning", text="Bad. Action: Move.", action="Move.", exposure_id=2, orders=[again]
    )
    (alert,) = store.reconcile(CAMERA.name, [problem], now=START + timedelta(seconds=40))
    assert bool(alert.as_shown().problem.orders) is is_ordered
