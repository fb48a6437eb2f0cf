"""Read pipelines from YAML: those of the package, and a site's own.

A site puts files into the folders of ``RAPID_PIPELINE_PATH``. An installed package may have a folder of them, too
(`rapid.base.runtime.plugins`). A site's pipeline replaces or extends the packaged one of the same name, and its rules
come before the packaged rules.
"""

import os
from collections.abc import Iterable, Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any

from pydantic import Field

from rapid.base.runtime.plugins import PAYLOADS, definition_folders, list_entry_points, load_entry
from rapid.base.text.known_names import find_misspelled
from rapid.base.text.site_files import list_yaml_files
from rapid.base.text.validation_errors import read_model
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.declarations import GatherStep, ScheduledAnalysis, merge_gather_steps
from rapid.definitions.pipeline.extensions import resolve_pipeline
from rapid.definitions.pipeline.models import (
    AFTERBURNER_SUFFIX,
    CALIB_BUILD_PREFIX,
    Pipeline,
    PipelineRegistry,
    Rule,
    Step,
    base_pipeline_name,
)
from rapid.definitions.pipeline_kinds import JobKind, PipelineKind
from rapid.documents import NoExtraFieldsModel
from rapid.errors import ConfigurationError, NotFoundError, RapidError

__all__ = ["load_pipeline"]

POOLS = ("science", "wavefront", "build")
"""The worker pools (groups of workers that run certain pipelines) that exist by default; a site may have more."""

PACKAGED = Path(__file__).parent / "data"


class _PipelineFile(NoExtraFieldsModel):
    """One YAML file. It may have any of these lists."""

    pipelines: list[Pipeline] = Field(default_factory=list)
    rules: list[Rule] = Field(default_factory=list)
    gather: list[GatherStep] = Field(default_factory=list)
    analyses: list[ScheduledAnalysis] = Field(default_factory=list)


def _read(path: Path) -> _PipelineFile:
    content = read_model(path, _PipelineFile)
    content.pipelines = [
        pipeline.model_copy(update={"source": f"{path.name}: pipelines.{index}"})
        for index, pipeline in enumerate(content.pipelines)
    ]
    content.rules = [
        rule.model_copy(update={"source": f"{path.name}: rules.{index}"}) for index, rule in enumerate(content.rules)
    ]
    return content


def _make_build_pipelines() -> list[Pipeline]:
    """Return the pipeline that builds each kind of calib."""
    return [
        Pipeline(
            name=f"build_{name}",
            version="1",
            description=kind.description,
            steps=(Step(payload=f"build_{name}"),),
            pool="build",
            builds=name,
            time_limit_s=kind.time_limit_s,
            source=f"calib_kinds.py: {name}",
        )
        for name, kind in CALIB_KINDS.items()
    ]


def find_payload(name: str) -> Any:
    """Return the class that is registered as a payload. The errors are those of `load_entry`.

    A kind of calib without a payload of its own is built like a bias: as the clipped mean of its inputs.
    """
    kind = name.removeprefix(CALIB_BUILD_PREFIX)
    if kind != name and kind in CALIB_KINDS and name not in list_entry_points(PAYLOADS):
        attributes = {"name": name, "kind": kind, "__doc__": CALIB_KINDS[kind].description}
        return type(name, (load_entry(PAYLOADS, "build_bias"),), attributes)
    return load_entry(PAYLOADS, name)


def load_pipeline_registry(folders: Iterable[Path]) -> PipelineRegistry:
    """Read all definitions of some folders; those of the first folder have priority.

    Raises
    ------
    ConfigurationError
        Raised, naming file and field, for anything that is not a valid definition, for a rule that
        names an unknown pipeline, and for a definition that hides another one in its own folder.
    """
    definitions: dict[str, list[Pipeline]] = {}
    rules: list[Rule] = []
    contents: list[_PipelineFile] = []
    for folder in folders:
        names_in_folder: set[str] = set()
        for path in list_yaml_files(folder):
            content = _read(path)
            for pipeline in content.pipelines:
                if base_pipeline_name(pipeline.name) is not None:
                    raise ConfigurationError(
                        f"{pipeline.source}.name",
                        f"{pipeline.name}: names that end in {AFTERBURNER_SUFFIX} are reserved for afterburners",
                    )
                if pipeline.name in names_in_folder:
                    raise ConfigurationError(f"{path.name}: pipelines", f"{pipeline.name} is defined twice")
                if suggestion := find_misspelled(pipeline.pool, POOLS):
                    raise ConfigurationError(f"{pipeline.source}.pool", f"{pipeline.pool}: did you mean {suggestion}?")
                if not pipeline.extends_own_name:
                    names_in_folder.add(pipeline.name)
                definitions.setdefault(pipeline.name, []).append(pipeline)
            rules.extend(content.rules)
            contents.append(content)
        for pipeline in _make_build_pipelines() if folder == PACKAGED else ():
            definitions.setdefault(pipeline.name, []).append(pipeline)

    gather = merge_gather_steps((), (step for content in reversed(contents) for step in content.gather))
    analyses = {analysis.name: analysis for content in reversed(contents) for analysis in content.analyses}
    pipelines = {}
    for name, of_name in definitions.items():
        resolved = resolve_pipeline(of_name, definitions)
        pipelines[name] = resolved.model_copy(update={"gather": merge_gather_steps(gather, resolved.gather)})
    for rule in rules:
        if base_pipeline_name(rule.pipeline) is not None:
            raise ConfigurationError(
                f"{rule.source}.pipeline",
                f"{rule.pipeline} is an afterburner, which runs automatically after its pipeline",
            )
        if rule.pipeline not in pipelines:
            known_names = ", ".join(sorted(pipelines))
            raise ConfigurationError(
                f"{rule.source}.pipeline", f"{rule.pipeline} is not defined (known: {known_names})"
            )
    _check_rubintv_entries(pipelines.values())
    return PipelineRegistry(
        pipelines=tuple(pipelines.values()), rules=tuple(rules), gather=gather, analyses=tuple(analyses.values())
    )


def _check_rubintv_entries(pipelines: Iterable[Pipeline]) -> None:
    """Raise `ConfigurationError` if an entry of RubinTV's menus would select two pipelines."""
    name_by_entry: dict[str, str] = {}
    for pipeline in pipelines:
        for entry in pipeline.rubintv_entries:
            if name_by_entry.setdefault(entry, pipeline.name) != pipeline.name:
                field = f"{pipeline.source}.rubintv_entries"
                raise ConfigurationError(field, f"{entry} already selects {name_by_entry[entry]}")


@lru_cache(maxsize=8)
def _load_registry_for_path(path: str) -> PipelineRegistry:
    folders = [Path(part) for part in path.split(os.pathsep) if part]
    for folder in folders:
        if not folder.is_dir():
            raise ConfigurationError("RAPID_PIPELINE_PATH", f"{folder} is not a folder")
    return load_pipeline_registry([*folders, *definition_folders("pipelines"), PACKAGED])


def default_pipeline_registry() -> PipelineRegistry:
    """Return the pipelines of this installation.

    Those of the site in ``RAPID_PIPELINE_PATH`` come first, then those of installed packages, then the packaged ones.
    """
    return _load_registry_for_path(os.environ.get("RAPID_PIPELINE_PATH", ""))


def _load_registry_for_reading() -> PipelineRegistry:
    """Return the pipelines that describe stored results, which can be read in spite of a mistake in a site's file."""
    try:
        return default_pipeline_registry()
    except RapidError:
        return packaged_pipeline_registry()


def find_pipeline_kind(name: str) -> PipelineKind:
    """Return the kind of a pipeline or of its afterburner. One that is no longer defined is taken to measure stars."""
    return _load_registry_for_reading().kinds.get(base_pipeline_name(name) or name, PipelineKind.STARS)


def find_job_kind(pipeline: str) -> JobKind:
    """Return what the jobs of a pipeline do. For one that is no longer defined, only its name can tell.

    Examples
    --------
    >>> [find_job_kind(name).value for name in ("bias", "build_bias", "quicklook_after")]
    ['raw', 'build', 'afterburner']
    """
    if kind := _load_registry_for_reading().job_kinds.get(pipeline):
        return kind
    if base_pipeline_name(pipeline) is not None:
        return JobKind.AFTERBURNER
    return JobKind.BUILD if pipeline.startswith(CALIB_BUILD_PREFIX) else JobKind.RAW


def is_calib_build_pipeline(pipeline: str) -> bool:
    """Return whether the jobs of a pipeline are builds."""
    return find_job_kind(pipeline) is JobKind.BUILD


def name_built_calib(pipeline: str) -> str:
    """Return the kind of calib that a pipeline of builds makes."""
    definition = _load_registry_for_reading().get(pipeline)
    if definition is not None and definition.builds:
        return definition.builds
    return pipeline.removeprefix(CALIB_BUILD_PREFIX)


def reads_guider_files(pipeline: str) -> bool:
    """Return whether the inputs of a pipeline are guider files, and not raws."""
    return find_pipeline_kind(pipeline) is PipelineKind.GUIDER


def main_pipeline(sizes: Mapping[str, int]) -> str:
    """Return the pipeline whose results represent an exposure on pages and in reports.

    It is the one with the most detectors. An additional pipeline, such as the slow wavefront fit or an afterburner, is
    chosen only if there is no other, and a calib build only if there is nothing else.

    Parameters
    ----------
    sizes
        Number of detectors by pipeline of the exposure.
    """
    return max(sizes, key=lambda name: rank_pipeline(name, sizes[name]))


def rank_pipeline(name: str, n_detectors: int) -> tuple[bool, bool, int, str]:
    """Return a key that sorts the pipelines of an exposure, in which the `main_pipeline` has the highest value."""
    additional_pipelines = _load_registry_for_reading().beside
    return not is_calib_build_pipeline(name), name not in additional_pipelines, n_detectors, name


@lru_cache(maxsize=1)
def packaged_pipeline_registry() -> PipelineRegistry:
    """Return the packaged pipelines, without those of the site."""
    return load_pipeline_registry([PACKAGED])


def load_pipeline(name: str, book: PipelineRegistry | None = None) -> Pipeline:
    """Return the pipeline of a name, from the registry ``book`` or by default from that of this installation.

    Raises
    ------
    NotFoundError
        Raised for an unknown name; the message lists the known ones.
    """
    registry = book or default_pipeline_registry()
    pipeline = registry.get(name)
    if pipeline is None:
        raise NotFoundError("pipeline", name, ", ".join(registry.names))
    return pipeline


def choose_pipelines(
    info: ExposureInfo,
    header: dict[str, Any],
    book: PipelineRegistry | None = None,
    *,
    purpose: DetectorPurpose = DetectorPurpose.SCIENCE,
) -> tuple[Pipeline, ...]:
    """Return the pipelines of an image by the rules: the main one, then the additional ones.

    ``book`` is the registry with the pipelines and rules; by default, that of this installation.

    Raises
    ------
    NotFoundError
        Raised if no rule chooses one.
    """
    registry = book or default_pipeline_registry()
    matching_rules = [
        rule
        for rule in registry.rules
        if rule.is_for(
            camera=info.camera, image_type=info.image_type, header=header, guider=info.is_guider, purpose=purpose
        )
    ]
    main_pipeline_name = next((rule.pipeline for rule in matching_rules if not rule.beside), None)
    if main_pipeline_name is None:
        raise NotFoundError("rule for image type", info.image_type.value)
    names = dict.fromkeys([main_pipeline_name, *(rule.pipeline for rule in matching_rules if rule.beside)])
    return tuple(load_pipeline(name, registry) for name in names)


def choose_pipeline(
    info: ExposureInfo,
    header: dict[str, Any],
    book: PipelineRegistry | None = None,
    *,
    purpose: DetectorPurpose = DetectorPurpose.SCIENCE,
) -> Pipeline:
    """Return the one pipeline that the rules choose for an image; see `choose_pipelines`."""
    return choose_pipelines(info, header, book, purpose=purpose)[0]
