"""Describe the batches of an arriving exposure for the job queue. This module has no I/O or clock."""

from dataclasses import dataclass
from typing import Any

from rapid.base.runtime.mappings import drop_keys
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import Pipeline
from rapid.head.batch_plans import BatchPlan
from rapid.head.batch_specs import make_batch_spec
from rapid.head.batch_tracker import StoredBatch
from rapid.head.decide import ProcessingChoice
from rapid.head.exposures import ArrivingExposure
from rapid.job_queue.models import BatchKey, BatchSpec
from rapid.stores.results.models import SET_ASIDE_KEY
from rapid.stores.results.raw_changes import REVISION_KEY, RawChanges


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
    changes: RawChanges

    def make_key(self, plan: BatchPlan) -> BatchKey:
        """Return the identity of one of its batches."""
        return BatchKey(run=PROMPT, exposure_id=self.exposure.exposure_id, pipeline=plan.pipeline)

    def select_current(self, stored: StoredBatch) -> set[int]:
        """Return the detectors whose stored results were made from the present raws."""
        return {detector for detector, result in stored.results.items() if self.changes.is_of_current_raw(result)}

    def is_done(self, plan: BatchPlan, stored: StoredBatch) -> bool:
        """Return whether a batch was finished before this head became the leader."""
        if stored.summary is None or not stored.summary.is_complete or not self._has_current_summary(stored):
            return False
        return plan.expected - plan.excluded.keys() <= self.select_current(stored)

    def _has_current_summary(self, stored: StoredBatch) -> bool:
        return stored.summary is not None and stored.summary.decisions.raw_revision == self.changes.revision

    def make_spec(self, plan: BatchPlan, pipeline: Pipeline, stored: StoredBatch, *, min_version: int) -> BatchSpec:
        """Return a batch that repeats none of the stored work, except for raws that have changed."""
        exposure, info, choice = self.exposure, self.info, self.choice
        finished = stored.select_metrics(self.select_current(stored))
        has_outdated_summary = stored.summary is not None and not self._has_current_summary(stored)
        # If Redis has lost the batch, a provisional verdict must still be replaced, even if no further raw comes.
        is_provisional = bool(stored.summary and stored.summary.verdict and stored.summary.verdict.is_provisional)
        needs_summary = has_outdated_summary or is_provisional
        n_summarised = stored.summary.n_finished if stored.summary and not needs_summary else 0
        has_new_header = exposure.enqueued_info not in (None, info)

        raws, control = plan.raws, dict(choice.control)
        if self.changes.revision:  # The batch begins again, and needs the raws whose headers are no longer kept too.
            raws = {key[0]: uri for key, uri in exposure.uris.items() if key[0] in plan.expected and not key[1]} | raws
            control[REVISION_KEY] = self.changes.revision
        if set_aside := sorted(plan.excluded.keys() & stored.results.keys()):
            finished, control[SET_ASIDE_KEY] = drop_keys(finished, set_aside), set_aside

        return make_batch_spec(
            self.make_key(plan),
            pipeline,
            camera=info.camera,
            image_type=info.image_type.value,
            expected=plan.expected,
            raws=raws,
            superseded=plan.superseded,
            excluded=plan.excluded,
            pool=plan.pool,
            is_urgent=pipeline.urgent,
            info=self.metadata,
            renews_info=has_new_header,
            config=choice.config_for(pipeline),
            control=control,
            finished=finished,
            version=max(stored.version, min_version),
            summary_finished=min(n_summarised, len(finished)),
            time_limit_ms=plan.time_limit_ms,
            gather_timeout_ms=choice.timeouts.gather_ms,
            regather_timeout_ms=choice.timeouts.gather_ms if has_outdated_summary else choice.timeouts.regather_ms,
            deadline_ms=choice.timeouts.deadline_ms,
        )
