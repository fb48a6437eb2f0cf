"""Find the exposures that delayed a given exposure: all that were processed since the workers were last idle.

These are pure functions. If an exposure was slow because of its own jobs, a replay needs only this exposure. If it took
much longer than its own jobs, a replay also needs the exposures that delayed it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

MAX_OTHER_EXPOSURES = 40
"""Maximum number of other exposures in an incident's recording. A backlog may reach back to the night's start."""

DELAY_FACTOR, DELAY_MARGIN_S = 1.5, 2.0
"""An exposure was delayed if it took longer than its own jobs times this factor, plus this margin [s]."""


@dataclass(frozen=True)
class ExposureInterval:
    """The time of an exposure in the system.

    Attributes
    ----------
    first_raw_s, last_raw_s, end_s
        When its raws arrived, and when the last of its jobs had ended [s since the epoch].
    """

    first_raw_s: float
    last_raw_s: float
    end_s: float

    @property
    def took_s(self) -> float:
        """Time from the exposure's last raw to the end of its last job [s]."""
        return max(self.end_s - self.last_raw_s, 0.0)


@dataclass(frozen=True)
class JobInterval:
    """The time of a job on a worker [s since the epoch]."""

    begin_s: float
    end_s: float


def count_workers(jobs: Iterable[JobInterval]) -> int:
    """Return the maximum number of simultaneous jobs, which is the number of workers; 1 without jobs."""
    edges = sorted(edge for job in jobs for edge in ((job.begin_s, 1), (job.end_s, -1)))
    busy = max_busy = 0
    for _, change in edges:  # at equal times an end comes before a begin
        busy += change
        max_busy = max(max_busy, busy)
    return max(max_busy, 1)


def estimate_unqueued_s(jobs: Iterable[JobInterval], n_workers: int) -> float:
    """Return the duration of an exposure's jobs on idle workers [s]."""
    durations = [max(job.end_s - job.begin_s, 0.0) for job in jobs]
    return max(sum(durations) / n_workers, max(durations, default=0.0))


def was_delayed(took_s: float, alone_s: float) -> bool:
    """Whether an exposure took much longer than its own jobs."""
    return took_s > DELAY_FACTOR * alone_s + DELAY_MARGIN_S


def find_busy_period_exposures(
    exposure_id: int, spans: Mapping[int, ExposureInterval], *, max_exposures: int = MAX_OTHER_EXPOSURES
) -> tuple[int, ...]:
    """Return the other exposures of the busy period that contains an exposure.

    These are the exposures that overlap it in time, and recursively those that overlap the earlier ones.

    Exposures after the end of its last job are left out.

    Parameters
    ----------
    max_exposures
        Maximum number of exposures; the latest ones are returned.
    """
    begin_s, end_s = spans[exposure_id].first_raw_s, spans[exposure_id].end_s
    overlapping: set[int] = set()
    while True:
        newly_overlapping = {
            exposure
            for exposure, span in spans.items()
            if exposure not in overlapping
            and exposure != exposure_id
            and span.first_raw_s < end_s
            and span.end_s > begin_s
        }
        if not newly_overlapping:
            break
        overlapping |= newly_overlapping
        begin_s = min(begin_s, *(spans[exposure].first_raw_s for exposure in newly_overlapping))
    latest = sorted(overlapping, key=lambda exposure: spans[exposure].first_raw_s)[-max_exposures:]
    return tuple(sorted(latest))
