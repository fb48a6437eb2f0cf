"""Find a night's calibration sequences and make the batches that build calibs from them.

The head and `rapid judge` both use this, so that they build the same calibs. It reads the results store, but does not
use the job queue.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from rapid.base.runtime.iterables import group_by
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.calibs.build_inputs import find_blocking_reason, find_late_calibs, find_sequence_inputs, read_metadata
from rapid.head.calibs.decide import CalibSequence, find_grouped_sequences, has_announced_size, make_digest
from rapid.head.calibs.outdated_masters import list_revised_inputs
from rapid.head.calibs.ungrouped_sequences import find_ungrouped_sequences
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec, Priority
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.store import ResultsStore

INPUTS_KEY, LATE_CALIBS_KEY = "build_inputs", "late_calibs"
"""The entries in a build's ``control`` with its `CalibSequence.signature`, and with the calibs for which it was repeated."""

LIMITED_KEY = "limited_detectors"
"""The entry in a build's ``control`` with its `CalibSequence.limited_detectors`."""


@dataclass(frozen=True)
class BuildNeed:
    """What the build of a sequence must rest on. It is due if it was enqueued for anything else.

    Attributes
    ----------
    late_calibs
        By detector, the input calibs that have changed since its stored result was made.
    """

    sequence: CalibSequence
    late_calibs: Mapping[int, set[str]]

    @property
    def control(self) -> dict[str, str]:
        """The entries for the ``control`` of its batch."""
        late = {LATE_CALIBS_KEY: make_digest(set[str]().union(*self.late_calibs.values()))} if self.late_calibs else {}
        return {INPUTS_KEY: self.sequence.signature} | late

    def list_freed_detectors(self, control: Mapping[str, Any]) -> set[int]:
        """Return the detectors that exclusions kept a batch from building whole, and no longer do."""
        return set(control.get(LIMITED_KEY, ())) - self.sequence.limited_detectors

    def is_met_by(self, control: Mapping[str, Any]) -> bool:
        """Return whether a batch was enqueued for it."""
        return self.control.items() <= control.items() and not self.list_freed_detectors(control)


def make_build_key(sequence: CalibSequence) -> BatchKey:
    """Return the key of the batch that builds a sequence's calib."""
    return BatchKey(run=PROMPT, exposure_id=sequence.exposure_ids[-1], pipeline=f"build_{sequence.kind}")


@dataclass(frozen=True)
class BuildPlanner:
    """Plans the builds of one camera's calibs."""

    results: ResultsStore
    camera: Camera
    pipelines: PipelineRegistry

    def find_sequences(
        self, summaries: Sequence[ExposureSummary], *, now: datetime, timed_out_exposures: Collection[int] = ()
    ) -> list[CalibSequence]:
        """Return the calibration sequences among the summaries of a night.

        Parameters
        ----------
        timed_out_exposures
            Exposures whose missing detectors are no longer awaited.
        """
        grouped = summaries if self.camera.has_calibration_groups else list(filter(has_announced_size, summaries))
        sequences = find_grouped_sequences(grouped, now=now, timed_out_exposures=timed_out_exposures)
        if not self.camera.has_calibration_groups:
            sequences += find_ungrouped_sequences(
                summaries, now=now, timed_out_exposures=timed_out_exposures, day_start_offset=self.camera.night_turn
            )

        revisions = {one.exposure: one.decisions.raw_revision for one in summaries if one.decisions.raw_revision}
        by_exposure = group_by((one for one in summaries if not one.is_build), lambda summary: summary.exposure)
        return [
            replace(
                sequence,
                revisions=tuple(revisions.get(exposure_id, 0) for exposure_id in sequence.exposure_ids),
                limited_detectors=self._find_limited(
                    summary for exposure_id in sequence.exposure_ids for summary in by_exposure.get(exposure_id, ())
                ),
            )
            for sequence in sequences
        ]

    def _find_limited(self, summaries: Iterable[ExposureSummary]) -> frozenset[int]:
        limited: set[int] = set()
        for summary in summaries:
            limited |= {number for number, one in summary.detectors.items() if one.state is DetectorState.EXCLUDED}
            limited |= {
                self.camera.by_name[name].id for name in summary.metadata.excluded_amps if name in self.camera.by_name
            }
        return frozenset(limited)

    def find_need(self, sequence: CalibSequence) -> BuildNeed:
        """Return what a sequence's build must rest on now."""
        return BuildNeed(sequence, find_late_calibs(self.results, self.camera, make_build_key(sequence)))

    def read_control(self, build: ExposureSummary) -> Mapping[str, Any]:
        """Return the ``control`` of a stored build. If none is stored, its results name the inputs."""
        if INPUTS_KEY in build.control:
            return build.control
        inputs = {exposure_id for result in self.results.results_of(build) for exposure_id in result.provenance.inputs}
        return {INPUTS_KEY: make_digest((exposure_id, 0) for exposure_id in inputs)}

    def is_built_on_request(self, sequence: CalibSequence) -> bool:
        """Return whether a request has built a calib from the sequence for every detector, so that no other is needed."""
        night = exposure_id_to_day_obs(sequence.exposure_ids[-1])
        changes = EnqueuedRawStore(self.results.engine).list_changes(self.camera.name, night)
        built = {
            record.detector
            for record in self.results.calibs(self.camera.name, kind=sequence.kind, state=None, near_night=night)
            if record.is_sound and record.is_requested and not set(record.inputs).isdisjoint(sequence.exposure_ids)
            if not list_revised_inputs(record, changes)
        }
        return bool(built) and built.issuperset(find_sequence_inputs(self.results, self.camera, sequence).raws)

    def plan_build(self, sequence: CalibSequence) -> BatchSpec | None:
        """Return the batch that builds a sequence's calib, or None if the build is not possible yet.

        Detectors without enough usable exposures are excluded from the batch, with the reason.
        """
        inputs = find_sequence_inputs(self.results, self.camera, sequence)
        if not (inputs.raws or inputs.unusable_reasons) or find_blocking_reason(self.results, self.camera, sequence):
            return None
        key = make_build_key(sequence)
        return inputs.make_batch_spec(
            key,
            load_pipeline(key.pipeline, self.pipelines),
            camera=self.camera.name,
            image_type=sequence.image_type,
            info=dict(read_metadata(self.results, self.camera.name, key.exposure_id).stored),
            control={INPUTS_KEY: sequence.signature},
            inputs=sequence.exposure_ids,
            config={key.pipeline: {"valid_from": sequence.valid_from.isoformat()}} if sequence.valid_from else {},
            priority=Priority.BACKLOG if calib_kind(sequence.kind).can_be_deferred else Priority.CURRENT,
        )
