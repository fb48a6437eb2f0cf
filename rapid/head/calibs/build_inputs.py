"""Find the detectors that have enough usable exposures to build a calib, and explain why the other detectors do not.

A detector that was off or is excluded in its exposures is not a failure: it gets no job, and the build covers the other
detectors. When a job runs, it checks the exclusions again (`rapid.worker.build_inputs`).
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import Any

from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.masters import BIAS_ALREADY_SUBTRACTED
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import name_built_calib
from rapid.head.batch_specs import make_batch_spec
from rapid.head.calibs.decide import CalibSequence
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.models import CalibRecord, DetectorResult, DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore

NO_USABLE_INPUT = "no usable input"
"""Prefix of the reason why a detector has no calib. Users' scripts match it."""


@dataclass(frozen=True)
class BuildInputs:
    """The inputs with which a build can be enqueued.

    Attributes
    ----------
    raws
        URI of the newest usable raw of each detector that has enough usable exposures.
    unusable_reasons
        Reason why each of the other detectors has no calib.
    usable_exposures
        Ids of the exposures that the build can use, by detector.
    """

    raws: dict[int, str]
    unusable_reasons: dict[int, str]
    usable_exposures: dict[int, tuple[int, ...]] = field(default_factory=dict)

    def has_same_inputs(self, build_result: DetectorResult) -> bool:
        """Return whether a detector's earlier build used the same exposures as a new build would."""
        return tuple(build_result.provenance.inputs) == self.usable_exposures.get(build_result.detector)

    def make_batch_spec(self, key: BatchKey, pipeline: Pipeline, **fields: Any) -> BatchSpec:
        """Return the specification of the batch that builds the calib; ``fields`` are passed on to `BatchSpec`."""
        limit_ms = int(pipeline.time_limit_s * 1000)
        return make_batch_spec(
            key,
            pipeline,
            expected=self.raws.keys() | self.unusable_reasons.keys(),
            excluded=self.unusable_reasons,
            raws=self.raws,
            gather_timeout_ms=limit_ms,
            deadline_ms=4 * limit_ms,
            **fields,
        )


def find_build_inputs(
    results: ResultsStore,
    camera: Camera,
    kind: str,
    exposure_ids: tuple[int, ...],
    *,
    detectors: Collection[int] | None = None,
    min_inputs: int | None = None,
) -> BuildInputs:
    """Return the detectors for which a calib can be built.

    Parameters
    ----------
    exposure_ids
        Exposures to build from, in order; all have been processed.
    detectors
        Detectors to build for; None for all that were read out.
    min_inputs
        Minimum number of usable exposures. The default depends on the kind of calib.
    """
    excluded = _find_exclusions(results, camera, exposure_ids)
    raws = _find_newest_raws(results, camera, exposure_ids, excluded)
    candidates = raws.keys() | excluded.keys()
    selected = {
        detector
        for detector in (candidates if detectors is None else candidates & set(detectors))
        if detector in camera.by_id and camera.by_id[detector].purpose is not DetectorPurpose.GUIDER
    }
    n_required = calib_kind(kind).min_inputs if min_inputs is None else min_inputs
    unusable_reasons = {
        detector: reason
        for detector in sorted(selected)
        if (reason := explain_unusable(exposure_ids, excluded.get(detector, {}), min_inputs=n_required))
    }
    usable_detectors = sorted((selected & raws.keys()) - unusable_reasons.keys())
    usable_exposures = {
        detector: tuple(exposure for exposure in exposure_ids if exposure not in excluded.get(detector, {}))
        for detector in usable_detectors
    }
    return BuildInputs({detector: raws[detector] for detector in usable_detectors}, unusable_reasons, usable_exposures)


def _find_newest_raws(
    results: ResultsStore, camera: Camera, exposure_ids: tuple[int, ...], excluded: Mapping[int, Mapping[int, str]]
) -> dict[int, str]:
    """Return the raw of the last exposure for each detector, or else that of its newest usable one."""
    *earlier_ids, last_id = exposure_ids
    newest = results.results(last_id, camera=camera.name)
    raws = {result.detector: result.provenance.raw for result in newest if not result.is_build}
    for detector in excluded.keys() - raws.keys():
        for exposure in [one for one in earlier_ids if one not in excluded[detector]][-1:]:
            for result in results.results(exposure, camera=camera.name, detector=detector)[:1]:
                raws[detector] = result.provenance.raw
    return raws


def find_sequence_inputs(results: ResultsStore, camera: Camera, sequence: CalibSequence) -> BuildInputs:
    """Return the detectors for which a sequence's calib can be built."""
    min_inputs = 1 if sequence.is_master else None
    return find_build_inputs(results, camera, sequence.kind, sequence.exposure_ids, min_inputs=min_inputs)


def find_late_calibs(results: ResultsStore, camera: Camera, key: BatchKey) -> dict[int, set[str]]:
    """Return, by detector, the input calibs that were created after a stored build, and those that have lost their series.

    For example, a master dark may have been built before the master bias that it should have used. The replacement
    of a bad calib does not count, because `rapid calib redo` reprocesses the affected results.
    """
    late_calib_ids: dict[int, set[str]] = {}
    chooser = CalibChooser(results)
    for build_result in results.results(key.exposure_id, camera=camera.name, run=key.run, pipeline=key.pipeline):
        own_id = str(build_result.metrics.get("calib_id"))
        if lost := results.list_lost_calibs([own_id, *build_result.provenance.calibs.values()]):
            late_calib_ids[build_result.detector] = set(lost)
        for record in _choose_input_calibs(results, chooser, build_result):
            applied_calib_id = build_result.provenance.calibs.get(record.kind)
            if (
                applied_calib_id == record.calib_id
                or build_result.finished_at is None
                or record.created_at <= build_result.finished_at
            ):
                continue
            if applied_calib_id is None or _supersedes(record, results.calib(camera.name, applied_calib_id)):
                late_calib_ids.setdefault(build_result.detector, set()).add(record.calib_id)
    return late_calib_ids


def _supersedes(chosen: CalibRecord, applied: CalibRecord) -> bool:
    """Return whether a calib is chosen because it fits better than the applied one, and not because that one is bad."""
    if chosen.conditions is not None and applied.is_sound:
        return True
    return applied.valid_from < chosen.valid_from


def find_blocking_reason(results: ResultsStore, camera: Camera, sequence: CalibSequence) -> str | None:
    """Return why a calib cannot be built yet; None if it can.

    Without overscan, only a master bias or a dark that includes it can remove the ADC's offset from flats. Darks keep
    theirs.
    """
    if sequence.kind != "flat" or sequence.is_master or all(amp.has_overscan for amp in camera.detectors[0].amps):
        return None
    metadata, chooser = read_metadata(results, camera.name, sequence.exposure_ids[-1]), CalibChooser(results)
    if "bias" in metadata.applied_calibs:
        return None
    for detector in camera.detectors:
        bias, dark = (chooser.choose(camera.name, detector.id, metadata, kind) for kind in ("bias", "dark"))
        if bias is not None or (dark is not None and dark.conditions is not None and dark.conditions.includes_bias):
            return None
    key = calib_key("bias", metadata)
    return (
        f"it needs a bias, because the camera has no overscan: take three or more biases or flat darks {key}".rstrip()
    )


def used_current_calibs(results: ResultsStore, build_result: DetectorResult) -> bool:
    """Return whether an earlier build used the currently valid calibs. Withdrawn ones without a replacement are ignored."""
    records = _choose_input_calibs(results, CalibChooser(results), build_result)
    return {record.kind: record.calib_id for record in records}.items() <= build_result.provenance.calibs.items()


def explain_unusable(exposure_ids: tuple[int, ...], excluded: Mapping[int, str], *, min_inputs: int) -> str | None:
    """Return the reason why no calib can be built from a detector's exposures, or None.

    Parameters
    ----------
    excluded
        Excluded exposures, with the reason.
    min_inputs
        Minimum number of exposures.

    Examples
    --------
    >>> explain_unusable((1, 2), {1: "off", 2: "off"}, min_inputs=2)
    'no usable input: off'
    >>> explain_unusable((1, 2, 3), {1: "light", 3: "light"}, min_inputs=2)
    'no usable input: 1 of 3 exposures is left, 2 are needed; 1, 3: light'
    """
    reasons: dict[str, list[int]] = {}
    for exposure in exposure_ids:
        if exposure in excluded:
            reasons.setdefault(excluded[exposure], []).append(exposure)
    n_left = len(exposure_ids) - sum(len(exposures) for exposures in reasons.values())
    if n_left == 0:
        return f"{NO_USABLE_INPUT}: {'; '.join(reasons)}"[:300]
    details = "; ".join(f"{', '.join(map(str, exposures[:5]))}: {reason}" for reason, exposures in reasons.items())
    if n_left < min_inputs:
        count_text = (
            f"{n_left} of {len(exposure_ids)} exposures {'is' if n_left == 1 else 'are'} left, {min_inputs} are needed"
        )
        return f"{NO_USABLE_INPUT}: {count_text}; {details}"[:300]
    return None


def read_metadata(results: ResultsStore, camera: str, exposure: int) -> StoredMetadata:
    """Return an exposure's present metadata. A build or another run may have those from before a correction."""
    summaries = results.summary_versions(camera, exposure)
    own = min(summaries, key=lambda summary: (summary.is_build, summary.run != PROMPT), default=None)
    return own.metadata if own else StoredMetadata({})


def _choose_input_calibs(
    results: ResultsStore, chooser: CalibChooser, build_result: DetectorResult
) -> list[CalibRecord]:
    """Return the calibs that a build would apply to its inputs if it ran now."""
    if BIAS_ALREADY_SUBTRACTED in build_result.provenance.applied:
        return []
    stored = read_metadata(results, build_result.camera, build_result.exposure)
    metadata = StoredMetadata({**stored.stored, "begin": build_result.begin})
    kinds = _list_applied_kinds(build_result.pipeline)
    records = (chooser.choose(build_result.camera, build_result.detector, metadata, kind) for kind in kinds)
    return [record for record in records if record is not None]


def _list_applied_kinds(pipeline: str) -> list[str]:
    """Return the kinds of calibs that a build pipeline applies to its inputs, except those that depend on the filter."""
    return [name for name in calib_kind(name_built_calib(pipeline)).needs if not calib_kind(name).is_per_filter]


def _find_exclusions(results: ResultsStore, camera: Camera, exposure_ids: tuple[int, ...]) -> dict[int, dict[int, str]]:
    """Return the exposures excluded from builds, with the reason, by detector."""
    excluded: dict[int, dict[int, str]] = {}
    expected_by_exposure: dict[int, set[int]] = {}
    exclusions, bad_exposures = ExclusionStore(results.engine), BadExposureStore(results.engine)
    for exposure in exposure_ids:
        summaries = [entry for entry in results.summary_versions(camera.name, exposure) if not entry.is_build]
        reasons = _find_missing_results(summaries)
        start_times = [begin for entry in summaries if (begin := entry.metadata.begin) is not None]
        if start_times:
            reasons |= exclusions.find_excluded(camera, start_times[0]).detectors
        for entry in bad_exposures.list_exclusions(camera.name, exposure=exposure, limit=len(camera.detectors) + 1):
            reasons |= dict.fromkeys(camera.by_id if entry.detector is None else (entry.detector,), entry.description)
        # Only detectors that some summary expected need a reason; the others were not read out or not requested.
        expected = {detector for entry in summaries for detector in entry.detectors}
        for detector in sorted(reasons.keys() & expected):
            excluded.setdefault(detector, {})[exposure] = reasons[detector]
        if expected:
            expected_by_exposure[exposure] = expected

    in_any_exposure = set[int]().union(*expected_by_exposure.values())
    for exposure, expected in expected_by_exposure.items():
        for detector in in_any_exposure - expected:
            excluded.setdefault(detector, {})[exposure] = "the detector was not read out"
    return excluded


def _find_missing_results(summaries: list[ExposureSummary]) -> dict[int, str]:
    """Return the detectors without a result in any summary of an exposure, with the reason."""
    finished: set[int] = set()
    reasons: dict[int, str] = {}
    for summary in summaries:
        for detector, status in summary.detectors.items():
            if status.state is DetectorState.FINISHED:
                finished.add(detector)
            elif status.state is not DetectorState.SUPERSEDED and summary.run == PROMPT:
                # Only the prompt run counts: a cancelled request also marks its unprocessed detectors as excluded.
                is_excluded = status.state is DetectorState.EXCLUDED  # its reason is understandable without the state
                phrases = (status.reason,) if is_excluded and status.reason else (status.state.value, status.reason)
                reasons.setdefault(detector, ": ".join(phrase for phrase in phrases if phrase))
    return drop_keys(reasons, finished)
