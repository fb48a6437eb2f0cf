"""Skip a stack of the sky if its sub-frames are there too, because their light would count twice."""

import os
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import islice
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.processed_files import find_origin, is_sub_frame
from rapid.errors import StackedImageError
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.inspect_file import FileSnapshot, inspect_file
from rapid.outside.arrival.models import RawHeader

SAMPLES_PER_FOLDER = 20
"""Number of files in a folder that are read for being nearest in time to a stack, and as many at equal steps."""
MAX_FOLDERS, MAX_FILES = 2000, 400
"""Limits of the search around one stack, which delays the raws that arrive meanwhile."""


def skip_repeated_stack(file: FileSnapshot, others: Iterable[RawHeader]) -> FileSnapshot:
    """Return a stack as a problem if one of the ``others`` has its light too; any other file unchanged."""
    if (stack := file.header) is None or stack.info.n_stacked is None:
        return file
    for other in others:
        if stack.header.get("INSTRUME") not in {None, "", other.header.get("INSTRUME")}:
            continue
        if is_sub_frame(other.info, stack.info):
            reason = "it is a stack, and its sub-frames are judged instead, such as"
        elif _is_longer_version(other, stack):
            reason = "it is a stack, and another version of it is judged instead:"
        else:
            continue
        return replace(file, header=None, problem=StackedImageError(f"{reason} {Path(split_uri(other.uri)[0]).name}"))
    return file


def _is_longer_version(other: RawHeader, stack: RawHeader) -> bool:
    """Whether two stacks have the same start, as when a growing one is saved twice. Names decide between equal ones."""
    lengths = [(one.info.exposure_time_s or 0.0, one.uri) for one in (other, stack)]
    is_same_start = stack.info.begin is not None and other.info.begin == stack.info.begin
    return is_same_start and other.info.detector == stack.info.detector and lengths[0] > lengths[1]


def read_neighbours(
    path: Path, root: Path, camera: Camera | None, is_ignored: Callable[[str], bool]
) -> Iterator[RawHeader]:
    """Yield samples of the raws below ``root``, those in the folders nearest to a file first.

    The files are asked, and not the earlier arrivals, so that the answer depends neither on their order nor on a restart.
    """
    samples = (
        sample
        for folder, names in islice(_walk_outwards(path.parent, root, is_ignored), MAX_FOLDERS)
        for sample in _sample_files(folder, names, path, camera)
    )
    for sample in islice(samples, MAX_FILES):
        if (file := inspect_file(sample, kind=FileKind.RAW, camera=camera)) and file.header:
            yield file.header


def _walk_outwards(start: Path, root: Path, is_ignored: Callable[[str], bool]) -> Iterator[tuple[str, list[str]]]:
    searched = None
    for top in (folder for folder in (start, *start.parents) if folder.is_relative_to(root)):
        for folder, subfolders, names in os.walk(top):
            paths = {name: f"{folder}/{name}" for name in subfolders}
            subfolders[:] = [name for name in subfolders if paths[name] != searched and not is_ignored(paths[name])]
            subfolders.sort(key=lambda name: not name.startswith(start.name))  # M31_sub is the partner of M31
            yield folder, names
        searched = str(top)


def _sample_files(folder: str, names: list[str], stack: Path, camera: Camera | None) -> list[str]:
    paths = [f"{folder}/{name}" for name in sorted(names) if classify_file(name, camera) is FileKind.RAW]
    if folder != str(stack.parent):  # an archive of stacks must not use up the samples
        paths = [path for path in paths if not find_origin({}, path).is_stack]
    written_s = _read_time_s(str(stack))
    nearest = sorted(paths, key=lambda path: abs(_read_time_s(path) - written_s))[:SAMPLES_PER_FOLDER]
    return list(dict.fromkeys([*nearest, *paths[:: len(paths) // SAMPLES_PER_FOLDER + 1]]))


def _read_time_s(path: str) -> float:
    try:
        return Path(path).stat().st_mtime
    except OSError:
        return 0.0
