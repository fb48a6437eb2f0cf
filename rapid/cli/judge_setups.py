"""Group files by the combination of camera and telescope that took them.

``INSTRUME`` alone is not enough: it often names a model or a driver, and one camera is used on several telescopes.
"""

import math
import os
from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from pathlib import Path

from payloads.raw.camera_samples import has_wcs, merged_header, read_image_type
from payloads.raw.segments import image_shape
from rapid.cli.camera_new import scan_headers
from rapid.definitions.camera.readout import FOCAL_LENGTH_TOLERANCE, NOMINAL_FOCAL_LENGTH_TOLERANCE
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.errors import NotFoundError, RawError, UnreadableRawError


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
    instrument: Hashable
    shape: Hashable
    telescope: str | None
    focal_length: float | None
    has_wcs: bool

    def may_join(self, group: "FileSetup") -> bool:
        """Whether a file may belong to the group of another one. Masters often lose the name of their instrument."""
        if self.is_sky:
            return self.instrument == group.instrument and self.has_same_optics(group)
        return self.instrument in {group.instrument, group.shape}

    def has_same_optics(self, other: "FileSetup") -> bool:
        """Whether two files agree on the telescope. Within one folder, a missing value agrees with any."""
        is_same_folder = self.path.parent == other.path.parent
        if self.focal_length and other.focal_length:
            is_one_nominal = is_same_folder and self.has_wcs != other.has_wcs
            tolerance = NOMINAL_FOCAL_LENGTH_TOLERANCE if is_one_nominal else FOCAL_LENGTH_TOLERANCE
            is_same_focal_length = math.isclose(self.focal_length, other.focal_length, rel_tol=tolerance)
        else:
            is_same_focal_length = is_same_folder or self.focal_length == other.focal_length
        lacks_telescope_name = not (self.telescope and other.telescope)
        return is_same_focal_length and (self.telescope == other.telescope or (is_same_folder and lacks_telescope_name))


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
    values = HeaderValues(merged_header(structure))
    return FileSetup(
        path=path,
        is_sky=read_image_type(structure).is_sky,
        instrument=values.text("INSTRUME") or image_shape(structure.images[0]),
        shape=image_shape(structure.images[0]),
        telescope=values.text("TELESCOP"),
        focal_length=values.number("FOCALLEN") or None,
        has_wcs=has_wcs(structure),
    )


def group_by_setup(files: Iterable[FileSetup]) -> list[list[Path]]:
    """Return the files of each combination of camera and telescope.

    Sky exposures define the groups. Calibration exposures often name no telescope, so each joins the best group of its
    instrument: one with the same telescope, and then the nearest in the folder tree.
    """
    groups: dict[FileSetup, list[Path]] = {}
    for file in sorted(files, key=lambda file: (not file.is_sky, not file.telescope, not file.focal_length)):
        candidates = [group_setup for group_setup in groups if file.may_join(group_setup)]
        match_scores = {
            group_setup: (file.has_same_optics(group_setup), _count_shared_folders(file.path, group_setup.path))
            for group_setup in candidates
        }
        groups.setdefault(max(match_scores, key=match_scores.__getitem__, default=file), []).append(file.path)
    return sorted(sorted(paths) for paths in groups.values())


def _count_shared_folders(path: Path, other: Path) -> int:
    """Return the number of folders that two paths have in common."""
    return len(Path(os.path.commonpath([path.absolute(), other.absolute()])).parts)
