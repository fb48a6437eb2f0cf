"""Record the telescope's announcements of upcoming visits, and list the exposures that followed them."""

from collections import defaultdict

import structlog

from rapid.base.runtime.clock import utc_now
from rapid.coordination.next_visit import store
from rapid.coordination.next_visit.models import NextVisit, NextVisitCanceled, VisitState
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.job_queue.client import AsyncJobQueue

log = structlog.get_logger()

N_BATCHES_SEARCHED = 200
"""Number of recent batches of jobs (one per exposure and pipeline) that are searched for exposures of announced visits."""


class VisitAnnouncements:
    """The announcements of one camera."""

    def __init__(self, camera: str, job_queue: AsyncJobQueue) -> None:
        self.camera = camera
        self._job_queue = job_queue

    async def announce(self, visit: NextVisit, *, by: str = "") -> bool:
        """Record an announcement; return whether it is new.

        Parameters
        ----------
        by
            The sender, for the log.

        Raises
        ------
        StoreError
            Raised if Redis is unavailable.
        """
        now_ms = await self._job_queue.now_ms()
        validity_s = visit.remaining_validity_s(now_s=utc_now().timestamp())
        is_new = await self._job_queue.execute(store.announce, visit, validity_s=validity_s, now_ms=now_ms)
        if is_new:
            log.info("visit announced", group_id=visit.group_id, filters=visit.filters, n_images=visit.n_images, by=by)
        return is_new

    async def cancel(self, canceled: NextVisitCanceled, *, by: str = "") -> bool:
        """Cancel an announcement; return whether there was one. Raises the errors of `announce`."""
        existed = await self._job_queue.execute(store.cancel, canceled.group_id)
        if existed:
            log.info("visit canceled", group_id=canceled.group_id, by=by)
        return existed

    async def states(self) -> list[VisitState]:
        """Return the current announcements, newest first, and the exposures that followed each."""
        announced = await self._job_queue.execute(store.get_announced, remove_expired=True)
        exposures: dict[str, dict[int, int]] = defaultdict(dict)
        if announced:
            for key in await self._job_queue.recent(N_BATCHES_SEARCHED):
                state = await self._job_queue.state(key)
                metadata = StoredMetadata(state.info if state else {})
                if metadata.group_id is not None:
                    exposures[metadata.group_id][key.exposure_id] = metadata.group_index or 0
        return [_make_state(visit, at_ms, exposures.get(visit.group_id, {})) for visit, at_ms in announced]


def _make_state(visit: NextVisit, at_ms: int, group_index_by_exposure: dict[int, int]) -> VisitState:
    ordered_exposures = tuple(
        sorted(group_index_by_exposure, key=lambda exposure_id: (group_index_by_exposure[exposure_id], exposure_id))
    )
    has_all_exposures = 0 < visit.n_images <= len(ordered_exposures)
    return VisitState(visit=visit, announced_at_ms=at_ms, exposures=ordered_exposures, is_whole=has_all_exposures)
