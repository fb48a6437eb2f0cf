"""Run a complete system of real processes for a replay, in a folder of its own, and collect the results."""

import contextlib
import time
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, Self

from rapid.base.runtime.clock import utc_now
from rapid.coordination.control.store import ControlStore
from rapid.coordination.requests.models import RequestRecord
from rapid.definitions.camera.models import Camera
from rapid.definitions.duties import Duty
from rapid.definitions.exposure.detector_files import extract_file_name
from rapid.definitions.pipeline.step_registry import list_site_steps
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, RapidError, StoreError, UnreadableRawError
from rapid.head.services.scheduled_analyses import AnalysisSchedule
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import Event, EventKind
from rapid.stores.products.directory import DirectoryStore
from rapid.system.camera import load_and_register_camera
from rapid.system.pools import find_dedicated_pools
from rapid.system.run import run_head
from rapid.system.settings import RoleSettings, make_settings
from rapid.system.starting import open_results_as_role
from rapid.system.supervisor import LOOPBACK, Supervisor
from replay.checking.invariant_questions import JobHistory, check_invariants
from replay.checking.invariant_settling import hasten_due_nights
from replay.checking.invariants import (
    RawStateChecker,
    find_due_jobs,
    truncate_problems,
)
from replay.checking.products import PLOT_TIMEOUT_S, Interruption
from replay.checking.request_settings import find_ignored_settings
from replay.playing.bucket_proxy import make_bucket_proxy
from replay.playing.calib_builds import CalibBuilds
from replay.playing.direct_source import DirectSource, HeadThread
from replay.playing.faults import FullDisk, Kill, ProcessFault, is_power_cut
from replay.playing.machine_speed import measure_benchmark_s
from replay.playing.mount_motion import add_mount_motion
from replay.playing.queue_events import QueueEventFollower
from replay.playing.role_template import get_template
from replay.playing.targets import BucketTarget, DirectoryTarget, RawTarget, SystemTarget
from replay.recording.answers import condense_answer
from replay.recording.delivered import DeliveryLog
from replay.recording.events import NightEvent, RequestEvent
from replay.recording.incident import describe_replayed_incident
from replay.recording.models import NightSystem, OutputTable, Recording
from replay.recording.outcome import read_outcome
from replay.recording.outputs.night import (
    PUBLISHER_MODULE,
    OutputsTask,
    RecordedPublisher,
    publish_stored_night,
)
from replay.recording.pictures import draw_pictures
from replay.recording.shown_results import add_shown_results, lacks_live_alerts
from replay.stalls import STALL_S, StalledError, locate_roles, note_progress

MAX_EXPOSURES_IN_PROGRESS = 3
"""Maximum number of exposures in progress when a night is played as fast as possible."""

GATHER_ROLE = "gather"
IDLE_WORKER_STATE = "parked"
"""The state that the job queue reports for an idle worker."""

START_TIMEOUT_S = 300.0
"""Timeout for the start of the system [s]. On a busy machine, a worker needs minutes to compile its Numba kernels."""

MAX_BROKER_OUTAGE_S = 60.0

ALERT_TIMEOUT_S = 60.0
"""Time after the last verdict within which the head must have raised an alert that the night calls for [s]."""

DATA_LOSS_WINDOW_MS = 10_000
"""Period for which the broker may have lost data in a power cut, including its downtime."""


@dataclass
class SystemOptions:
    """Options of the system for a replay.

    Attributes
    ----------
    raws
        Bucket for the raws, ``s3://bucket/prefix?endpoint_url=...``; if empty, a folder inside the system's folder.
    has_in_process_head
        The head runs in this process and gets the raws directly.
    settings
        Role settings that override the defaults and the settings of the night.
    start_timeout_s
        Timeout for the start of the head and the workers [s].
    with_plots
        Whether to draw plots, which are not compared, unless the setting ``draw_plots`` decides it.
    with_outputs
        Whether to publish to recorders. Without it, the result lacks the outputs of the destinations.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for options that do not go together.
    """

    n_workers: int | None = None
    n_heads: int | None = None
    n_gathers: int | None = None
    with_display: bool = False
    raws: str = ""
    has_in_process_head: bool = False
    settings: Mapping[str, Any] | None = None
    start_timeout_s: float = START_TIMEOUT_S
    with_plots: bool = False
    with_outputs: bool = True

    def __post_init__(self) -> None:
        if self.has_in_process_head and self.raws:
            raise ConfigurationError(
                "straight",
                "a head that runs in this process cannot read raws from a bucket: use only one of the two options",
            )

    def with_defaults_from(self, system: NightSystem) -> "SystemOptions":
        """Return these options, with missing values taken from a night's system."""
        return replace(
            self,
            n_workers=self.n_workers or system.n_workers,
            n_heads=self.n_heads or system.n_heads,
            n_gathers=self.n_gathers or system.n_gathers,
            settings=system.settings | dict(self.settings or {}),
        )


def _isolate(data: Path) -> dict[str, Any]:
    """Return the settings that keep a replay away from the stores, destinations and receivers of the user's site."""
    return {
        "data": data,
        "results_url": str(data / "results.sqlite"),
        "products_url": str(data / "products"),
        "calibs_path": data / "calibs",
        "shadow": True,
        "duties": Duty.REQUESTS.value,
    }


class ReplaySystem:
    """Head, workers, gather, publisher and an embedded Valkey, within a `with` block.

    Parameters
    ----------
    folder
        Folder for all files of the system. Existing files are not removed.
    camera
        Name of a camera, or path of a definition.
    stall_s
        Time without progress after which a wait fails, and the roles are killed [s].

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a bucket that holds something already.
    """

    def __init__(
        self, folder: Path, camera: str, options: SystemOptions | None = None, *, stall_s: float = STALL_S
    ) -> None:
        self.stall_s = stall_s
        self.has_stalled = False
        self.problems: list[str] = []
        self.folder = folder.absolute()
        self.raws = self.folder / "raws"
        self.raws.mkdir(parents=True, exist_ok=True)
        self.camera: Camera = load_and_register_camera(camera)
        self.options = (options or SystemOptions()).with_defaults_from(NightSystem())
        self.bucket_proxy = make_bucket_proxy(self.options.raws)
        """The proxy for the bucket of raws, if outages of it can be simulated."""
        raws = self.bucket_proxy.url if self.bucket_proxy is not None else self.options.raws or str(self.raws)
        defaults = {"camera": self.camera.name, "raws": raws, "port": 0} | _isolate(self.folder / "data")
        self.settings: RoleSettings = make_settings(
            inherit_from_running_system=False, uses_camera=True, **(defaults | dict(self.options.settings or {}))
        )
        if "draw_plots" not in self.settings.model_fields_set:
            is_drawn = self.options.with_plots or self.options.with_display
            self.settings = self.settings.model_copy(update={"draw_plots": is_drawn})
        if "draw_mosaics" not in self.settings.model_fields_set:
            is_drawn = self.settings.draw_plots or bool(list_site_steps())  # A plugin may read them.
            self.settings = self.settings.model_copy(update={"draw_mosaics": is_drawn})
        role_settings = self.settings.model_copy(update={"build_calibs": False})  # see `replay.playing.calib_builds`
        self._records_outputs = self.settings.shadow and self.options.with_outputs
        self.supervisor = Supervisor(
            # The metrics port belongs to the head.
            role_settings.model_copy(update={"metrics_port": 0}) if self.options.has_in_process_head else role_settings,
            n_workers=self.options.n_workers or 1,
            n_heads=0 if self.options.has_in_process_head else self.options.n_heads or 1,
            n_gathers=self.options.n_gathers or 1,
            with_display=self.options.with_display,
            with_publisher=not self.settings.shadow,  # Without duties, it would have nothing to send.
            publisher_module=PUBLISHER_MODULE if self._records_outputs else "",
            # Each worker serves every pool, because more processes would take longer to start than a short night lasts.
            pool_workers=dict.fromkeys(find_dedicated_pools(default_pipeline_registry(), camera=self.camera.name), 0),
            backoff_s=0.1,
            max_backoff_s=1.0,
        )
        self.supervisor.template = get_template()
        self._publisher = RecordedPublisher(self.supervisor)
        self._direct_source = DirectSource(self.raws, self.camera) if self.options.has_in_process_head else None
        self._head: HeadThread | None = None
        self.interruptions: list[Interruption] = []
        """Interruptions of gathers, which can leave plots that no summary refers to."""
        self.supervisor.on_restart = self._record_restart
        self.builds: CalibBuilds | None = None
        self.history = JobHistory()
        self.deliveries: DeliveryLog | None = None
        """If it is set, the first raw that the head refuses ends all waits, unless this log has it as damaged."""
        self.refusal = ""
        self.publish_later: Callable[[], list[OutputTable]] = list
        """Returns the outputs that a night without ``with_outputs`` lacks. It works after the system has stopped."""
        self._loop_times_s: list[float] = []

    def __enter__(self) -> Self:
        self._loop_times_s.append(measure_benchmark_s())
        with contextlib.ExitStack() as stack:
            if self.bucket_proxy is not None:
                stack.enter_context(self.bucket_proxy)
            self.supervisor.start()
            stack.callback(self.supervisor.stop)
            self.results = stack.enter_context(open_results_as_role(self.settings))
            self.products = DirectoryStore(Path(self.settings.products))
            self.job_queue = stack.enter_context(
                JobQueue(self.supervisor.redis_url, self.camera.name, outage_s=MAX_BROKER_OUTAGE_S)
            )
            self.job_queue.load_lua_functions()
            self.control = ControlStore(self.job_queue.connection, self.camera, default_pipeline_registry())
            self.follower = QueueEventFollower(self.supervisor.redis_url, self.camera.name, on_event=self._note_event)
            self.follower.start()
            stack.callback(self.follower.stop)
            if self.settings.build_calibs:
                self.builds = CalibBuilds(
                    self.supervisor.redis_url, self.camera, self.results, outage_s=MAX_BROKER_OUTAGE_S
                )
                stack.callback(self.builds.close)
            if self._direct_source is not None:
                self._head = stack.enter_context(self._make_head(self._direct_source))
            self._cleanup = stack.pop_all()
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is not None:
            self.supervisor.kill_roles()  # After Ctrl-C, nobody wants to wait for a role that hangs.
        self._cleanup.close()

    def _make_head(self, source: DirectSource) -> HeadThread:
        # Only one head per Redis database may take commands from RubinTV, and a replay needs none.
        overrides = {
            "redis_url": self.supervisor.redis_url,
            "rubintv": False,
            "build_calibs": False,
            "metrics_host": self.settings.metrics_host or LOOPBACK,
        }
        settings = self.settings.model_copy(update=overrides)
        return HeadThread(lambda stop: run_head(settings, stop, source=source))

    @property
    def target(self) -> RawTarget:
        """Target for the raws; a bucket is written to without the proxy."""
        if self.options.raws:
            return BucketTarget(self.options.raws)
        return self._direct_source or DirectoryTarget(self.raws)

    def wait_until_up(self) -> None:
        """Wait until a head is the leader and the other roles are ready, before the night starts.

        Raises
        ------
        StoreError
            Raised, with the end of the logs, if they do not start.
        """
        n_workers = self.options.n_workers or 1

        def is_up() -> bool:
            status = self.job_queue.status()
            # A registered worker may still be compiling its kernels. It is ready when it waits for jobs.
            return (
                bool(status.leader) and sum(worker.state == IDLE_WORKER_STATE for worker in status.workers) >= n_workers
            )

        def get_head_error() -> BaseException | None:
            return None if self._head is None else self._head.error

        timeout_s = self.options.start_timeout_s
        if not self._wait(lambda: get_head_error() is not None or is_up(), timeout_s=timeout_s):
            logs = self.read_log_tails()
            places = "\n".join(locate_roles(self.supervisor))
            raise StoreError(f"the system did not start in {timeout_s:.0f} s\n{places}\n{logs}")
        if (error := get_head_error()) is not None:
            raise StoreError(f"the head did not start: {error}") from error
        if self._records_outputs:
            try:
                self._publisher.wait_until_up(self.stall_s)
            except StalledError as stall:
                self._give_up(stall.message)

    def read_log_tails(self, n_chars: int = 1500) -> str:
        """Return the ends of the roles' logs."""
        logs = sorted((self.folder / "data" / "logs").glob("*.log"))
        return "\n".join(f"{path.name}: {path.read_text(errors='replace')[-n_chars:]}" for path in logs)

    def _note_event(self, event: Event) -> None:
        self.history.add_event(event)
        if self.deliveries is None or event.kind is not EventKind.RAW_QUARANTINED:
            return
        uri = str(event.data["uri"])
        if event.data["code"] != UnreadableRawError.code and not self.deliveries.was_damaged(uri):
            self.refusal = self.refusal or f"the system has refused {extract_file_name(uri)}: {event.data['reason']}"
            self.has_stalled = True

    def _record_restart(self, name: str, status: int) -> None:
        self._publisher.note_restart(name, status)
        if name.startswith(GATHER_ROLE):
            self.interruptions.append(Interruption(now_s := datetime.now(UTC).timestamp(), now_s))

    def record_faults(self, injected: Iterable[tuple[datetime, ProcessFault]]) -> None:
        """Record injected kills and full disks of gathers as interruptions. Restarts are recorded separately."""
        for at, fault in injected:
            if isinstance(fault, Kill | FullDisk) and fault.target.startswith(GATHER_ROLE):
                begin_s = at.timestamp()
                for_s = fault.for_s if isinstance(fault, FullDisk) else 0.0
                self.interruptions.append(Interruption(begin_s, begin_s + for_s))

    def state_checker(self, delivered: DeliveryLog) -> RawStateChecker:
        """Return the object that compares deliveries and results."""
        return RawStateChecker(
            self.camera.name,
            delivered,
            self.results,
            self.products,
            self.job_queue,
            interruptions=self.interruptions,
            memory_s=self.settings.queue_retention_s,
        )

    def _wait_for_plots(self, state_checker: RawStateChecker) -> float:
        """Wait for the gather's plots; return the time up to which they are complete [s since the epoch]."""
        until_s = datetime.now(UTC).timestamp()
        self._wait(
            lambda: not state_checker.products.find_unreferenced_plots(until_s=until_s), timeout_s=PLOT_TIMEOUT_S
        )
        return until_s

    def wait_until_settled(
        self,
        delivered: DeliveryLog,
        system_target: SystemTarget,
        *,
        answered: Container[str] = (),
        waited_s: float = 0.0,
        has_ended: bool = False,
    ) -> bool:
        """Wait until nothing is due. If progress stalls, add to `problems` what hangs, and return False.

        ``answered`` has the recorded ids of requests that must end, even if they wait for exposures. ``waited_s`` is the
        time for which the caller has waited already. If the night ``has_ended``, the scheduled analyses must have run too.
        """
        state_checker = self.state_checker(delivered)
        schedule = AnalysisSchedule(self.results, self.camera, default_pipeline_registry().analyses)

        def find_unfinished() -> Iterator[str]:
            # Work is looked for in the order in which it causes other work, so that none slips through.
            if self.job_queue.status().running:
                yield "jobs are running"  # This saves the slower checks.
            yield from state_checker.find_unfinished()
            yield from system_target.find_unfinished(answered)
            yield from find_due_jobs(self.results, self.camera)
            yield from state_checker.find_unfinished()
            add_mount_motion(self.settings, self.camera.name, self.results, self.job_queue)
            if has_ended:
                yield from (f"the analysis {name} has yet to run" for name in schedule.list_unfinished(utc_now()))
            for marks in hasten_due_nights(self.results, self.camera.name):
                yield f"the verdicts of {marks.stage.night.day_obs} are not settled. {marks.error or ''}".rstrip()

        is_settled = self._wait(
            lambda: not any(find_unfinished()), timeout_s=self.stall_s - waited_s, stall_s=self.stall_s
        )
        if not is_settled and not self.has_stalled:
            unfinished = truncate_problems(dict.fromkeys(find_unfinished()))
            self._give_up(f"no progress for {self.stall_s:g} s: {'; '.join(unfinished)}")
        return is_settled

    def _give_up(self, reason: str) -> None:
        """Record where the roles are, and end them, so that nothing waits for them again."""
        self.has_stalled = True
        self.problems += [reason, *locate_roles(self.supervisor)]
        self.supervisor.kill_roles()

    def _wait(self, condition: Callable[[], bool], *, timeout_s: float, stall_s: float = 0.0) -> bool:
        """Wait for a condition, checking it after every queue event and every second.

        The wait fails after ``timeout_s``, but not within ``stall_s`` of the system's last progress.
        """
        deadline_s = time.monotonic() + timeout_s
        while not self.has_stalled:
            with contextlib.suppress(RapidError):
                if condition():
                    return True
            note_progress()
            if time.monotonic() > max(deadline_s, self.follower.history.progress_s + stall_s):
                break
            self.follower.wait_for_event(1.0)
        return False

    def outcome(
        self, recording: Recording, delivered: DeliveryLog, *, system_target: SystemTarget | None = None
    ) -> Recording:
        """Return the recording with the results of this system."""
        self._loop_times_s.append(measure_benchmark_s())
        if len(self.history.redone) <= self.job_queue.status().counters.get("results_replaced", 0):
            self.history.redone.clear()  # These jobs ran again on purpose, as after a late calib.
        tables, summaries = read_outcome(
            self.results, self.camera.name, delivered.raws, last_raw_s=delivered.last_raw_s
        )
        state_checker = self.state_checker(delivered)
        violations = check_invariants(
            camera=self.camera.name,
            state_checker=state_checker,
            delivered=delivered,
            results=self.results,
            history=self.history,
            redis_url=self.supervisor.redis_url,
            has_faults=recording.has_faults,
            data_loss_window_ms=DATA_LOSS_WINDOW_MS if any(is_power_cut(event) for event in recording.events) else 0,
            plots_until_s=self._wait_for_plots(state_checker),
            requirements=self.settings.requirements,
            stall_s=0.0 if self.has_stalled else self.stall_s,
        )
        requests = system_target.get_replayed_requests() if system_target is not None else {}
        self.problems += find_ignored_settings(requests, self.results)
        result = recording.with_manifest(
            # Use the slower of the two measurements, because other work on the machine also affects the latencies.
            loop_s=max(self._loop_times_s),
            invariants=violations,
            is_exact=True,  # Another replay has the same pixels as this one.
            settings={
                name: value
                for name, value in self.settings.model_dump(mode="json").items()
                if name.endswith(("_s", "_ms"))
            },
        )
        if (incident := recording.manifest.incident) is not None:
            run = next((record.run for record in requests.values()), "")
            replayed = describe_replayed_incident(incident, self.camera.name, self.results, delivered, run=run)
            result = result.with_manifest(incident=replayed.model_dump())
        result.results, result.summaries = tables, summaries
        result.events = [_with_answer(event, requests) for event in recording.events]
        result = add_shown_results(result, self.results, self.settings, self._get_outputs)
        result.pictures += draw_pictures(self.settings.data, self.camera.name, _find_regraded(recording, result))
        if self.has_stalled:
            return replace(result, outputs=[])
        return result if recording.has_faults else self._confirm_alerts(result)

    def _get_outputs(self, task: OutputsTask) -> list[OutputTable]:
        if self.has_stalled:
            return []
        publish = partial(publish_stored_night, task, settings=self.settings, stall_s=self.stall_s)
        if not self.options.with_outputs:
            self.publish_later = publish
            return []
        if not self.settings.shadow:  # The caller has asked for the real destinations.
            return publish()

        self._publisher.submit(task)
        try:
            answer = self._publisher.wait_for_answer(self.stall_s)
        except StalledError as error:
            self._give_up(error.message)
            return []
        self.problems += answer.problems
        return answer.tables

    def _confirm_alerts(self, night: Recording) -> Recording:
        """Return a night without the alerts that its rules call for, if the head has not raised a single one."""
        is_raised = self._wait(
            lambda: not lacks_live_alerts(night, self.results, self.settings), timeout_s=ALERT_TIMEOUT_S
        )
        if is_raised or night.outcome is None:
            return night
        return replace(night, outcome=night.outcome.model_copy(update={"alerts": []}))


def _find_regraded(recorded: Recording, replayed: Recording) -> set[int]:
    """Return the exposures that have another grade or other causes than in the recording."""
    then = {(one.exposure, one.run, one.pipeline): one.verdict for one in recorded.summaries}
    regraded = set()
    for summary in replayed.summaries:
        old, new = then.get((summary.exposure, summary.run, summary.pipeline)), summary.verdict
        if old and new and (old.headline, old.causes) != (new.headline, new.causes):
            regraded.add(summary.exposure)
    return regraded


def _with_answer(event: NightEvent, requests: Mapping[str, RequestRecord]) -> NightEvent:
    if not isinstance(event, RequestEvent):
        return event
    record = requests.get(event.request_id)
    if record is None:
        return event.model_copy(update={"ended": "", "run": "", "answer": {}})
    return event.model_copy(update={"ended": record.state.value, "run": record.run, "answer": condense_answer(record)})
