"""Label exposures as the observing scripts of the Rubin Observatory do.

The sources are ``BaseCamera`` and ``MTCalsys`` of lsst-ts/ts_observatory_control, and the scripts for calibrations and
for the closed loop in ts_externalscripts and ts_maintel_standardscripts.
"""

import math
from datetime import datetime

from replay.simulated.blocks import Block, DonutBlock, FlatBlock, ScienceBlock

RUBIN_CAMERAS = ("LSSTCam", "LSSTComCam", "LATISS")

HEXAPOD_AT_ZENITH_MM = {"LSSTCam": -3.42, "LSSTComCam": 1.87}
HEXAPOD_SAG_MM = 3.0
"""Change of FOCUSZ from the zenith to the horizon.

With these values, LSSTCam is in focus at -3.20 mm at an elevation of 68 degrees, and at -2.83 mm at 54 degrees, as in
its headers 20250609/578 and 20250415/228. LSSTComCam's 20241108/266 has 2.06 mm at 70 degrees.
"""
PARKED_ELEVATION_DEG = 44.0


def predict_hexapod_mm(camera: str, elevation_deg: float | None) -> float:
    """Return FOCUSZ in focus. That of LATISS is an offset from its look-up table, and so is zero."""
    if camera not in HEXAPOD_AT_ZENITH_MM:
        return 0.0
    sag = 1.0 - math.sin(math.radians(elevation_deg or PARKED_ELEVATION_DEG))
    return HEXAPOD_AT_ZENITH_MM[camera] + HEXAPOD_SAG_MM * sag


class ObservingScripts:
    """Gives a night's successive exposures their group and reason.

    Each visit of the survey is a script, and so is any other block. Successive blocks with one reason share a script.
    """

    def __init__(self) -> None:
        self._group_id = ""
        self._script: tuple[str | None, str | None] | None = None
        self._n_taken = 0

    def label(self, block: Block, begin: datetime, *, is_first: bool) -> dict[str, object]:
        """Return the fields of the next exposure. ``is_first`` says whether it begins its block."""
        script = block.reason, getattr(block, "physical_filter", None)
        is_visit = isinstance(block, ScienceBlock) and block.image_type == "science"
        continues_script = not is_first or (block.reason is not None and script == self._script)
        if is_visit or not continues_script:
            self._group_id = begin.isoformat(timespec="milliseconds")
            self._n_taken = 0
        self._script = script
        self._n_taken += 1

        # Each image is a command of its own, and CURINDEX and MAXINDEX count only within a command.
        labels: dict[str, object] = {
            "group_id": self._group_id + self._make_suffix(block),
            "group_index": 1,
            "group_size": 1,
        }
        if isinstance(block, DonutBlock):
            side = "INTRA" if is_first else "EXTRA"
            labels["reason"] = f"{side}_{block.reason}" if block.reason else side
        return labels

    def _make_suffix(self, block: Block) -> str:
        """Return what sets a flat, a pair, or the first image of a closed loop's iteration apart within its script."""
        if isinstance(block, FlatBlock):
            return f"#{self._n_taken}"
        begins_iteration = isinstance(block, ScienceBlock) and block.image_type == "acq" and self._n_taken % 2 == 1
        if begins_iteration or isinstance(block, DonutBlock):
            return f"#{(self._n_taken + 1) // 2}"
        return ""
