"""Tests of recording a night while it happens, until it is idle or is stopped."""

import asyncio
import math

import pytest

from rapid.coordination.next_visit import store as visits
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import NextVisit, NextVisitCanceled
from rapid.job_queue.client import AsyncJobQueue, JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.results.store import open_results
from replay.playing.clock import NightClock
from replay.playing.player import Player
from replay.playing.targets import DirectoryTarget, SystemTarget
from replay.recording.events import NoteEvent, RawsEvent, VisitCanceledEvent, VisitEvent
from replay.recording.files import read_recording, write_recording
from replay.recording.live import LiveRecorder
from replay.recording.recorder import Recorder
from tests.support.replays.nights import make_night
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S, async_wait_until

BIAS = [{"kind": "bias", "n": 2}]


@pytest.fixture(scope="module")
def valkey(tmp_path_factory):
    with serve_valkey(tmp_path_factory.mktemp("valkey")) as server:
        yield server


async def test_arrivals_and_queue_events_are_recorded_until_stopped(valkey, mini_camera, tmp_path):
    night = make_night(BIAS)
    stop, all_arrived = asyncio.Event(), asyncio.Event()

    def on_news(notes):
        if len(notes.raws) == 18 and len(notes.sensors) == 2:
            all_arrived.set()

    async with AsyncJobQueue(valkey.url, mini_camera.name) as job_queue:
        await job_queue.load_lua_functions()
        recorder = LiveRecorder(mini_camera, str(tmp_path / "raws"), job_queue, on_arrival=on_news)
        with JobQueue(valkey.url, mini_camera.name) as other:
            other.publish(EventKind.WORKER_JOINED, data={"worker": "w0"})
        running = asyncio.create_task(recorder.run(stop))
        player = Player(night, DirectoryTarget(tmp_path / "raws"), NightClock(math.inf))
        await asyncio.to_thread(player.run)
        await asyncio.wait_for(all_arrived.wait(), TIMEOUT_S)
        async with asyncio.timeout(TIMEOUT_S):
            while not recorder.notes.notes:
                await job_queue.events("0", timeout_s=1.0)
        stop.set()
        notes = await asyncio.wait_for(running, TIMEOUT_S)
    results = open_results(str(tmp_path / "results.sqlite"))
    recording = Recorder(mini_camera, results).record(notes)
    results.close()
    assert {e.exposure: len(e.detectors) for e in recording.events if isinstance(e, RawsEvent)} == dict.fromkeys(
        night.exposures, 9
    )
    assert [e.data["worker"] for e in recording.events if isinstance(e, NoteEvent)] == ["w0"]
    assert recording.headers.order == night.headers.order


async def test_a_night_is_over_when_nothing_arrives_any_more(mini_camera, tmp_path):
    night = make_night([{"kind": "bias", "n": 1}])
    Player(night, DirectoryTarget(tmp_path / "raws"), NightClock(math.inf)).run()
    recorder = LiveRecorder(mini_camera, str(tmp_path / "raws"), None, idle_s=3.0)
    notes = await asyncio.wait_for(recorder.run(asyncio.Event()), TIMEOUT_S)
    assert {raw.exposure for raw in notes.raws} == set(night.exposures)


def read_announced(job_queue):
    announced = job_queue.execute(visits.get_announced)
    return {visit.group_id: visit.detectors for visit, _ in announced}


async def test_announced_visits_are_recorded_and_played(mini_camera, tmp_path):
    night = make_night(BIAS)
    group = "2026-11-20T22:00:00.000"
    with serve_valkey(tmp_path) as server:
        async with AsyncJobQueue(server.url, mini_camera.name) as job_queue:
            await job_queue.load_lua_functions()
            announcements = VisitAnnouncements(mini_camera.name, job_queue)
            for number in (94, 90):  # one message per detector, as a fan-out service sends them
                await announcements.announce(
                    NextVisit(groupId=group, instrument=mini_camera.name, filters="r_57", detector=number)
                )
            await announcements.announce(NextVisit(groupId="gone", instrument=mini_camera.name))
            recorder, stop = LiveRecorder(mini_camera, str(tmp_path / "raws"), job_queue), asyncio.Event()
            running = asyncio.create_task(recorder.run(stop))
            loop = asyncio.get_running_loop()

            def cancel_between(exposure):
                if exposure == max(night.exposures):
                    canceled = announcements.cancel(NextVisitCanceled(groupId="gone"))
                    asyncio.run_coroutine_threadsafe(canceled, loop).result(TIMEOUT_S)

            target = DirectoryTarget(tmp_path / "raws")
            await asyncio.to_thread(Player(night, target, NightClock(math.inf), before_exposure=cancel_between).run)
            await async_wait_until(
                lambda: len(recorder.notes.raws) == 18 and len(recorder.notes.visits) == 4,
                "all raws and announcements have been recorded",
            )
            stop.set()
            notes = await asyncio.wait_for(running, TIMEOUT_S)
    results = open_results(str(tmp_path / "results.sqlite"))
    recording = Recorder(mini_camera, results).record(notes)
    results.close()
    visit_events = [event for event in recording.events if isinstance(event, VisitEvent | VisitCanceledEvent)]
    assert [getattr(event, "group", None) or event.visit.group_id for event in visit_events] == [group, "gone", "gone"]
    assert (visit_events[0].visit.detectors, visit_events[0].life_s) == ((90, 94), pytest.approx(300, abs=1))
    write_recording(recording, tmp_path / "night.zip")
    restored = read_recording(tmp_path / "night.zip")
    with serve_valkey(tmp_path / "other") as server, JobQueue(server.url, mini_camera.name) as job_queue:
        job_queue.load_lua_functions()
        system_target = SystemTarget(mini_camera, job_queue)
        Player(
            restored, DirectoryTarget(tmp_path / "replayed"), NightClock(math.inf), system_target=system_target
        ).run()
        assert read_announced(job_queue) == {group: (90, 94)}
