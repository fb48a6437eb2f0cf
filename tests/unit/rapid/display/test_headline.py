"""The headline of an exposure: its verdict, its progress, or the reason for a delay."""

from types import SimpleNamespace

import pytest

from payloads.verdict.models import Cause, CauseKind
from payloads.verdict.verdict import Check, Judgement, NotMeasured, Verdict
from rapid.coordination.health.findings import WorkState, list_findings
from rapid.coordination.health.waits import Waits
from rapid.definitions.camera.store import load_camera
from rapid.display.explanations import explain, explanations
from rapid.display.headline import (
    AvailableRoles,
    HeadlineStatus,
    describe_missing_detectors,
    list_ccds_not_read_out,
    make_empty_headline,
    make_progress_headline,
    make_sweep_headline,
    make_verdict_headline,
)
from rapid.display.live.available_roles import STARTUP_GRACE_S, StartupGracePeriod, available_roles
from rapid.display.settings import DisplaySettings
from rapid.job_queue.models import JobQueueStatus, WorkerMode, WorkerState
from rapid.stores.results.models import DetectorState
from tests.support.coordination.findings import NO_GATHER, STATUS
from tests.support.display.headline import blurred

AVAILABLE_ROLES = AvailableRoles(n_workers=2)


def test_the_headline_has_the_reason_action_and_main_cause_of_the_verdict():
    shown = make_verdict_headline(blurred())
    assert (shown.mark, shown.word, shown.cause) == (HeadlineStatus.BAD, "Bad", "focus")
    assert shown.reason == "Defocus. 1.6″, of which focus 1.1″."
    assert shown.advice == "Move the camera hexapod by −42 µm."
    assert [(item.requirement, item.mark, item.text) for item in shown.missed] == [
        ("image_quality", HeadlineStatus.BAD, "zenith 1.6″, limit 1.2″")
    ]


def test_a_second_cause_is_also_reported():
    cloudy = Check(requirement="transparency", title="", value=0.5, limit=0.7, is_upper=False, judgement=Judgement.BAD)
    clouds = Cause(
        kind=CauseKind.CLOUDS, text="clouds take 0.8 mag", advice="Wait.", evidence=blurred().causes[0].evidence
    )
    verdict = blurred()
    both = verdict.model_copy(update={"checks": (*verdict.checks, cloudy), "causes": (*verdict.causes, clouds)})
    assert make_verdict_headline(both).also == ["Also: Clouds take 0.8 mag. Wait."]
    assert make_verdict_headline(verdict).also == []


@pytest.mark.parametrize(
    ("judgement", "changes", "mark", "word", "reason"),
    [
        ("good", {}, "good", "Best focus +0.032 mm", "± 0.002 mm; the FWHM there is 0.70″. From 7 exposures."),
        (
            "good",
            {"best_focus_outside_sweep": True},
            "good",
            "Focus not reached",
            "outside the sweep, near +0.032 mm",
        ),
        ("bad", {}, "bad", "Bad", "1.6″"),
        ("good", {"best_focus_mm": None, "focus_note": "2 of at least 3 points measured"}, "good", "Good", ""),
    ],
)
def test_the_last_exposure_of_a_focus_sweep_gives_the_best_focus(judgement, changes, mark, word, reason):
    actual = {"best_focus_mm": 0.0321, "best_focus_error_mm": 0.0021, "best_fwhm_arcsec": 0.7, "n_sweep_points": 7}
    verdict = blurred() if judgement == "bad" else Verdict(judgement=Judgement.GOOD)
    shown = make_sweep_headline(make_verdict_headline(verdict), actual | changes)
    assert (shown.mark.value, shown.word) == (mark, word)
    assert reason in shown.reason
    assert judgement == "good" or "Best focus +0.032 mm" in shown.also[0]


def test_a_provisional_good_is_never_green_even_with_a_best_focus():
    pending = NotMeasured(code="pending_detectors", what="3 CCDs", why="they are late")
    headline = make_verdict_headline(Verdict(judgement=Judgement.GOOD, not_measured=(pending,)))
    assert (headline.grade, headline.word) == ("Checking", "Checking (provisional)")
    for shown in (headline, make_sweep_headline(headline, {"best_focus_mm": 0.03})):
        assert (shown.mark, shown.is_plain, shown.qualifier) == (HeadlineStatus.IN_WORK, False, "provisional")


def test_no_focus_change_is_advised_in_the_middle_of_a_sweep():
    good = make_verdict_headline(Verdict(judgement=Judgement.GOOD))
    shown = make_sweep_headline(good, {"best_focus_mm": 0.03}, {"group_index": 3, "group_size": 5})
    assert (shown.reason, shown.advice) == ("Focus sweep, exposure 3 of 5.", "")


def test_a_summary_without_a_verdict_is_neither_good_nor_bad():
    assert make_verdict_headline(None).mark is HeadlineStatus.NOT_JUDGED


IDLE_WORKER = WorkerState(worker_id="a", state="parked", seen_ms=0, pools="science")


def make_status(*workers: WorkerState, leader: str = "head") -> JobQueueStatus:
    return STATUS.model_copy(update={"workers": workers, "leader": leader})


def find_roles(status: JobQueueStatus, waits: Waits) -> AvailableRoles:
    return available_roles(status, [], findings=list_findings(WorkState(status, waits)))


@pytest.mark.parametrize(
    ("available_roles", "mark", "words"),
    [
        (AVAILABLE_ROLES, HeadlineStatus.IN_WORK, "Waiting for the first CCD"),
        (None, HeadlineStatus.IN_WORK, "Waiting for the first CCD"),
        (available_roles(make_status(), []), HeadlineStatus.NOT_PROCESSED, "No worker is running"),
        (available_roles(make_status(), [], n_starting=2), HeadlineStatus.NOT_PROCESSED, "2 are starting"),
        (find_roles(make_status(IDLE_WORKER, leader=""), Waits()), HeadlineStatus.NOT_PROCESSED, "No head is running"),
        (find_roles(make_status(IDLE_WORKER), NO_GATHER), HeadlineStatus.NOT_PROCESSED, "No gather is responding"),
    ],
)
def test_a_waiting_exposure_names_the_missing_role(available_roles, mark, words):
    shown = make_progress_headline(0, 9, has_ended=False, available_roles=available_roles)
    assert shown.mark is mark
    assert words in shown.reason


def test_an_exposure_without_any_result_is_not_shown_as_processing():
    assert (
        make_progress_headline(0, 9, has_ended=True, available_roles=AVAILABLE_ROLES).mark
        is HeadlineStatus.NOT_PROCESSED
    )
    assert make_empty_headline(AVAILABLE_ROLES).reason == "No exposures have been taken tonight."


def test_missing_ccds_are_grouped_by_reason():
    shown = describe_missing_detectors(
        ["R22_S11", "R22_S12"],
        [
            ("R01_S00", DetectorState.FAILED, "no stars"),
            ("R01_S01", DetectorState.FAILED, "no overscan"),
            ("R01_S02", DetectorState.QUARANTINED, "cut short"),
            ("R01_S10", DetectorState.RUNNING, None),
        ],
    )
    assert shown == [
        "2 CCDs were not read out: R22_S11, R22_S12.",
        "2 CCDs failed: R01_S00, R01_S01.",
        "1 CCD has a file that cannot be read: R01_S02 (cut short).",
        "1 CCD is not processed yet: R01_S10.",
    ]


@pytest.mark.parametrize(
    ("control", "known", "unread"),
    [
        ({"pattern": "all", "shed_level": 0}, range(8), ["R22_S22"]),
        ({"pattern": "all", "shed_level": 1}, range(8), ["R22_S22"]),
        ({"pattern": "checkerboard"}, range(8), ["R22_S22"]),
        ({}, range(8), []),
        ({"pattern": "all"}, [], []),
    ],
)
def test_a_selected_ccd_without_a_raw_counts_as_not_read_out(control, known, unread):
    assert list_ccds_not_read_out(load_camera("LSSTComCam"), control, known) == unread


def test_only_live_quick_look_workers_count():
    def worker(name: str, state: str, pools: str) -> WorkerState:
        return WorkerState(worker_id=name, state=state, seen_ms=0, pools=pools)

    workers = (
        worker("a", "parked", "science,build"),
        worker("b", "silent", "science"),
        worker("c", "parked", "wavefront"),
    )
    status = JobQueueStatus(
        now_ms=0, mode=WorkerMode.CONSUMING, workers=workers, running=0, delayed=0, gathers_due=0, gathers_running=0,
        dead_letters=0, leader="head-1",
    )  # fmt: skip
    assert available_roles(status, [], n_starting=2) == AvailableRoles(n_workers=1)
    assert not find_roles(status, NO_GATHER).has_gather
    nobody = status.model_copy(update={"workers": workers[1:]})
    assert available_roles(nobody, [], n_starting=2).n_starting == 2
    of_the_silent_one = SimpleNamespace(n_workers=1)
    assert available_roles(nobody, [of_the_silent_one]).n_starting == 0


def test_a_frozen_worker_does_not_count_as_starting_but_one_that_compiles_does():
    trust = StartupGracePeriod()

    def should_count(now_s: float, *states: str, n_starting: int = 0) -> bool:
        workers = tuple(WorkerState(worker_id="a", state=state, seen_ms=0, pools="science") for state in states)
        status = JobQueueStatus.model_construct(workers=workers)
        return trust.should_count(status, n_starting=n_starting, n_supervised=1, now_s=now_s)

    assert [should_count(0), should_count(STARTUP_GRACE_S - 1), should_count(STARTUP_GRACE_S + 1)] == [
        True,
        True,
        False,
    ]
    assert [should_count(100, n_starting=1), should_count(900, n_starting=1), should_count(910, "parked")] == [
        True,
        True,
        True,
    ]
    assert [should_count(920, "silent"), should_count(930), should_count(940, n_starting=1)] == [False, False, True]
    assert [should_count(950, "parked"), should_count(960)] == [True, False], "a frozen worker is not starting"


def test_every_cause_is_explained_and_a_site_adds_its_own_page():
    assert {kind.value for kind in CauseKind} <= explanations().keys()
    shown = explain(blurred(), {"focus": "https://site/focus"})
    assert [(item.kind, item.link) for item in shown] == [("focus", "https://site/focus"), ("image_quality", "")]


def test_a_cause_within_the_limits_has_no_action():
    minor = {"advice": "Act.", "evidence": blurred().causes[0].evidence, "is_significant": False}
    causes = (
        Cause(kind=CauseKind.FOCUS, text="focus", cost=0.4, **minor),
        Cause(kind=CauseKind.ATMOSPHERE, text="seeing", **minor),
    )
    shown = explain(blurred().model_copy(update={"causes": causes}), {})
    assert [bool(item.todo) for item in shown] == [True, False, False]
    good = Verdict(judgement=Judgement.GOOD, causes=causes, checks=blurred().checks[1:])
    assert not any(item.todo for item in explain(good, {}))


@pytest.mark.parametrize(
    "wrong",
    [
        {"troubleshooting": {"focsu": "https://site"}},
        {"troubleshooting": {"focus": "javascript:alert(1)"}},
        {"image_viewer": "javascript:alert(1)"},
        {"image_viewer": "https://site/{visit}"},
    ],
)
def test_site_urls_are_validated(wrong):
    with pytest.raises(ValueError, match=r"focsu|not an address|visit"):
        DisplaySettings(camera="LATISS", redis_url="", results_url="", products_url="", **wrong)


@pytest.mark.parametrize(
    ("grade", "kind", "is_shown"),
    [
        (Judgement.GOOD, None, True),
        (Judgement.USABLE, CauseKind.FOCUS, True),
        (Judgement.USABLE, CauseKind.CLOUDS, False),
        (Judgement.BAD, CauseKind.NO_STARS, False),
        (Judgement.CANNOT_TELL, None, False),
    ],
)
def test_a_missing_cloud_check_is_shown_only_where_it_qualifies_the_grade(
    grade: Judgement, kind: CauseKind | None, is_shown: bool
) -> None:
    unmeasured = NotMeasured(code="transparency", what="Transparency", why="there is no catalogue")
    causes = (Cause(kind=kind, text="a cause", evidence=blurred().causes[0].evidence),) if kind else ()
    headline = make_verdict_headline(Verdict(judgement=grade, causes=causes, not_measured=(unmeasured,)))
    assert headline.unchecked == ["Cloud not checked: there is no catalogue."] * is_shown
