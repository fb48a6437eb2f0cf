"""Intra-/extra-focal pairs: the side of focus of an exposure, and whether its partner follows.

The observatory's scripts write the side into the header's observation reason (``intra_...``, ``extra_...``). Otherwise the
focus position (FOCUSZ) decides: the lower one of a pair is intra-focal, except for the cameras in `FOCUSZ_REVERSED`. Without
the partner's position, the side is only a guess from the sign.

Defocused images have the image type ``cwfs`` (curvature wavefront sensing).
"""

from collections.abc import Mapping
from enum import StrEnum
from typing import Any

from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata

DEFOCUS_PER_FOCUSZ = {"LATISS": -41.0}
"""Defocus at the detector per unit of FOCUSZ, for cameras that are focused with the secondary mirror; 1 for others."""

FOCUSZ_REVERSED = frozenset(camera for camera, factor in DEFOCUS_PER_FOCUSZ.items() if factor < 0)
"""Cameras whose FOCUSZ grows towards the intra-focal side. For LSSTCam and LSSTComCam, positive means extra-focal. The
Auxiliary Telescope focuses with its secondary mirror, whose axis points at the primary. Source: the observatory's
wavefront pipeline, which uses the same rule."""

MIN_DEFOCUS_MM = 0.25
"""Smallest defocus that makes donuts. A hexapod that only follows the elevation moves less between two exposures."""


class FocusSide(StrEnum):
    """Side of focus."""

    INTRA = "intra"
    EXTRA = "extra"


def focus_side(info: Mapping[str, Any], *, camera: str = "", partner_z_mm: float | None = None) -> FocusSide | None:
    """Return the side of focus of an exposure; None if it is not a defocused image.

    Parameters
    ----------
    info
        The header values of the exposure, named as the fields of `ExposureInfo`.
    camera
        Name of the camera, for the direction of the focus position; the default is LSSTCam's direction.
    partner_z_mm
        The focus position of the other exposure of the pair, if it is known.

    Examples
    --------
    >>> focus_side({"image_type": "cwfs", "reason": "intra_FAM", "focus_z_mm": 1.5})
    <FocusSide.INTRA: 'intra'>
    >>> focus_side({"image_type": "science", "reason": "intra"}) is None
    True
    """
    header = StoredMetadata(info)
    if header.image_type != ImageType.CWFS.value:
        return None
    reason = (header.reason or "").lower()
    for side in FocusSide:
        if side.value in reason:
            return side
    if header.focus_z_mm is None:
        return None
    offset_mm = header.focus_z_mm - (partner_z_mm or 0.0)
    if abs(offset_mm * DEFOCUS_PER_FOCUSZ.get(camera, 1.0)) < MIN_DEFOCUS_MM:
        return None
    return FocusSide.INTRA if (offset_mm < 0) != (camera in FOCUSZ_REVERSED) else FocusSide.EXTRA


def awaits_partner(info: Mapping[str, Any], *, camera: str = "") -> bool:
    """Whether an exposure is the intra-focal first half of a pair.

    Pairs are taken intra-focal first. If the reason does not name the side, the last exposure of a group (CURINDEX
    equals MAXINDEX) has no partner to wait for. Arguments as for `focus_side`.

    Examples
    --------
    >>> awaits_partner({"image_type": "cwfs", "focus_z_mm": -1.5, "group_index": 1, "group_size": 2})
    True
    >>> awaits_partner({"image_type": "cwfs", "focus_z_mm": -1.5, "group_index": 2, "group_size": 2})
    False
    """
    if focus_side(info, camera=camera) is not FocusSide.INTRA:
        return False
    header = StoredMetadata(info)
    if FocusSide.INTRA.value in (header.reason or "").lower():
        return True
    index, size = header.group_index, header.group_size
    return index is None or size is None or index < size
