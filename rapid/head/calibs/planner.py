"""Find a night's calibration sequences and make the batches that build calibs from them.

The head and `rapid judge` both use this, so that they build the same calibs. It reads the results store, but does not
use the job queue.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime

from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.calibs.build_inputs import find_blocking_reason, find_sequence_inputs
from rapid.head.calibs.decide import CalibSequence, find_grouped_sequences, has_announced_size
from rapid.head.calibs.ungrouped_sequences import find_ungrouped_sequences
from rapid.job_queue.models import PROMPT, BatchKey, BatchSpec, Priority
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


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
        if self.camera.has_calibration_groups:
            return find_grouped_sequences(summaries, now=now, timed_out_exposures=timed_out_exposures)
        announced = list(filter(has_announced_size, summaries))
        sequences = find_grouped_sequences(announced, now=now, timed_out_exposures=timed_out_exposures)
        return sequences + find_ungrouped_sequences(
            summaries, now=now, timed_out_exposures=timed_out_exposures, day_start_offset=self.camera.night_turn
        )

    def is_built_on_request(self, sequence: CalibSequence) -> bool:
        """Return whether a request has built a calib from the sequence for every detector, so that no other is needed."""
        night = exposure_id_to_day_obs(sequence.exposure_ids[-1])
        built = {
            record.detector
            for record in self.results.calibs(self.camera.name, kind=sequence.kind, state=None, near_night=night)
            if record.is_sound and record.is_requested and not set(record.inputs).isdisjoint(sequence.exposure_ids)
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
        summaries = self.results.summary_versions(self.camera.name, key.exposure_id)
        return inputs.make_batch_spec(
            key,
            load_pipeline(key.pipeline, self.pipelines),
            camera=self.camera.name,
            image_type=sequence.image_type,
            info=summaries[0].info if summaries else {},
            inputs=sequence.exposure_ids,
            config={key.pipeline: {"valid_from": sequence.valid_from.isoformat()}} if sequence.valid_from else {},
            priority=Priority.BACKLOG if calib_kind(sequence.kind).can_be_deferred else Priority.CURRENT,
        )
