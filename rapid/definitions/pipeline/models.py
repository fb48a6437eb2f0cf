"""Pipelines: named, versioned lists of payloads with their configuration.

Rules select the pipeline of an image. An *afterburner* is a pipeline's second, slower stage, which runs at low priority
after the exposure's summary exists. Pipelines and rules are read from YAML and checked at the start, so that a typing
mistake is reported then, with its field.
"""

import json
import re
from collections.abc import Collection
from fnmatch import fnmatchcase
from functools import cached_property, lru_cache
from importlib.metadata import version
from importlib.util import find_spec
from typing import Annotated, Any, Literal

from pydantic import Discriminator, Field, PrivateAttr, Tag, ValidationInfo, field_validator, model_validator

from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.site_fields import CameraName, ImageTypeName
from rapid.definitions.pipeline.declarations import NAME, GatherStep, Needs, ScheduledAnalysis
from rapid.definitions.pipeline_kinds import KIND_BY_PAYLOAD, JobKind, PipelineKind
from rapid.documents import FrozenModel

__all__ = ["Pipeline", "Rule", "Step"]

CALIB_BUILD_PREFIX = "build_"
"""Prefix of the pipelines and payloads with which the head builds each kind of calib, and of the requests for them."""

AFTERBURNER_SUFFIX = "_after"
"""Suffix of the names of afterburners: ``quicklook_after`` adds to the results of ``quicklook``."""

WAVEFRONT_PREFIXES = ("wavefront", "aos_")
"""Prefixes of the names of pipelines that estimate wavefronts for the active optics system (AOS)."""

NEEDS_AFTERBURNER = (
    "needs: list the payloads that read other frames under `afterburner`, so that no verdict waits for them"
)

PIPELINE_CONFIG_KEY, LAST_PAYLOAD_KEY = "pipeline", "last"
"""Special keys in a request's configuration: ``{pipeline: {last: NAME}}`` ends the pipeline after the payload NAME."""


class Step(FrozenModel):
    """One payload and its configuration."""

    payload: str = Field(pattern=NAME, description="Name in the entry-point group rapid.payloads.")
    config: dict[str, Any] = Field(
        default_factory=dict, description="Settings of the payload, which `rapid pipeline NAME` lists."
    )
    required: bool = Field(
        default=False,
        exclude_if=lambda is_required: not is_required,
        description="Whether the whole job fails with it, although it is your own and follows the packaged measurements.",
    )


class Pipeline(FrozenModel):
    """A named list of payloads."""

    name: str = Field(pattern=NAME, description="Name by which rules and requests choose it.")
    extends: str | None = Field(
        default=None,
        exclude=True,
        pattern=NAME,
        description="The pipeline whose steps and settings it inherits. Every other key except `name` is then optional.",
    )
    version: str = Field(description="Version that is stored with its results.")
    description: str = Field(description="What it does, in one sentence.")
    steps: tuple[Step, ...] = Field(description="Payloads in the order in which they run.")
    kind: PipelineKind | None = Field(
        default=None,
        exclude_if=lambda kind: kind is None,
        description="What it measures, which selects its files and its verdicts. By default, its steps and rules show it.",
    )
    pool: str = Field(default="science", pattern=NAME, description="Worker group that may take its jobs.")
    urgent: bool = Field(
        default=False,
        description="Whether its jobs go before all others, even those of the next exposures, and are never postponed.",
    )
    time_limit_s: float = Field(default=120.0, gt=0, description="Timeout for one detector [s].")
    builds: str | None = Field(default=None, description="Kind of calib this pipeline builds from several exposures.")
    verifies: ImageTypeName | None = Field(
        default=None, description="Image type whose exposures are verified by what this pipeline measures."
    )
    afterburner: tuple[Step, ...] = Field(
        default=(),
        description="Payloads that run at low priority after the exposure's summary is made, and add to the same result.",
    )
    needs: Needs | None = Field(
        default=None,
        exclude_if=lambda needs: needs is None,
        description="Other frames that the afterburner gets: `previous`, `group`, a list of detectors, or a mapping.",
    )
    gather: tuple[GatherStep, ...] = Field(
        default=(),
        exclude_if=lambda steps: not steps,
        description="Focal-plane steps, which follow those of all pipelines.",
    )
    after_time_limit_s: float = Field(default=600.0, gt=0, description="Timeout of the afterburner [s].")
    after_runs: Literal["every", "night"] = Field(
        default="every",
        description="Whether the afterburner follows every run, including campaigns and requests, or only live processing.",
    )
    rubintv_entries: tuple[Annotated[str, Field(pattern=r"^AOS_[A-Z0-9_]+$")], ...] = Field(
        default=(),
        exclude=True,
        description="Entries of RubinTV's wavefront menus that select it, such as AOS_TIE or, for pairs, AOS_FAM_TIE.",
    )
    source: str = Field(
        default="", exclude=True, repr=False, description="The file that it was read from; set by the loader."
    )
    _defined: "Pipeline | None" = PrivateAttr(default=None)

    @model_validator(mode="before")
    @classmethod
    def _let_extension_omit_keys(cls, fields: Any) -> Any:
        is_extension = isinstance(fields, dict) and fields.get("extends")
        return {"version": "", "description": "", "steps": ()} | fields if is_extension else fields

    @field_validator("steps")
    @classmethod
    def _check_steps(cls, steps: tuple[Step, ...], info: ValidationInfo) -> tuple[Step, ...]:
        if not steps and not info.data.get("extends"):
            raise ValueError("must not be empty")
        return steps

    @model_validator(mode="after")
    def _check_rubintv_entries(self) -> "Pipeline":
        if self.rubintv_entries and not is_wavefront_pipeline(self.name):
            raise ValueError(f"rubintv_entries: the pipeline's name must begin with {' or '.join(WAVEFRONT_PREFIXES)}")
        return self

    @model_validator(mode="after")
    def _check_afterburner(self) -> "Pipeline":
        if self.builds and self.afterburner:
            raise ValueError("a pipeline that builds calibs cannot have an afterburner")
        if self.needs and self.steps and not (self.afterburner or self.extends):
            raise ValueError(NEEDS_AFTERBURNER)
        duplicates = {step.payload for step in self.afterburner} & {step.payload for step in self.steps}
        if duplicates:
            raise ValueError(f"afterburner: {sorted(duplicates)[0]} is one of the pipeline's steps")
        return self

    @property
    def as_defined(self) -> "Pipeline":
        """The pipeline without the changes of `with_config`."""
        return self._defined if self._defined is not None and self._defined.name == self.name else self

    @property
    def extends_own_name(self) -> bool:
        """Whether it adds to the pipeline of its name, which it would otherwise replace."""
        return self.extends == self.name

    @property
    def job_kind(self) -> JobKind:
        """What its jobs do."""
        if self.builds:
            return JobKind.BUILD
        if base_pipeline_name(self.name) is not None:  # The loader reserves these names.
            return JobKind.AFTERBURNER
        return JobKind.RAW

    @property
    def steps_after_verdict(self) -> tuple[GatherStep, ...]:
        """The focal-plane steps that follow its afterburner. Builds have none."""
        return () if self.builds else tuple(step for step in self.gather if step.after_verdict)

    @property
    def after(self) -> "Pipeline | None":
        """The pipeline of the afterburner: the first step, which makes the image, then the afterburner's payloads.

        It has no jobs if only focal-plane steps follow the verdict.
        """
        if not (self.afterburner or self.steps_after_verdict):
            return None
        return self.model_copy(
            update={
                "name": self.name + AFTERBURNER_SUFFIX,
                "description": f"Afterburner of {self.name}: adds to its results after the exposure's summary is made.",
                "steps": (self.steps[0], *self.afterburner),
                "time_limit_s": self.after_time_limit_s,
                "afterburner": (),
                "gather": (),
                "verifies": None,
            }
        )

    def with_config(self, overrides: dict[str, Any]) -> "Pipeline":
        """Return a copy with some payloads' configuration changed, or that ends with one of its payloads.

        Parameters
        ----------
        overrides
            Configuration to merge, by payload name; a payload this pipeline does not have is an error. The special entry
            ``{"pipeline": {"last": NAME}}`` ends the pipeline after the payload NAME.

        Raises
        ------
        KeyError
            Raised for a payload that is not in the pipeline or its afterburner, or for an unknown pipeline-level key.
        """
        pipeline_config = dict(overrides.get(PIPELINE_CONFIG_KEY, {}))
        last_payload = pipeline_config.pop(LAST_PAYLOAD_KEY, None)
        names = {step.payload for step in (*self.steps, *self.afterburner)}
        unknown = sorted(pipeline_config) or sorted({*overrides} - names - {PIPELINE_CONFIG_KEY})
        if unknown:
            raise KeyError(unknown[0])

        def merge_config(steps: tuple[Step, ...]) -> tuple[Step, ...]:
            return tuple(
                step.model_copy(update={"config": {**step.config, **overrides.get(step.payload, {})}}) for step in steps
            )

        configured = self.model_copy(
            update={"steps": merge_config(self.steps), "afterburner": merge_config(self.afterburner)}
        )
        configured._defined = self.as_defined if overrides else self._defined
        return configured if last_payload is None else configured._truncate_after(last_payload)

    def without_payloads(self, names: Collection[str]) -> "Pipeline":
        """Return a copy that lacks some of its steps, as does its definition."""
        reduced = self.model_copy(update={"steps": tuple(step for step in self.steps if step.payload not in names)})
        reduced._defined = self._defined and self._defined.without_payloads(names)
        return reduced

    def _truncate_after(self, last_payload: str) -> "Pipeline":
        """Return a copy that ends with a payload, without verification and afterburner."""
        n_kept_steps = max(
            (index for index, step in enumerate(self.steps, start=1) if step.payload == last_payload), default=0
        )
        if not n_kept_steps:
            raise KeyError(last_payload)
        if n_kept_steps == len(self.steps):
            return self
        return self.model_copy(update={"steps": self.steps[:n_kept_steps], "afterburner": (), "verifies": None})

    @property
    def config_hash(self) -> str:
        """Return the sha256 of everything that affects the result of a detector."""
        # `after_runs` decides when the afterburner runs, and `kind` how results are judged. Neither changes a result.
        excluded = {"description", "after_runs", "kind", "gather"}
        text = json.dumps(self.model_dump(mode="json", exclude=excluded), sort_keys=True)
        return sha256_hex(text)


class ValueCondition(FrozenModel):
    """A condition on a header, metric or telemetry value: a wildcard pattern, a range, or the presence of a value."""

    like: str | None = Field(default=None, description="Case-insensitive pattern with * and ?, such as `r_*`.")
    min: float | None = Field(default=None, description="Minimum value.")
    max: float | None = Field(default=None, description="Maximum value.")
    present: bool | None = Field(default=None, description="Whether the key is present.")

    @model_validator(mode="after")
    def _check_not_empty(self) -> "ValueCondition":
        if self == ValueCondition.model_construct():
            raise ValueError("needs like, min, max or present")
        if self.min is not None and self.max is not None and self.min > self.max:
            raise ValueError("min is above max")
        return self

    def is_met(self, value: Any) -> bool:
        """Whether a value meets the condition; None is a missing value."""
        if self.present is not None and (value is not None) != self.present:
            return False
        if self.like is not None and not fnmatchcase(str("" if value is None else value).lower(), self.like.lower()):
            return False
        if self.min is None and self.max is None:
            return True
        if isinstance(value, bool) or not isinstance(value, int | float):
            return False
        return (self.min is None or value >= self.min) and (self.max is None or value <= self.max)


def _choose_condition_form(condition: Any) -> str:
    """Return the tag of the union member that validates a condition, so that errors mention only that member."""
    if isinstance(condition, dict | ValueCondition):
        return "condition"
    return "list" if isinstance(condition, list) else "value"


_TRUE_STRINGS, _FALSE_STRINGS = frozenset({"yes", "on", "true", "t"}), frozenset({"no", "off", "false", "f"})
"""Strings in YAML that match a header's logical values T and F."""

HeaderValue = Annotated[str | int | float | bool, Tag("value")]
OneCondition = Annotated[
    HeaderValue | Annotated[ValueCondition, Tag("condition")], Discriminator(_choose_condition_form)
]
Condition = Annotated[
    HeaderValue | Annotated[ValueCondition, Tag("condition")] | Annotated[list[OneCondition], Tag("list")],
    Discriminator(_choose_condition_form),
]


def is_met(condition: Any, value: Any) -> bool:
    """Whether a value meets a `Condition`."""
    if isinstance(condition, ValueCondition):
        return condition.is_met(value)
    if isinstance(condition, list):
        return any(is_met(alternative, value) for alternative in condition)
    if isinstance(value, bool) and isinstance(condition, str):
        return condition.lower() in (_TRUE_STRINGS if value else _FALSE_STRINGS)
    # In Python True equals 1, but not in a header.
    return isinstance(value, bool) == isinstance(condition, bool) and value == condition


class Rule(FrozenModel):
    """Selects the images of a pipeline. A condition that is not given is met by every image.

    The first matching rule selects the image's main pipeline. The pipeline of a matching rule with ``beside`` runs in
    addition to the main one, as separate jobs.
    """

    pipeline: str = Field(pattern=NAME, description="Name of the pipeline that runs.")
    beside: bool = Field(default=False, description="Run in addition to the pipeline that the other rules choose.")
    image_types: frozenset[ImageType] = Field(default=frozenset(), description="Types of the image.")
    cameras: frozenset[CameraName] = Field(default=frozenset(), description="Names of cameras.")
    header: dict[str, Condition] = Field(
        default_factory=dict,
        description="Header keys and the value, the list of values, or the condition (like, min, max, present) they meet.",
    )
    purposes: frozenset[DetectorPurpose] = Field(default=frozenset(), description="Purposes of the detector.")
    guider: bool = Field(default=False, description="Whether this rule is for guider files.")
    needs: tuple[str, ...] = Field(
        default=(), description="Python modules, or packages as NAME>=1.1, without which the rule is skipped."
    )
    source: str = Field(
        default="", exclude=True, repr=False, description="The file and position that it was read from."
    )

    def __str__(self) -> str:
        """Describe the selected images: `science images of LSSTCam, beside another pipeline`."""
        types = ", ".join(sorted(kind.value for kind in self.image_types)) or "all"
        phrases = [f"{types} {'guider files' if self.guider else 'images'}"]
        if self.purposes:
            phrases.append(f"of {', '.join(sorted(p.value.lower() for p in self.purposes))} detectors")
        if self.cameras:
            phrases.append(f"of {', '.join(sorted(self.cameras))}")
        for key, condition in self.header.items():
            shown = condition.model_dump(exclude_none=True) if isinstance(condition, ValueCondition) else condition
            phrases.append(f"with {key} {shown}")
        if self.beside:
            phrases.append("beside another pipeline")
        if self.missing:
            phrases.append(f"(skipped: {', '.join(self.missing)} not installed)")
        return " ".join(phrases)

    @property
    def missing(self) -> tuple[str, ...]:
        """Modules of ``needs`` that are not installed."""
        return tuple(module for module in self.needs if not _is_installed(module))

    def is_for_camera(self, camera: str) -> bool:
        """Whether the rule can apply to images of a camera in this installation."""
        return (not self.cameras or camera in self.cameras) and not self.missing

    def is_for(
        self, *, camera: str, image_type: ImageType, header: dict[str, Any], guider: bool, purpose: DetectorPurpose
    ) -> bool:
        """Whether an image meets every condition."""
        if self.guider != guider:
            return False
        if self.purposes and purpose not in self.purposes:
            return False
        if self.image_types and image_type not in self.image_types:
            return False
        if not self.is_for_camera(camera):
            return False
        return all(is_met(condition, header.get(key)) for key, condition in self.header.items())


@lru_cache(maxsize=128)
def _is_installed(requirement: str) -> bool:
    """Whether there is a module, or for ``NAME>=1.1`` a package of at least that version."""
    name, _, min_version = (part.strip() for part in requirement.partition(">="))
    try:
        return (
            _parse_version(version(name)) >= _parse_version(min_version) if min_version else find_spec(name) is not None
        )
    except (ModuleNotFoundError, ValueError):  # the package, or the module's parent, is missing
        return False


def _parse_version(release: str) -> list[int]:
    return [int(number) for number in [*re.findall(r"\d+", release), "0", "0"][:3]]


def base_pipeline_name(pipeline: str) -> str | None:
    """Return the name of the pipeline whose results an afterburner adds to; None if it is not an afterburner.

    Examples
    --------
    >>> base_pipeline_name("quicklook_after"), base_pipeline_name("quicklook")
    ('quicklook', None)
    """
    return pipeline.removesuffix(AFTERBURNER_SUFFIX) if pipeline.endswith(AFTERBURNER_SUFFIX) else None


def is_wavefront_pipeline(pipeline: str) -> bool:
    """Return whether a pipeline estimates wavefronts for the active optics.

    Examples
    --------
    >>> is_wavefront_pipeline("wavefront_fam"), is_wavefront_pipeline("aos_tie"), is_wavefront_pipeline("donut")
    (True, True, False)
    """
    return pipeline.startswith(WAVEFRONT_PREFIXES)


class PipelineRegistry(FrozenModel):
    """All pipelines, and the rules that choose between them (first match wins)."""

    pipelines: tuple[Pipeline, ...]
    rules: tuple[Rule, ...]
    gather: tuple[GatherStep, ...] = Field(default=(), description="The focal-plane steps of all pipelines.")
    analyses: tuple[ScheduledAnalysis, ...] = ()

    def get(self, name: str) -> Pipeline | None:
        """Return the pipeline of a name, or None; ``quicklook_after`` is the afterburner of ``quicklook``."""
        base = base_pipeline_name(name)
        matching_pipeline = next((pipeline for pipeline in self.pipelines if pipeline.name == (base or name)), None)
        return matching_pipeline.after if matching_pipeline is not None and base is not None else matching_pipeline

    @cached_property
    def kinds(self) -> dict[str, PipelineKind]:
        """The kind of each pipeline, by name."""
        return {pipeline.name: pipeline.kind or self._infer_kind(pipeline) for pipeline in self.pipelines}

    @cached_property
    def job_kinds(self) -> dict[str, JobKind]:
        """The kind of the jobs of each pipeline and afterburner, by name."""
        afterburners = filter(None, (pipeline.after for pipeline in self.pipelines))
        return {pipeline.name: pipeline.job_kind for pipeline in (*self.pipelines, *afterburners)}

    def _infer_kind(self, pipeline: Pipeline) -> PipelineKind:
        if pipeline.builds or pipeline.verifies:
            return PipelineKind.CALIBRATION

        rules = [rule for rule in self.rules if rule.pipeline == pipeline.name]
        if rules and all(rule.guider for rule in rules):
            return PipelineKind.GUIDER

        payloads = {step.payload for step in pipeline.steps}
        if payloads == {"butler_pipeline"} and pipeline.name in self.beside:
            return PipelineKind.SUPPLEMENT

        kinds = (kind for payload, kind in KIND_BY_PAYLOAD.items() if payload in payloads)
        return next(kinds, PipelineKind.STARS)

    @cached_property
    def beside(self) -> frozenset[str]:
        """Names of the pipelines that are never an image's main pipeline: additional ones and afterburners."""
        main_pipeline_names = {rule.pipeline for rule in self.rules if not rule.beside}
        afterburner_names = {pipeline.name + AFTERBURNER_SUFFIX for pipeline in self.pipelines if pipeline.after}
        # An operator can choose a wavefront pipeline that no rule names.
        names = frozenset(rule.pipeline for rule in self.rules).union(filter(is_wavefront_pipeline, self.names))
        return (names - main_pipeline_names) | afterburner_names

    def find_wavefront_pipeline(self, camera: str, image_type: ImageType, purpose: DetectorPurpose) -> str | None:
        """Return the wavefront pipeline that the rules have for a kind of image, whatever its header; or None."""
        for rule in self.rules:
            is_for_type = not rule.image_types or image_type in rule.image_types
            is_for_purpose = not rule.purposes or purpose in rule.purposes
            if is_wavefront_pipeline(rule.pipeline) and is_for_type and is_for_purpose and rule.is_for_camera(camera):
                return rule.pipeline
        return None

    def for_camera(self, camera: str) -> tuple[Pipeline, ...]:
        """Return the pipelines that rules can choose for images of a camera, in the rules' order."""
        names = dict.fromkeys(rule.pipeline for rule in self.rules if rule.is_for_camera(camera))
        return tuple(pipeline for name in names if (pipeline := self.get(name)) is not None)

    def find_routing_keys(self, camera: str) -> set[str]:
        """Return the header keys on which the choice of pipelines depends, for the images of a camera."""
        return {key for rule in self.rules if rule.is_for_camera(camera) and not rule.guider for key in rule.header}

    @property
    def names(self) -> tuple[str, ...]:
        """Names of all pipelines, sorted."""
        return tuple(sorted(pipeline.name for pipeline in self.pipelines))
