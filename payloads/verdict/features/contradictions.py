"""Correct how an exposure was taken, where its pixels contradict its header."""

from collections.abc import Sequence
from typing import Any

from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.stars import Psf
from payloads.verdict.features.inputs import DetectorLike
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.models import ImageType


def check_setup(setup: ExposureSetup, psf: Psf | None, rows: Sequence[DetectorLike]) -> ExposureSetup:
    """Return the setup without the claims that its stars disprove, and with a sentence on each contradiction."""
    if psf is None or psf.may_be_hits or not psf.is_certain:
        return setup
    changes: dict[str, Any] = {}
    conflicts: dict[str, str] = {}

    if setup.is_said_closed:
        changes["is_said_closed"] = False
        conflicts["dome"] = "The dome or the shutter is said to be closed, but the image shows stars."

    has_only_stars = bool(rows) and all(row.metrics.get("quality_mode") == "photo" for row in rows)
    if setup.image_type == ImageType.CWFS and has_only_stars and not any(row.metrics.get("n_rings") for row in rows):
        changes |= {"image_type": ImageType.SCIENCE.value, "purpose": Purpose.ENGINEERING}
        conflicts["image_type"] = "The image type is CWFS, but the image shows stars instead of donuts."

    for code in ("pointing", "sky_angle"):
        if notes := [note for row in rows if (note := row.metrics.get(f"{code}_note"))]:
            conflicts[code] = max(map(str, notes), key=len)  # A CCD that has found its stars has more to say.

    if not conflicts:
        return setup
    return setup.model_copy(update=changes | {"header_conflicts": setup.header_conflicts | conflicts})
