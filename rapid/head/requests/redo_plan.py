"""Plan which results to recompute after a calib or an exposure has turned out to be bad.

The functions block on the results store, so `rapid.head.requests.redo` calls them in a thread. They are idempotent:
stored results record their inputs, so a new leader finds those that remain.
"""

import contextlib
from dataclasses import dataclass, field

from rapid.coordination.requests.selection import AffectedExposures
from rapid.definitions.camera.models import Camera
from rapid.errors import NotFoundError, RapidError
from rapid.head.batch_tracker import StoredBatch
from rapid.head.requests.build_calib import VERIFY_SUFFIX
from rapid.job_queue.models import BatchKey
from rapid.stores.calibs.affected.models import AffectedBatch, AffectedCalibsAndResults, AffectedError
from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.replace import replace_calib, withdraw
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.results.models import CalibRecord, DetectorResult
from rapid.stores.results.store import ResultsStore


class NotBadError(RapidError):
    """The named calib or exposure is not known to be bad, so there is nothing to recompute."""

    code = "not_bad"


@dataclass
class RedoBatch:
    """One batch in which some detectors are processed again.

    Attributes
    ----------
    is_marked, has_ended
        Whether its jobs have been marked as due, and whether their outcomes are known.
    failure_reasons
        Detectors without a new result, with the reason.
    """

    affected_batch: AffectedBatch
    key: BatchKey
    detectors: frozenset[int]
    is_marked: bool = False
    has_ended: bool = False
    failure_reasons: dict[int, str] = field(default_factory=dict)

    @property
    def n_redone(self) -> int:
        """The number of its results that are known to have been replaced."""
        return len(self.detectors) - len(self.failure_reasons) if self.has_ended else 0


@dataclass
class RedoPlan:
    """The batches to process again, and the reason, by job id, for each result that cannot be recomputed."""

    affected: AffectedCalibsAndResults
    batches: list[RedoBatch]
    not_redone: dict[str, str] = field(default_factory=dict)

    @property
    def bad_calib_ids(self) -> frozenset[str]:
        """The bad calibs, and those that were built from bad inputs."""
        return frozenset((*self.affected.calibs, *(built.calib_id for built in self.affected.built)))

    def has_bad_inputs(self, result: DetectorResult) -> bool:
        """Return whether a result has used a bad calib or exposure."""
        provenance = result.provenance
        has_bad_calib = not self.bad_calib_ids.isdisjoint(provenance.calibs.values())
        return has_bad_calib or not set(self.affected.exposures).isdisjoint(provenance.inputs)

    def skip(self, key: BatchKey, reasons: dict[int, str]) -> None:
        """Record why some detectors of a batch are not recomputed."""
        self.not_redone |= {key.job_id(detector): reason for detector, reason in reasons.items()}


def prepare_redo(results: ResultsStore, camera: Camera, selection: AffectedExposures, *, author: str) -> RedoPlan:
    """Withdraw the bad calib and all calibs built with bad inputs, and return the batches to process again.

    Raises
    ------
    AffectedError
        Raised, naming the field, for a calib or replacement that does not exist.
    NotBadError
        Raised if exposures may still get the calib and no replacement is named, or if the exposure is not excluded.
    ConfigurationError
        Raised for a replacement that does not match the bad calib.
    StoreError
        Raised if the database does not answer.
    """
    store = ProvenanceStore(results.engine)
    if selection.calib is not None:
        affected = store.affected(camera.name, calib=selection.calib)
        _replace_calibs(results, camera, store, affected, selection.replacement, author=author)
    else:
        exposure = selection.exposure or 0
        excluded = BadExposureStore(results.engine).list_exclusions(camera.name, exposure=exposure)
        if not excluded:
            raise NotBadError(
                f"exposure {exposure} is not excluded: exclude it first", field="select.affected.exposure"
            )
        detectors = {exclusion.detector for exclusion in excluded if exclusion.detector is not None}
        is_whole_exposure = any(exclusion.detector is None for exclusion in excluded)
        affected = store.affected(camera.name, exposure=exposure, detectors=None if is_whole_exposure else detectors)
    for built_calib in affected.built:
        bad_input = built_calib.because_of[0]
        reason = f"built with {bad_input}, which is bad"
        with contextlib.suppress(NotFoundError):
            withdraw(results, camera.name, [built_calib.calib_id], author=author, reason=reason, bad_input=bad_input)
    plan = RedoPlan(affected, [])
    for batch in affected.batches:
        key = BatchKey(run=batch.run, exposure_id=batch.exposure, pipeline=batch.pipeline)
        if batch.run.endswith(VERIFY_SUFFIX):
            # This batch verified the bad calib itself. The replacement is verified separately.
            plan.skip(key, dict.fromkeys(batch.detectors, "it only verified a calib that has since been withdrawn"))
            continue
        plan.batches.append(RedoBatch(batch, key, frozenset(batch.detectors)))
    return plan


def _replace_calibs(
    results: ResultsStore,
    camera: Camera,
    store: ProvenanceStore,
    affected: AffectedCalibsAndResults,
    replacement: str | None,
    *,
    author: str,
) -> None:
    bad_calibs = {}
    for calib_id in affected.calibs:
        with contextlib.suppress(NotFoundError):
            bad_calibs[calib_id] = results.calib(camera.name, calib_id)
    if replacement is None:
        if sound := next((record for record in bad_calibs.values() if record.is_sound), None):
            raise NotBadError(
                f"{sound.calib_id} is still {sound.status}: withdraw it first, or name a replacement",
                field="select.affected.calib",
            )
        return
    try:
        candidates = [
            results.calib(camera.name, candidate) for candidate in store.matching_calibs(camera.name, replacement)
        ]
    except AffectedError as error:
        raise AffectedError("select.affected.replacement", error.reason) from error
    replacement_pairs: list[tuple[CalibRecord, CalibRecord]] = []
    for record in bad_calibs.values():
        matches = [
            candidate
            for candidate in candidates
            if (candidate.detector, candidate.kind, candidate.physical_filter)
            == (record.detector, record.kind, record.physical_filter)
            and candidate.calib_id not in bad_calibs
        ]
        if len(matches) != 1:
            count_text = "no calib" if not matches else f"{len(matches)} calibs"
            raise AffectedError(
                "select.affected.replacement",
                f"{replacement[:200]!r} matches {count_text} to replace {record.calib_id}",
            )
        replacement_pairs.append((record, matches[0]))
    for record, replacement_record in replacement_pairs:  # replace only after all of them have a match
        replace_calib(results, record, replacement_record, author=author, reason=f"in place of {record.calib_id}")
        reason = f"replaced by {replacement_record.calib_id}"
        withdraw(results, camera.name, [record.calib_id], author=author, reason=reason)


def find_unreplaceable(
    results: ResultsStore, camera: Camera, batch: RedoBatch, stored_batch: StoredBatch, bad_calib_ids: frozenset[str]
) -> dict[int, str]:
    """Return the detectors of a batch without a replacement for a bad calib, with the reason."""
    reasons: dict[int, str] = {}
    if stored_batch.summary is None or stored_batch.begin is None:
        return reasons
    chooser, metadata = CalibChooser(results), stored_batch.summary.metadata
    for detector in batch.detectors & stored_batch.results.keys():
        for kind, calib_id in stored_batch.results[detector].provenance.calibs.items():
            if calib_id not in bad_calib_ids:
                continue
            if chooser.choose(camera.name, detector, metadata, kind) is None:
                reasons[detector] = f"there is no certified {kind} to replace {calib_id}"
                break
    return reasons


def find_replacement_calibs(
    results: ResultsStore, camera: Camera, affected: AffectedCalibsAndResults
) -> dict[str, str]:
    """Return the current replacement for each calib that was built with bad inputs."""
    replacements: dict[str, str] = {}
    for built_calib in affected.built:
        try:
            record = results.calib(camera.name, built_calib.calib_id)
        except NotFoundError:
            continue
        in_force, _ = results.calibs_in_force(camera.name, record.detector, record.moment)
        current = in_force.get((record.kind, record.physical_filter or ""))
        replacements[built_calib.calib_id] = current.calib_id if current else "nothing"
    return replacements
