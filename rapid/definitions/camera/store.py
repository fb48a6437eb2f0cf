"""Find and load cameras: those of this package, of other packages, and of a site.

``RAPID_CAMERA_PATH`` names folders with a site's YAML files; they are searched first, then those of installed packages
(`rapid.base.runtime.plugins`), then the definitions that come with this package.
"""

import contextlib
import copy
import csv
import os
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import yaml
from pydantic import BaseModel, ValidationError

from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.runtime.mappings import select_keys
from rapid.base.runtime.plugins import definition_folders
from rapid.base.text.known_names import find_closest
from rapid.base.text.site_files import is_yaml_name, list_yaml_files, read_text, read_yaml
from rapid.base.text.site_tables import read_table
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.validation_errors import describe_file_error, locate_first_error
from rapid.definitions.camera.guesses import WRITTEN_MARKER, GuessedValue, find_guesses
from rapid.definitions.camera.packaged import PACKAGED
from rapid.errors import ConfigurationError, NotFoundError

if TYPE_CHECKING:
    from rapid.definitions.camera import definition
    from rapid.definitions.camera.models import Camera
else:  # commands that only need the camera's name do not load it
    definition = lazy_module("rapid.definitions.camera.definition")

__all__ = ["list_cameras", "load_camera"]

MAX_BASES = 4
"""Maximum length of a chain of cameras that are based on each other; a longer chain is taken to be circular."""


def _search_folders() -> list[Path]:
    search_path = os.environ.get("RAPID_CAMERA_PATH", "")
    return [
        *(Path(folder) for folder in search_path.split(os.pathsep) if folder),
        *definition_folders("cameras"),
        PACKAGED,
    ]


@lru_cache(maxsize=16)
def _read_packaged_yaml(path: Path) -> Any:
    """Return a definition of this package. The search for an unknown name reads each of them several times."""
    return read_yaml(path)


def _read_yaml(path: Path, model: Any = Any) -> dict[str, Any]:
    document = copy.deepcopy(_read_packaged_yaml(path)) if path.parent == PACKAGED else read_yaml(path, model=model)
    if not isinstance(document, dict):
        raise ConfigurationError(str(path), "a camera definition must be a mapping")
    return document


def _read_rows(table: Path, model: type[BaseModel], *, field: str) -> list[Any]:
    """Return the rows of a table, ignoring comment columns. A misspelled column name raises an error."""
    columns = tuple(model.model_fields)
    rows = read_table(table, columns=columns, field=field)
    column_names = {name for row in rows for name in row}
    for name in sorted(column_names - set(columns)):
        closest = find_closest(name, [column for column in columns if column not in column_names])
        if closest:
            raise ConfigurationError(field, f"{table}: there is no column {name}; did you mean {closest}?")
    entries = []
    for row in rows:
        if misreading := find_misreading(model, row):
            raise ConfigurationError(field, f"{table} line {row.line}: {misreading.field}: {misreading.reason}")
        try:
            entries.append(model.model_validate(select_keys(row, columns)))
        except ValidationError as error:
            column, reason = locate_first_error(error, model, with_value=True)
            raise ConfigurationError(field, f"{table} line {row.line}: {column}: {reason}") from None
    return entries


@lru_cache(maxsize=16)
def _read_packaged_rows(table: Path, model: type[BaseModel], *, field: str) -> list[Any]:  # noqa: ARG001 - as `_read_rows`
    """Return the rows of a table of this package, on which most cameras are based.

    Every process reads these tables at its start. They are known to be regular CSV, so the checks for spreadsheet
    exports are skipped; with the checks, reading takes ten times as long.
    """
    with table.open(encoding="utf-8", newline="") as lines:
        return [model.model_validate(row) for row in csv.DictReader(lines)]


def _find_base(name: str, path: Path) -> Path:
    """Return the file that a definition's ``base`` names. A site's camera may extend the packaged one of the same name."""
    base_path = _find_definition_file(name)
    if base_path.resolve() != path.resolve():
        return base_path
    return next(
        (packaged for packaged in PACKAGED.glob("*.yaml") if packaged.stem.lower() == base_path.stem.lower()), base_path
    )


def _mark_guessed_counter(headers: Any, path: Path) -> None:
    """Add ``number_by`` to a definition that was made from raws with a guessed counter, and does not say so."""
    has_counter = isinstance(headers, dict) and "seq_num" in headers and headers.get("preset") not in {"rubin", "decam"}
    if has_counter and read_text(path).startswith(WRITTEN_MARKER):
        headers.setdefault("number_by", "counter")


def _read_definition(path: Path, depth: int = 0) -> "definition.CameraDefinition":
    document = _read_yaml(path, definition.CameraDefinition)
    document.setdefault("name", path.stem)
    _mark_guessed_counter(document.get("headers"), path)
    base = document.pop("base", None)
    read_rows = _read_packaged_rows if path.parent == PACKAGED else _read_rows
    for field, row_model in (("detectors", definition.DetectorRow), ("amps", definition.AmpElectronicsRow)):
        if isinstance(document.get(field), str):
            table = path.parent / Path(document[field]).name
            document[field] = read_rows(table, row_model, field=f"{path.name}: {field}")
    if base is None:
        if (parity := _find_rubin_parity(document)) is not None:
            document = {"headers": {"preset": "rubin"}, "parity": parity, **document}
        return definition.CameraDefinition.model_validate(document)
    if depth > MAX_BASES:
        raise ConfigurationError(f"{path.name}: base", "the `base` entries of the cameras form a cycle")
    return _read_definition(_find_base(str(base), path), depth + 1).derived(document)


@lru_cache(maxsize=1)
def _rubin_parities() -> dict[str, int]:
    """Return the parity (handedness on the sky) of each packaged Rubin Observatory camera, by name and alias."""
    packaged = [_read_yaml(path) for path in PACKAGED.glob("*.yaml")]
    rubin_cameras = [document for document in packaged if document.get("headers") == {"preset": "rubin"}]
    return {
        str(name).lower(): document["parity"]
        for document in rubin_cameras
        for name in (document["name"], *document["aliases"])
    }


def _find_rubin_parity(document: dict[str, Any]) -> int | None:
    """Return the packaged parity if a site's definition has the name of a Rubin Observatory camera; otherwise None."""
    aliases = document.get("aliases")
    names = [document["name"], *(aliases if isinstance(aliases, list) else [])]
    return next(
        (_rubin_parities()[lower_name] for name in names if (lower_name := str(name).lower()) in _rubin_parities()),
        None,
    )


def _definition_files() -> dict[str, Path]:
    """Return the definition files by name. A site's file replaces the package's file of the same name."""
    files: dict[str, Path] = {}
    for folder in _search_folders():
        for path in list_yaml_files(folder):
            files.setdefault(path.stem, path)
    return files


def _find_definition_file(name: str) -> Path:
    files = _definition_files()
    lower_name = name.lower()
    for stem, path in files.items():
        if stem.lower() == lower_name:
            return path
    for path in files.values():
        try:
            aliases = _read_yaml(path).get("aliases")
        except ConfigurationError:
            continue  # loading this camera raises the error; the others must stay usable
        if isinstance(aliases, list) and lower_name in {str(alias).lower() for alias in aliases}:
            return path
    advice = "`rapid camera new RAW` writes the definition of a new camera"
    raise NotFoundError("camera", name, ", ".join(sorted(files)), advice=advice)


@lru_cache(maxsize=32)
def _load_camera_file(path: Path) -> "Camera":
    try:
        return _read_definition(path).to_camera()
    except ValidationError as error:
        field, reason = describe_file_error(error, path, definition.CameraDefinition)
        raise ConfigurationError(f"{path.name}: {field or 'camera'}", reason, file=str(path)) from error
    except ValueError as error:
        raise ConfigurationError(f"{path.name}: only, scale_down", str(error), file=str(path)) from error


@lru_cache(maxsize=128)
def _resolve_path(name_or_path: str, _search_path: str) -> Path:
    """Return the file of a camera's definition. ``_search_path`` is only part of the cache key."""
    if is_yaml_name(name_or_path):
        return Path(name_or_path)
    return _find_definition_file(name_or_path)


def load_camera(name_or_path: str) -> "Camera":
    """Return a camera by name, alias (both without regard to case), or path of a YAML file.

    Raises
    ------
    NotFoundError
        Raised for an unknown name; the message lists the known ones.
    ConfigurationError
        Raised, naming file and field, for a definition that is not valid.
    """
    return _load_camera_file(_resolve_path(name_or_path, os.environ.get("RAPID_CAMERA_PATH", "")))


def extend_definition(path: Path, line: str) -> None:
    """Append a line to the file of a definition, which `load_camera` then reads again."""
    with path.open("a", encoding="utf-8") as file:
        file.write(f"\n{line}\n")
    _load_camera_file.cache_clear()


def camera_name(name_or_path: str) -> str:
    """Return a camera's canonical name without building its detectors. Commands need it to find the job queue.

    Raises
    ------
    NotFoundError
        Raised for an unknown name; the message lists the known ones.
    ConfigurationError
        Raised for a file that cannot be read.
    """
    path = _resolve_path(name_or_path, os.environ.get("RAPID_CAMERA_PATH", ""))
    return str(_read_yaml(path).get("name", path.stem))


def list_camera_names(name: str) -> tuple[str, ...]:
    """Return a camera's name and aliases. A packaged camera is not built for this, which takes long for a large one."""
    path = _resolve_path(name, os.environ.get("RAPID_CAMERA_PATH", ""))
    if path.parent == PACKAGED and "aliases" in (document := _read_yaml(path)):
        return (document["name"], *document["aliases"])
    camera = load_camera(name)
    return (camera.name, *camera.aliases)


def portable_definition(name_or_path: str) -> str:
    """Return a camera's definition as YAML that needs no other file; empty if this package defines the camera.

    Raises
    ------
    NotFoundError
        Raised for an unknown name.
    ConfigurationError
        Raised for a definition that is not valid.
    """
    load_camera(name_or_path)  # raises clear errors if the definition is not valid
    path = _resolve_path(name_or_path, os.environ.get("RAPID_CAMERA_PATH", ""))
    if path.parent == PACKAGED:
        return ""
    document = _read_yaml(path)
    base = document.get("base")
    is_self_contained = not any(isinstance(document.get(field), str) for field in ("detectors", "amps"))
    if is_self_contained and (base is None or _find_definition_file(str(base)).parent == PACKAGED):
        return read_text(path)
    definition = _read_definition(path)
    fields = definition.model_dump(mode="json", exclude_defaults=True)
    # Written even if it is the default, because the default depends on the camera's name.
    fields["headers"] = {"preset": definition.headers.preset, **fields.get("headers", {})}
    return yaml.safe_dump(fields, sort_keys=False)


def load_guesses(name_or_path: str) -> tuple[Path, list[GuessedValue]]:
    """Return the file of a camera's definition, and the values in it that are marked as guesses."""
    path = _resolve_path(name_or_path, os.environ.get("RAPID_CAMERA_PATH", ""))
    return path, [] if path.parent == PACKAGED else find_guesses(read_text(path))


def site_filters() -> list[str] | None:
    """Return the filters that the site's own cameras list; None if the site has defined no camera."""
    filters: list[str] | None = None
    for path in _definition_files().values():
        with contextlib.suppress(ConfigurationError):  # loading that camera reports it
            document = {} if path.parent == PACKAGED else _read_yaml(path)
            if "ccd_types" in document or "filters" in document:
                listed_filters = document.get("filters")
                filters = [*(filters or ()), *map(str, listed_filters if isinstance(listed_filters, list) else ())]
    return filters


def list_cameras() -> list[str]:
    """Return the names of all cameras that can be loaded by name."""
    return sorted(_definition_files())
