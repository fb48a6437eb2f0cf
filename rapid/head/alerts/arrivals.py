"""Tell damaged raws from files that are not meant for the camera, and find exposures whose raws never arrive."""

import asyncio
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.times import day_obs_of_exposure
from rapid.errors import (
    OTHER_FILE_CODES,
    BadNameError,
    HeaderError,
    SharedBeginError,
    UnlikeCameraError,
)
from rapid.head.exposures import Exposures, OpenExposure
from rapid.stores.alerts.models import Reading
from rapid.stores.results.store import ResultsStore

FOREIGN = OTHER_FILE_CODES | frozenset(
    error.code for error in (UnlikeCameraError, HeaderError, SharedBeginError, BadNameError)
)
"""The errors of intact files, such as binned frames or those of a guide camera in the same folder."""

MISSING_IS_NEWS = timedelta(minutes=30)
"""Time for which a missing exposure is reported."""

MAX_IDS_SHOWN = 5


def is_foreign(code: object) -> bool:
    """Return whether an error code says that a file is intact, but not meant for this camera definition."""
    return code in FOREIGN


def is_damaged(code: object) -> bool:
    """Return whether an error code says that a file cannot be read. An event without a code counts."""
    return code is None or (str(code).startswith("raw_") and not is_foreign(code))


def read_modification_time(uri: str) -> datetime | None:
    """Return when a file was written; None for an object in a bucket, or a file that is gone."""
    try:
        return datetime.fromtimestamp(Path(split_uri(uri)[0]).stat().st_mtime, UTC)
    except (OSError, ValueError, OverflowError):
        return None


class MissingExposures:
    """The exposures that the camera has announced with a list of its sensors, but of which no raw has arrived.

    Parameters
    ----------
    after_s
        Time that the first raw may take, in seconds.
    """

    def __init__(self, camera: Camera, results: ResultsStore, arriving: Exposures, *, after_s: float) -> None:
        self._camera = camera
        self._results = results
        self._arriving = arriving
        self._after = timedelta(seconds=after_s)
        self._announced_at: dict[int, datetime | None] = {}
        """The time of each announcement without raws; None if it needs no alert."""

    async def measure(self, now: datetime) -> Reading:
        """Return the number of missing exposures, with their sequence numbers."""
        waiting = {
            exposure.exposure_id: exposure
            for exposure in self._arriving.all()
            if exposure.read_out and exposure.first is None and not exposure.quarantined
        }
        self._announced_at = {key: at for key, at in self._announced_at.items() if key in waiting}
        for exposure_id in waiting.keys() - self._announced_at.keys():
            self._announced_at[exposure_id] = await asyncio.to_thread(self._find_time, waiting[exposure_id], now)
        missing = sorted(
            exposure_id
            for exposure_id, at in self._announced_at.items()
            if at is not None and self._after <= now - at < self._after + MISSING_IS_NEWS
        )
        shown = ", ".join(f"{exposure_id % 100_000:06d}" for exposure_id in missing[-MAX_IDS_SHOWN:])
        more = f" and {len(missing) - MAX_IDS_SHOWN} earlier exposures" if len(missing) > MAX_IDS_SHOWN else ""
        return Reading(at=now, value=len(missing), exposure_id=max(missing, default=None), detail=shown + more)

    def _find_time(self, exposure: OpenExposure, now: datetime) -> datetime | None:
        """Return when an exposure was announced; None if it is of a past night, or an earlier head has processed it."""
        is_past = day_obs_of_exposure(exposure.exposure_id) < self._camera.day_obs_at(now - MISSING_IS_NEWS)
        if is_past or self._results.latest_summary(self._camera.name, exposure.exposure_id) is not None:
            return None
        seen_at = now - timedelta(seconds=time.monotonic() - exposure.first_s)
        return min(read_modification_time(exposure.read_out_uri) or seen_at, seen_at)
