"""Sort the files of `rapid judge` by camera, and infer the cameras that have no definition.

`Rig` and `Optics` compare two files, as they compare an arriving raw with its camera in the live system.
"""

import contextlib
import os
import shutil
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import takewhile
from pathlib import Path

from payloads.raw.camera_samples import merged_header, read_header_values, read_image_type
from payloads.raw.pixels import image_shape
from rapid.cli.camera.new import InferredCamera, find_raws, infer_camera, scan_headers
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import Optics
from rapid.definitions.camera.rig import Rig
from rapid.definitions.exposure.optics_keys import read_optics, read_rig
from rapid.definitions.exposure.processed_files import find_origin
from rapid.errors import NotFoundError, RapidError, RawError, RefusedError, UnreadableRawError
from rapid.outside.arrival.models import RawHeader
from rapid.system.camera import load_and_register_camera
from rapid.system.standalone.cache_folder import ENTRY_ERRORS, CacheFolder
from rapid.system.standalone.cache_key import describe_files, make_key, make_software_key
from rapid.system.standalone.exposures import FileExposure, FileProblem, read_exposures


@dataclass
class CameraFiles:
    """The files of one camera.

    Attributes
    ----------
    scale_note
        A sentence that says why the inferred pixel scale is unknown or doubtful; None if it is neither.
    split_note
        Why its files are judged apart from similar ones; None if there are no such files.
    """

    camera: Camera
    scale_note: str | None = None
    paths: list[Path] = field(default_factory=list)
    exposures: list[FileExposure] = field(default_factory=list)
    split_note: str | None = None

    @property
    def name(self) -> str:
        """The camera's name."""
        return self.camera.name


def sort_by_camera(
    paths: Sequence[Path],
    folder: Path,
    *,
    camera: str | None,
    others: list[Path] | None = None,
    cache: CacheFolder | None = None,
) -> tuple[list[CameraFiles], list[FileProblem]]:
    """Group files and folders by camera. Return the cameras that have exposures, and the files that cannot be judged.

    Parameters
    ----------
    folder
        The folder into which the definitions of inferred cameras are written.
    camera
        Name or definition file of the only camera; None to infer the cameras.
    others
        As for `find_raws`.
    cache
        Where inferred definitions are kept for later runs.

    Raises
    ------
    RefusedError
        Raised if no file in the folders is named like a raw.
    """
    requested_camera = load_and_register_camera(camera) if camera else None
    raws = list(dict.fromkeys(find_raws(paths, requested_camera, others=others)))
    if not raws:
        raise RefusedError(f"there is no FITS file in {', '.join(map(str, paths))}")
    problems: list[FileProblem] = []
    cameras = (
        [CameraFiles(requested_camera, paths=raws)]
        if requested_camera
        else _infer_cameras(raws, folder, problems, cache)
    )
    earlier_raws: list[RawHeader] = []
    # Cameras with few files come last, because a cropped stack looks like a camera of its own.
    for camera_files in sorted(cameras, key=lambda camera_files: -len(camera_files.paths)):
        camera_files.exposures, unusable_files = read_exposures(
            camera_files.paths, camera_files.camera, elsewhere=earlier_raws
        )
        earlier_raws += (raw for exposure in camera_files.exposures for raw in exposure.raws.values())
        problems += unusable_files
    return [camera_files for camera_files in cameras if camera_files.exposures], sorted(
        problems, key=lambda problem: problem.path
    )


_infer = partial(infer_camera, has_rig=False)  # The files are grouped already.


def _infer_or_recall(paths: Sequence[Path], folder: Path, cache: CacheFolder | None) -> InferredCamera:
    """Return the camera of some files. Its definition is taken from the cache if none of them has been touched since."""
    if cache is None:
        return _infer(paths, folder)
    entry = make_key("camera", make_software_key(), paths, [list(describe_files(path.absolute())) for path in paths])

    with contextlib.suppress(*ENTRY_ERRORS, RapidError):
        with cache.read(entry) as kept:
            kept.extractall(folder)
        if (recalled := _infer(paths, folder)).is_readable and not recalled.is_new:
            return recalled
    shutil.rmtree(folder, ignore_errors=True)

    inferred = _infer(paths, folder)
    if inferred.path is not None:
        with contextlib.suppress(OSError):
            cache.write(entry, {str(path.relative_to(folder)): path for path in folder.rglob("*")})
    return inferred


def _infer_cameras(
    raws: Sequence[Path], folder: Path, problems: list[FileProblem], cache: CacheFolder | None
) -> list[CameraFiles]:
    """Return the camera of each combination of instrument and telescope; add the files without one to ``problems``."""
    setups = []
    for path in raws:
        try:
            setups.append(read_setup(path))
        except RapidError as error:
            problems.append(FileProblem.from_error(path, error))
    cameras: dict[str, CameraFiles] = {}
    definition_paths = []
    groups = group_by_setup(setups)
    for number, group in enumerate(groups, start=1):
        paths = sorted(file.path for file in group)
        try:
            inferred = _infer_or_recall(paths, folder / str(number), cache)
            if inferred.path is not None and inferred.camera.name.lower() in map(str.lower, cameras):
                inferred = _infer(paths, folder / f"{number}-renamed", name=f"{inferred.camera.name}-{number}")
        except Exception as error:  # noqa: BLE001 - after any error, still judge the other cameras
            reason = error.message if isinstance(error, RapidError) else f"{type(error).__name__}: {error}"
            problems += [
                FileProblem(path, "unknown_camera", f"its camera cannot be inferred: {reason}") for path in paths
            ]
            continue
        definition_paths += [inferred.path] if inferred.path else []
        camera_files = CameraFiles(inferred.camera, inferred.scale_note, split_note=describe_split(group, groups))
        cameras.setdefault(inferred.camera.name, camera_files).paths += paths
    for definition_path in definition_paths:
        # Register them only now. An earlier registration would make a definition match the files of the same
        # instrument on another telescope.
        load_and_register_camera(str(definition_path))
    return list(cameras.values())


@dataclass(frozen=True)
class FileSetup:
    """The camera and telescope that a file's header names.

    Attributes
    ----------
    instrument
        ``INSTRUME``, or else `shape`.
    shape
        The size of the image.
    """

    path: Path
    is_sky: bool
    is_stack: bool
    instrument: Hashable
    shape: Hashable
    rig: Rig
    optics: Optics | None

    def may_join(self, group: "FileSetup") -> bool:
        """Whether a file may belong to the group of another one. Masters often lose the name of their instrument."""
        if self.is_sky:
            return self.instrument == group.instrument and self.find_difference(group) is None
        is_other_camera = group.rig.find_difference(self.rig, has_other_optics=True) is not None
        return self.instrument in {group.instrument, group.shape} and not is_other_camera

    def rank(self, group: "FileSetup") -> tuple[bool, bool, int]:
        """Return how well the file fits a group that it may join."""
        shared_folder = Path(os.path.commonpath([self.path.absolute(), group.path.absolute()]))
        is_unnamed = self.instrument == self.shape
        return not group.is_stack, is_unnamed or self.find_difference(group) is None, len(shared_folder.parts)

    def find_difference(self, group: "FileSetup") -> str | None:
        """Return what shows that a file is from another rig or focal length than a group; None if nothing does."""
        if difference := group.rig.find_difference(self.rig):
            return difference
        if self.optics and group.optics and self.optics.has_other_focal_length(group.optics):
            return f"the header has {self.optics.description}, not {group.optics.description}"
        if self.path.parent != group.path.parent and self._list_named() != group._list_named():
            return "it is in another folder, and only one of the two has TELESCOP or a focal length"
        return None

    def _list_named(self) -> tuple[bool, bool]:
        return bool(self.rig.telescopes), bool(self.optics and self.optics.focal_length_mm)


def read_setup(path: Path) -> FileSetup:
    """Return the camera and telescope that a file's header names.

    Raises
    ------
    NotFoundError, RawError
        Raised if the file is missing, cannot be read or has no image.
    """
    try:
        if not path.is_file():  # opening a FIFO would block
            raise NotFoundError("file", path)
        structure = scan_headers(path)
    except OSError as error:
        raise UnreadableRawError(f"the file cannot be read: {error.strerror}") from error
    if not structure.images:
        raise RawError("the file has no image")
    values = read_header_values(structure)
    return FileSetup(
        path=path,
        is_sky=read_image_type(structure).is_sky,
        is_stack=find_origin(merged_header(structure), str(path)).is_stack,
        instrument=values.text("INSTRUME") or image_shape(structure.images[0]),
        shape=image_shape(structure.images[0]),
        rig=read_rig(values),
        optics=read_optics(values),
    )


def group_by_setup(files: Iterable[FileSetup]) -> list[list[FileSetup]]:
    """Return the files of each combination of camera and telescope. The first of each defines its group.

    Sky exposures define the groups. Calibration exposures often name no telescope, so each joins the best group of its
    instrument: one of single exposures, as stacks get no calibs, with the same telescope, and nearest in the folder tree.
    """
    groups: dict[FileSetup, list[FileSetup]] = {}
    for file in sorted(
        files,
        key=lambda setup: (
            not setup.is_sky,
            setup.is_stack,
            not setup.rig.telescopes,
            not setup.rig.camera_ids,
            not setup.optics,
        ),
    ):
        groups.setdefault(max(filter(file.may_join, groups), key=file.rank, default=file), []).append(file)
    return sorted(groups.values(), key=lambda group: min(file.path for file in group))


def describe_split(group: Sequence[FileSetup], groups: Sequence[Sequence[FileSetup]]) -> str | None:
    """Return why a group's sky exposures are judged apart from an earlier group's, if those are of its model or folder."""
    first = group[0]
    for other, *_ in takewhile(lambda other: other is not group, groups):
        is_same_model = first.instrument == other.instrument
        if first.is_sky and other.is_sky and (is_same_model or first.path.parent == other.path.parent):
            difference = first.find_difference(other) if is_same_model else "INSTRUME differs"
            return (
                f"{first.path} and the files like it are judged apart from {other.path}, as another camera or telescope: "
                f"{difference}. Cloud shows only within each part. If they are one, run `rapid camera new` on one file, "
                "add the other name to `rig` or `aliases`, and pass the definition with --camera."
            )
    return None
