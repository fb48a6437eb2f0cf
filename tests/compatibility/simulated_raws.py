"""Record simulated nights of Rubin's cameras without pixels, and describe the raws that this release makes of them.

Run it with the release whose recordings are to be kept::

    python -m tests.compatibility.simulated_raws /tmp/night/simulated
"""

import io
import json
import sys
from pathlib import Path
from typing import Any

import numpy as np
from astropy.io import fits

from replay.recording.files import read_recording, write_recording
from replay.recording.regenerate import RawRegenerator
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan

DETECTOR = "R22_S11"
EVERY_KIND = [
    {"kind": "bias", "n": 1},
    {"kind": "dark", "n": 1, "exposure_time_s": 30},
    {"kind": "flat", "n": 1, "physical_filter": "r_57"},
    {"kind": "science", "n": 1, "physical_filter": "r_57"},
    {"kind": "focus_sweep", "positions_mm": [-0.05, 0.03, 0.11], "physical_filter": "r_57"},
    {"kind": "donut_pair", "physical_filter": "r_57"},
]
PLANS = {
    "TestCam205": {"blocks": EVERY_KIND},
    "LSSTCam": {"telescope": "as_built", "blocks": [EVERY_KIND[0], EVERY_KIND[3]]},
}


def describe_raws(folder: Path) -> dict[str, dict[str, Any]]:
    """Return the header cards, and the mean and the scatter of the pixels [ADU], of a recording's raws by their keys."""
    recording = read_recording(folder)
    regenerator = RawRegenerator(recording, compress=False)
    descriptions = {}
    for exposure_id in recording.exposures:
        raw = regenerator.raw(exposure_id, DETECTOR)
        with fits.open(io.BytesIO(raw.data)) as hdus:
            cards = [card.image.rstrip() for hdu in hdus for card in hdu.header.cards]
            pixels = np.array([hdu.data for hdu in hdus if hdu.name.upper().startswith("SEGMENT")])
        descriptions[raw.key] = {"cards": cards, "pixels": [pixels.mean(), pixels.std()]}
    return descriptions


if __name__ == "__main__":
    for camera, fields in PLANS.items():
        plan = make_plan(
            {"camera": camera, "day_obs": 20260714, "detectors": [DETECTOR], "stars_per_detector": 20, **fields}
        )
        night = Path(sys.argv[1]) / camera
        write_recording(recording_of_plan(plan), night)
        (night / "raws.json").write_text(json.dumps(describe_raws(night), indent=1))
