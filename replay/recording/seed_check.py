"""Check that the simulator's seed reproduces the raws of a recording. It does not if the camera was inferred from them."""

import hashlib
import io
from collections.abc import Sequence

from astropy.io import fits

from rapid.errors import RapidError
from rapid.outside.arrival.source import read_raw
from replay.recording.arrivals import RecordedRaw
from replay.recording.models import PixelKind, Recording
from replay.recording.regenerate import RawRegenerator

MAX_CHECKED_RAWS = 8
"""Number of raws that are simulated again. They are spread over the night's exposures and detectors."""


def is_reproduced_by_seed(recording: Recording, raws: Sequence[RecordedRaw]) -> bool:
    """Return whether a replay without stored pixels would have those of the raws. One that is gone counts as the same."""
    readable = [raw for raw in raws if raw.info and not raw.problem and not raw.info.is_guider]
    regenerator = RawRegenerator(recording.with_manifest(pixels=PixelKind.SEED), compress=False)
    for raw in readable[:: len(readable) // MAX_CHECKED_RAWS + 1]:
        try:
            original = _hash_images(read_raw(raw.uri))
        except (RapidError, OSError):
            continue
        try:
            if not original <= _hash_images(regenerator.raw(raw.exposure, raw.detector).data):
                return False
        except RapidError:
            return False
    return True


def _hash_images(data: bytes) -> set[bytes]:
    with fits.open(io.BytesIO(data)) as hdus:
        images = (hdu.data for hdu in hdus if hdu.is_image and hdu.data is not None)
        return {hashlib.sha256(image.astype("f4").tobytes()).digest() for image in images}
