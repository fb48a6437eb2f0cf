"""Remember for which differences a batch was enqueued, so that no job runs twice for the same inputs. This module has no I/O.

Most differences vanish with their jobs. One remains if its job has failed, or if its pipeline ignores the input.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from rapid.coordination.inputs.differences import Difference
from rapid.job_queue.models import BatchState
from rapid.stores.results.models import DetectorResult, DetectorState

ACTIVE_STATES = frozenset({DetectorState.QUEUED, DetectorState.RUNNING})


def is_busy(state: BatchState | None) -> bool:
    """Return whether a batch has jobs in the queue, or a summary is to come."""
    if state is None:
        return False
    return state.gathering or state.changed or any(one.state in ACTIVE_STATES for one in state.detectors.values())


def stamp_outcome(difference: Difference, results: Mapping[int, DetectorResult], summary_version: int) -> str:
    """Return a text that changes once the work on a difference has been stored."""
    if difference.detector is None:
        return str(summary_version)
    result = results.get(difference.detector)
    return str(result and result.finished_at)


@dataclass(frozen=True)
class Attempts:
    """The differences for which a batch was enqueued.

    Attributes
    ----------
    enqueued
        The `stamp_outcome` of each at that time, by its key.
    ended
        The keys of those whose work is known to have ended.
    """

    enqueued: Mapping[str, str] = field(default_factory=dict)
    ended: Sequence[str] = ()

    def has_ended(self, difference: Difference, stamp: str, state: BatchState | None) -> bool:
        """Return whether the work on a difference is over. If neither store shows that, the job queue has lost it."""
        if difference.key in self.ended:
            return True
        if difference.key not in self.enqueued:
            return False
        status = state.detectors.get(difference.detector) if state and difference.detector is not None else None
        return stamp != self.enqueued[difference.key] or (status is not None and status.state.is_without_result)

    def to_details(self) -> dict[str, Any]:
        """Return the details of the mark that stores them; an empty dictionary if there is nothing to remember."""
        return {"enqueued": dict(self.enqueued), "ended": list(self.ended)} if self.enqueued or self.ended else {}
