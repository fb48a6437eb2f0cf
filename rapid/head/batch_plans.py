"""Group the raws of an exposure into batches, for the head and for `rapid judge`. This module has no I/O or clock."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from rapid.base.runtime.mappings import select_keys
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.pipeline.models import PipelineRegistry, is_wavefront_pipeline
from rapid.definitions.pipeline.store import choose_pipelines, load_pipeline
from rapid.outside.arrival.models import RawHeader

WAVEFRONT_PIPELINE_KEY = "wavefront sensors"
"""Key of the wavefront sensors' pipeline among the pipelines by image type."""

IN_FOCUS_SKY_TYPES = frozenset({ImageType.SCIENCE, ImageType.ACQ, ImageType.ENGTEST})
"""Image types whose wavefront sensors get the operator's pipeline if the rules have no wavefront pipeline at all."""


@dataclass(frozen=True)
class BatchPlan:
    """A batch to enqueue for an exposure: one pipeline and its detectors.

    Attributes
    ----------
    expected
        Detectors whose results the summary waits for.
    superseded
        Detectors left for the backlog, with the reason. The summary does not wait for them, but they are not lost.
    excluded
        Detectors that are excluded, with the reason.
    """

    pipeline: str
    pool: str
    time_limit_ms: int
    expected: frozenset[int]
    raws: dict[int, str]
    superseded: dict[int, str] = field(default_factory=dict)
    excluded: dict[int, str] = field(default_factory=dict)


def find_main_override(overrides: Mapping[str, str] | Mapping[ImageType, str], image_type: ImageType) -> str | None:
    """Return the operator's choice of the science detectors' main pipeline; None leaves it to the rules.

    A wavefront pipeline that is chosen for defocused pairs runs beside their main pipeline, and does not replace it.
    """
    name = overrides.get(image_type)
    if name is not None and image_type is ImageType.CWFS and is_wavefront_pipeline(name):
        return None
    return name


def _replace_wavefront_pipeline(names: list[str], chosen: str) -> list[str]:
    return [*(name for name in names if not is_wavefront_pipeline(name)), chosen]


def _choose_pipeline_names(
    raw: RawHeader, purpose: DetectorPurpose, registry: PipelineRegistry, overrides: Mapping[str, str]
) -> list[str]:
    """Return the pipelines of a raw: those of the rules, except where the operator has chosen others."""
    info = raw.info
    names = [pipeline.name for pipeline in choose_pipelines(info, dict(raw.header), registry, purpose=purpose)]
    if info.is_guider:
        return names

    if purpose is DetectorPurpose.SCIENCE and info.image_type in overrides:
        if main_name := find_main_override(overrides, info.image_type):
            return [main_name, *names[1:]]
        return _replace_wavefront_pipeline(names, overrides[info.image_type])

    if purpose is DetectorPurpose.WAVEFRONT and WAVEFRONT_PIPELINE_KEY in overrides:
        has_wavefront_rule = registry.find_wavefront_pipeline(info.camera, ImageType.SCIENCE, purpose) is not None
        is_fitted_without_rule = not has_wavefront_rule and info.image_type in IN_FOCUS_SKY_TYPES
        if any(map(is_wavefront_pipeline, names)) or is_fitted_without_rule:
            return _replace_wavefront_pipeline(names, overrides[WAVEFRONT_PIPELINE_KEY])
    return names


def plan_batches(
    arrived_raws: Collection[RawHeader],
    *,
    camera: Camera,
    registry: PipelineRegistry,
    expected: frozenset[int],
    backlog_reasons: Mapping[int, str] | None = None,
    excluded: Mapping[int, str] | None = None,
    pipelines: Mapping[str, str] | None = None,
) -> list[BatchPlan]:
    """Return the batches of one exposure.

    Science detectors make one batch per pipeline (the chosen one and additional ones). The batch has the full expected
    set from the start, so that a gather knows the missing detectors. Wavefront sensors, guiders and guider files have
    separate batches, which expect only the arrived raws because these are not announced.

    Parameters
    ----------
    arrived_raws
        Raws of one exposure, at least one.
    expected
        Expected science detectors, from `rapid.definitions.exposure.expected_detectors.awaited_detectors`.
    backlog_reasons
        Science detectors left for the backlog, with the reason.
    excluded
        Detectors that are excluded, with the reason.
    pipelines
        The operator's overrides of the science detectors' pipelines, by image type. The key `WAVEFRONT_PIPELINE_KEY`
        replaces the wavefront pipeline of the wavefront sensors, on the images for which the rules have one.
    """
    backlog_reasons, excluded, pipelines = backlog_reasons or {}, excluded or {}, pipelines or {}
    raws_by_pipeline: dict[tuple[str, bool], list[RawHeader]] = {}
    for raw in arrived_raws:
        detector = camera.by_id[raw.info.detector]
        is_science = detector.purpose is DetectorPurpose.SCIENCE and not raw.info.is_guider
        for name in dict.fromkeys(_choose_pipeline_names(raw, detector.purpose, registry, pipelines)):
            raws_by_pipeline.setdefault((name, is_science), []).append(raw)
    plans = []
    for (name, is_science), raws in raws_by_pipeline.items():
        pipeline = load_pipeline(name, registry)
        uris = {raw.info.detector: raw.uri for raw in raws}
        # An excluded CCD is often not read out either. Without an explicit state it would count as missing.
        batch_detectors = expected | (camera.science_ids & excluded.keys()) if is_science else frozenset(uris)
        batch_detectors |= camera.known_dead_ids & uris.keys()  # a CCD that has come back is used
        unannounced = dict.fromkeys(frozenset(uris) - batch_detectors, "arrived but was not announced")
        deferred = {}
        if is_science and not pipeline.urgent:
            deferred = select_keys(backlog_reasons, batch_detectors)
        batch_excluded = {
            detector: reason
            for detector, reason in excluded.items()
            if detector in batch_detectors or detector in unannounced
        }
        plans.append(
            BatchPlan(
                pipeline=name,
                pool=pipeline.pool,
                time_limit_ms=int(pipeline.time_limit_s * 1000),
                expected=batch_detectors | unannounced.keys(),
                raws=uris,
                superseded={**unannounced, **deferred},
                excluded=batch_excluded,
            )
        )
    return plans
