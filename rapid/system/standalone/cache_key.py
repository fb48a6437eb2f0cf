"""Describe all that decides the measurements of `rapid judge` apart from the raws: the software and the settings."""

import importlib.util
import json
import os
import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from pydantic_core import to_jsonable_python

import rapid
from rapid.base.runtime.plugins import DEFINITIONS, FORMATS, GATHER_STEPS, PAYLOADS, list_entry_points
from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import Camera
from rapid.definitions.metrics import PATH_VARIABLE as METRICS_VARIABLE
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.system.settings import RoleSettings

MEASURING_SETTINGS = {
    "build_calibs",
    "templates",
    "thresholds",
    "visit_memory_mb",
    "wavefront_budget_s",
    "wavefront_pairs",
}
"""The settings that `rapid.system.standalone.judge` uses, except those that only the summaries of the sky depend on."""


def make_key(*parts: object) -> str:
    """Return a checksum of values and models, which is the same in every process."""
    return sha256_hex(json.dumps(parts, default=_serialise))[:32]


def _serialise(value: Any) -> Any:
    if isinstance(value, set | frozenset):
        return sorted(map(str, value))
    return value.model_dump() if hasattr(value, "model_dump") else to_jsonable_python(value, fallback=str)


def describe_files(path: Path) -> Iterator[tuple[str, int, int]]:
    """Yield the name, the size and the time of the last change of a file, or of each file below a folder."""
    if path.is_file():
        yield str(path), (status := path.stat()).st_size, status.st_ctime_ns
    for folder, subfolders, names in os.walk(path):
        subfolders[:] = sorted(set(subfolders) - {"__pycache__"})
        for name in sorted(names):
            status = os.lstat(file := f"{folder}/{name}")
            yield file, status.st_size, status.st_ctime_ns


def _list_code_paths() -> Iterator[Path]:
    """Yield our packages and those of plugins. Their code can change while their version stays."""
    entries = (
        entry for group in (PAYLOADS, FORMATS, GATHER_STEPS, DEFINITIONS) for entry in list_entry_points(group).values()
    )
    for name in sorted({"rapid", "payloads", *(entry.module.partition(".")[0] for entry in entries)}):
        if spec := importlib.util.find_spec(name):
            yield from map(Path, spec.submodule_search_locations or filter(None, [spec.origin]))


def _list_named_paths(value: object) -> Iterator[Path]:
    """Yield the existing files and folders that a document names, such as a star catalogue."""
    if isinstance(value, dict | list | tuple):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _list_named_paths(part)
    elif isinstance(value, Path) or (isinstance(value, str) and re.search(r"\w[./]|/\w", value)):
        path = os.path.expanduser(value)  # noqa: PTH111 - pathlib refuses some texts that are no paths
        if os.path.exists(path):  # noqa: PTH110 - as above
            yield Path(path).absolute()


@cache
def make_software_key() -> str:
    """Return a checksum that changes with our code, that of a plugin, or the version of any library."""
    libraries = sorted(path.name for folder in sys.path for path in Path(folder).glob("*.dist-info"))
    return make_key(
        rapid.__version__, sys.version, libraries, [list(describe_files(path)) for path in _list_code_paths()]
    )


def make_setup_key(camera: Camera, settings: RoleSettings) -> str:
    """Return a checksum that changes with the software, a definition, a setting, or a file that one of these names."""
    pipelines, chosen = default_pipeline_registry(), settings.model_dump(include=MEASURING_SETTINGS)
    configurations = [step.config for pipeline in pipelines.pipelines for step in pipeline.steps]
    metrics = list(map(Path, filter(None, os.environ.get(METRICS_VARIABLE, "").split(os.pathsep))))
    paths = dict.fromkeys(
        _list_named_paths([chosen, configurations, metrics, camera.model_dump(exclude={"detectors"})])
    )
    return make_key(make_software_key(), camera, pipelines, chosen, [list(describe_files(path)) for path in paths])
