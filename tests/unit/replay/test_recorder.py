"""Tests of recording a night on its own clock and an incident with its queue, from stores filled by hand."""

import os
from datetime import UTC, datetime

import pytest

from rapid.coordination.control.models import ControlState
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.errors import ConfigurationError
from rapid.job_queue.models import Event, EventKind
from rapid.stores.results.control_log import ControlChangeRecord, ControlLog
from rapid.stores.results.models import (
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
    GatherReason,
    Provenance,
)
from rapid.stores.results.store import open_results
from replay.recording.arrivals import RecordedRaw
from replay.recording.events import ControlEvent, RawsEvent
from replay.recording.incident import measure_replayed_wait, record_incident
from replay.recording.recorder import CollectedNight, Recorder
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import make_plan

CAMERA = load_camera("TestCam205")
EPOCH_S = 1_790_000_000.0
FIRST_EXPOSURE = 2026092100001


@pytest.fixture
def results(tmp_path):
    store = open_results(str(tmp_path / "results.sqlite"))
    yield store
    store.close()


def make_recorded_raw(number: int, at_s: float) -> RecordedRaw:
    exposure = FIRST_EXPOSURE + number
    info = ExposureInfo(
        camera="TestCam205",
        exposure_id=exposure,
        obs_id=f"TS_O_20260921_{number + 1:06d}",
        controller="O",
        day_obs=20260921,
        seq_num=number + 1,
        detector=94,
        detector_name="R22_S11",
        image_type=ImageType.SCIENCE,
        begin=datetime(2026, 9, 21, 22, number, tzinfo=UTC),
    )
    return RecordedRaw(f"{exposure}.fits", exposure, "R22_S11", EPOCH_S + at_s, info, {"OBSID": info.obs_id})


def make_event(real_s: float, to_queue_time_s: float) -> Event:
    real_ms, server_ms = round((EPOCH_S + real_s) * 1000), round((EPOCH_S + to_queue_time_s) * 1000)
    return Event(event_id=f"{real_ms}-0", kind=EventKind.JOB_FINISHED, at_ms=server_ms)


def make_summary(
    exposure: int, *, at_s: float, pipeline: str = "quicklook", version: int = 1, **options
) -> ExposureSummary:
    return ExposureSummary(
        camera="TestCam205",
        exposure=exposure,
        day_obs=20260921,
        seq_num=exposure % 100_000,
        pipeline=pipeline,
        image_type="bias",
        version=version,
        reason=GatherReason.COMPLETE,
        n_finished=1,
        n_expected=1,
        is_complete=True,
        detectors={94: DetectorStatus(state=DetectorState.FINISHED)},
        gathered_at=datetime.fromtimestamp(at_s, UTC),
        **options,
    )


def store_change(results, version: int, to_queue_time_s: float, **fields) -> None:
    state = ControlState.model_validate(fields).model_dump(mode="json")
    ControlLog(results.engine).put(
        [
            ControlChangeRecord(
                camera="TestCam205",
                version=version,
                changed_ms=round((EPOCH_S + to_queue_time_s) * 1000),
                changed_by="ann",
                door="cli",
                change={},
                state=state,
            )
        ]
    )


def make_collected_night(*at_s: float) -> CollectedNight:
    notes = CollectedNight()
    for number, arrival_s in enumerate(at_s):
        notes.add_arrival(make_recorded_raw(number, arrival_s))
    return notes


def test_a_night_played_ten_times_as_fast_is_recorded_at_its_own_pace(results):
    notes = make_collected_night(1.0, 4.0, 7.0)
    # Ten times as fast from the beginning on.
    notes.add_events(make_event(at_s / 2, at_s * 5) for at_s in range(20))
    store_change(
        results, 1, 25.0, pattern="ccd_checkerboard"
    )  # 2.5 s of real time, between the first and the second raw
    recording = Recorder(CAMERA, results).record(notes)
    raws = [event.at_s for event in recording.events if isinstance(event, RawsEvent)]
    assert raws == pytest.approx([0.0, 30.0, 60.0], abs=0.05)
    (control,) = (event for event in recording.events if isinstance(event, ControlEvent))
    assert control.at_s == pytest.approx(15.0, abs=0.05)
    assert recording.manifest.duration_s == pytest.approx(60.0, abs=0.05)


def test_a_night_without_queue_events_is_recorded_in_real_time(results):
    store_change(results, 1, 2.0, pattern="ccd_checkerboard")
    recording = Recorder(CAMERA, results).record(make_collected_night(1.0, 4.0))
    assert [event.at_s for event in recording.events] == [0.0, 1.0, 3.0]


def test_a_change_in_force_before_it_was_made_reveals_a_moved_clock(results):
    store_change(results, 1, 500.0, pattern="ccd_checkerboard")
    results.put_summary(make_summary(FIRST_EXPOSURE, at_s=EPOCH_S + 6.0, control={"version": 1}))
    with pytest.raises(ConfigurationError, match=r"the job queue's clock differed from real time.*--redis"):
        Recorder(CAMERA, results).record(make_collected_night(1.0, 4.0))


def test_a_moved_clock_without_early_events_is_refused(results):
    notes = make_collected_night(1.0, 4.0)
    notes.add_events([make_event(400.0, 4000.0), make_event(401.0, 4010.0)])
    with pytest.raises(ConfigurationError, match=r"go back to .* only"):
        Recorder(CAMERA, results).record(notes)


# ---- incidents


@pytest.fixture(scope="module")
def raws(tmp_path_factory):
    """Four exposures of one CCD, whose arrival times are set with `set_arrival_times`."""
    folder = tmp_path_factory.mktemp("night")
    plan = make_plan(
        {
            "camera": "TestCam205",
            "day_obs": 20260921,
            "seed": 2,
            "detectors": [94],
            "blocks": [{"kind": "bias", "n": 4}],
        }
    )
    simulator = NightSimulator(plan, directory_sink(folder / "raws"), truth_dir=folder / "truth")
    try:
        for exposure in simulator.exposures:
            list(simulator.take(exposure))
    finally:
        simulator.close()
    return folder / "raws"


def set_arrival_times(raws, *at_s: float) -> None:
    for path, arrival_s in zip(sorted(raws.rglob("*.fits")), at_s, strict=True):
        os.utime(path, (EPOCH_S + arrival_s, EPOCH_S + arrival_s))


def store_result(results, number: int, begin_s: float, end_s: float, run: str = "prompt") -> None:
    """Store the result of a job that ran from `begin_s` to `end_s`, and its summary."""
    finished_at = datetime.fromtimestamp(EPOCH_S + end_s, UTC)
    results.put_result(
        DetectorResult(
            camera="TestCam205",
            run=run,
            exposure=FIRST_EXPOSURE + number,
            day_obs=20260921,
            seq_num=number + 1,
            detector=94,
            detector_name="R22_S11",
            image_type="bias",
            pipeline="bias",
            timings={"total_s": end_s - begin_s, "isr_s": (end_s - begin_s) / 2},
            provenance=Provenance(
                software_version="1",
                pipeline="bias",
                pipeline_version="1",
                config_hash="",
                payloads={},
                raw="",
                raw_sha256="",
            ),
            finished_at=finished_at,
        )
    )
    results.put_summary(make_summary(FIRST_EXPOSURE + number, at_s=EPOCH_S + end_s + 0.1, pipeline="bias", run=run))


def store_failure(results, job_id: str) -> None:
    """Store a dead letter."""
    _, exposure, pipeline, detector = job_id.split(".")
    results.put_failure(
        job_id=job_id,
        camera="TestCam205",
        exposure=int(exposure),
        detector=int(detector),
        pipeline=pipeline,
        attempts=1,
        error={"code": "payload_failed", "message": "no stars"},
        failed_at=datetime.fromtimestamp(EPOCH_S, UTC),
    )


def record(results, raws, number: int, **options):
    recording, _ = record_incident(
        str(FIRST_EXPOSURE + number), camera=CAMERA, results=results, raws=str(raws), **options
    )
    return recording


@pytest.fixture
def night_with_one_worker(results, raws):
    """Three exposures at once for one worker, newest first; and one long before."""
    set_arrival_times(raws, -500.0, 0.0, 0.2, 0.4)
    store_result(results, 0, -500.0, -495.0)
    store_result(results, 1, 10.0, 15.0)
    store_result(results, 2, 5.0, 10.0)
    store_result(results, 3, 0.5, 5.0)
    return results


def test_an_incident_includes_the_exposures_that_delayed_it(night_with_one_worker, raws):
    recording = record(night_with_one_worker, raws, 1)
    wait = recording.manifest.incident.wait
    assert wait is not None
    assert wait.others == (FIRST_EXPOSURE + 2, FIRST_EXPOSURE + 3)
    assert wait.n_workers == recording.manifest.system.n_workers == 1
    assert (wait.took_s, wait.alone_s) == (15.0, 5.0)
    assert recording.manifest.system.max_open == 3
    raws_at_s = [event.at_s for event in recording.events if isinstance(event, RawsEvent)]
    assert raws_at_s == pytest.approx([0.0, 0.2, 0.4], abs=0.002)
    assert "it waited for 2 other exposures" in recording.manifest.story
    # The other exposures are included for their load, without their results.
    assert {table.exposure for table in recording.results} == {FIRST_EXPOSURE + 1}
    assert {summary.exposure for summary in recording.summaries} == {
        FIRST_EXPOSURE + 1,
        FIRST_EXPOSURE + 2,
        FIRST_EXPOSURE + 3,
    }


def test_an_incident_that_waited_can_be_recorded_alone(night_with_one_worker, raws):
    recording = record(night_with_one_worker, raws, 1, alone=True)
    assert recording.n_raws == 1
    assert recording.manifest.incident.wait is None


def test_an_exposure_that_was_taken_first_waited_for_nothing(night_with_one_worker, raws):
    recording = record(night_with_one_worker, raws, 3)
    assert recording.n_raws == 1
    assert recording.manifest.incident.wait is None


def test_an_exposure_that_is_slow_by_itself_is_recorded_alone(results, raws):
    set_arrival_times(raws, -500.0, 0.0, 0.2, 0.4)
    store_result(results, 1, 0.5, 60.0)
    store_result(results, 2, 1.0, 2.0)
    recording = record(results, raws, 1)
    assert recording.n_raws == 1
    assert recording.manifest.incident.wait is None


def test_later_campaign_results_are_not_part_of_an_incident(results, raws):
    set_arrival_times(raws, -500.0, 0.0, 0.2, 0.4)
    store_result(results, 1, 0.5, 2.0)
    store_result(results, 1, 86_400.0, 86_500.0, run="deep")
    store_result(results, 2, 86_300.0, 86_400.0, run="deep")
    store_failure(results, f"deep.{FIRST_EXPOSURE + 1}.bias.094")
    recording = record(results, raws, 1)
    assert recording.manifest.incident.wait is None
    assert recording.manifest.incident.slowest[0].total_s == 1.5
    assert {row.run for row in (*recording.results, *recording.summaries)} == {"prompt"}
    assert recording.manifest.incident.errors == []


def test_an_exposures_own_dead_letters_are_part_of_it(results, raws):
    set_arrival_times(raws, -500.0, 0.0, 0.2, 0.4)
    store_failure(results, f"prompt.{FIRST_EXPOSURE + 1}.bias.094")
    (error,) = record(results, raws, 1).manifest.incident.errors
    assert error["job_id"] == f"prompt.{FIRST_EXPOSURE + 1}.bias.094"


def test_an_incident_begins_with_the_control_state_of_its_own_summary(results, raws):
    set_arrival_times(raws, -500.0, 0.0, 0.2, 0.4)
    store_result(results, 1, 0.5, 2.0)
    store_change(results, 1, 9000.0, pattern="ccd_checkerboard")  # on a clock that was moved
    store_change(results, 2, 9500.0, pattern="raft_checkerboard")
    results.put_summary(
        make_summary(FIRST_EXPOSURE + 1, at_s=EPOCH_S + 2.5, pipeline="bias", version=2, control={"version": 1})
    )
    recording = record(results, raws, 1)
    (control,) = (event for event in recording.events if isinstance(event, ControlEvent))
    assert (control.at_s, control.change) == (0.0, {"pattern": "ccd_checkerboard"})


def test_a_replayed_incident_reports_its_new_duration(night_with_one_worker, raws):
    original = record(night_with_one_worker, raws, 1).manifest.incident.wait
    replayed = measure_replayed_wait(
        original, night_with_one_worker.results(FIRST_EXPOSURE + 2, camera="TestCam205"), EPOCH_S + 1.0
    )
    assert (replayed.took_s, replayed.alone_s, replayed.others) == (9.0, 5.0, original.others)
    # The replay produced no result.
    assert measure_replayed_wait(original, [], EPOCH_S + 1.0).took_s == 0.0
