"""Compare each master with those that were taken before it, so that its standing does not depend on the order of builds.

`payloads.combine.comparison` measures. `rapid.stores.calibs.decide` reads the standings, so that an exposure with undisputed
calibs need not compare their pixels again. Nothing else sets a standing, except a person.
"""

from dataclasses import replace
from functools import cached_property

import structlog

from payloads.combine.comparison import SERIES_SCATTER_METRIC, MasterComparer, MasterComparison
from payloads.measured import get_number
from payloads.plugin import CalibPlane, Frame
from rapid.definitions.calib_admission import COMPARED_KINDS, Admission, Standing
from rapid.errors import NotFoundError, PayloadError, StoreError
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


class MasterAdmission:
    """The admission of one master, whose newest input is the frame."""

    def __init__(
        self,
        store: CalibStore,
        results: ResultsStore,
        frame: Frame,
        kind: str,
        master: CalibPlane,
        *,
        is_requested: bool,
    ) -> None:
        if kind == "dark" and master.conditions is not None:  # The newest dark may be the shortest of its series.
            frame = replace(frame, info=frame.info.model_copy(update={"dark_time_s": master.conditions.dark_time_s}))
        self._store = store
        self._results = results
        self._frame = frame
        self._kind = kind
        self._master = master
        self._inputs = frozenset(master.inputs)
        self._is_requested = is_requested

        chooser = CalibChooser(results)
        self._nearby = chooser.list_nearby(frame.info, kind)
        self._rivals = chooser.find_rivals(frame.info, kind, list(filter(self._may_be_rival, self._nearby)))

    def _may_be_rival(self, record: CalibRecord) -> bool:
        if record.is_from_observatory or self._kind not in COMPARED_KINDS:
            return record.calib_id != self._master.calib_id
        begin = self._frame.info.begin
        return self._inputs.isdisjoint(record.inputs) and (begin is None or record.moment <= begin)

    def decide(self) -> Admission | None:
        """Return the decision; None for a calib that only its verification can judge."""
        admission = self._compare_with_rivals()
        if requested := self._find_requested():
            admission = Admission(
                standing=Standing.SPARE,
                rival_id=requested.calib_id,
                comparison=admission.comparison if admission else "",
                reason=f"{requested.calib_id} was requested for this series, and takes its place.",
            )
        if admission is None or self._kind not in COMPARED_KINDS:
            return admission
        scatter = get_number(self._frame.metrics, SERIES_SCATTER_METRIC) or 0.0
        return admission.model_copy(update={"series_scatter": scatter})

    def _find_requested(self) -> CalibRecord | None:
        """Return a master that somebody has requested from the series of an automatic one."""
        of_series = (record for record in self._nearby if not self._inputs.isdisjoint(record.inputs))
        requested = (record for record in of_series if record.is_requested and record.standing is not Standing.SPARE)
        return None if self._is_requested else next(requested, None)

    def _compare_with_rivals(self) -> Admission | None:
        if self._kind == "defects":
            return self._decide_on_defects()
        if self._comparer is None:
            return None

        rival = self._rivals.in_use
        comparison = self._compare(rival) if rival else None
        if rival is None or comparison is None:
            return Admission(standing=Standing.ADMITTED, comparison=self._comparer.compare(None).sentence)

        stays_in_use = rival.is_from_observatory and not self._frame.camera.replace_imported_calibs
        if comparison.is_worse and self._can_yield_to(rival) and not stays_in_use:
            return _make_spare(rival, comparison)
        if comparison.change:
            return self._decide_on_change(rival, comparison)
        if stays_in_use:
            return _make_admission(Standing.ADMITTED, rival, comparison, "The observatory's calib stays in use.")
        return _make_admission(Standing.ADMITTED, rival, comparison)

    @cached_property
    def _comparer(self) -> MasterComparer | None:
        return MasterComparer.of(self._frame, self._kind, self._master) if self._kind in COMPARED_KINDS else None

    def _compare(self, rival: CalibRecord) -> MasterComparison | None:
        """Return None for a calib that cannot be applied, because it must not prevent its own replacement."""
        try:
            return None if self._comparer is None else self._comparer.compare(self._store.load(rival))
        except (NotFoundError, PayloadError, StoreError) as error:
            log.warning("a calib cannot be compared with its successor", calib_id=rival.calib_id, error=error.message)
            return None

    def _can_yield_to(self, rival: CalibRecord) -> bool:
        """Return False for another dark of a library. Programs that stack the exposures need darks of their length."""
        conditions = self._master.conditions
        if conditions is None or rival.conditions is None:
            return True
        return conditions.key(self._kind) == rival.conditions.key(self._kind)

    def _decide_on_change(self, rival: CalibRecord, comparison: MasterComparison) -> Admission:
        for witness in self._rivals.witnesses:
            agreement = self._compare(witness)
            if agreement is None or agreement.change:
                continue
            if agreement.is_worse and self._can_yield_to(witness):
                return _make_spare(witness, agreement)
            reason = f"It agrees with {witness.calib_id}, which is from another series."
            return _make_admission(Standing.PROVISIONAL, rival, comparison, reason)

        if not self._rivals.should_agree:
            reason = "The calib before it is old, or was taken under other conditions."
            return _make_admission(Standing.PROVISIONAL, rival, comparison, reason)
        reason = f"The new master {self._kind} is unlike the one in use: {comparison.change}."
        return _make_admission(Standing.UNCONFIRMED, rival, comparison, reason)

    def _decide_on_defects(self) -> Admission | None:
        """Keep the defects in use if the new ones are from darks or flats whose own masters are doubted or worse."""
        info, rival = self._frame.info, self._rivals.in_use
        if rival is None:
            return None
        recent = self._results.calibs(info.camera, detector=info.detector, state=None, near_night=info.day_obs)
        for kind in ("dark", "flat"):
            masters = [record for record in recent if record.kind == kind and self._inputs.intersection(record.inputs)]
            standings = {master.standing for master in masters if master.is_sound}
            if masters and standings <= {Standing.SPARE, Standing.UNCONFIRMED}:
                reason = (
                    f"{rival.calib_id} stays in use, because the new master {kind} has not replaced its predecessor."
                )
                return Admission(standing=Standing.SPARE, rival_id=rival.calib_id, reason=reason)
        return None


def _make_admission(
    standing: Standing, rival: CalibRecord, comparison: MasterComparison, reason: str = ""
) -> Admission:
    return Admission(standing=standing, rival_id=rival.calib_id, comparison=comparison.sentence, reason=reason)


def _make_spare(rival: CalibRecord, comparison: MasterComparison) -> Admission:
    return _make_admission(Standing.SPARE, rival, comparison, f"{rival.calib_id} has less noise.")
