"""Play the events of a recorded night in order, at the speed of the clock.

Events are played in the order of the recording. With a seed, the raws of each exposure are shuffled reproducibly.
"""

import math
import random
import threading
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

from pydantic import ValidationError

from rapid.errors import RapidError
from replay.playing.clock import ClockState, NightClock
from replay.playing.targets import RawTarget, SystemTarget
from replay.recording.delivered import DeliveryLog, RawDelivery
from replay.recording.events import (
    CancelEvent,
    ControlEvent,
    FaultEvent,
    NightEvent,
    NoteEvent,
    RawsEvent,
    RecordedExclusion,
    RequestEvent,
    SidecarEvent,
    VisitCanceledEvent,
    VisitEvent,
)
from replay.recording.models import Recording
from replay.recording.regenerate import RawRegenerator, RegeneratedRaw

N_PREFETCHED = 24
"""Number of raws that each thread renders in advance. A full-size CCD takes a third of a second."""


@dataclass(frozen=True)
class NightStep:
    """One step of a night: a raw or another event.

    Attributes
    ----------
    detector
        detector
    problem
        Code of the error that the recorded raw was quarantined with.
    """

    at_s: float
    event: NightEvent
    exposure: int | None = None
    detector: str = ""
    problem: str = ""

    @property
    def label(self) -> str:
        """A short label for the step."""
        name = self.event.kind
        return f"{name} {self.exposure} {self.detector}".strip() if self.exposure else name


def find_end_time(recording: Recording) -> float:
    """Return the time of a night's last event [s]."""
    return max((step.at_s for step in make_steps(recording.events)), default=0.0)


def make_steps(events: Iterable[NightEvent], *, seed: int | None = None) -> list[NightStep]:
    """Return the steps of a night in order.

    Parameters
    ----------
    seed
        Shuffle the raws of each exposure among the times at which they came.
    """
    rng = random.Random(seed)
    steps: list[NightStep] = []
    for event in events:
        if isinstance(event, NoteEvent):
            continue  # the system causes such events itself
        if not isinstance(event, RawsEvent):
            steps.append(NightStep(event.at_s, event, getattr(event, "exposure", None)))
            continue
        detectors = list(event.detectors)
        if seed is not None:
            rng.shuffle(detectors)
        for detector, after_ms in zip(detectors, event.after_ms, strict=True):
            steps.append(
                NightStep(
                    round(event.at_s + after_ms / 1000, 3),
                    event,
                    event.exposure,
                    detector,
                    event.quarantined.get(detector, ""),
                )
            )
    # The sort is stable, so simultaneous events keep their order.
    return sorted(steps, key=lambda step: step.at_s)


@dataclass
class PlayProgress:
    """The progress of a playing night."""

    n_steps: int = 0
    n_done: int = 0
    """Steps done in this round. A round is one pass through the night."""

    n_raws: int = 0
    """Number of raws delivered in all rounds."""

    n_loops: int = 0
    """Rounds that have started."""

    position_s: float = 0.0
    late_s: float = 0.0
    """Maximum delay of a step in real time [s], caused by raws that were rendered or accepted too slowly."""

    duration_s: float = 0.0
    last: str = ""
    """Label of the most recent step."""
    problems: list[str] = field(default_factory=list)


class Player:
    """Plays one recording.

    Parameters
    ----------
    target
        Receives the raws and the sidecar files that list the expected sensors.
    system_target
        Receives control changes, requests, announcements, exclusions and the clock's speed. If None, these are skipped.
    clock
        The time of the night.
    seed
        See `make_steps`.
    loops
        Number of times that the night is played; 0 to repeat forever. Each round delivers the same files.
    max_gap_s
        Skip longer pauses between two events [s of the night]; None for no limit.
    n_threads
        Number of raws rendered in parallel.
    before_exposure
        Called with the exposure id before its first raw. It may block, so that the system is not overloaded.
    before_step
        Called with each step when it is due. It may block too.
    on_fault
        Called with each fault that is part of the night.
    on_step
        Called after each step.
    restore_rate
        Reset the job queue's clock to real-time speed at the end of the night; otherwise it keeps the night's speed.
    """

    def __init__(
        self,
        recording: Recording,
        target: RawTarget,
        clock: NightClock,
        *,
        system_target: SystemTarget | None = None,
        seed: int | None = None,
        loops: int = 1,
        max_gap_s: float | None = None,
        n_threads: int = 1,
        compress: bool = True,
        before_exposure: Callable[[int], None] = lambda _exposure: None,
        before_step: Callable[[NightStep], None] = lambda _step: None,
        on_fault: Callable[[FaultEvent], None] = lambda _fault: None,
        on_step: Callable[[PlayProgress], None] = lambda _progress: None,
        restore_rate: bool = True,
    ) -> None:
        self.clock = clock
        self.delivered = DeliveryLog()
        self._recording = recording
        self._target = target
        self._system = system_target
        self._steps = make_steps(recording.events, seed=seed)
        self._loops = loops
        self._max_gap_s = max_gap_s
        self._n_threads = n_threads
        self._thread_local = threading.local()
        self._compress = compress
        self._detectors_by_name = recording.camera().by_name
        self._may_begin = before_exposure
        self._before_step = before_step
        self._shared_files: set[str] = set()
        self._on_fault = on_fault
        self._on_step = on_step
        self._restore_rate = restore_rate
        self._sidecar_regenerator = RawRegenerator(recording, compress=compress)
        self._begun_exposures: set[int] = set()
        self.progress = PlayProgress(n_steps=len(self._steps), duration_s=find_end_time(recording))
        self.clock.ends_at_s = self.progress.duration_s

    def run(self) -> DeliveryLog:
        """Play to the end, or until the clock is stopped; return the delivered raws.

        Raises
        ------
        ConfigurationError
            Raised if the recording has no metadata for an exposure that arrives.
        StoreError
            Raised if the target does not accept files.
        """
        if self._system is not None:
            self.clock.on_rate = self._system.set_rate
        try:
            with ThreadPoolExecutor(self._n_threads, thread_name_prefix="raws") as pool:
                n_rounds = 0
                while self.clock.state is not ClockState.STOPPED and (self._loops == 0 or n_rounds < self._loops):
                    if n_rounds:
                        self.clock.seek(0.0)
                        self._begun_exposures.clear()
                        self._shared_files.clear()
                    n_rounds += 1
                    self.progress.n_loops = n_rounds
                    self.progress.n_done = 0
                    if n_rounds == 1:
                        self.clock.hold()
                        self._warm_up(pool)
                        self.clock.begin()
                        if self._system is not None:
                            self._system.set_rate(self.clock.queue_clock_rate)
                    if not self._play_round(pool):
                        break
        finally:
            if self._system is not None:
                self.clock.on_rate = lambda _rate: None
                # Restart the job queue's clock even if the night was stepped, so that the last exposures can finish.
                final_rate = self.clock.rate if math.isfinite(self.clock.rate) else 1.0
                self._system.set_rate(1.0 if self._restore_rate else final_rate)
        return self.delivered

    def _play_round(self, pool: ThreadPoolExecutor) -> bool:
        """Play once; False if the clock was stopped."""
        index = 0
        pending: deque[tuple[int, Future[RegeneratedRaw]]] = deque()
        try:
            while index < len(self._steps):
                step = self._steps[index]
                self._prefetch(pool, pending, index)
                if self._max_gap_s is not None and index:
                    # skip_to only moves the clock forwards, so this cannot undo a seek.
                    self.clock.skip_to(step.at_s - self._max_gap_s)
                wait_result = self.clock.wait_until(step.at_s)
                if wait_result.stopped:
                    return False
                if wait_result.seek_target_s is not None:
                    index = self._find_first_step_from(wait_result.seek_target_s)
                    _cancel_pending(pending)
                    continue
                self._before_step(step)
                if self.clock.state is ClockState.STOPPED:
                    return False
                self._play_step(step, pending)
                self.progress.late_s = max(self.progress.late_s, self.clock.late_s(step.at_s))
                index += 1
                self.progress.n_done += 1
                self.progress.position_s = step.at_s
                self.progress.last = step.label
                self._on_step(self.progress)
            return True
        finally:
            _cancel_pending(pending)

    def _warm_up(self, pool: ThreadPoolExecutor) -> None:
        """Render a raw that is not delivered, because the first one takes seconds to compile the kernels."""
        first = next((step for step in self._steps if step.detector), None)
        if first is not None and math.isfinite(self.clock.rate):
            pool.submit(self._render, first).result()

    def _find_first_step_from(self, at_s: float) -> int:
        return next((index for index, step in enumerate(self._steps) if step.at_s >= at_s), len(self._steps))

    def _prefetch(
        self, pool: ThreadPoolExecutor, pending: deque[tuple[int, Future[RegeneratedRaw]]], index: int
    ) -> None:
        """Start to render raws that are due soon, so that they are not late."""
        next_index = pending[-1][0] + 1 if pending else index
        while len(pending) < N_PREFETCHED * self._n_threads and next_index < len(self._steps):
            if self._steps[next_index].detector:
                pending.append((next_index, pool.submit(self._render, self._steps[next_index])))
            next_index += 1

    def _render(self, step: NightStep) -> RegeneratedRaw:
        if not hasattr(self._thread_local, "regenerator"):
            self._thread_local.regenerator = RawRegenerator(self._recording, compress=self._compress)
        raw: RegeneratedRaw = self._thread_local.regenerator.raw(step.exposure, step.detector, problem=step.problem)
        return raw

    def _play_step(self, step: NightStep, pending: deque[tuple[int, Future[RegeneratedRaw]]]) -> None:
        event = step.event
        if step.detector:
            self._deliver(step, pending.popleft()[1].result())
        elif isinstance(event, SidecarEvent):
            self._begin_exposure(event.exposure)
            sidecar = self._sidecar_regenerator.sidecar(event.exposure, event.detectors)
            self._target.put(sidecar.key, sidecar.data)
        elif isinstance(event, FaultEvent):
            self._on_fault(event)
        elif self._system is not None:
            try:
                self._send_to_system(event, self._system)
            except (RapidError, ValidationError) as error:
                # The recorded system accepted this event, so a refusal is reported as a problem.
                self.progress.problems.append(f"{event.kind} at {event.at_s:g} s: {error}")

    def _send_to_system(self, event: NightEvent, system: SystemTarget) -> None:
        if isinstance(event, ControlEvent):
            system.change_control(event)
        elif isinstance(event, RequestEvent):
            system.submit_request(event)
        elif isinstance(event, CancelEvent):
            system.cancel(event)
        elif isinstance(event, VisitEvent):
            system.announce(event)
        elif isinstance(event, VisitCanceledEvent):
            system.cancel_visit(event)
        elif isinstance(event, RecordedExclusion):
            system.exclude(event)

    def _begin_exposure(self, exposure: int) -> None:
        if exposure not in self._begun_exposures:
            self._begun_exposures.add(exposure)
            self._may_begin(exposure)

    def _deliver(self, step: NightStep, raw: RegeneratedRaw) -> None:
        exposure = step.exposure or 0
        self._begin_exposure(exposure)
        # Record the delivery before it happens, so that the checks know of every raw that the system can have seen.
        delivery = RawDelivery.of(raw.key, raw.data, is_whole=raw.is_whole, sha256=raw.sha256)
        self.delivered.add(exposure, self._detectors_by_name[step.detector].id, delivery)
        if raw.key not in self._shared_files:
            self._target.put(raw.key, raw.data)
        if raw.is_shared:
            self._shared_files.add(raw.key)
        self.progress.n_raws += 1


def _cancel_pending(pending: "deque[tuple[int, Future[RegeneratedRaw]]]") -> None:
    while pending:
        pending.pop()[1].cancel()
