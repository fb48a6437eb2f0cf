"""Check the system's invariants after a night. They are numbered I1 to I11 in docs/explanation/architecture.md.

`replay.checking.invariants` checks the stores and the job queue; this module checks events and summaries. I5 (newest
first) and I8 (one head is the leader) follow from the order in which jobs started and exposures were enqueued.
"""

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import redis

from rapid.job_queue import keys
from rapid.job_queue.models import BatchKey, Event, EventKind
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.checking.invariant_settling import STALL_S, find_unsettled_results
from replay.checking.invariants import PROMPT_RUN, RawStateChecker, truncate_problems
from replay.recording.delivered import DeliveryLog

MAX_START_DELAY_MS = 15_000
"""Time for which an older exposure's job may still start after a newer exposure was enqueued [ms, broker's clock].

The delay arises because a job waits up to 1.5 s for the worker that has its calibs, and short jobs are claimed together.
"""

FOREIGN_KEY_FRAGMENTS = ("RUBINTV_", "LSSTCam-FROM-OCS", "-FROM-OCS_")
"""Fragments of the keys that belong to other programs in the same Redis, such as RubinTV and the OCS."""


@dataclass
class JobHistory:
    """The history of a night's jobs, collected from the job queue's events."""

    posted_ms: dict[str, int] = field(default_factory=dict)
    reposted: list[tuple[str, int]] = field(default_factory=list)
    """Batches that were enqueued as new a second time, with the time since they were first enqueued [ms]."""

    starts: dict[tuple[str, int], list[int]] = field(default_factory=dict)
    ends: dict[tuple[str, int], int] = field(default_factory=dict)
    redone: list[tuple[str, int]] = field(default_factory=list)
    """Jobs that were started again after their end, with the time in between [ms]."""

    lost: list[str] = field(default_factory=list)
    """Workers that were declared lost because their heartbeats stopped."""

    def add_event(self, event: Event) -> None:
        """Record an event."""
        if event.kind is EventKind.EXPOSURE_POSTED and event.batch_id:
            if event.batch_id in self.posted_ms:
                self.reposted.append((event.batch_id, event.at_ms - self.posted_ms[event.batch_id]))
            self.posted_ms.setdefault(event.batch_id, event.at_ms)
        if event.kind is EventKind.WORKER_LEFT and event.data.get("code") == "lease_expired":
            self.lost.append(str(event.data.get("worker")))
        if event.batch_id is None or event.detector is None:
            return
        job = (event.batch_id, event.detector)
        if event.kind is EventKind.JOB_STARTED:
            if job in self.ends:
                self.redone.append((f"{event.batch_id} detector {event.detector}", event.at_ms - self.ends[job]))
            self.starts.setdefault(job, []).append(event.at_ms)
        elif event.kind is EventKind.JOB_FINISHED:
            self.ends.setdefault(job, event.at_ms)


def check_invariants(
    *,
    camera: str,
    state_checker: RawStateChecker,
    delivered: DeliveryLog,
    results: ResultsStore,
    history: JobHistory,
    redis_url: str,
    has_faults: bool = False,
    data_loss_window_ms: int = 0,
    plots_until_s: float = math.inf,
    requirements: Path | None = None,
    stall_s: float = STALL_S,
) -> dict[str, list[str]]:
    """Return the problems by invariant; an empty list means that it was checked and holds.

    Parameters
    ----------
    has_faults
        The night has faults, so workers may be lost.
    data_loss_window_ms
        Period whose writes the broker may have lost in a power cut [ms]. Jobs that ended in this period may start
        again before the head has restored the job queue, and batches may be enqueued again.
    plots_until_s
        Plots written after this time are not checked, because they may be in progress [s since the epoch].
    requirements
        The site's file of requirements, with which the system ran.
    """
    unsettled = list(
        find_unsettled_results(results, camera, delivered.raws, requirements=requirements, stall_s=stall_s)
    )
    versions = [summary for exposure in delivered.raws for summary in results.summary_versions(camera, exposure)]
    violations: dict[str, Iterable[str]] = {
        "I1": [*state_checker.find_unfinished(), *state_checker.find_state_violations()],
        "I2": (
            f"{job} was started again after it had finished"
            for job, after_ms in history.redone
            if after_ms > data_loss_window_ms
        ),
        "I3": state_checker.products.find_problems(until_s=plots_until_s),
        "I4": [
            *state_checker.find_batch_problems(may_have_lost_writes=data_loss_window_ms > 0),
            *state_checker.find_summary_problems(),
        ],
        "I5": find_late_starts(history),
        "I6": unknown_keys(redis_url, camera),
        "I8": (
            f"{batch} was enqueued as a new batch a second time"
            for batch, after_ms in history.reposted
            if after_ms > data_loss_window_ms
        ),
        "I9": find_changed_control_states(versions),
        "I10": find_inconsistent_summaries(versions),
        "I11": unsettled,
    }
    if not has_faults:
        violations["I7"] = (
            f"worker {worker} was declared lost, though no fault was injected" for worker in history.lost
        )
    return {
        name: truncate_problems(problems)
        for name, problems in sorted(violations.items(), key=lambda item: int(item[0][1:]))
    }


def find_late_starts(history: JobHistory) -> Iterator[str]:
    """Yield violations of I5: no job of an older exposure starts while one of a newer exposure waits in that pipeline."""
    by_pipeline: dict[str, list[tuple[int, int, str, int]]] = {}
    for (batch, detector), starts in history.starts.items():
        key = BatchKey.parse(batch)
        if key.run == PROMPT_RUN and batch in history.posted_ms and not key.is_build:
            by_pipeline.setdefault(key.pipeline, []).append((starts[0], key.exposure_id, batch, detector))
    for started in by_pipeline.values():
        started.sort()
        # A violation: this job started although a newer exposure, enqueued long before, still had a job waiting.
        for index, (at_ms, exposure, batch, detector) in enumerate(started):
            for later_ms, newer, newer_batch, _ in started[index + 1 : index + 400]:
                waited_ms = at_ms - history.posted_ms[newer_batch]
                # A newer exposure counts only if one of its jobs had already started; otherwise its raws may just be late.
                if (
                    newer > exposure
                    and waited_ms > MAX_START_DELAY_MS
                    and later_ms > at_ms
                    and _has_started_before(started, newer, at_ms)
                ):
                    yield (
                        f"{batch} detector {detector} was started {waited_ms / 1000:.1f} s after the newer {newer_batch} "
                        "was enqueued and had jobs waiting"
                    )
                    break


def _has_started_before(started: list[tuple[int, int, str, int]], exposure: int, before_ms: int) -> bool:
    return any(other == exposure and at_ms < before_ms for at_ms, other, _, _ in started)


def unknown_keys(url: str, camera: str) -> Iterator[str]:
    """Yield violations of I6: every Redis key is declared, with its expiry, in `rapid.job_queue.keys`."""
    prefix = keys.prefix(camera)
    with redis.Redis.from_url(url) as client:
        for key_bytes in client.scan_iter(count=1000):
            name = key_bytes.decode(errors="replace")
            if not name.startswith(prefix):
                if not any(fragment in name for fragment in FOREIGN_KEY_FRAGMENTS):
                    yield f"key {name} does not belong to this instrument"
            elif keys.find_key(name.removeprefix(prefix)) is None:
                yield f"key {name} is in no table"


def find_changed_control_states(versions: Iterable[ExposureSummary]) -> Iterator[str]:
    """Yield violations of I9: an exposure records the processing settings (control state), and they never change."""
    first_controls: dict[tuple[int, str], object] = {}
    for summary in sorted(versions, key=lambda entry: (entry.exposure, entry.pipeline, entry.version)):
        if summary.run != PROMPT_RUN or summary.is_build:
            continue
        if summary.decisions.version is None:
            yield f"{summary.exposure} {summary.pipeline}: its summary records no control state"
            continue
        first_control = first_controls.setdefault((summary.exposure, summary.pipeline), summary.control)
        if first_control != summary.control:
            yield f"{summary.exposure} {summary.pipeline}: its control state changed with version {summary.version}"


def find_inconsistent_summaries(versions: Iterable[ExposureSummary]) -> Iterator[str]:
    """Yield violations of I10: the counts of a summary match its lists, and missing detectors have a reason."""
    for summary in versions:
        name = f"{summary.exposure} {summary.pipeline} version {summary.version}"
        finished = [n for n, status in summary.detectors.items() if status.state is DetectorState.FINISHED]
        not_expected = {DetectorState.EXCLUDED, DetectorState.SUPERSEDED}
        n_expected = sum(status.state not in not_expected for status in summary.detectors.values())
        if len(finished) != summary.n_finished or n_expected != summary.n_expected:
            yield (
                f"{name} says {summary.n_finished} of {summary.n_expected}, but lists {len(finished)} of {n_expected}"
            )
        for number, status in sorted(summary.detectors.items()):
            needs_reason = status.state not in {DetectorState.FINISHED, DetectorState.RUNNING}
            if needs_reason and not status.reason:
                yield f"{name}: detector {number} is {status.state.value}, without a reason"
