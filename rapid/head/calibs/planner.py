"""Find a night's calibration sequences and make the batches that build calibs from them.

The head and `rapid judge` both use this, so that they build the same calibs. It reads the results store, but does not
use the job queue.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime

from rapid.board.dispatch.models import BatchKey, BatchSpec, Priority
from rapid.board.requests.models import PROMPT
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.calibs.build_inputs import find_blocking_reason, find_build_inputs, has_longer_dark
from rapid.head.calibs.decide import CalibGroup, find_calib_groups
from rapid.head.calibs.ungrouped_sequences import find_ungrouped_sequences
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def make_build_key(group: CalibGroup) -> BatchKey:
    """Return the key of the batch that builds a group's calib."""
    return BatchKey(run=PROMPT, exposure_id=group.members[-1], pipeline=f"build_{group.kind}")


@dataclass(frozen=True)
class BuildPlanner:
    """Plans the builds of one camera's calibs."""

    results: ResultsStore
    camera: Camera
    pipelines: PipelineRegistry

    @property
    def has_ungrouped_exposures(self) -> bool:
        """Whether calibration exposures may come without groups and at any time. Rubin's scripts group all of them."""
        return self.camera.headers.preset != "rubin"

    def find_groups(
        self, summaries: Sequence[ExposureSummary], *, now: datetime, given_up: Collection[int] = ()
    ) -> list[CalibGroup]:
        """Return the calibration sequences among the summaries of a night.

        Parameters
        ----------
        given_up
            Exposures whose missing detectors are no longer awaited.
        """
        groups = find_calib_groups(summaries, given_up=given_up)
        if self.has_ungrouped_exposures:
            ungrouped = find_ungrouped_sequences(
                summaries, now=now, given_up=given_up, night_turn=self.camera.night_turn
            )
            groups += [group for group in ungrouped if not has_longer_dark(self.results, self.camera, group)]
        return groups

    def plan_build(self, group: CalibGroup) -> BatchSpec | None:
        """Return the batch that builds a group's calib, or None if it must wait.

        Detectors without enough usable exposures are excluded from the batch, with the reason.
        """
        inputs = find_build_inputs(self.results, self.camera, group.kind, group.members)
        if not (inputs.raws or inputs.unusable) or find_blocking_reason(self.results, self.camera, group):
            return None
        key = make_build_key(group)
        summaries = self.results.summary_versions(self.camera.name, key.exposure_id)
        return inputs.batch(
            key,
            load_pipeline(key.pipeline, self.pipelines),
            camera=self.camera.name,
            image_type=group.image_type,
            info=summaries[0].info if summaries else {},
            inputs=group.members,
            config={key.pipeline: {"valid_from": group.since.isoformat()}} if group.since else {},
            priority=Priority.BACKLOG if calib_kind(group.kind).can_be_deferred else Priority.CURRENT,
        )
