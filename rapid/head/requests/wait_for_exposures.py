"""Delay a request until its exposures are complete, and report the missing ones."""

from rapid.coordination.requests.completion import MAX_LISTED, MissingInputs, missing_raws
from rapid.coordination.requests.models import RequestRecord
from rapid.head.requests.find_exposures import NEW_LEADER_GRACE_MS, MemberTracker
from rapid.head.requests.request_context import RequestContext, require_spec

UNANNOUNCED_WAIT_S = 5.0
"""Time after the first raw during which more raws may arrive [s], if the camera has not announced its detectors."""

DETECTORS_NOT_ANNOUNCED = "detectors not announced"


class ExposureWait:
    """Decides whether a request may start.

    Parameters
    ----------
    detectors
        Requested detectors; None for all science detectors.

    Attributes
    ----------
    missing_inputs
        The exposures and raws that were missing at the last check.
    may_start
        Whether the existing exposures may be processed.
    has_timed_out
        Whether the requested waiting time is over and something is still missing.
    recheck_times_ms
        Redis times at which to check again even if nothing arrives.
    """

    def __init__(self, record: RequestRecord, detectors: frozenset[int] | None, context: RequestContext) -> None:
        self._spec = require_spec(record)
        self.missing_inputs = MissingInputs()
        self.may_start = not self._spec.when_whole
        self.has_timed_out = False
        self.recheck_times_ms: list[int] = []
        self._record = record
        self._detectors = detectors
        self._context = context
        self._complete_exposure_ids: set[int] = set()

    def stop_waiting(self, record: RequestRecord) -> None:
        """End the wait, so that the request continues without the missing exposures and raws."""
        self._record = record
        self.has_timed_out, self.may_start = False, True

    def check(self, member_tracker: MemberTracker, now_ms: int) -> None:
        """Update the attributes from the exposures and raws that have arrived by now."""
        membership = member_tracker.membership
        self.recheck_times_ms = []
        missing_raws_by_exposure = {}
        if self._spec.when_whole or self._spec.arrival_s is not None:
            for exposure_id in membership.members:
                if exposure_id in self._complete_exposure_ids:
                    continue
                if not (missing_names := self._missing_raws(exposure_id)):
                    self._complete_exposure_ids.add(exposure_id)
                else:
                    missing_raws_by_exposure[exposure_id] = missing_names
                    if missing_names == (DETECTORS_NOT_ANNOUNCED,):
                        self.recheck_times_ms.append(now_ms + round(UNANNOUNCED_WAIT_S * 1000))
        n_arrived, n_wanted = len(membership.members), membership.n_wanted
        if self._record.closed_ms is not None:
            # The wait is over, but missing exposures are still reported.
            n_identified_missing = max(len(membership.missing), len(membership.indices))
            n_wanted = max(n_arrived + n_identified_missing, self._n_requested)
        self.missing_inputs = MissingInputs(
            exposures=membership.missing[:MAX_LISTED],
            indices=membership.indices[:MAX_LISTED],
            n_exposures=None if n_wanted is None else max(n_wanted - n_arrived, 0),
            raws={str(exposure_id): names for exposure_id, names in sorted(missing_raws_by_exposure.items())},
        )
        self.has_timed_out = False
        if self._record.closed_ms is not None or self.missing_inputs.is_empty:
            self.may_start = True
            return
        if self._spec.arrival_s is None or self._record.accepted_ms is None:
            return
        deadline_ms = self._record.accepted_ms + round(self._spec.arrival_s * 1000)
        # A new leader may not know all existing exposures yet.
        deadline_ms = max(deadline_ms, self._context.leader_since_ms + NEW_LEADER_GRACE_MS)
        self.has_timed_out = now_ms >= deadline_ms
        if not self.has_timed_out:
            self.recheck_times_ms.append(deadline_ms)

    @property
    def _n_requested(self) -> int:
        """Number of exposures given in the request; 0 if it gives none."""
        select = self._spec.select
        if select.next is not None:
            return select.next.n
        return (select.group.n or 0) if select.group is not None else 0

    def _missing_raws(self, exposure_id: int) -> tuple[str, ...]:
        """Return the names of the detectors whose raw may still come; none for a finished exposure."""
        exposure = self._context.finder.find_arrived(exposure_id)
        if exposure is None:
            return ()
        if exposure.read_out_names is None and self._detectors is None:
            return (DETECTORS_NOT_ANNOUNCED,) if self._context.finder.age_s(exposure_id) < UNANNOUNCED_WAIT_S else ()
        camera = self._context.camera
        requested_detectors = self._detectors if self._detectors is not None else camera.science_ids
        arrived = {*exposure.raws, *exposure.guiders, *exposure.quarantine_reasons}
        return missing_raws(
            [camera.by_id[detector].name for detector in requested_detectors],
            read_out=exposure.read_out_names,
            arrived=[camera.by_id[detector].name for detector in arrived if detector in camera.by_id],
            are_named=self._detectors is not None,
        )
