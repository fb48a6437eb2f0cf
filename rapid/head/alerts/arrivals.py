"""Distinguish damaged raws from files of other cameras, and find exposures whose raws never arrive."""

import asyncio
import math
import time
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from rapid.base.text.plain_text import one_line
from rapid.board.next_visit.models import NextVisit
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.times import exposure_id_to_day_obs
from rapid.errors import (
    NOT_A_RAW_CODES,
    BadNameError,
    HeaderError,
    SharedBeginError,
    UnlikeCameraError,
)
from rapid.head.exposures import Exposures, OpenExposure
from rapid.stores.alerts.models import Reading
from rapid.stores.results.store import ResultsStore

FOREIGN_FILE_CODES = NOT_A_RAW_CODES | frozenset(
    error.code for error in (UnlikeCameraError, HeaderError, SharedBeginError, BadNameError)
)
"""Error codes of intact files that do not match the camera, such as binned frames or those of a guide camera."""

MISSING_REPORT_PERIOD = timedelta(minutes=30)
"""Time for which a missing exposure is reported."""

MAX_IDS_SHOWN = 5


def is_foreign(code: object) -> bool:
    """Return whether an error code means that a file is intact but does not match this camera definition."""
    return code in FOREIGN_FILE_CODES


def is_damaged(code: object) -> bool:
    """Return whether an error code means that a file is unreadable. A missing code counts as unreadable."""
    return code is None or (str(code).startswith("raw_") and not is_foreign(code))


def read_modification_time(uri: str) -> datetime | None:
    """Return when a file was written; None for an object in a bucket, or a file that is gone."""
    try:
        return datetime.fromtimestamp(Path(split_uri(uri)[0]).stat().st_mtime, UTC)
    except (OSError, ValueError, OverflowError):
        return None


class MissingExposures:
    """Finds the exposures that were announced but for which no raw has arrived.

    An exposure is announced by the camera's list of the sensors that it has read out, and is missing if no raw follows
    in time. A visit is announced by the observatory's script queue, but without a reliable time of observation. It
    therefore counts as missing only once raws have arrived for a visit that was announced later.

    Parameters
    ----------
    after_s
        Maximum delay between the announcement and the first raw, in seconds.
    """

    def __init__(self, camera: Camera, results: ResultsStore, arriving: Exposures, *, after_s: float) -> None:
        self._camera = camera
        self._results = results
        self._arriving = arriving
        self._after = timedelta(seconds=after_s)
        self._announced_at: dict[int, datetime | None] = {}
        """The time of each announcement without raws; None if it needs no alert."""
        self._skipped_at: dict[str, datetime] = {}
        """When each visit was found to be missing, by its group."""

    async def measure(self, now: datetime, visits: Sequence[tuple[NextVisit, int]]) -> Reading:
        """Return the number of missing exposures and their names, given the visits with their announcement times in ms."""
        exposure_ids = await self._list_without_raws(now)
        # A missing exposure also makes its visit missing. To avoid counting it twice, visits are listed only if no
        # exposure is missing.
        names = [f"{exposure_id % 100_000:06d}" for exposure_id in exposure_ids] or self._list_skipped_visits(
            now, visits
        )
        more = f" and {len(names) - MAX_IDS_SHOWN} earlier ones" if len(names) > MAX_IDS_SHOWN else ""
        detail = ", ".join(names[-MAX_IDS_SHOWN:]) + more
        return Reading(at=now, value=len(names), exposure_id=max(exposure_ids, default=None), detail=detail)

    def _list_skipped_visits(self, now: datetime, visits: Sequence[tuple[NextVisit, int]]) -> list[str]:
        arrived_s = {exposure.info.group_id: exposure.first_s for exposure in self._arriving.all() if exposure.info}
        arrival_cutoff_s = time.monotonic() - self._after.total_seconds()
        last_arrived_announcement_ms = max(
            (at_ms for visit, at_ms in visits if arrived_s.get(visit.group_id, math.inf) <= arrival_cutoff_s), default=0
        )
        for visit, at_ms in visits:
            if visit.n_images and at_ms < last_arrived_announcement_ms:
                self._skipped_at.setdefault(visit.group_id, now)
        self._skipped_at = {
            group: at
            for group, at in self._skipped_at.items()
            if group not in arrived_s and now - at < MISSING_REPORT_PERIOD
        }
        return [f"visit {one_line(group)}" for group in self._skipped_at]

    async def _list_without_raws(self, now: datetime) -> list[int]:
        waiting = {
            exposure.exposure_id: exposure
            for exposure in self._arriving.all()
            if exposure.read_out and exposure.first is None and not exposure.quarantined
        }
        self._announced_at = {key: at for key, at in self._announced_at.items() if key in waiting}
        for exposure_id in waiting.keys() - self._announced_at.keys():
            self._announced_at[exposure_id] = await asyncio.to_thread(
                self._find_announcement_time, waiting[exposure_id], now
            )
        return sorted(
            exposure_id
            for exposure_id, at in self._announced_at.items()
            if at is not None and self._after <= now - at < self._after + MISSING_REPORT_PERIOD
        )

    def _find_announcement_time(self, exposure: OpenExposure, now: datetime) -> datetime | None:
        """Return when an exposure was announced; None if it belongs to a past night or was already processed."""
        is_past = exposure_id_to_day_obs(exposure.exposure_id) < self._camera.day_obs_at(now - MISSING_REPORT_PERIOD)
        if is_past or self._results.latest_summary(self._camera.name, exposure.exposure_id) is not None:
            return None
        seen_at = now - timedelta(seconds=time.monotonic() - exposure.first_s)
        return min(read_modification_time(exposure.read_out_uri) or seen_at, seen_at)
