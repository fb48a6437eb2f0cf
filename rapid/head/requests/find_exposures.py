"""Find the exposures that belong to a request, both existing and future ones."""

from collections.abc import Collection, Iterable

from rapid.coordination.requests.decide import (
    LATE_EXPOSURE_WAIT_MS,
    ExposureMetadata,
    RequestExposures,
    explain_permanently_missing,
    find_members,
    has_newer_exposure_arrived,
)
from rapid.coordination.requests.errors import UnknownExposureError
from rapid.coordination.requests.models import RequestRecord, RequestState
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.head.requests.known_exposures import ExposureFinder, LocatedExposure
from rapid.head.requests.request_context import require_spec

NEW_LEADER_GRACE_MS = 15_000
"""Time after its election during which a leader may not yet know all existing raws [ms]."""


class MemberTracker:
    """Tracks which exposures belong to one request (its *members*).

    Parameters
    ----------
    leader_since_ms
        Redis time at which this head became the leader.

    Attributes
    ----------
    membership
        The members that exist, and how many are expected in total.
    exposures
        The metadata of each exposure, by id.
    recheck_times_ms
        Redis times at which to check again even if nothing arrives.
    """

    def __init__(self, record: RequestRecord, finder: ExposureFinder, *, leader_since_ms: int) -> None:
        self.membership = RequestExposures(())
        self.exposures: dict[int, LocatedExposure] = {}
        self.recheck_times_ms: list[int] = []
        self._selection = require_spec(record).select
        self._record = record
        self._finder = finder
        self._leader_since_ms = leader_since_ms
        self._metadata: dict[int, ExposureMetadata] = {}
        self._has_searched = False
        self._last_new_member_ms = 0

    def may_concern(self, exposure_ids: Collection[int]) -> bool:
        """Return whether these newly arrived exposures, or further raws of them, may belong to this request."""
        # An earlier head may have found a member that this head sees only now.
        if any(exposure_id in self.exposures or exposure_id in self.membership.members for exposure_id in exposure_ids):
            return True
        if self.membership.is_complete:
            return False
        return self._selection.exposures is None or any(
            exposure_id in self.membership.missing for exposure_id in exposure_ids
        )

    async def find(self, now_ms: int, *, chosen: tuple[int, ...]) -> None:
        """Find the existing exposures of the request.

        Parameters
        ----------
        chosen
            The ids of the exposures that were assigned to the request earlier, possibly by another head.

        Raises
        ------
        UnknownExposureError
            Raised for an exposure that does not exist and will never arrive.
        """
        select, finder, n_known_before = self._selection, self._finder, len(self.exposures)
        self.recheck_times_ms = []
        if select.exposures is not None:
            await self._look_up_exposures(
                exposure_id for exposure_id in select.listed() if exposure_id not in self.exposures
            )
            select = select.without_gaps(self.exposures) if finder.has_id_gaps else select
        elif select.sequence is not None:
            await self._look_up_exposures([select.sequence.of])
            sequence = find_members(select, self._metadata)
            await self._look_up_exposures(
                exposure_id for exposure_id in sequence.missing if exposure_id not in self.exposures
            )
        else:
            self._metadata = {**self._metadata, **finder.list_arrived_metadata()}
            if select.group is not None and not self._has_searched:
                self._metadata = {**await finder.list_stored_metadata(), **self._metadata}
        is_first_search, self._has_searched = not self._has_searched, True
        membership = find_members(select, self._metadata, after=self._record.after, chosen=chosen)
        if self._record.closed_ms is not None:
            membership = self._freeze_membership(membership, chosen)
        # Members of a GROUPID group may so far be known only by their metadata, so load them from the results store.
        self.exposures |= await finder.find(
            exposure_id for exposure_id in membership.members if exposure_id not in self.exposures
        )
        if len(self.exposures) != n_known_before or not self._last_new_member_ms:
            self._last_new_member_ms = now_ms
        if membership.n_wanted is None and membership.members and select.group is not None:
            idle_timeout_ms = round((select.group.quiet_s + self._longest_exposure_s) * 1000)
            if now_ms - self._last_new_member_ms >= idle_timeout_ms:
                membership = RequestExposures(membership.members, membership.missing, len(membership.members))
            else:
                self.recheck_times_ms.append(self._last_new_member_ms + idle_timeout_ms)
        self.membership = membership
        if require_spec(self._record).arrival_s is None:
            self._raise_if_exposure_cannot_arrive(now_ms)
        elif is_first_search and self._record.state is RequestState.ACCEPTED:
            # The request has its own timeout for late exposures (``arrival_s``), after which it reports the missing
            # ones. So refuse only ids that can never arrive.
            self._raise_if_exposure_cannot_arrive(now_ms, may_be_late=True)

    @property
    def _longest_exposure_s(self) -> float:
        times_s = (StoredMetadata(exposure.info).exposure_time_s or 0.0 for exposure in self.exposures.values())
        return max(times_s, default=0.0)

    @staticmethod
    def _freeze_membership(membership: RequestExposures, chosen: tuple[int, ...]) -> RequestExposures:
        """Return the members that existed at the end of the wait; later ones are not added."""
        late_ids = tuple(exposure_id for exposure_id in membership.members if exposure_id not in chosen)
        return RequestExposures(chosen, (*membership.missing, *late_ids), len(chosen), membership.indices)

    def stop_waiting(self, record: RequestRecord) -> None:
        """Stop waiting for missing exposures, by taking over the record in which ``closed_ms`` is set."""
        self._record = record

    async def _look_up_exposures(self, exposure_ids: Iterable[int]) -> None:
        # An exposure that was not stored when the request was accepted can only arrive as new raws.
        existing = await self._finder.find(exposure_ids, only_arrived=self._has_searched)
        self.exposures |= existing
        self._metadata |= {exposure_id: exposure.metadata for exposure_id, exposure in existing.items()}

    def _raise_if_exposure_cannot_arrive(self, now_ms: int, *, may_be_late: bool = False) -> None:
        missing, newest = self.membership.missing, self._finder.newest_exposure_key
        if not missing:
            return
        if now_ms < self._leader_since_ms + NEW_LEADER_GRACE_MS:
            self.recheck_times_ms.append(self._leader_since_ms + NEW_LEADER_GRACE_MS)
            return
        for exposure_id in missing:
            reason = explain_permanently_missing(exposure_id, newest=newest, today=self._finder.day_obs_at(now_ms))
            if reason is None and not may_be_late and has_newer_exposure_arrived(exposure_id, newest=newest):
                # Newer exposures have arrived, but this one's raws may only be delayed by retried transfers.
                arrival_deadline_ms = (
                    max(self._record.accepted_ms or now_ms, self._leader_since_ms) + LATE_EXPOSURE_WAIT_MS
                )
                self.recheck_times_ms.append(arrival_deadline_ms)
                if now_ms >= arrival_deadline_ms:
                    reason = "newer exposures have arrived but this one has not, or its raws are quarantined"
            if reason is not None:
                field = "select.sequence.of" if self._selection.sequence else "select"
                if exposure_id in (listed_ids := self._selection.listed()):
                    field = f"select.exposures.{listed_ids.index(exposure_id)}"
                raise UnknownExposureError(field, f"there is no exposure {exposure_id}: {reason}", exposure=exposure_id)
