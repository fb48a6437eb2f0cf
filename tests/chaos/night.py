"""Run a night with injected faults on real processes, and check that every raw is accounted for."""

import contextlib
import os
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import redis

from rapid.base.runtime.atomic_files import TEMPORARY_PREFIX
from rapid.definitions.camera.store import load_camera
from rapid.errors import RapidError
from rapid.job_queue import keys
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Event, EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.rubin.rubintv.admin_protocol import READBACK
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.camera import load_and_register_camera
from rapid.system.retention import make_cleanup
from rapid.system.settings import RoleSettings, make_settings
from rapid.system.supervisor import Supervisor
from replay.checking.invariant_settling import find_unsettled_results
from replay.checking.invariants import RawStateChecker, find_due_jobs, truncate_problems
from replay.checking.products import PLOT_TIMEOUT_S, Interruption
from replay.playing.queue_events import QueueEventFollower
from replay.simulated.plan import NightPlan
from tests.chaos.camera import ChaosCamera
from tests.chaos.faults import Injector
from tests.chaos.ordinary import FAKETIME_LIBRARY, ServerClock, SiteEvents, run_without_root_access
from tests.chaos.report import (
    KILLING_FAULT_KINDS,
    DurationStatistics,
    Report,
    count_faults,
    explain_slowest_exposures,
    measure_recovery_times,
)
from tests.chaos.schedule import LEASE_S, FaultKind, NightSize, Schedule
from tests.chaos.schedule import EventKind as SiteEventKind
from tests.support.light import Environment

CAMERA = "TestCam205"
CAMERAS = {205: CAMERA, 45: "MiddleCam45", 9: "SmallCam9", 1: "SmallCam1"}
"""The cameras by their number of CCDs. The small ones are subsets of the large one."""

RAFT_OR_CCD_SELECTIONS = {"MiddleCam45": "[R12, R21, R22, R23, R32]", "SmallCam9": "R22", "SmallCam1": "R22_S11"}
DAY_OBS = 20261120
SERVER_VARIABLE = "RAPID_REDIS_SERVER"
MAX_OPEN = 2.5
"""Maximum number of exposures in progress, which keeps the backlog small on any machine."""

START_TIMEOUT_S = 120.0
STALL_TIMEOUT_S = 180.0
"""A night without progress for this time has failed [s]."""

EXPIRY_MS = 11 * 86_400_000
"""Longer than the lifetime of any expiring key in Redis."""


@dataclass
class ChaosNight:
    """One night of faults.

    Attributes
    ----------
    folder
        An empty folder for all files of the night.
    max_open
        The camera pauses while this many exposures are in progress.
    max_pause_s
        Maximum duration of such a pause [s].
    """

    schedule: Schedule
    scale: NightSize
    folder: Path
    camera_name: str = CAMERA
    max_open: float = MAX_OPEN
    max_pause_s: float = 20.0
    _stopped: threading.Event = field(default_factory=threading.Event)
    _problems: list[str] = field(default_factory=list)
    _interruptions: list[Interruption] = field(default_factory=list)

    def __post_init__(self) -> None:
        self.raws = self.folder / "raws"
        self.raws.mkdir(parents=True)
        plan = NightPlan.model_validate(
            {
                "camera": self.camera_name,
                "day_obs": DAY_OBS,
                "seed": self.schedule.seed,
                "stars_per_detector": 12,
                "detectors": self.scale.detectors,
                "blocks": [{"kind": "science", "n": self.scale.exposures, "physical_filter": "r_57"}],
            }
        )
        self.camera = ChaosCamera(plan, self.raws, self._stopped)
        self.settings = self._settings()
        self.supervisor = Supervisor(
            self.settings,
            n_workers=self.scale.workers,
            n_heads=self.scale.heads,
            n_gathers=self.scale.gathers,
            with_display=False,
            backoff_s=0.05,
            max_backoff_s=0.05,
        )
        self.supervisor.on_restart = self._record_gather_interruption
        self.clock = ServerClock(self.folder)
        self.site_events = SiteEvents(self.supervisor, self.raws, self.camera.disk, self.clock)
        self.injector = Injector(self.supervisor, self.site_events)
        self.enqueued_at_s: dict[int, float] = {}
        """The time at which each exposure was seen in the job queue, on the monotonic clock [s]."""

    def _settings(self) -> RoleSettings:
        return make_settings(
            camera=self.camera_name,
            raws=str(self.raws),
            data=self.folder / "data",
            lease_ms=int(LEASE_S * 1000),
            gather_lease_ms=int(LEASE_S * 1000),
            leader_lease_s=2.0,
            grace_ms=300,
            gather_timeout_s=4.0,
            regather_timeout_s=8.0,
            deadline_s=60.0,
            drain_s=5.0,
            build_calibs=False,
        )

    def play(self) -> Report:
        """Play the night and return its report."""
        start = time.monotonic()
        run_without_root_access(self._start)
        follower = QueueEventFollower(self.supervisor.redis_url, self.camera_name, on_event=self._record_enqueue_time)
        follower.start()
        results = open_results(self.settings.results)
        products = DirectoryStore(Path(self.settings.products))
        try:
            job_queue = JobQueue(self.supervisor.redis_url, self.camera_name)
            state_checker = RawStateChecker(
                self.camera_name, self.camera.delivered, results, products, job_queue, interruptions=self._interruptions
            )
            while self.scale.events and not job_queue.status().leader and time.monotonic() - start < START_TIMEOUT_S:
                follower.wait_for_event(0.2)  # Site events start only once the system works.
            self._play_scenes(follower)
            self._wait_until_settled(state_checker, follower, results)
            self._problems += truncate_problems(
                find_unsettled_results(results, self.camera_name, self.camera.delivered.raws)
            )
            self._problems += truncate_problems(state_checker.find_state_violations())
            may_have_lost_writes = any(event.fault.kind is FaultKind.POWER_CUT for event in self.injector.injected)
            self._problems += truncate_problems(
                state_checker.find_batch_problems(may_have_lost_writes=may_have_lost_writes)
            )
            self._problems += truncate_problems(
                p for p in state_checker.find_summary_problems() if not self._was_taken_again(p)
            )
            self._problems += self._check_quarantine(results)
            self._problems += [
                f"two heads led at once, under token {token}" for token in self.site_events.find_shared_fencing_tokens()
            ]
            until_s = self._wait_for_plots(state_checker, follower)
            self._problems += truncate_problems(state_checker.products.find_problems(until_s=until_s, after_kills=True))
            report = self._report(follower, job_queue, results, state_checker, time.monotonic() - start)
            job_queue.close()
        finally:
            self._stopped.set()
            follower.stop()
            self.camera.close()
            self.injector.finish()
            self.supervisor.stop()
            results.close()
        self._clean_up_temporary_files()
        self._let_everything_expire(report)
        report.problems = self._problems
        return report

    def _start(self) -> None:
        if FAKETIME_LIBRARY is None or not self.scale.events:
            self.supervisor.start()
            return
        previous_value = os.environ.get(SERVER_VARIABLE)
        os.environ[SERVER_VARIABLE] = str(self.clock.wrap_server())
        try:
            self.supervisor.start()
        finally:
            os.environ.pop(SERVER_VARIABLE)
            if previous_value is not None:
                os.environ[SERVER_VARIABLE] = previous_value

    def _record_enqueue_time(self, event: Event) -> None:
        if event.kind is EventKind.EXPOSURE_POSTED and event.exposure_id is not None:
            self.enqueued_at_s.setdefault(event.exposure_id, time.monotonic())

    def _was_taken_again(self, problem: str) -> bool:
        """Return whether detectors vanished from a summary only because their raws were replaced."""
        return "vanished" in problem and any(str(exposure) in problem for exposure, _ in self.camera.replaced)

    def _check_quarantine(self, results: ResultsStore) -> list[str]:
        """Return a problem unless every unusable file is in quarantine."""
        unusable = [raw for raw in results.quarantined(self.camera_name, limit=None) if raw.exposure is None]
        return (
            []
            if len(unusable) == self.site_events.n_unusable
            else [f"{len(unusable)} unusable files are in quarantine, but {self.site_events.n_unusable} arrived"]
        )

    def _find_outdated_results(self, results: ResultsStore) -> Iterator[str]:
        """Yield a problem for each result that is still based on a raw that has been replaced."""
        for exposure, detector in self.camera.replaced:
            delivery = self.camera.delivered.raws[exposure][detector]
            for result in results.results(exposure, camera=self.camera_name):
                if result.detector == detector and result.provenance.raw_sha256 != delivery.sha256:
                    yield f"exposure {exposure} detector {detector} has a result of a raw that has been replaced"

    def _play_scenes(self, follower: QueueEventFollower) -> None:
        """Deliver the exposure of each scene while its faults are injected."""
        for scene in self.schedule.scenes:
            camera_thread = threading.Thread(
                target=self._run_recording_errors, args=(lambda scene=scene: self.camera.take(scene),)
            )
            camera_thread.start()
            for fault in scene.faults:
                if self._stopped.wait(fault.after_s):
                    break
                self._run_recording_errors(lambda fault=fault: self.injector.inject(fault))
            camera_thread.join()
            if self._stopped.is_set():
                return
            follower.wait_until(
                lambda: self._count_open_raws(follower) < self.max_open * len(self.scale.detectors),
                timeout_s=self.max_pause_s,
            )
        self.camera.finish()
        self.injector.finish()

    def _count_open_raws(self, follower: QueueEventFollower) -> int:
        """Return the number of delivered raws that are neither finished nor failed."""
        delivered = self.camera.delivered
        return delivered.n_raws - delivered.n_truncated - len(follower.history.settled)

    def _run_recording_errors(self, action: Callable[[], None]) -> None:
        try:
            action()
        except (RapidError, OSError) as error:
            self._problems.append(f"{type(error).__name__}: {error}")
            self._stopped.set()

    def _wait_until_settled(
        self, state_checker: RawStateChecker, follower: QueueEventFollower, results: ResultsStore
    ) -> None:
        """Wait until all work has ended. If progress stops first, record the unfinished work as problems."""
        camera = load_camera(self.camera_name)
        last_progress_s, previous_n_events = time.monotonic(), -1
        while True:
            with contextlib.suppress(RapidError):
                # Work is looked for in the order in which it causes other work. The head notices repaired and replaced raws
                # with a delay, and asks for another summary if a frozen worker has stored its result late.
                is_open = (
                    any(self._find_outdated_results(results))
                    or any(state_checker.find_state_violations())
                    or any(state_checker.find_unfinished())
                    or any(find_due_jobs(results, camera))
                    or any(state_checker.find_unfinished())
                )
                if not (is_open or self._check_quarantine(results)):
                    return
            n_events = sum(follower.history.kinds.values())
            if n_events != previous_n_events:
                last_progress_s, previous_n_events = time.monotonic(), n_events
            if time.monotonic() - last_progress_s > STALL_TIMEOUT_S or self._stopped.is_set():
                self._problems += truncate_problems(
                    [
                        *state_checker.find_unfinished(),
                        *self._find_outdated_results(results),
                        *find_due_jobs(results, camera),
                    ]
                )
                return
            follower.wait_for_event(1.0)

    def _record_gather_interruption(self, name: str, _status: int) -> None:
        if name.startswith("gather"):
            self._interruptions.append(Interruption(now_s := datetime.now(UTC).timestamp(), now_s))

    def _wait_for_plots(self, state_checker: RawStateChecker, follower: QueueEventFollower) -> float:
        """Wait until the gather has registered its plots, and return the time up to which it must have [Unix seconds]."""
        until_s = datetime.now(UTC).timestamp()
        end_s = time.monotonic() + PLOT_TIMEOUT_S
        while state_checker.products.find_unreferenced_plots(until_s=until_s) and time.monotonic() < end_s:
            follower.wait_for_event(1.0)
        return until_s

    def _report(
        self,
        follower: QueueEventFollower,
        job_queue: JobQueue,
        results: ResultsStore,
        state_checker: RawStateChecker,
        duration_s: float,
    ) -> Report:
        delivered, injected = self.camera.delivered, self.injector.injected
        counters = job_queue.status().counters
        fates = Counter(
            fate
            for exposure_id, states in state_checker.read_states().items()
            for detector in delivered.raws.get(exposure_id, {})
            for fate in states.list_states(detector)
        )
        epoch = datetime.now(UTC) - timedelta(seconds=time.monotonic())
        waits = {
            exposure: (epoch + timedelta(seconds=self.camera.first_raw_at_s[exposure]), epoch + timedelta(seconds=at_s))
            for exposure, at_s in self.enqueued_at_s.items()
        }
        with redis.Redis.from_url(self.supervisor.redis_url) as client:
            memory = int(client.info("memory")["used_memory_peak"])
        return Report(
            seed=self.schedule.seed,
            exposures=len(delivered.raws),
            raws=delivered.n_raws,
            duplicates=delivered.n_duplicates,
            late=delivered.n_late,
            truncated=delivered.n_truncated,
            mended=delivered.n_completed_later,
            moved=delivered.n_moved,
            replaced=delivered.n_replaced,
            unreadable=delivered.n_unreadable,
            linked=sum(scene.is_linked for scene in self.schedule.scenes),
            events=sum(isinstance(event.fault.kind, SiteEventKind) for event in injected),
            posting=DurationStatistics.of(
                [at_s - self.camera.first_raw_at_s[exposure] for exposure, at_s in self.enqueued_at_s.items()]
            ),
            slowest=explain_slowest_exposures(waits, injected, self.supervisor.data / "logs"),
            duration_s=round(duration_s, 1),
            faults=count_faults(injected),
            kills=sum(event.fault.kind in KILLING_FAULT_KINDS for event in injected),
            freezes=sum(event.fault.kind in {FaultKind.FREEZE, FaultKind.SILENCE} for event in injected),
            outages=sum(event.fault.kind is FaultKind.OUTAGE for event in injected),
            fates=dict(fates),
            summary_versions=sum(
                len(results.summary_versions(self.camera_name, exposure)) for exposure in delivered.raws
            ),
            leases_lost=counters.get("leases_lost", 0),
            jobs_redone=follower.history.n_redone,
            late_completions_refused=counters.get("refused", 0),
            dead_letters=counters.get("dead_letters", 0),
            recovery=measure_recovery_times(injected, follower.history, self.supervisor.data / "logs"),
            memory_peak_bytes=memory,
        )

    def _clean_up_temporary_files(self) -> None:
        """Check that only injected faults have left temporary files, and that the cleanup removes them by default."""
        products, now = Path(self.settings.products), datetime.now(UTC)
        if (n_left := len(list(products.rglob(f"{TEMPORARY_PREFIX}*")))) > len(self.injector.injected):
            self._problems.append(f"{n_left} temporary files are left, which is more than there were faults")
        with open_results(self.settings.results) as results:
            cleanup = make_cleanup(self.settings, load_camera(self.camera_name), results, min_age=timedelta())
            for survey in cleanup.survey_all(now):
                for batch in survey.batches:
                    cleanup.delete(batch, now)
        self._problems += [f"the cleanup has left {path}" for path in products.rglob(f"{TEMPORARY_PREFIX}*")]

    def _let_everything_expire(self, report: Report) -> None:
        """Restart Redis on the night's data, advance its clock until everything has expired, and check the remaining keys."""
        with EmbeddedValkey(self.folder / "data" / "valkey") as server, redis.Redis.from_url(server.url) as client:
            with JobQueue(server.url, self.camera_name) as job_queue:
                job_queue.advance_clock(EXPIRY_MS)
                for _ in range(1000):
                    if job_queue.tick() is None:
                        break
            prefix = keys.prefix(self.camera_name)
            names = sorted(name.decode() for name in client.scan_iter(count=1000))
            report.keys_end = [name.removeprefix(prefix) for name in names]
            self._problems += [problem for name in names if (problem := check_remaining_key(client, name, prefix))]
            report.memory_end_bytes = int(client.info("memory")["used_memory"])


def check_remaining_key(client: redis.Redis, name: str, prefix: str) -> str | None:
    """Return the problem with a key that remains after everything has expired, or None if it may remain."""
    short_name = name.removeprefix(prefix)
    if short_name == name:  # Only the few keys of RubinTV's control page have no prefix.
        is_readback = name.startswith("RUBINTV_CONTROL_") and name.endswith((READBACK, "_HEARD_BY_STATE"))
        return None if is_readback else f"key {name} is not of our instrument"
    spec = keys.find_key(short_name)
    if spec is None:
        return f"key {short_name} is in no table"
    if 0 < int(client.pttl(name)) <= 60_000:
        return None  # It expires in real time, which was not advanced.
    if spec.expiry == keys.WAKE_EXPIRY:
        return f"key {short_name} does not expire"
    if is_permanent(spec) or (
        spec.type == "stream" and client.xlen(name) == 0
    ):  # An empty stream keeps its consumer group.
        return None
    return f"key {short_name} should have gone: {spec.expiry}"


def is_permanent(spec: keys.KeySpec) -> bool:
    """Return whether a kind of key never expires, because it is bounded in number or size instead."""
    return spec.expiry.startswith(("never", "about")) or (spec.expiry.endswith("are kept") and ";" not in spec.expiry)


def register_camera_of_size(n_detectors: int, folder: Path, environment: Environment) -> str:
    """Make a camera with this number of CCDs known to this process and its children, and return its name."""
    name = CAMERAS[n_detectors]
    if name in RAFT_OR_CCD_SELECTIONS:
        folder.mkdir(parents=True, exist_ok=True)
        path = folder / f"{name}.yaml"
        path.write_text(f"name: {name}\nbase: {CAMERA}\nonly: {RAFT_OR_CCD_SELECTIONS[name]}\ncode: SC\n")
        environment.setenv("RAPID_CAMERA_PATH", os.environ.get("RAPID_CAMERA_PATH", ""))
        load_and_register_camera(str(path))
    return name


def list_detectors(camera: str) -> tuple[int, ...]:
    """Return all detectors of a camera."""
    return tuple(sorted(detector.id for detector in load_camera(camera).detectors))


def set_environment(folder: Path, environment: Environment) -> None:
    """Make child processes share one bytecode cache, because hundreds of interpreters will start."""
    environment.setenv("PYTHONDONTWRITEBYTECODE", "")
    environment.setenv("PYTHONPYCACHEPREFIX", str(folder))
