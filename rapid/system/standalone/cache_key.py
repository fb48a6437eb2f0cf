"""Describe all that decides the measurements of `rapid judge` apart from the raws: the software and the settings."""

import contextlib
import importlib.util
import json
import os
import re
import sys
from collections.abc import Collection, Iterable, Iterator
from functools import cache
from importlib.metadata import EntryPoint
from pathlib import Path
from typing import Any

from pydantic_core import to_jsonable_python

import rapid
from rapid.base.runtime.plugins import DEFINITIONS, FORMATS, OWN_PACKAGES, PAYLOADS, is_packaged, list_entry_points
from rapid.base.text.checksums import sha256_hex
from rapid.definitions.camera.models import Camera
from rapid.definitions.metrics import PATH_VARIABLE as METRICS_VARIABLE
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import RapidError
from rapid.system.settings import RoleSettings
from rapid.worker.registry import resolve_config

MEASURING_SETTINGS = {"templates", "thresholds"}
"""The settings that the jobs of `rapid.system.standalone.judge` depend on."""


def make_key(*parts: object) -> str:
    """Return a checksum of values and models, which is the same in every process."""
    return sha256_hex(json.dumps(parts, default=_serialise))[:32]


def _serialise(value: Any) -> Any:
    if isinstance(value, set | frozenset):
        return sorted(map(str, value))
    return value.model_dump() if hasattr(value, "model_dump") else to_jsonable_python(value, fallback=str)


def _is_generated(folder: Path) -> bool:
    """Return whether a folder is hidden, or holds compiled modules or a virtual environment."""
    return folder.name.startswith((".", "__pycache__")) or (folder / "pyvenv.cfg").exists()


def describe_files(path: Path) -> Iterator[tuple[str, int, int]]:
    """Yield the name, the size and the time of the last change of a file, or of each file below a folder."""
    if path.is_file():
        yield str(path), (status := path.stat()).st_size, status.st_ctime_ns
    for folder, subfolders, names in os.walk(path):
        subfolders[:] = sorted(name for name in subfolders if not _is_generated(Path(folder, name)))
        for name in sorted(names):
            status = os.lstat(file := f"{folder}/{name}")
            yield file, status.st_size, status.st_ctime_ns


def _list_plugin_entries() -> list[EntryPoint]:
    groups = (PAYLOADS, FORMATS, DEFINITIONS)
    return [
        entry for group in groups for name, entry in list_entry_points(group).items() if not is_packaged(group, name)
    ]


def _locate_module(name: str) -> list[Path]:
    spec = importlib.util.find_spec(name)
    return list(map(Path, spec.submodule_search_locations or filter(None, [spec.origin]))) if spec else []


def _list_plugin_paths() -> set[Path]:
    """Return the files and folders that hold all modules and data of the plugins.

    An installer lists the files that it has copied. For an editable installation, they are somewhere beside its module.
    """
    paths: set[Path] = set()
    for entry in _list_plugin_entries():
        installed = (
            {Path(str(file.locate())) for file in (entry.dist.files or ()) if file.suffix != ".pyc"}
            if entry.dist
            else set()
        )
        paths |= installed
        for path in _locate_module(entry.module.partition(".")[0]):
            paths.add(path if any(file.is_relative_to(path) for file in installed) else path.parent)
    return paths


def _list_texts(value: object) -> Iterator[str | Path]:
    if isinstance(value, dict | list | tuple):
        for part in value.values() if isinstance(value, dict) else value:
            yield from _list_texts(part)
    elif isinstance(value, str | Path) and value:
        yield value


def _select_paths(texts: Iterable[str | Path]) -> Iterator[Path]:
    """Yield the existing files and folders among some texts."""
    for text in texts:
        path = os.path.expanduser(text)  # noqa: PTH111 - pathlib refuses some texts that are no paths
        if os.path.exists(path):  # noqa: PTH110 - as above
            yield Path(path).absolute()


def _list_settings(pipelines: PipelineRegistry) -> Iterator[object]:
    """Yield the settings of all steps. Those of a plugin include its defaults, which may name files too."""
    for step in (step for pipeline in pipelines.pipelines for step in pipeline.steps):
        yield step.config
        if not is_packaged(PAYLOADS, step.payload):
            with contextlib.suppress(RapidError):  # Its jobs fail, and so are not kept.
                yield resolve_config(step).model_dump()


@cache
def make_software_key() -> str:
    """Return a checksum that changes with our code, or with the version of any library."""
    libraries = sorted(path.name for folder in sys.path for path in Path(folder).glob("*.dist-info"))
    own_files = [list(describe_files(path)) for name in OWN_PACKAGES for path in _locate_module(name)]
    return make_key(rapid.__version__, sys.version, libraries, own_files)


def make_setup_key(camera: Camera, settings: RoleSettings, raws: Collection[Path]) -> str:
    """Return a checksum that changes with the software, a plugin, a definition, a setting, or a file that these name.

    The ``raws`` may lie among those files, and are inputs of their own jobs only.
    """
    pipelines, chosen = default_pipeline_registry(), settings.model_dump(include=MEASURING_SETTINGS)
    metrics = filter(None, os.environ.get(METRICS_VARIABLE, "").split(os.pathsep))
    # The camera's name and those of its filters may also be those of folders of raws.
    of_camera = (
        text for text in _list_texts(camera.model_dump(exclude={"detectors"})) if re.search(r"\w[./]|/\w", str(text))
    )
    named = _select_paths([*_list_texts([chosen, *_list_settings(pipelines)]), *metrics, *of_camera])

    # An inferred camera lists the filters of the files that were given. A job depends only on that of its raw.
    definition = camera.model_dump(exclude={"filters"})
    ignored = {str(path.absolute()) for path in raws}
    paths = sorted({*named, *_list_plugin_paths()})
    files = [file for path in paths for file in describe_files(path) if file[0] not in ignored]
    return make_key(make_software_key(), definition, pipelines, chosen, files)
