"""Check that the detectors, pipelines and settings of a request exist.

An unknown name is refused before any job is enqueued. Exposures are checked elsewhere, since a missing one may still arrive
(`rapid.coordination.requests.decide`).
"""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from payloads.analyses import analysis_names
from payloads.verdict.requirements import Requirements, read_request_entries
from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.known_names import suggest_names
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.validation_errors import locate_first_error
from rapid.config import read_table
from rapid.coordination.requests.models import SERIES_CONFIG_KEY, RequestRecord, RequestSpec
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.identifier_parsing import check_exposure_id, find_detectors
from rapid.definitions.metrics import check_metric
from rapid.definitions.patterns import PatternError, parse_pattern
from rapid.definitions.pipeline.models import (
    LAST_PAYLOAD_KEY,
    PIPELINE_CONFIG_KEY,
    Pipeline,
    PipelineRegistry,
    base_pipeline_name,
)
from rapid.definitions.pipeline.store import find_payload, load_pipeline
from rapid.definitions.telemetry import SeriesName
from rapid.errors import BadRequestError, ConfigurationError, NotFoundError
from rapid.stores.exclusions.rules import RuleError, parse_rule

LIMITS_NEED_SKY = (
    "apply only to graded exposures of the sky; for calibrations, give the metric an entry in `thresholds`"
)


def resolve_detectors(
    detectors: object, camera: Camera, *, saved_patterns: Mapping[str, str] | None = None
) -> frozenset[int] | None:
    """Return the detectors that a request asks for; None for all science detectors.

    Parameters
    ----------
    detectors
        As in a request: a CCD selection pattern, a list of numbers and names, or None.
    saved_patterns
        Patterns saved by name, for expressions that use one.

    Raises
    ------
    BadRequestError
        Raised for a detector that the camera does not have, a pattern that cannot be read, or one without detectors.
    """
    if detectors is None:
        return None
    if isinstance(detectors, str):
        try:
            selected = parse_pattern(detectors).detectors(camera, 0, saved_patterns or {})
        except PatternError as error:
            raise BadRequestError("detectors", error.message, column=getattr(error, "column", None)) from error
        if not selected:
            raise BadRequestError("detectors", f"{detectors[:60]!r} selects no detector of {camera.name}")
        return frozenset(selected)
    chosen: set[int] = set()
    for index, item in enumerate(detectors if isinstance(detectors, list | tuple) else ()):
        with attribute_to_field(f"detectors.{index}", BadRequestError):
            chosen |= {detector.id for detector in find_detectors(item, camera)}
    return frozenset(chosen)


def check_config(pipeline: Pipeline, config: Mapping[str, Mapping[str, Any]]) -> None:
    """Check that every payload accepts its changed settings.

    Raises
    ------
    BadRequestError
        Raised, naming payload and setting, for one that is not valid.
    """
    # Afterburner steps, which run later on idle workers, count only if they run for every exposure.
    afterburner = pipeline.afterburner if pipeline.after_runs == "every" else ()
    payload_names = [step.payload for step in (*pipeline.steps, *afterburner)]
    _check_last_step_setting(pipeline, config.get(PIPELINE_CONFIG_KEY, {}))
    for name in config:
        if name not in payload_names and name != PIPELINE_CONFIG_KEY:
            payloads = ", ".join(payload_names)
            raise BadRequestError(
                f"config.{name[:60]}", f"pipeline {pipeline.name} has no such payload (it has {payloads})"
            )
    configured_pipeline = pipeline.with_config({name: dict(values) for name, values in config.items()})
    for step in (*configured_pipeline.steps, *configured_pipeline.afterburner):
        if step.payload not in config:
            continue
        try:
            model = find_payload(step.payload).Config
            if misreading := find_misreading(model, step.config):
                raise ConfigurationError(misreading.field, misreading.reason)
            model.model_validate(step.config)
        except ValidationError as error:
            field, reason = locate_first_error(error, model)
            raise BadRequestError(f"config.{step.payload}.{field}".rstrip("."), reason) from error
        except (NotFoundError, ConfigurationError) as error:
            raise BadRequestError(f"config.{step.payload}", error.message) from error


def _check_last_step_setting(pipeline: Pipeline, pipeline_settings: Mapping[str, Any]) -> None:
    steps = [step.payload for step in pipeline.steps]
    for setting, value in pipeline_settings.items():
        if setting != LAST_PAYLOAD_KEY or value not in steps:
            raise BadRequestError(
                f"config.{PIPELINE_CONFIG_KEY}.{setting[:60]}",
                f"only {LAST_PAYLOAD_KEY} can be set for a whole pipeline: {' or '.join(steps)}",
            )


def _check_requirements(spec: RequestSpec) -> None:
    if isinstance(spec.requirements, dict):
        for name, limit in spec.requirements.items():
            with attribute_to_field(f"requirements.{name.value}", BadRequestError):
                name.check_limit(limit)
        return

    try:
        read_request_entries(spec.requirements, is_new=True)
    except ValidationError as error:
        raise BadRequestError(*locate_first_error(error, Requirements)) from error


def _check_selection(spec: RequestSpec) -> None:
    """Refuse impossible exposure ids and misspelled metrics. A resumed campaign is not checked again."""
    campaign = spec.select.campaign
    ids_by_field = {"select.exposures": spec.select.listed()}
    if campaign is not None and not campaign.resume:
        for name in ("exposures", "exclude"):
            ids_by_field[f"select.campaign.{name}"] = tuple(
                end for id_range in getattr(campaign, name) for end in (id_range.first, id_range.last)
            )
        try:
            if campaign.where.strip():
                for metric in parse_rule(campaign.where, allow_metadata_only=True).metrics:
                    check_metric(metric)
        except RuleError as error:
            raise BadRequestError("select.campaign.where", error.reason) from None
        except ValueError as error:
            raise BadRequestError("select.campaign.where", str(error)) from None
    for field, exposure_ids in ids_by_field.items():
        for exposure_id in exposure_ids:
            with attribute_to_field(field, BadRequestError):
                check_exposure_id(exposure_id)


def _check_analysis(analysis: str, config: Mapping[str, Mapping[str, Any]]) -> None:
    """Check only the names. The analysis's own process checks its settings, because only it imports plugin code."""
    if analysis not in analysis_names():
        raise BadRequestError(
            "analysis", f"there is no analysis {analysis!r}{suggest_names(analysis, analysis_names())}"
        )
    if unknown_sections := sorted(config.keys() - {analysis, SERIES_CONFIG_KEY}):
        raise BadRequestError(
            f"config.{unknown_sections[0][:60]}", f"only {analysis} and {SERIES_CONFIG_KEY} have settings here"
        )
    try:
        if SERIES_CONFIG_KEY in config:
            read_table(SeriesName, config[SERIES_CONFIG_KEY], field=f"config.{SERIES_CONFIG_KEY}")
    except ConfigurationError as error:
        raise BadRequestError(error.field, error.reason) from None


def check_spec(
    spec: RequestSpec, camera: Camera, registry: PipelineRegistry, *, saved_patterns: Mapping[str, str] | None = None
) -> frozenset[int] | None:
    """Validate a request, except for the existence of its exposures.

    Returns
    -------
    detectors
        From `resolve_detectors`.

    Raises
    ------
    BadRequestError
        Raised, with the field, for an unknown name.
    """
    if spec.analysis is not None:
        _check_analysis(spec.analysis, spec.config)
        return None
    _check_selection(spec)
    _check_requirements(spec)
    detectors = resolve_detectors(spec.detectors, camera, saved_patterns=saved_patterns)
    if spec.pipeline is not None:
        try:
            pipeline = load_pipeline(spec.pipeline, registry)
        except NotFoundError as error:
            raise BadRequestError("pipeline", error.message) from error
        if (base := base_pipeline_name(pipeline.name)) is not None:
            raise BadRequestError("pipeline", f"{pipeline.name} runs automatically after {base}: request that pipeline")
        if pipeline.builds:
            raise BadRequestError("pipeline", f"{pipeline.name} builds a calib: use combine: build_{pipeline.builds}")
        if pipeline.verifies and spec.requirements:
            raise BadRequestError("requirements", LIMITS_NEED_SKY)
        check_config(pipeline, spec.config)
    elif spec.config and spec.combine is not None and spec.combine.builds is not None:
        check_config(load_pipeline(spec.combine.value, registry), spec.config)
    elif spec.config:
        raise BadRequestError("pipeline", "is needed if config changes settings")
    if detectors is not None and spec.combine is not None and spec.combine.builds is not None:
        # Rubin's calibration script asks for a range of numbers, which includes guiders.
        guiders = {number for number in detectors if camera.by_id[number].purpose is DetectorPurpose.GUIDER}
        if guiders and guiders == detectors:
            raise BadRequestError("detectors", f"{camera.by_id[min(guiders)].name} is a guider: guiders have no calibs")
        return detectors - guiders
    return detectors


def check_run(spec: RequestSpec, existing_request: RequestRecord | None, *, is_open: bool) -> None:
    """Check that a request's run name is not already in use.

    Parameters
    ----------
    existing_request
        The newest existing request with the same run name, or None.
    is_open
        Whether that existing request has not ended yet.

    Raises
    ------
    BadRequestError
        Raised if another request has the name; a resumed campaign keeps its own.
    """
    campaign = spec.select.campaign
    if existing_request is None:
        if campaign is not None and campaign.resume:
            raise BadRequestError("run", f"there is no campaign {spec.run} to resume")
        return
    earlier_campaign = existing_request.spec.select.campaign if existing_request.spec is not None else None
    if campaign is None or earlier_campaign is None or not campaign.resume:
        hint = "; to continue it, use resume" if campaign is not None and earlier_campaign is not None else ""
        raise BadRequestError("run", f"request {existing_request.request_id} already has the name {spec.run}{hint}")
    if is_open:
        raise BadRequestError("run", f"campaign {spec.run} is still running ({existing_request.request_id})")
    if earlier_campaign.model_copy(update={"resume": True}) != campaign or existing_request.spec is None:
        raise BadRequestError("select.campaign", f"is different from the start of campaign {spec.run}")
    for name in ("pipeline", "config", "detectors"):
        if getattr(existing_request.spec, name) != getattr(spec, name):
            raise BadRequestError(name, f"is different from the start of campaign {spec.run}")
