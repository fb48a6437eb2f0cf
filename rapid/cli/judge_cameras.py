"""Sort the files of `rapid judge` by camera, and infer the cameras that have no definition."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from rapid.cli.camera_new import find_raws, infer_camera
from rapid.cli.judge_setups import describe_split, group_by_setup, read_setup
from rapid.definitions.camera.models import Camera
from rapid.errors import RapidError, RefusedError
from rapid.outside.arrival.models import RawHeader
from rapid.system.camera import load_and_register_camera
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
    paths: Sequence[Path], folder: Path, *, camera: str | None, others: list[Path] | None = None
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
        [CameraFiles(requested_camera, paths=raws)] if requested_camera else _infer_cameras(raws, folder, problems)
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


def _infer_cameras(raws: Sequence[Path], folder: Path, problems: list[FileProblem]) -> list[CameraFiles]:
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
        infer = partial(infer_camera, paths, has_rig=False)  # the files are grouped already
        try:
            inferred = infer(folder / str(number))
            if inferred.path is not None and inferred.camera.name.lower() in map(str.lower, cameras):
                inferred = infer(folder / f"{number}-renamed", name=f"{inferred.camera.name}-{number}")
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
