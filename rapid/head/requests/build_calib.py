"""Build a calib for a request, in a batch that follows the processing of its exposures.

The build is the same kind of job as the automatic build after a calibration sequence (`rapid.head.calibs.builds`), and
the same batch if the exposures are the same. Otherwise its calib takes the place of the automatic one.
The job also verifies the calib (`rapid.worker.verify`), and
`rapid.coordination.requests.verify` reads the outcome.
"""

import asyncio
from collections.abc import Sequence

from rapid.base.runtime.mappings import drop_keys
from rapid.coordination.requests.models import PROMPT, RequestRecord
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.store import load_pipeline
from rapid.head.calibs.build_inputs import BuildInputs, find_build_inputs, used_current_calibs
from rapid.head.calibs.builds import apply_exclusion_rules
from rapid.head.requests.batches import BatchStage, RequestBatch
from rapid.head.requests.request_context import RequestContext
from rapid.job_queue.models import BatchKey
from rapid.stores.results.models import ExposureSummary

VERIFY_SUFFIX = "-verify"
"""Suffix of the stored runs in which calibs were verified by separate jobs."""


async def begin_build(
    context: RequestContext,
    record: RequestRecord,
    kind: str,
    exposure_ids: tuple[int, ...],
    *,
    detectors: frozenset[int] | None,
) -> RequestBatch:
    """Enqueue the build of a calib, or track the automatic build if that uses the same exposures and calibs.

    Parameters
    ----------
    exposure_ids
        Exposures to combine, in order; all have been processed.
    detectors
        Detectors to build for; None for all that were read out.
    """
    last_exposure_id = exposure_ids[-1]
    camera, results = context.camera, context.results
    pipeline = load_pipeline(f"build_{kind}", context.registry)

    spec = record.spec

    def read_build_inputs() -> tuple[BuildInputs, list[ExposureSummary], bool]:
        # A request's settings may allow fewer inputs than the default. Leave the check to the job, which fails with
        # the reason if there are too few.
        min_inputs = 1 if spec is not None and spec.config else None
        build_inputs = find_build_inputs(
            results, camera, kind, exposure_ids, detectors=detectors, min_inputs=min_inputs
        )
        build_results = results.results(last_exposure_id, camera=camera.name, run=PROMPT, pipeline=pipeline.name)
        matches_automatic_build = all(
            build_inputs.has_same_inputs(result) and used_current_calibs(results, result) for result in build_results
        )
        return build_inputs, results.summary_versions(camera.name, last_exposure_id), matches_automatic_build

    await apply_exclusion_rules(results, camera.name, exposure_ids)
    inputs, summaries, matches_automatic_build = await asyncio.to_thread(read_build_inputs)
    info = next((summary.info for summary in summaries if summary.info), {})
    has_default_settings = (
        spec is not None and spec.reuse and not spec.config and spec.run is None and detectors is None
    )
    metadata = StoredMetadata(info)
    is_complete_group = metadata.group_id is not None and metadata.group_size == len(exposure_ids)
    # A separate batch is needed if an exposure or detector was excluded since, or if other calibs apply now.
    run = PROMPT if has_default_settings and is_complete_group and matches_automatic_build else record.run
    batch = RequestBatch(
        key=BatchKey(run=run, exposure_id=last_exposure_id, pipeline=pipeline.name),
        stage=BatchStage.BUILD,
        is_dedicated=run != PROMPT,
        requested_detectors=frozenset(inputs.raws.keys() | inputs.unusable_reasons.keys()),
    )
    stored_batch = await context.batches.load_stored(batch.key)
    if stored_batch.summary is not None and batch.is_final_in(stored_batch.summary):
        batch.update(stored_batch.summary)
        return batch
    batch.spec = inputs.make_batch_spec(
        batch.key,
        pipeline,
        camera=camera.name,
        image_type=next((summary.image_type for summary in summaries), kind),
        info=info,
        inputs=exposure_ids,
        config=spec.config if spec else {},
        control={} if run == PROMPT else {"request": record.request_id},
        finished=stored_batch.select_metrics(inputs.raws),
        version=stored_batch.version,
        regather_timeout_ms=int(2 * pipeline.time_limit_s * 1000),
    )
    await context.batches.enqueue(batch.spec)
    return batch


def list_missing_detectors(
    build: RequestBatch, exposures: Sequence[RequestBatch], camera: Camera
) -> tuple[dict[str, str], dict[str, str]]:
    """Return why requested detectors have no calib, by name: those that are missed, and the excluded or dead ones."""
    reasons: dict[int, str] = {}
    waived_ids = set(camera.known_dead_ids)
    for batch in exposures:
        lacking = batch.detectors_without_raw | batch.unfinished_reasons
        reasons |= drop_keys(lacking, build.requested_detectors)
        waived_ids |= batch.excluded.keys()
    reasons |= build.excluded | build.unfinished_reasons
    waived_ids -= build.unfinished_reasons.keys()

    missing: dict[str, str] = {}
    waived: dict[str, str] = {}
    for detector in camera.detectors:
        if detector.id in reasons and detector.purpose is not DetectorPurpose.GUIDER:
            (waived if detector.id in waived_ids else missing)[detector.name] = reasons[detector.id]
    return missing, waived
