"""Describe the definitions of a head or a gather, including the files of limits that are read again while they run."""

import contextlib
from collections.abc import Callable
from functools import cache

from payloads.verdict.requirements import load_requirements
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.code import make_settings_checksum
from rapid.definitions.pipeline.step_registry import list_site_steps
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.system.settings import RoleSettings
from rapid.worker.definitions import describe_definitions, make_checksum


def follow_definitions(settings: RoleSettings, camera: Camera, *, with_payloads: bool) -> Callable[[], dict[str, str]]:
    """Return a function that gives the present definitions. It blocks, and reports a mistake in a file of limits."""

    @cache
    def describe_fixed() -> dict[str, str]:
        registry = default_pipeline_registry()
        definitions = describe_definitions(camera, registry.pipelines, with_payloads=with_payloads)
        lists = [pipeline.model_dump(mode="json", include={"name", "gather"}) for pipeline in registry.pipelines]
        return definitions | {
            "gather steps": " ".join(list_site_steps()),
            "lists of gather steps": make_settings_checksum(lists),
        }

    def describe() -> dict[str, str]:
        live = {}
        with contextlib.suppress(ConfigurationError):  # A head need not be able to read them.
            live["requirements"] = _describe_requirements(settings)
            _read_thresholds(settings)
        return describe_fixed() | live

    return describe


def _describe_requirements(settings: RoleSettings) -> str:
    if settings.requirements is None and settings.max_fwhm_arcsec is None:
        return ""
    return make_checksum(load_requirements(settings.requirements and settings.requirements.absolute()))


def _read_thresholds(settings: RoleSettings) -> None:
    if settings.thresholds:
        from payloads.verification.thresholds import load_thresholds  # A role without them starts faster.

        load_thresholds(settings.thresholds.absolute())
