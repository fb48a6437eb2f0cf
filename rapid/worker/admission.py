"""Decide whether a new master replaces the calib in use. This is the same for every camera, and for requested builds.

`payloads.combine.comparison` measures, `rapid.stores.calibs.decide` acts on the outcome, and
`rapid.stores.calibs.standing` records later decisions.
"""

from dataclasses import replace
from functools import cached_property

import structlog

from payloads.combine.comparison import Comparison, MasterComparer
from payloads.plugin import CalibPlane, Frame
from rapid.definitions.calib_admission import COMPARED_KINDS, Admission, Standing
from rapid.definitions.exposure.models import ImageType
from rapid.errors import NotFoundError, PayloadError, StoreError
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.standing import confirm_by_series
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import CalibRecord, CalibState
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()


class MasterAdmission:
    """The admission of the master of one build."""

    def __init__(self, store: CalibStore, results: ResultsStore, frame: Frame, kind: str, master: CalibPlane) -> None:
        if kind == "dark" and master.conditions is not None:  # The newest dark may be the shortest of its series.
            frame = replace(frame, info=frame.info.model_copy(update={"dark_time_s": master.conditions.dark_time_s}))
        self._store = store
        self._results = results
        self._frame = frame
        self._kind = kind
        self._master = master
        self._inputs = frozenset(master.inputs)

        sky = frame.info.model_copy(update={"image_type": ImageType.SCIENCE})
        self._rivals = CalibChooser(results).find_rivals(sky.camera, sky.detector, sky, kind)

    def decide(self) -> Admission | None:
        """Return the decision; None for a calib that only its verification can judge."""
        if self._kind == "defects":
            return self._decide_on_defects()
        if self._comparer is None:
            return None

        rival = self._rivals.in_use
        comparison = self._compare(rival) if rival else None
        if rival is None or comparison is None:
            return Admission(standing=Standing.ADMITTED, comparison=self._comparer.compare(None).sentence)

        if self._is_new_version_of(rival, comparison):
            comparison = self._comparer.compare(None)  # The rival shares its noise, and would seem to have no error.
            is_provisional = rival.standing is Standing.PROVISIONAL
            return _make_admission(Standing.PROVISIONAL if is_provisional else Standing.ADMITTED, rival, comparison)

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

    def _compare(self, rival: CalibRecord) -> Comparison | None:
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

    def _is_new_version_of(self, rival: CalibRecord, comparison: Comparison) -> bool:
        """Return whether the rival's series was built again. Added exposures must not change it."""
        if self._inputs.issubset(rival.inputs):
            return True
        return not (self._inputs.isdisjoint(rival.inputs) or comparison.change)

    def _decide_on_change(self, rival: CalibRecord, comparison: Comparison) -> Admission:
        for witness in self._rivals.witnesses:
            agreement = self._compare(witness) if self._inputs.isdisjoint(witness.inputs) else None
            if agreement is None or agreement.change:
                continue
            confirm_by_series(self._results, witness, self._frame.info.exposure_id)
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
        """Keep the defects in use if the new ones are from darks or flats whose own masters are not used."""
        info, rival = self._frame.info, self._rivals.in_use
        if rival is None:
            return None
        recent = self._results.calibs(info.camera, detector=info.detector, state=None, near_night=info.day_obs)
        for kind in ("dark", "flat"):
            masters = [record for record in recent if record.kind == kind and self._inputs.intersection(record.inputs)]
            if masters and not any(map(_is_used, masters)):
                reason = f"{rival.calib_id} stays in use, because the new master {kind} is not used either."
                return Admission(standing=Standing.SPARE, rival_id=rival.calib_id, reason=reason)
        return None


def _is_used(master: CalibRecord) -> bool:
    return master.state is CalibState.CERTIFIED and master.standing is not Standing.SPARE


def _make_admission(standing: Standing, rival: CalibRecord, comparison: Comparison, reason: str = "") -> Admission:
    return Admission(standing=standing, rival_id=rival.calib_id, comparison=comparison.sentence, reason=reason)


def _make_spare(rival: CalibRecord, comparison: Comparison) -> Admission:
    return _make_admission(Standing.SPARE, rival, comparison, f"{rival.calib_id} is less noisy, and stays in use.")
