"""Describe batches for the job queue. This module has no I/O or clock."""

from collections.abc import Collection, Mapping
from typing import Any

from rapid.base.runtime.mappings import select_keys
from rapid.definitions.pipeline.models import Pipeline
from rapid.job_queue.models import BatchKey, BatchSpec, Priority
from rapid.stores.exclusions.decide import AMPS_KEY, ExcludedComponents, merge_config
from rapid.stores.results.models import ExposureSummary

AFTERBURNER_DEADLINE_MS = 2 * 24 * 3600 * 1000
"""Time after which an unfinished afterburner is summarised. Its jobs may wait all night, and an early summary would plot
incomplete results."""


def make_batch_spec(
    key: BatchKey,
    pipeline: Pipeline,
    *,
    expected: Collection[int],
    info: Mapping[str, Any],
    config: Mapping[str, Any] | None = None,
    **fields: Any,
) -> BatchSpec:
    """Return a batch with what follows from its pipeline and its exposure. Every batch is made here.

    Parameters
    ----------
    info
        The exposure's metadata. The jobs mask the excluded amplifiers that it lists.
    config
        The settings that a request or load shedding has changed, by payload.
    **fields
        Further fields of `BatchSpec`.
    """
    # A build looks up the exclusions of each of its exposures.
    masks = {} if pipeline.builds else ExcludedComponents(amps=info.get(AMPS_KEY, {})).config_for(pipeline)
    of_pipeline = {"pool": pipeline.pool, "time_limit_ms": int(pipeline.time_limit_s * 1000)}
    return BatchSpec(
        key=key,
        expected=frozenset(expected),
        info=dict(info),
        config=merge_config(masks, config or {}),
        **(of_pipeline | fields),
    )


def make_afterburner_spec(
    key: BatchKey,
    afterburner: Pipeline,
    summary: ExposureSummary,
    raws: dict[int, str],
    config: Mapping[str, Any],
    *,
    request_id: str | None,
) -> BatchSpec:
    """Return the batch of an afterburner, which adds to the results of a summary with the settings of its run."""
    return make_batch_spec(
        key,
        afterburner,
        camera=summary.camera,
        image_type=summary.image_type,
        expected=raws,
        raws=raws,
        priority=Priority.BACKLOG,
        info=summary.info,
        config=select_keys(config, {step.payload for step in afterburner.steps}),
        control={"request": request_id} if request_id else {},
        gather_timeout_ms=AFTERBURNER_DEADLINE_MS,
        regather_timeout_ms=AFTERBURNER_DEADLINE_MS,
        deadline_ms=AFTERBURNER_DEADLINE_MS,
    )
