"""Tests of the fault schedule, and short chaos nights in which every raw must be accounted for."""

import pytest

from rapid.job_queue import keys
from tests.chaos.night import CAMERA, ChaosNight, is_permanent, list_detectors, register_camera_of_size
from tests.chaos.report import KILLING_FAULT_KINDS
from tests.chaos.schedule import (
    ODD_KINDS,
    DeliveryFault,
    EventKind,
    FaultKind,
    NightSize,
    make_schedule,
    schedule_to_json,
)
from tests.support.fork_server import run_rapid
from tests.support.light import use_light_pipelines

SHORT_NIGHT = NightSize(
    kills=20, exposures=4, detectors=list_detectors(CAMERA), workers=3, outages=0, gap_s=0.5, disordered=8
)


def test_the_seed_determines_the_schedule():
    assert schedule_to_json(make_schedule(7, SHORT_NIGHT)) == schedule_to_json(make_schedule(7, SHORT_NIGHT))
    assert schedule_to_json(make_schedule(7, SHORT_NIGHT)) != schedule_to_json(make_schedule(8, SHORT_NIGHT))


def test_a_night_has_the_faults_that_were_asked_for_and_ten_second_outages():
    schedule = make_schedule(7, SHORT_NIGHT.model_copy(update={"kills": 300, "outages": 2, "exposures": 30}))
    kills = schedule.count(*KILLING_FAULT_KINDS) - schedule.count(FaultKind.OUTAGE)
    assert (kills, schedule.count(FaultKind.FREEZE), schedule.count(FaultKind.OUTAGE)) == (300, 100, 2)
    assert {fault.for_s for fault in schedule.faults if fault.kind is FaultKind.OUTAGE} == {10.0}
    roles = {fault.target.partition("-")[0] for fault in schedule.faults}
    assert roles == {"head", "worker", "gather", "valkey"}
    assert sorted(scene.seq_num for scene in schedule.scenes) == list(range(1, 31))
    assert [scene.seq_num for scene in schedule.scenes] != sorted(scene.seq_num for scene in schedule.scenes)


def test_only_bounded_keys_may_remain_in_an_idle_job_queue():
    staying = {spec.name for spec in keys.KEYS if is_permanent(spec)}
    assert {"fence", "leader", "counters", "events", "affinity:POOL", "control_log"} <= staying
    assert not staying & {"batch:BATCH", "leases:BATCH", "dead", "dead:LETTER", "worker:WORKER", "timers", "gathers"}


@pytest.mark.slow("nine kinds of events that last for seconds, and a head that starts anew")
@pytest.mark.timeout(600)
@pytest.mark.usefixtures("with_plots")
def test_a_short_night_of_site_events_is_accounted_for(tmp_path, monkeypatch, cold_start):
    # The roles must inherit the night's reduced rights, which those from the fork server would not.
    use_light_pipelines(tmp_path / "pipelines", monkeypatch)
    camera = register_camera_of_size(9, tmp_path / "cameras", monkeypatch)
    scale = NightSize(
        kills=1, exposures=3, detectors=list_detectors(camera), workers=2, outages=0, gap_s=0.1, events=11, disordered=8
    )
    schedule = make_schedule(16, scale)
    assert {fault.kind for fault in schedule.faults} >= set(EventKind)
    assert {kind for scene in schedule.scenes for kind in scene.disorder.values()} == set(DeliveryFault)
    assert any(scene.is_linked for scene in schedule.scenes)
    # A low max_open makes the camera wait, so that raws are moved or replaced after they have been processed.
    report = ChaosNight(schedule, scale, tmp_path / "night", camera, max_open=0.5, max_pause_s=3.0).play()
    print(report.text())
    assert report.problems == []
    assert report.events == 11
    assert sum(report.fates.values()) == report.raws == 3 * 9


@pytest.mark.slow("twenty kills and six frozen processes, one after the other")
@pytest.mark.timeout(600)
@pytest.mark.usefixtures("with_plots")
def test_a_short_night_of_faults_is_accounted_for(tmp_path, monkeypatch):
    run_rapid("--version")  # This starts the fork server before the night gives up rights that other tests need.
    use_light_pipelines(tmp_path / "pipelines", monkeypatch)
    # With few detectors and several exposures, each fault hits running jobs, and processing takes little time.
    camera = register_camera_of_size(45, tmp_path / "cameras", monkeypatch)
    scale = SHORT_NIGHT.model_copy(update={"detectors": list_detectors(camera)})
    schedule = make_schedule(11, scale)  # a seed that has every kind of fault, a power cut among them
    assert {fault.kind for fault in schedule.faults} == set(FaultKind) - {
        FaultKind.OUTAGE,
        FaultKind.SILENCE,
        *ODD_KINDS,
    }
    print(schedule_to_json(schedule))
    report = ChaosNight(schedule, scale, tmp_path / "night", camera).play()
    print(report.text())
    assert report.problems == []
    assert (report.kills, report.freezes) == (20, 6)
    assert report.raws == 4 * 45
    assert sum(report.fates.values()) == report.raws
    assert report.fates["quarantined"] == report.truncated
