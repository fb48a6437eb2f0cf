"""The files of a recorded night: its events and its results.

A recording is a folder, or a ``.zip`` with the same files. All of them except the last two are text:

=====================  =============================================================================
``recording.json``     format, version, camera, seed, how pixels are kept: `Manifest`
``events.jsonl``       arrivals, control changes, requests, ... one a line, in time: `replay.recording.events`
``headers.txt``        primary headers as FITS cards, without repetitions: `replay.simulated.headers`
``exposures.jsonl``    parameters of the exposures, as in a plan; pixels are made from them and the seed
``results.jsonl``      results to compare with: a table of detectors for each exposure and pipeline
``summaries.jsonl``    newest summary of each exposure and pipeline
``outcome.json``       alerts and calibs
``outputs.jsonl``      what has left the system: `replay.recording.outputs`
``pictures.jsonl``     a small picture of each exposure
``inputs.json``        the site's settings, calibs and learned values: `replay.recording.input_models`
``files/SHA256``       the files that ``inputs.json`` names, if they were kept
``pixels/KEY``         raws that were binned, cut out or compressed
=====================  =============================================================================

The files are validated with pydantic. A recording with a newer format version is refused.
"""

import io
import itertools
import json
import shutil
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel, ValidationError

from rapid.base.text.json_text import describe_json_error, load_json
from rapid.base.text.validation_errors import format_first_error
from rapid.errors import ConfigurationError
from replay.recording.events import EVENT
from replay.recording.input_models import NightInputs
from replay.recording.models import (
    FORMAT,
    VERSION,
    Manifest,
    NightOutcome,
    OutputTable,
    RecordedSummary,
    Recording,
    ResultTable,
    Thumbnail,
)
from replay.simulated.headers import NightHeaders
from replay.simulated.plan import PlannedExposure

MANIFEST_FILE = "recording.json"
NIGHTS = Path(__file__).parents[1] / "nights"
PIXELS_FOLDER = "pixels"
FILES_FOLDER = "files"
RECORDING_FILES = {
    MANIFEST_FILE,
    "events.jsonl",
    "headers.txt",
    "exposures.jsonl",
    "results.jsonl",
    "summaries.jsonl",
    "outcome.json",
    "outputs.jsonl",
    "pictures.jsonl",
    "inputs.json",
    FILES_FOLDER,
    PIXELS_FOLDER,
}
"""Files of a recording in its folder."""

MAX_FILE_BYTES = 1 << 30
"""Maximum unpacked size of a file in a recording. The longest night needs less."""

MAX_EXPANSION, ALWAYS_ALLOWED_BYTES = 100, 1 << 24
"""Maximum ratio of an unpacked file to the whole zip file, and the size below which this limit does not apply."""

MAX_LINES, MAX_LINE_BYTES = 2_000_000, 1 << 24
"""A night of LSSTCam has 200 000 raws; the longest line has the results of one exposure."""

ModelT = TypeVar("ModelT", bound=BaseModel)


def _check_size(name: str, size_bytes: int, limit: int = MAX_FILE_BYTES, advice: str = "") -> None:
    if size_bytes > limit:
        raise ConfigurationError("recording", f"{name} is larger than {limit} bytes{advice}")


class _FolderReader:
    def __init__(self, root: Path) -> None:
        self._root = root

    def read(self, name: str) -> bytes | None:
        path = self._root / name
        if not path.is_file():
            return None
        _check_size(name, path.stat().st_size)
        return path.read_bytes()

    def list_names(self) -> list[str]:
        return sorted(str(path.relative_to(self._root)) for path in self._root.rglob("*") if path.is_file())

    def close(self) -> None:
        """Do nothing, because no file is kept open."""


class _ZipReader:
    def __init__(self, path: Path) -> None:
        self._zip = zipfile.ZipFile(path)
        self._max_bytes = max(MAX_EXPANSION * path.stat().st_size, ALWAYS_ALLOWED_BYTES)

    def read(self, name: str) -> bytes | None:
        try:
            member = self._zip.getinfo(name)
        except KeyError:
            return None
        _check_size(name, member.file_size)
        _check_size(
            name, member.file_size, self._max_bytes, f", {MAX_EXPANSION} times the zip file; unpack it if you trust it"
        )
        if member.compress_type not in {
            zipfile.ZIP_STORED,
            zipfile.ZIP_DEFLATED,
        }:  # Python expands others without a limit
            raise ConfigurationError("recording", f"{name} has an unusual compression; unpack the zip file")
        try:
            with self._zip.open(member) as file:
                return file.read(member.file_size)  # limit the read, because the declared size may be false
        except (zipfile.BadZipFile, zlib.error, EOFError, RuntimeError) as error:
            raise ConfigurationError("recording", f"{name} cannot be unpacked: {error}") from error

    def list_names(self) -> list[str]:
        return [name for name in self._zip.namelist() if ".." not in name.split("/") and not name.endswith("/")]

    def close(self) -> None:
        self._zip.close()


def resolve_packaged(path: Path) -> Path:
    """Resolve the name or checkout path of a packaged night. Any other path is returned unchanged."""
    packaged = NIGHTS / path.name
    is_packaged_name = path.parts[:-1] in {(), ("replay", "nights")}
    return packaged if is_packaged_name and not path.exists() and (packaged / MANIFEST_FILE).is_file() else path


def _open(path: Path) -> _FolderReader | _ZipReader:
    path = resolve_packaged(path)
    if path.is_dir():
        return _FolderReader(path)
    try:
        return _ZipReader(path)
    except FileNotFoundError as error:
        raise ConfigurationError("recording", f"{path} does not exist") from error
    except (OSError, zipfile.BadZipFile) as error:
        raise ConfigurationError("recording", f"{path} is neither a folder nor a zip file: {error}") from error


def _read_manifest(files: _FolderReader | _ZipReader, path: Path) -> Manifest:
    data = files.read(MANIFEST_FILE)
    if data is None:
        raise ConfigurationError("recording", f"{path} contains no {MANIFEST_FILE}")
    try:
        fields = load_json(data)
    except ValueError as error:
        raise ConfigurationError(MANIFEST_FILE, describe_json_error(error)) from error
    if not isinstance(fields, dict) or fields.get("format") != FORMAT:
        raise ConfigurationError(MANIFEST_FILE, f"{path} is no {FORMAT}")
    version = fields.get("version")
    if isinstance(version, int) and version > VERSION:
        raise ConfigurationError(
            f"{MANIFEST_FILE}: version", f"is {version}; this release reads up to {VERSION}: play it with a newer one"
        )
    try:
        return Manifest.model_validate(fields)
    except ValidationError as error:
        raise ConfigurationError(MANIFEST_FILE, format_first_error(error)) from error


def _read_text(files: _FolderReader | _ZipReader, name: str) -> bytes:
    data = files.read(name) or b""
    if max(data.count(b"\n"), data.count(b"\r")) > MAX_LINES:
        raise ConfigurationError(name, f"has more than {MAX_LINES} lines")
    return data


def _parse_lines(files: _FolderReader | _ZipReader, name: str, read: Callable[[str], Any]) -> Iterator[Any]:
    for number, line in enumerate(
        io.TextIOWrapper(io.BytesIO(_read_text(files, name)), "utf-8-sig", "replace"), start=1
    ):
        _check_size(f"{name}, line {number},", len(line), MAX_LINE_BYTES)
        if not line.strip():
            continue
        try:
            yield read(line)
        except ValidationError as error:
            raise ConfigurationError(name, f"line {number}: {format_first_error(error)}") from error


def _parse_document(files: _FolderReader | _ZipReader, name: str, model: type[ModelT]) -> ModelT | None:
    data = files.read(name)
    try:
        return None if data is None else model.model_validate_json(data.decode("utf-8-sig", "replace"))
    except ValidationError as error:
        raise ConfigurationError(name, format_first_error(error)) from error


def read_recording(path: Path, *, archives: Iterable[Path] = ()) -> Recording:
    """Read a recording, a folder or a zip file. ``archives`` are folders with the files that it does not contain.

    Raises
    ------
    ConfigurationError
        Raised, naming file, line and field, for a file that is not a recording, or one of a later version.
    """
    with closing(_open(path)) as files:
        manifest = _read_manifest(files, path)
        headers = _read_text(files, "headers.txt").decode("ascii", "replace")
        exposures = _parse_lines(files, "exposures.jsonl", PlannedExposure.model_validate_json)
        return Recording(
            manifest=manifest,
            events=sorted(_parse_lines(files, "events.jsonl", EVENT.validate_json), key=lambda event: event.at_s),
            headers=NightHeaders.from_text(headers, manifest.header_order),
            exposures={exposure.exposure_id: exposure for exposure in exposures},
            results=list(_parse_lines(files, "results.jsonl", ResultTable.model_validate_json)),
            summaries=list(_parse_lines(files, "summaries.jsonl", RecordedSummary.model_validate_json)),
            source=path,
            inputs=_parse_document(files, "inputs.json", NightInputs),
            outcome=_parse_document(files, "outcome.json", NightOutcome),
            pictures=list(_parse_lines(files, "pictures.jsonl", Thumbnail.model_validate_json)),
            outputs=list(_parse_lines(files, "outputs.jsonl", OutputTable.model_validate_json)),
            archives=tuple(archives),
        )


def read_pixels(recording: Recording, key: str) -> bytes | None:
    """Return a file of the recording's pixels; None if it does not exist."""
    return read_member(recording, f"{PIXELS_FOLDER}/{key}")


def read_member(recording: Recording, name: str) -> bytes | None:
    """Return a file of the recording; None if it does not exist."""
    if recording.source is None:
        return None
    with closing(_open(recording.source)) as files:
        return files.read(name)


def read_members(source: Path, folder: str) -> Iterator[tuple[str, bytes]]:
    """Yield the key and the content of each file in a recording's `PIXELS_FOLDER` or `FILES_FOLDER`."""
    with closing(_open(source)) as files:
        for name in files.list_names():
            if name.startswith(f"{folder}/"):
                yield name.removeprefix(f"{folder}/"), files.read(name) or b""


def _serialize(recording: Recording) -> Iterator[tuple[str, str]]:
    """Yield name and text of every file but the pixels."""

    def lines(models: Iterable[BaseModel]) -> str:
        return "".join(model.model_dump_json(exclude_defaults=True) + "\n" for model in models)

    # Write the current version: the recording may have gained fields that the version it was read from lacks.
    manifest = recording.manifest.model_copy(
        update={"version": VERSION, "header_order": tuple(recording.headers.order)}
    )
    yield MANIFEST_FILE, manifest.model_dump_json(indent=1) + "\n"
    # Add the kind explicitly, because exclude_defaults would drop it.
    yield (
        "events.jsonl",
        "".join(
            json.dumps({"at_s": event.at_s, "kind": event.kind} | event.model_dump(mode="json", exclude_defaults=True))
            + "\n"
            for event in sorted(recording.events, key=lambda event: event.at_s)
        ),
    )
    yield "headers.txt", recording.headers.to_text()
    yield "exposures.jsonl", lines(recording.exposures[number] for number in sorted(recording.exposures))
    if recording.results:
        yield "results.jsonl", lines(recording.results)
    if recording.summaries:
        yield "summaries.jsonl", lines(recording.summaries)
    if recording.outputs:
        yield "outputs.jsonl", lines(recording.outputs)
    if recording.pictures:
        yield "pictures.jsonl", lines(recording.pictures)
    if recording.outcome is not None:
        yield "outcome.json", recording.outcome.model_dump_json(indent=1) + "\n"
    if recording.inputs is not None:
        yield "inputs.json", lines([recording.inputs])


def write_recording(
    recording: Recording,
    path: Path,
    *,
    pixels: Iterable[tuple[str, bytes]] = (),
    files: Iterable[tuple[str, bytes]] = (),
    overwrite: bool = False,
) -> None:
    """Write a recording: as a zip file if its name ends so, otherwise as a folder.

    Parameters
    ----------
    pixels
        Keys and bytes of the raws to keep.
    files
        Checksums and bytes of the input files to keep.
    overwrite
        Replace an existing recording; other files are never changed.

    Raises
    ------
    ConfigurationError
        Raised if the path already exists, or cannot be written.
    """
    members = itertools.chain(
        ((name, text.encode()) for name, text in _serialize(recording)),
        ((f"{PIXELS_FOLDER}/{key}", data) for key, data in pixels),
        ((f"{FILES_FOLDER}/{checksum}", data) for checksum, data in files),
    )
    try:
        _write(path, members, overwrite=overwrite)
    except OSError as error:
        raise ConfigurationError("recording", f"{path} cannot be written: {error.strerror}") from error


def write_replay(replayed: Recording, path: Path) -> None:
    """Write the results of a replay. Its raws and input files are not copied, unless it replaces its own recording."""
    if replayed.source is not None and replayed.source.resolve() == path.resolve() and path.exists():
        replace_results(path, replayed)
    else:
        write_recording(replayed, path, overwrite=True)


def replace_results(path: Path, replayed: Recording) -> None:
    """Replace a recording with its replay, and keep its raws and input files."""
    pixels = read_members(path, PIXELS_FOLDER)
    write_recording(replayed, path, pixels=pixels, files=read_members(path, FILES_FOLDER), overwrite=True)


def _write(path: Path, members: Iterable[tuple[str, bytes]], *, overwrite: bool) -> None:
    if path.exists() and (not path.is_dir() or any(path.iterdir())):
        is_recording = path.suffix == ".zip" or (path / MANIFEST_FILE).exists()
        if not overwrite or not is_recording:
            raise ConfigurationError("recording", f"{path} already exists")
    temporary = path.with_name(f".{path.name}.part")
    # A killed writer may have moved a user's files there already, so only those of a recording are removed.
    for leftover in filter(Path.exists, (temporary / name for name in RECORDING_FILES)):
        shutil.rmtree(leftover) if leftover.is_dir() else leftover.unlink()
    temporary.parent.mkdir(parents=True, exist_ok=True)
    if path.suffix == ".zip":
        _write_zip(temporary, members)
    else:
        for name, data in members:
            target = temporary / name
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(data)
        for other in path.iterdir() if path.is_dir() else ():
            # Other files, such as the tolerances of a test night, stay.
            if other.name not in RECORDING_FILES:
                other.replace(temporary / other.name)
        if path.is_dir():
            shutil.rmtree(path)
    temporary.replace(path)


def _write_zip(path: Path, members: Iterable[tuple[str, bytes]]) -> None:
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as archive:
        for name, data in members:
            # A fixed date, so that the same night always gives the same file.
            member = zipfile.ZipInfo(name, date_time=(1980, 1, 1, 0, 0, 0))
            # Store pixels without deflating, which gains little and would slow down each replay.
            is_image = name.startswith((f"{PIXELS_FOLDER}/", f"{FILES_FOLDER}/"))
            member.compress_type = zipfile.ZIP_STORED if is_image else zipfile.ZIP_DEFLATED
            archive.writestr(member, data)
