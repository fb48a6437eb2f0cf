"""Decide when astrometry.net searches the whole sky, which takes seconds.

A field is searched once. Later images of a solved field are recognized by their stars, and a field without a solution is
searched again only if an image shows many more stars. A search can run in the background, so that no verdict waits for it.
"""

import importlib
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from payloads.astrometry.astrometry_net import MAX_STARS, MIN_STARS, IdentifiedStars, identify_stars
from payloads.astrometry.catalogue import separation_deg
from payloads.astrometry.orientation import match_triangles
from payloads.astrometry.projections import CoordinateArray
from payloads.plugin import Frame
from rapid.definitions.exposure.models import ExposureInfo

FindBrightest = Callable[[], tuple[CoordinateArray, CoordinateArray]]

MAX_DITHER_DEG = 0.25
"""Images whose headers point closer together than this show the same field."""
MAX_FIELDS = 100
"""Number of searched fields that are remembered."""
MORE_STARS_FACTOR = 2
"""A field without a solution is searched again with this many times the stars, for example when clouds have gone."""
MAX_SKIPPED_IMAGES = 32
"""Maximum number of images without a search after failures. Each consecutive failure doubles the number, because the
solver always fails if no index files fit the size of the field."""
N_RECOGNIZED_STARS = 30
"""Number of the brightest stars of a solved image by which its field is recognized."""
TOLERANCE_PX = 3.0
FAILURE_NOTE = "astrometry.net did not identify the field, so the pointing is not checked"


@dataclass(frozen=True)
class _Search:
    """A finished search: the image's metadata, its brightest stars [px], shape (n, 2), and those that were identified."""

    info: ExposureInfo
    stars_px: CoordinateArray
    identified: IdentifiedStars | None


class SkySearcher:
    """Identifies the stars of one camera's images with as few searches as possible, one at a time."""

    def __init__(self) -> None:
        self._searches: deque[_Search] = deque(maxlen=MAX_FIELDS)
        self._thread: threading.Thread | None = None
        self._n_failures = self._n_to_skip = 0

    def identify(self, frame: Frame, find_brightest: FindBrightest) -> IdentifiedStars | None:
        """Return the identified stars of an image; None if there are none, or if their search has only begun.

        Parameters
        ----------
        find_brightest
            Returns x and y of the image's stars, brightest first.
        """
        stars_px = np.column_stack(find_brightest())[:MAX_STARS]
        if len(stars_px) < MIN_STARS:
            return None
        earlier = self._find_earlier(frame.info)
        if earlier is not None:
            if earlier.identified is not None:
                if (identified := _follow(earlier.stars_px, earlier.identified, stars_px)) is not None:
                    return identified
            elif _names_field(frame.info) and len(stars_px) < MORE_STARS_FACTOR * len(earlier.stars_px):
                return None
        if self._thread is not None and self._thread.is_alive():
            return None
        if self._n_to_skip:
            self._n_to_skip -= 1
            return None
        camera, detector, info = frame.camera, frame.detector, frame.info
        pixel_arcsec = camera.pixel_scale_arcsec if camera.has_pixel_scale else None
        is_background = frame.sky_search == "background"

        def search() -> IdentifiedStars | None:
            identified = identify_stars(stars_px, detector, pixel_arcsec=pixel_arcsec, has_low_priority=is_background)
            if identified is not None:
                for module in ("scipy.spatial", "scipy.special"):  # so that the next image does not wait for them
                    importlib.import_module(module)
            self._record(_Search(info, stars_px, identified))
            return identified

        if not is_background:
            return search()
        self._thread = threading.Thread(target=search, name="sky search", daemon=True)
        self._thread.start()
        return None

    def has_failed(self, info: ExposureInfo) -> bool:
        """Return whether the last search of an image's field has found nothing."""
        return (search := self._find_earlier(info)) is not None and search.identified is None

    def _find_earlier(self, info: ExposureInfo) -> _Search | None:
        newest_first = list(self._searches)[::-1]  # a copy, because a search may finish at any time
        return next((search for search in newest_first if may_overlap(search.info, info)), None)

    def _record(self, search: _Search) -> None:
        self._n_failures = 0 if search.identified is not None else self._n_failures + 1
        self._n_to_skip = min(2 ** max(self._n_failures - 1, 0) - 1, MAX_SKIPPED_IMAGES)
        self._searches.append(search)


def _names_field(info: ExposureInfo) -> bool:
    """Return whether a header tells one field from another."""
    return (info.ra_deg is not None and info.dec_deg is not None) or bool(info.object_name)


def may_overlap(first: ExposureInfo, second: ExposureInfo) -> bool:
    """Return whether the headers of two images allow that they show the same field."""
    if (first.camera, first.readout_mode, first.object_name) != (
        second.camera,
        second.readout_mode,
        second.object_name,
    ):
        return False
    if first.ra_deg is None or first.dec_deg is None or second.ra_deg is None or second.dec_deg is None:
        return (first.ra_deg is None) == (second.ra_deg is None)
    distance_deg = separation_deg(first.ra_deg, first.dec_deg, np.array([second.ra_deg]), np.array([second.dec_deg]))
    return bool(distance_deg[0] < MAX_DITHER_DEG)


def _follow(
    earlier_px: CoordinateArray, identified: IdentifiedStars, stars_px: CoordinateArray
) -> IdentifiedStars | None:
    """Return the identified stars of an earlier image at their places in a new one; None if it shows other stars."""
    pairs = match_triangles(stars_px, earlier_px[:N_RECOGNIZED_STARS], tolerance_arcsec=TOLERANCE_PX)
    if pairs is None:
        return None
    new, old = stars_px[pairs[0]] @ (1, 1j), earlier_px[pairs[1]] @ (1, 1j)
    (factor, shift), *_ = np.linalg.lstsq(np.column_stack((old, np.ones(len(old)))), new, rcond=None)
    if np.median(np.abs(factor * old + shift - new)) > TOLERANCE_PX:  # the image is mirrored
        return None
    moved = factor * (identified.x_px + 1j * identified.y_px) + shift
    return IdentifiedStars(moved.real, moved.imag, identified.ra_deg, identified.dec_deg)
