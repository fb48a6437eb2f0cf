"""Describe the batches of an arriving exposure for the job queue. This module has no I/O or clock."""

from dataclasses import dataclass
from typing import Any

from rapid.board.dispatch.models import BatchKey, BatchSpec
from rapid.board.requests.models import PROMPT
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import Pipeline
from rapid.head.batch_plans import BatchPlan
from rapid.head.batch_tracker import StoredBatch
from rapid.head.decide import ProcessingChoice
from rapid.head.exposures import ArrivingExposure
from rapid.stores.exclusions.decide import merge_config


@dataclass(frozen=True)
class ExposureToPost:
    """An exposure with what all its batches share.

    Attributes
    ----------
    metadata
        What the summaries store as their ``info``.
    """

    exposure: ArrivingExposure
    info: ExposureInfo
    choice: ProcessingChoice
    metadata: dict[str, Any]

    def make_key(self, plan: BatchPlan) -> BatchKey:
        """Return the identity of one of its batches."""
        return BatchKey(run=PROMPT, exposure_id=self.exposure.exposure_id, pipeline=plan.pipeline)

    def find_replacements(self, plan: BatchPlan) -> dict[int, str]:
        """Return the raws of a batch that replace earlier ones."""
        return {detector: uri for detector, uri in plan.raws.items() if uri in self.exposure.replacement_uris}

    def is_done(self, plan: BatchPlan, stored: StoredBatch) -> bool:
        """Return whether a batch was finished before this head became the leader."""
        if stored.summary is None or not stored.summary.is_complete:
            return False
        with_results = self.exposure.list_finished_before(plan.pipeline) - self.find_replacements(plan).keys()
        return plan.expected - plan.excluded.keys() <= with_results

    def make_spec(self, plan: BatchPlan, pipeline: Pipeline, stored: StoredBatch) -> BatchSpec:
        """Return a batch that repeats none of the stored work, except for replaced raws."""
        exposure, info, choice = self.exposure, self.info, self.choice
        replacements = self.find_replacements(plan)
        finished = stored.select_metrics(stored.results.keys() - replacements.keys())
        n_summarised = stored.summary.n_finished if stored.summary else 0
        has_new_header = exposure.enqueued_info not in (None, info)

        return BatchSpec(
            key=self.make_key(plan),
            camera=info.camera,
            image_type=info.image_type.value,
            expected=plan.expected,
            raws=plan.raws,
            superseded=plan.superseded,
            excluded=plan.excluded,
            pool=plan.pool,
            is_urgent=pipeline.urgent,
            info=self.metadata,
            renews_info=has_new_header and not replacements,
            config=merge_config(exposure.exclusions.config_for(pipeline), choice.config_for(pipeline)),
            control=dict(choice.control),
            finished=finished,
            version=stored.version,
            summary_finished=min(n_summarised, len(finished)),
            time_limit_ms=plan.time_limit_ms,
            gather_timeout_ms=choice.timeouts.gather_ms,
            regather_timeout_ms=choice.timeouts.regather_ms,
            deadline_ms=choice.timeouts.deadline_ms,
        )
