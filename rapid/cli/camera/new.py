"""Write a new camera's definition from the headers of its raw files, for `rapid camera new` and `rapid up FOLDER`."""

import contextlib
import functools
import itertools
import math
import os
import re
import tempfile
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from payloads.raw.camera_definition import format_rig_lines, infer_definition, make_camera_name
from payloads.raw.camera_mosaic import find_mosaic, list_detector_keys
from payloads.raw.camera_samples import SampleRaw, choose_samples, merged_header, read_header_values, read_image_type
from payloads.raw.known_instruments import find_instrument
from payloads.raw.pixels import image_shape
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.guesses import WRITTEN_MARKER, find_guesses
from rapid.definitions.camera.models import CAMERA_NAME, Camera
from rapid.definitions.camera.rig import Rig
from rapid.definitions.camera.store import extend_definition, list_cameras, load_camera, load_guesses
from rapid.definitions.exposure.common_keys import IMAGE_TYPE_KEYS
from rapid.definitions.exposure.identity import choose_camera
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.optics_keys import read_rig
from rapid.definitions.exposure.processed_files import count_processing_indications, find_origin
from rapid.definitions.exposure.reader import read_info
from rapid.errors import (
    ConfigurationError,
    NotFoundError,
    RapidError,
    RawError,
    RefusedError,
    UndatedRawError,
    WrongCameraError,
)
from rapid.image_files.compressed_files import is_compressed
from rapid.image_files.fits_header import FitsStructure, open_ranges, scan
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.directory import read_file
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.outside.arrival.link_folders import is_redundant_link
from rapid.outside.arrival.range_reader import RangedBytes, as_raw_errors

MAX_SAMPLES_PER_TYPE = 3
"""Maximum number of raws of one type and size that are kept as samples. A night has gigabytes of them."""

MAX_SAMPLES = 40
"""Total number of samples beyond which a file is no longer kept merely because it has a new filter.

A header keyword that is mistaken for the filter may have another value in every file, and would otherwise keep them all.
"""


MAX_HEADERS_READ = 200
"""Maximum number of files whose headers are read to find the camera of a folder."""

PIXEL_SCALE_KEYS = ("plate_scale_arcsec_per_mm", "pixel_arcsec")
"""The keys of a camera definition that can give its pixel scale."""


@dataclass(frozen=True)
class InferredCamera:
    """The camera that took a set of files, as inferred from their headers.

    Attributes
    ----------
    path
        The definition file, which the user can edit; None for a camera that was already defined.
    guesses
        Lines of the definition whose value is not from the headers.
    question
        A sentence that asks for a value without which the results would be wrong; None if nothing is needed.
    is_new
        Whether the definition was written just now.
    is_readable
        Whether the files can be read with it. If not, `question` says why.
    scale_note
        A sentence that says why the pixel scale is unknown or doubtful; None if it is neither.
    samples
        A few raws of each type.
    """

    camera: Camera
    path: Path | None = None
    guesses: list[str] = field(default_factory=list)
    question: str | None = None
    is_new: bool = False
    is_readable: bool = True
    scale_note: str | None = None
    samples: Sequence[Path] = ()


def find_raws(
    paths: Iterable[Path],
    camera: Camera | None = None,
    *,
    skipped: Iterable[Path] = (),
    others: list[Path] | None = None,
) -> list[Path]:
    """Return the given files, and the files with a raw's name below the given folders, sorted within each folder.

    Hidden folders, recycle bins, snapshots, data folders of Rapid Analysis and the ``skipped`` folders are not searched.
    ``others`` receives the files with other names, and the hidden folders, recycle bins and snapshots.
    """
    skipped_folders = {folder.resolve() for folder in skipped}
    raws: list[Path] = []
    for path in paths:
        if not path.is_dir():
            raws.append(path)
        for folder, subfolders, names in os.walk(path):
            current = Path(folder)
            kinds = {current / name: classify_file(name, camera) for name in sorted(names)}
            if others is not None:
                others += [file for file, kind in kinds.items() if kind in {FileKind.OTHER, FileKind.UNSUPPORTED}]
                others += [current / name for name in subfolders if is_ignored_folder(name)]
            subfolders[:] = sorted(
                name
                for name in subfolders
                if not is_ignored_folder(name) and (current / name).resolve() not in skipped_folders
            )
            if "results.sqlite" in names:
                subfolders[:] = [name for name in subfolders if name not in {"calibs", "products", "sky"}]
            raws += [file for file, kind in kinds.items() if kind is FileKind.RAW and not is_redundant_link(file, path)]
    # Of several paths to one file, that of the file itself is kept. A link must never make it look like a duplicate.
    by_file = {os.path.realpath(raw): raw for raw in sorted(raws, key=Path.is_symlink)[::-1]}
    return [raw for raw in raws if by_file[os.path.realpath(raw)] == raw]


def describe_other_files(others: Sequence[Path], *, limit: int = 10) -> Iterator[str]:
    """Yield a sentence on the files, and one on the folders, that `find_raws` has left out. It names ``limit`` files."""
    files, folders = ([path for path in others if path.is_dir() is is_folder] for is_folder in (False, True))
    endings = Counter(
        "hidden" if path.name.startswith(".") else path.suffix.lower() or path.name for path in files[limit:]
    )
    if files:
        rest = ", ".join(f"{count} {ending}" for ending, count in endings.most_common(5))
        names = ", ".join(map(str, files[:limit])) + (f" and {endings.total()} more ({rest})" if rest else "")
        yield f"Skipped for not being named like a raw: {pluralize(files, 'file')} ({names})."
    if folders:
        yield f"Not searched: {pluralize(folders, 'hidden folder')} or recycle bin, such as {folders[0]}."


def infer_camera(paths: Iterable[Path], folder: Path, *, name: str = "", has_rig: bool = True) -> InferredCamera:
    """Return the main camera of the files. Write its definition into ``folder``, unless one is already there.

    Parameters
    ----------
    paths
        Raws, or folders with raws. Unreadable files, processed copies and files of other cameras are ignored.
    folder
        A definition of the same instrument in this folder is used as it is, with the user's edits.
    name
        Name of a new camera; by default that of the instrument.
    has_rig
        As for `infer_definition`.

    Raises
    ------
    NotFoundError
        Raised if there is no readable raw.
    """
    samples = sample_raws(list(paths), skipped=[folder])
    first_path, structure = samples[0]
    instrument = read_header_values(structure).text("INSTRUME") or ""
    with contextlib.suppress(WrongCameraError):
        defined_camera = choose_camera(merged_header(structure), name=parse_raw_name(first_path.name))
        if load_guesses(defined_camera.name)[0].parent.resolve() != folder.resolve():
            return InferredCamera(defined_camera)
    raws = choose_raws([path for path, _ in samples])
    path = _find_definition(folder, instrument, name)
    is_new = path is None
    if path is None:
        folder.mkdir(parents=True, exist_ok=True)
        name = name or _choose_unused_name(instrument, folder)
        try:
            path = write_new_camera(raws, folder, name=name, has_rig=has_rig)[0]
        except (RawError, ConfigurationError):  # one damaged raw must not decide for the others
            if not (intact := [path for path, _ in samples[:MAX_SAMPLES] if _can_infer(path)]):
                raise
            (folder / f"{name}.yaml").unlink(missing_ok=True)  # the failed attempt may have written it
            raws = choose_raws(intact)
            path = write_new_camera(raws, folder, name=name, has_rig=has_rig)[0]
    text = path.read_text(encoding="utf-8")
    read_error = explain_read_failure(path, raws[:1])
    question = scale_note = None
    camera = load_camera(str(path.resolve()))
    if read_error:
        question = f"The raws cannot be read until you have corrected {path}: {read_error}"
    elif guess := next((guess for guess in find_guesses(text) if guess.key in PIXEL_SCALE_KEYS), None):
        effect = "Sizes in arcsec may be wrong" if camera.has_pixel_scale else "Verdicts give sizes in pixels"
        scale_note = f"{effect}: {guess.question}."
        question = f"What is the pixel scale in arcsec? {scale_note} Replace line {guess.line} of {path} by `pixel_arcsec: VALUE`."
    guesses = _list_guessed_lines(text)
    return InferredCamera(
        camera, path, guesses, question, is_new=is_new, is_readable=not read_error, scale_note=scale_note, samples=raws
    )


def add_missing_rig(definition: Path, samples: Sequence[Path]) -> str | None:
    """Name the rig in a definition that lacks it, as when its first raws did not name it; return the line."""
    text = definition.read_text(encoding="utf-8")
    if not text.startswith(WRITTEN_MARKER) or re.search(r"^\W*rig\b", text, re.MULTILINE):
        return None
    lines = (line for raw in samples for line in format_rig_lines(read_header_values(scan_headers(raw))))
    if line := next(lines, None):
        extend_definition(definition, line)
    return line


def _can_infer(raw: Path) -> bool:
    """Return whether a raw by itself gives a valid definition."""
    try:
        with tempfile.TemporaryDirectory(prefix="rapid-camera-") as folder:
            write_new_camera([raw], Path(folder), name="Trial")
    except (RapidError, OSError):
        return False
    return True


def sample_raws(paths: Sequence[Path], *, skipped: Iterable[Path] = ()) -> list[SampleRaw]:
    """Return samples of the main camera's raws among files and folders. Raise `NotFoundError` if none is readable."""
    raws = find_raws(paths, skipped=skipped)
    samples = _sample_headers(raws[:: math.ceil(len(raws) / MAX_HEADERS_READ) or 1])
    if len(raws) > MAX_HEADERS_READ and list_detector_keys(samples):  # No CCD of a mosaic must be missed.
        samples = _sample_headers(raws)
    if not samples:
        advice = "A raw is a complete FITS or XISF file with an image"
        raise NotFoundError("readable", "raw", owner=", ".join(map(str, paths[:3])) or "the folder", advice=advice)
    return samples


def _sample_headers(raws: Sequence[Path]) -> list[SampleRaw]:
    """Return the headers of the files from the instrument that has collected the most light.

    Calibrated copies are left out. These are the files whose headers have more indications of processing than that of the
    least processed sky exposure.
    """
    samples_by_instrument: dict[str | None, list[SampleRaw]] = {}
    for path in raws:
        with contextlib.suppress(RawError, OSError):
            structure = scan_headers(path)
            if structure.images:
                samples_by_instrument.setdefault(read_header_values(structure).text("INSTRUME"), []).append(
                    (path, structure)
                )
    unnamed = samples_by_instrument.get(None, [])
    if len(samples_by_instrument) > 1 and not any(read_image_type(structure).is_sky for _, structure in unnamed):
        samples_by_instrument.pop(None, None)  # masters often lose the name of their instrument
    samples = _select_newest_rig(max(samples_by_instrument.values(), key=_count_pixel_seconds, default=[]))
    n_processing_indications = [
        count_processing_indications(merged_header(structure), str(path)) for path, structure in samples
    ]
    n_indications_of_sky_exposures = [
        n_indications
        for n_indications, (_, structure) in zip(n_processing_indications, samples, strict=True)
        if read_image_type(structure).is_sky
    ]
    return [
        sample
        for sample, n_indications in zip(samples, n_processing_indications, strict=True)
        if n_indications <= min(n_indications_of_sky_exposures or n_processing_indications)
    ]


def _select_newest_rig(samples: list[SampleRaw]) -> list[SampleRaw]:
    """Return the samples that agree with the `Rig` of the newest sky exposure. Older ones may have former names."""
    headers = {path: read_header_values(structure) for path, structure in samples}
    ranks = {path: (read_image_type(raw).is_sky, headers[path].text("DATE-OBS") or "") for path, raw in samples}
    named = [path for path, values in headers.items() if read_rig(values) != Rig()]
    rig = read_rig(headers[max(named, key=ranks.__getitem__)]) if named else Rig()
    return [(path, raw) for path, raw in samples if rig.find_difference(read_rig(headers[path])) is None]


def _count_pixel_seconds(samples: Sequence[SampleRaw]) -> float:
    """Return the sum of pixels times exposure time. A guide camera writes more files, but they are small and short."""
    return sum(
        sum(math.prod(image_shape(image)) for image in structure.images)
        * max(read_header_values(structure).number("EXPTIME", "EXPOSURE", low=0.0, high=1e5) or 0.0, 1.0)
        for _, structure in samples
    )


def _find_definition(folder: Path, instrument: str, name: str) -> Path | None:
    """Return the definition file in a folder that has the given name or, without a name, describes the instrument."""
    for path in sorted(folder.glob(f"{name or '*'}.yaml")):
        camera = load_camera(str(path.resolve()))
        if name or (instrument in {camera.name, *camera.aliases} if instrument else not camera.aliases):
            return path
    return None


def _choose_unused_name(instrument: str, folder: Path) -> str:
    """Return a name for an instrument that no other camera has."""
    used_names = {name.lower() for name in (*list_cameras(), *(path.stem for path in folder.glob("*.yaml")))}
    names = (make_camera_name(instrument) + (f"-{number}" if number > 1 else "") for number in itertools.count(1))
    return next(name for name in names if name.lower() not in used_names)


def _list_guessed_lines(text: str) -> list[str]:
    lines = text.splitlines()
    return drop_repeats(lines[guess.line - 1].strip() for guess in find_guesses(text))


def choose_raws(raws: Sequence[Path]) -> list[Path]:
    """Return a few raws of each type and size, and one of each filter and CCD. The first has the camera's usual readout mode.

    Raises
    ------
    RawError
        Raised for a file that is not a raw.
    """
    samples: list[SampleRaw] = []
    counts: Counter[Hashable] = Counter()
    files = [(path, scan_headers(path)) for path in raws]
    mosaic = find_mosaic(files)
    for path, structure in filter(mosaic.is_of_first_ccd, files) if mosaic else files:
        values = read_header_values(structure)
        instrument_type_shape = (
            values.text("INSTRUME"),
            values.text(*IMAGE_TYPE_KEYS),
            tuple(map(image_shape, structure.images[:1])),
        )
        filters = tuple(str(value) for key, value in merged_header(structure).items() if re.search("FI?LT", key))
        counts.update([instrument_type_shape, (instrument_type_shape, filters)])
        if counts[instrument_type_shape] <= MAX_SAMPLES_PER_TYPE or (
            counts[instrument_type_shape, filters] == 1 and len(samples) < MAX_SAMPLES
        ):
            samples.append((path, structure))
    usual_mode_samples, other_mode_paths = choose_samples(samples)
    of_each_ccd = [path for path, _ in mosaic.files.values()] if mosaic else []
    return drop_repeats([path for path, _ in usual_mode_samples] + other_mode_paths + of_each_ccd)


def explain_read_failure(camera: Path, raws: Sequence[Path]) -> str | None:
    """Return the reason why the raws cannot be read with a new camera definition; None if they can."""
    for raw in raws:
        definition = load_camera(str(camera.resolve()))
        try:
            read_info(open_ranges(read_file(str(raw), max_held_bytes=0)), uri=str(raw), camera=definition)
        except UndatedRawError:
            snapshot = inspect_file(str(raw), kind=FileKind.RAW, camera=definition)
            if snapshot is not None and snapshot.problem is not None:
                return f"{raw}: {snapshot.problem.message}"
        except RawError as error:
            return f"{raw}: {error.message}"
    return None


def needs_camera_option(raw: Path) -> bool:
    """Return whether a raw's header lacks the camera's name, so that commands need --camera."""
    return read_header_values(scan_headers(raw)).text("INSTRUME") is None


def write_new_camera(
    raws: Sequence[Path], folder: Path = Path(), *, name: str = "", has_rig: bool = True
) -> tuple[Path, list[str]]:
    """Write the definition of a new camera into a folder. Its name is ``name``, or else that of the instrument.

    Returns
    -------
    path : Path
    guesses : list of str
        Lines that the user must check, because the headers do not have the value.

    Raises
    ------
    RawError
        Raised for a file that is not a raw, or for raws of several cameras.
    RefusedError
        Raised if the definition exists, or the name is not valid.
    """
    if name and not re.fullmatch(CAMERA_NAME, name):
        raise RefusedError(f"--name {name!r}: use letters, digits, - and _, and start with a letter")
    files = [(path, scan_headers(path)) for path in raws]
    mosaic = find_mosaic(files)  # The pixels of one CCD suffice.
    files = [raw if mosaic and not mosaic.is_of_first_ccd(raw) else (raw[0], _scan_file(raw[0])) for raw in files]
    instruments = {read_header_values(structure).text("INSTRUME") or "" for _, structure in files}
    if len(instruments) > 1:
        raise WrongCameraError(f"raws of more than one camera: {', '.join(sorted(instruments))}")
    instrument = instruments.pop()
    path = folder / f"{name or make_camera_name(instrument)}.yaml"
    with as_raw_errors():
        text = infer_definition(instrument, files, name=name, has_rig=has_rig)
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError as error:
        raise RefusedError(f"{path} already exists; move or delete it to generate a new one") from error
    load_camera(str(path.resolve()))
    return path, _list_guessed_lines(text)


def camera_from_preset(raw: Path) -> tuple[Camera, list[str]] | None:
    """Return the camera of a raw, and its guessed values, if settings for its instrument are built in; otherwise None."""
    values = read_header_values(scan_headers(raw))
    if find_instrument(values.text("INSTRUME") or "", values.text("TELESCOP") or "") is None:
        return None
    with tempfile.TemporaryDirectory(prefix="rapid-camera-") as folder:
        path, guesses = write_new_camera([raw], Path(folder))
        return load_camera(str(path)), guesses


def scan_headers(path: Path) -> FitsStructure:
    """Return the headers and HDU layout of a FITS file without reading its pixels. Its ``data`` cannot be used."""
    status = path.stat()
    return _scan_headers(path, (path.absolute(), status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns))


# Inferring a camera looks at each of its samples several times.
@functools.lru_cache(maxsize=2 * MAX_HEADERS_READ)
def _scan_headers(path: Path, _version: Hashable) -> FitsStructure:
    with path.open("rb") as file:
        descriptor = file.fileno()
        data = RangedBytes(os.fstat(descriptor).st_size, lambda offset, length: os.pread(descriptor, length, offset))
        try:
            with as_raw_errors():
                if is_compressed(data):
                    data.switch_to_decompressed()
                structure = scan(data)
                for image in structure.images:
                    image_shape(image)  # an impossible size must fail this file, and not the inference of its camera
                return _add_implied_keys(FitsStructure(b"", structure.hdus), path)
        except RawError as error:
            raise type(error)(f"{path}: {error.message}", **error.facts) from error


def _add_implied_keys(structure: FitsStructure, path: Path) -> FitsStructure:
    """Add the keys that follow from the program that wrote a file, such as the type of a master."""
    structure.primary.update(find_origin(merged_header(structure), str(path.absolute())).keys)
    return structure


def _scan_file(path: Path) -> FitsStructure:
    """Return a file whose pixels are read on demand, because the samples of a camera would fill the memory."""
    try:
        return _add_implied_keys(scan(open_ranges(read_file(str(path), max_held_bytes=0))), path)
    except RawError as error:
        raise type(error)(f"{path}: {error.message}", **error.facts) from error
