"""Tests of playing a night with requests and control changes through real processes, and recording it again.

All tests share one system, because starting it takes most of the time.
"""

import math
from datetime import UTC, datetime

import pytest

from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.store import open_results
from replay.checking.compare import compare_recordings
from replay.checking.tolerances import Tolerances
from replay.playing.night import replay_night
from replay.playing.system import SystemOptions
from replay.recording.events import ControlEvent, RawsEvent, RecordedExclusion, RequestEvent, SidecarEvent
from replay.recording.files import read_recording
from replay.recording.models import PixelKind
from replay.recording.recorder import Recorder, read_stored_arrivals, save_recording
from replay.recording.regenerate import RawRegenerator
from tests.support.replays.nights import make_night

DAY = 2026112000000
FIRST, SECOND = DAY + 1, DAY + 2
# The timeouts are long enough for the truncated raw to be quarantined before the summary is made.
SETTINGS = {"gather_timeout_s": 60.0, "regather_timeout_s": 60.0, "build_calibs": False, "backlog_age_s": 3600.0}


@pytest.fixture(scope="module")
def night(mini_camera):
    """Two exposures. In the second, one detector is not read out, one raw is truncated, and one detector is excluded."""
    spec = {"select": {"exposures": [FIRST]}, "pipeline": "quicklook", "reuse": False, "label": "again"}
    recording = make_night(
        [{"kind": "science", "n": 2, "physical_filter": "r_57", "missing": {1: [90]}}],
        extra=[
            # No detector is deferred, however fast the night is played.
            ControlEvent(at_s=0.0, change={"shedding": {"enabled": False}}, by="ann", door="cli", reason="no shedding"),
            RecordedExclusion(
                at_s=0.0, detector="R22_S22", reason="noisy", author="ann", valid_from=datetime(2026, 11, 1, tzinfo=UTC)
            ),
            ControlEvent(at_s=40.0, change={"timeouts": {"gather_s": 59.0}}, by="bob", door="cli", reason="sooner"),
            RequestEvent(at_s=90.0, request_id="9-9", spec=spec, by="ann", door="http"),
        ],
    )
    for index, event in enumerate(recording.events):
        if isinstance(event, RawsEvent) and event.exposure == SECOND:
            recording.events[index] = event.model_copy(update={"quarantined": {"R22_S01": "raw_truncated"}})
    return recording


@pytest.fixture(scope="module")
def played(night, mini_camera, empty_folder):
    return replay_night(
        night, empty_folder, rate=math.inf, options=SystemOptions(n_workers=1, settings=SETTINGS), stall_s=150.0
    )


def by_exposure(recording):
    return {summary.exposure: summary for summary in recording.summaries if summary.run == "prompt"}


def test_the_night_has_the_expected_results(played, mini_camera):
    summaries = by_exposure(played)
    number = {name: mini_camera.by_name[name].id for name in ("R22_S01", "R22_S22")}
    assert summaries.keys() == {FIRST, SECOND}
    assert summaries[FIRST].not_finished == {"excluded": (number["R22_S22"],)}
    assert summaries[SECOND].not_finished == {
        "excluded": (number["R22_S22"],),
        "quarantined": (number["R22_S01"],),
    }
    assert (summaries[FIRST].n_finished, summaries[SECOND].n_finished) == (8, 6)
    assert all(summary.latency_s is not None for summary in summaries.values())


def test_every_invariant_was_checked_and_holds(played):
    assert set(played.manifest.invariants) == {f"I{n}" for n in range(1, 12)}
    assert {name: problems for name, problems in played.manifest.invariants.items() if problems} == {}


def test_control_changes_and_requests_were_played(played, empty_folder):
    results = open_results(str(empty_folder / "data" / "results.sqlite"))
    changes = ControlLog(results.engine).changes("MiniCam9")
    results.close()
    assert [(change.changed_by, change.door, change.reason) for change in changes] == [
        ("bob", "replay", "sooner"),
        ("ann", "replay", "no shedding"),
    ]
    (request,) = (event for event in played.events if isinstance(event, RequestEvent))
    assert request.ended == "done"
    assert {summary.run for summary in played.summaries} > {"prompt"}


@pytest.fixture(scope="module")
def recorded(played, mini_camera, empty_folder):
    """The system's night, recorded afterwards from its stores."""
    results = open_results(str(empty_folder / "data" / "results.sqlite"))
    arrivals = read_stored_arrivals(str(empty_folder / "raws"), camera=mini_camera, day_obs=20261120)
    recording = Recorder(mini_camera, results).record(arrivals)
    yield recording, arrivals
    results.close()


def test_the_played_events_are_recorded(night, recorded):
    recording, _ = recorded
    arrived = {event.exposure: set(event.detectors) for event in recording.events if isinstance(event, RawsEvent)}
    assert arrived == {event.exposure: set(event.detectors) for event in night.events if isinstance(event, RawsEvent)}
    listed = {event.exposure: set(event.detectors) for event in recording.events if isinstance(event, SidecarEvent)}
    assert listed == {event.exposure: set(event.detectors) for event in night.events if isinstance(event, SidecarEvent)}
    (quarantined,) = (
        event.quarantined for event in recording.events if isinstance(event, RawsEvent) and event.quarantined
    )
    assert quarantined == {"R22_S01": "raw_truncated"}
    controls = [(event.by, event.change) for event in recording.events if isinstance(event, ControlEvent)]
    # Changes made before the first raw become the night's initial state.
    assert ("bob", {"timeouts": {"gather_s": 59.0}}) in controls
    assert controls[0] == ("ann", {"shedding": {"enabled": False}})
    (request,) = (event for event in recording.events if isinstance(event, RequestEvent))
    assert (request.by, request.ended, request.spec["label"]) == ("ann", "done", "again")
    (exclusion,) = (event for event in recording.events if isinstance(event, RecordedExclusion))
    assert (exclusion.detector, exclusion.reason, exclusion.author) == ("R22_S22", "noisy", "ann")


def test_headers_are_recorded_as_they_were(night, recorded):
    recording, _ = recorded
    for exposure in (FIRST, SECOND):
        obs_id = night.exposures[exposure].obs_id
        for name in ("R22_S11", "R22_S21"):
            original = night.headers.get_header(exposure, obs_id, name)
            assert recording.headers.get_header(exposure, obs_id, name) == original


def test_the_recording_has_the_same_results_as_the_night(played, recorded):
    recording, _ = recorded
    # A recording made from the stores has no machine speed measurement, so latencies cannot be compared.
    report = compare_recordings(played, recording, Tolerances(latency=None))
    assert report.is_good, report.findings
    assert report.n_values > 30


def test_kept_pixels_are_the_raws_themselves(recorded, mini_camera, empty_folder, tmp_path):
    recording, arrivals = recorded
    save_recording(recording, arrivals, mini_camera, tmp_path / "night", pixels=PixelKind.RICE)
    regenerated = RawRegenerator(read_recording(tmp_path / "night"), compress=False).raw(FIRST, "R22_S11")
    raw = next((empty_folder / "raws").rglob(f"*{FIRST % 100_000:06d}_R22_S11.fits"))
    from payloads.raw.segments import SegmentReader
    from rapid.image_files.fits_header import scan

    detector = mini_camera.by_name["R22_S11"]
    original = SegmentReader().read(scan(raw.read_bytes()), detector).pixels.copy()
    assert (SegmentReader().read(scan(regenerated.data), detector).pixels == original).all()


def test_a_recording_without_pixels_is_small(recorded, mini_camera, tmp_path):
    recording, arrivals = recorded
    save_recording(recording, arrivals, mini_camera, tmp_path / "night.zip")
    assert (tmp_path / "night.zip").stat().st_size < 20_000
