"""Translate between the control state and the values of the admin page of RubinTV, Rubin's web display. It has no I/O.

The page writes a value under a ``RUBINTV_CONTROL_`` key, and shows what it finds under the same key with the suffix
``_READBACK``. Values are in upper case with underscores, although older pages send lower case with hyphens. Names of
wavefront pipelines arrive without the prefix that the readback is expected to have.

In RubinTV's names, AOS is the active optics system, FAM its full-array mode (intra-/extra-focal pairs of the whole
camera, image type ``cwfs``), SFM single-frame measurement, and STEP1B the step that combines the detectors' results.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from types import MappingProxyType
from typing import Any

from rapid.base.text.plain_text import collapse_whitespace
from rapid.coordination.control.models import ControlState
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.patterns import VisitMode, parse_pattern
from rapid.definitions.pipeline.models import PipelineRegistry, is_wavefront_pipeline
from rapid.errors import ConfigurationError
from rapid.job_queue.models import WorkerMode

PREFIX = "RUBINTV_CONTROL_"
READBACK = "_READBACK"
REJECTED_BETWEEN_PAIR = "REJECTED_BETWEEN_PAIR!"
MAX_VALUE = 4096
"""Maximum size of a command's value in bytes."""
MAX_READBACK_LENGTH = 200
"""Maximum length of a readback."""

RESET_HEAD = f"{PREFIX}RESET_HEAD_NODE"

RESET_POOLS: Mapping[str, str] = MappingProxyType(
    {
        **{f"{PREFIX}RESET_SFM_SET_{n}": "science" for n in range(2)},
        **{f"{PREFIX}RESET_AOS_SET_{n}": "wavefront" for n in range(4)},
        f"{PREFIX}RESET_SPAREWORKERS_SET_0": "",
    }
)
"""The worker pool that each key restarts; empty for all workers.

RubinTV shows several numbered sets of science (SFM) and of wavefront (AOS) workers. Each kind is one pool here.
"""

RESET_GATHERS = frozenset({f"{PREFIX}RESET_SFM_STEP1B_SET_0", f"{PREFIX}RESET_AOS_STEP1B_SET_0"})
"""Keys that restart the combining step in Rubin's earlier software. Here that step keeps no state to reset."""

CORNERS_MENU, PAIRS_MENU = "AOS_", "AOS_FAM_"
"""Prefixes of the entries of the two wavefront menus: for the corner sensors, and for pairs of the whole camera."""

DEFAULT_PIPELINE_BY_ENTRY: Mapping[str, str] = MappingProxyType(
    {"AOS_DANISH": "wavefront", "AOS_FAM_DANISH": "wavefront_fam"}
)
"""The pipelines that these entries select unless the site has others for them. Danish is a wavefront-fitting library."""


@dataclass(frozen=True)
class RubinTVControl:
    """One key of the admin page.

    Attributes
    ----------
    path
        The dotted path of the control state's field.
    parse
        Converts the page's text to the field's value. Raises `ConfigurationError` for an unknown text.
    format
        Converts the state's value to the page's text, which is empty if there is no value.
    make_readback
        Returns what the page expects to read back for a text that was accepted.
    """

    path: str
    parse: Callable[[str, Camera, PipelineRegistry], Any]
    format: Callable[[ControlState, Camera, PipelineRegistry], str]
    make_readback: Callable[[str], str] = str


def format_rejection(reason: str) -> str:
    """Return the readback of a refusal: one short line.

    Examples
    --------
    >>> format_rejection("no such pattern")
    'REJECTED: no such pattern'
    """
    # Further lines of the reason only mark the column of the error.
    first_line = reason.strip().splitlines()[0] if reason.strip() else "not valid"
    return f"REJECTED: {collapse_whitespace(first_line)}"[:MAX_READBACK_LENGTH]


def _make_mode_parser(field: str, modes: type[StrEnum], names: str) -> Callable[[str, Camera, PipelineRegistry], str]:
    def read(text: str, _camera: Camera, _registry: PipelineRegistry) -> str:
        try:
            return modes(text).value
        except ValueError:
            raise ConfigurationError(field, f"{text!r} is none of {names}") from None

    return read


_parse_visit_mode = _make_mode_parser("visit_mode", VisitMode, "CONSTANT, ALTERNATING, ALTERNATING_IN_TWOS")
_parse_worker_mode = _make_mode_parser("worker_mode", WorkerMode, "WAITING, CONSUMING, PREEMPTING (MURDEROUS)")


def _format_visit_mode(state: ControlState, _camera: Camera, _registry: PipelineRegistry) -> str:
    alternates_in_twos = state.visit_mode is VisitMode.ALTERNATING_BY_TWOS
    return "ALTERNATING_IN_TWOS" if alternates_in_twos else state.visit_mode.value.upper()


def _parse_witness_detector(text: str, camera: Camera, _registry: PipelineRegistry) -> int:
    if text.isascii() and text.isdigit():
        return int(text[:9])
    detector = camera.by_name.get(text.upper())
    if detector is None:
        raise ConfigurationError("witness_detector", f"{camera.name} has no detector {text[:32]!r}")
    return detector.id


def _format_witness_detector(state: ControlState, camera: Camera, _registry: PipelineRegistry) -> str:
    return str(camera.witness_detector if state.witness_detector is None else state.witness_detector)


def _map_entries(registry: PipelineRegistry) -> dict[str, str]:
    """Return the pipeline that each menu entry selects. A pipeline's first entry is the one that is read back.

    The entries that pipelines declare come first, then the names of pipelines, then the defaults.
    """
    declared = [(entry, pipeline.name) for pipeline in registry.pipelines for entry in pipeline.rubintv_entries]
    named = [(name.upper(), name) for name in registry.names if name.upper().startswith(CORNERS_MENU)]
    pipeline_by_entry: dict[str, str] = {}
    for entry, name in (*declared, *named, *DEFAULT_PIPELINE_BY_ENTRY.items()):
        pipeline_by_entry.setdefault(entry, name)
    return pipeline_by_entry


def _make_pipeline_parser(field: str, menu: str) -> Callable[[str, Camera, PipelineRegistry], str]:
    def read(text: str, _camera: Camera, registry: PipelineRegistry) -> str:
        bare_name = text.strip().upper().removeprefix(menu)
        entry = f"{menu}{bare_name}"
        name = _map_entries(registry).get(entry, bare_name.lower())
        pipeline = registry.get(name)
        if pipeline is not None and pipeline.builds is None:
            return name
        available = ", ".join(sorted(pipeline.name for pipeline in registry.pipelines if pipeline.builds is None))
        raise ConfigurationError(field, f"no pipeline {entry.lower()[:64]} here (known: {available})")

    return read


def _format_pipeline(name: str | None, menu: str, registry: PipelineRegistry) -> str:
    if name is None:
        return ""
    for entry, selected in _map_entries(registry).items():
        entry_menu = PAIRS_MENU if entry.startswith(PAIRS_MENU) else CORNERS_MENU
        if (entry_menu, selected) == (menu, name):
            return entry
    return f"{menu}{name.upper()}"


def _format_wavefront_pipeline(state: ControlState, camera: Camera, registry: PipelineRegistry) -> str:
    by_rules = registry.find_wavefront_pipeline(camera.name, ImageType.SCIENCE, DetectorPurpose.WAVEFRONT)
    return _format_pipeline(state.wavefront_pipeline or by_rules, CORNERS_MENU, registry)


def _format_pair_pipeline(state: ControlState, camera: Camera, registry: PipelineRegistry) -> str:
    name = state.pipelines.get(ImageType.CWFS)
    if name is None or not is_wavefront_pipeline(name):
        name = registry.find_wavefront_pipeline(camera.name, ImageType.CWFS, DetectorPurpose.SCIENCE) or name
    return _format_pipeline(name, PAIRS_MENU, registry)


def _make_prefixer(prefix: str) -> Callable[[str], str]:
    return lambda text: text if text.startswith(prefix) else f"{prefix}{text}"


CONTROLS: Mapping[str, RubinTVControl] = MappingProxyType(
    {
        f"{PREFIX}AOS_PIPELINE": RubinTVControl(
            "wavefront_pipeline",
            _make_pipeline_parser("wavefront_pipeline", CORNERS_MENU),
            _format_wavefront_pipeline,
            _make_prefixer(CORNERS_MENU),
        ),
        f"{PREFIX}AOS_FAM_PIPELINE": RubinTVControl(
            "pipelines.cwfs",
            _make_pipeline_parser("pipelines.cwfs", PAIRS_MENU),
            _format_pair_pipeline,
            _make_prefixer(PAIRS_MENU),
        ),
        f"{PREFIX}CHIP_SELECTION": RubinTVControl(
            "pattern",
            lambda text, _camera, _registry: str(parse_pattern(text)),
            lambda state, _camera, _registry: state.pattern.upper(),
        ),
        f"{PREFIX}VISIT_PROCESSING_MODE": RubinTVControl("visit_mode", _parse_visit_mode, _format_visit_mode),
        f"{PREFIX}WORKER_PROCESSING_MODE": RubinTVControl(
            "worker_mode", _parse_worker_mode, lambda state, _camera, _registry: state.worker_mode.value.upper()
        ),
        f"{PREFIX}WITNESS_DETECTOR": RubinTVControl(
            "witness_detector", _parse_witness_detector, _format_witness_detector
        ),
    }
)
"""The page's controls that set a field, by key."""

KNOWN_KEYS = (*CONTROLS, RESET_HEAD, *RESET_POOLS, *sorted(RESET_GATHERS))
