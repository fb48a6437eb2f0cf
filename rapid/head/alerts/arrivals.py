"""Distinguish damaged raws from files of other cameras, note when the camera last delivered, and find lost exposures."""

import asyncio
import math
import time
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.mappings import select_keys
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.coordination.next_visit.models import NextVisit
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.errors import (
    NOT_A_RAW_CODES,
    BadNameError,
    HeaderError,
    SharedBeginError,
    UnlikeCameraError,
)
from rapid.head.exposures import ArrivingExposure, RecentExposures
from rapid.stores.alerts.models import Reading
from rapid.stores.results.store import ResultsStore

FOREIGN_FILE_CODES = NOT_A_RAW_CODES | frozenset(
    error.code for error in (UnlikeCameraError, HeaderError, SharedBeginError, BadNameError)
)
"""Error codes of intact files that do not match the camera definition, such as binned or guide-camera frames."""

MISSING_REPORT_PERIOD = timedelta(minutes=30)
"""Duration for which a missing exposure keeps being reported."""

MAX_IDS_SHOWN = 5

FOREIGN_FILES_PERIOD = timedelta(minutes=10)
"""Time after a file of another camera during which more of them are expected."""

N_REMEMBERED_FOREIGN_EXPOSURES = 1000


def is_foreign_file_error(code: object) -> bool:
    """Return whether an error code means that a file is intact but does not match this camera definition."""
    return code in FOREIGN_FILE_CODES


def is_damaged_file_error(code: object) -> bool:
    """Return whether an error code means that a file is unreadable. A missing code counts as unreadable."""
    return code is None or (str(code).startswith("raw_") and not is_foreign_file_error(code))


def read_modification_time(uri: str) -> datetime | None:
    """Return when a file was written; None for an empty URI, an object in a bucket, or a file that is gone."""
    if not uri:  # As a path, it would be the working directory.
        return None
    try:
        return datetime.fromtimestamp(Path(split_uri(uri)[0]).stat().st_mtime, UTC)
    except (OSError, ValueError, OverflowError):
        return None


class ArrivalTracker:
    """Notes when the camera last delivered a file, which may not have a summary yet.

    A guide camera may write into the same folder, under the same name. Its files are then enqueued, and only a worker
    finds that their pixels do not fit the camera.
    """

    def __init__(self) -> None:
        self._damaged_at: datetime | None = None
        self._enqueued_at: datetime | None = None
        self._foreign_at: datetime | None = None
        self._foreign_ids: LruCache[int, bool] = LruCache(N_REMEMBERED_FOREIGN_EXPOSURES)

    @property
    def last_at(self) -> datetime | None:
        """The time of the last arrival; None if there was none."""
        return max(filter(None, (self._damaged_at, self._enqueued_at)), default=None)

    def add_damaged_file(self, at: datetime) -> None:
        """Add a file that cannot be read. Another alert reports such files."""
        self._damaged_at = at

    def add_exposure(self, at: datetime) -> None:
        """Add an enqueued exposure. While another camera is writing, it counts only once it has a summary."""
        if self._foreign_at is None or at - self._foreign_at > FOREIGN_FILES_PERIOD:
            self._enqueued_at = at

    def add_foreign_exposure(self, exposure_id: int, at: datetime) -> None:
        """Record that an enqueued exposure is not of this camera."""
        self._foreign_ids[exposure_id], self._foreign_at, self._enqueued_at = True, at, None

    def is_foreign(self, exposure_id: int) -> bool:
        """Whether a file of an exposure did not fit the camera."""
        return exposure_id in self._foreign_ids


class MissingExposureFinder:
    """Finds the exposures that were announced but for which no raw has arrived.

    An exposure is announced by the camera's list of the sensors that it has read out, and is missing if no raw follows
    in time. A visit is announced by the observatory's script queue, but without a reliable time of observation. It
    therefore counts as missing only once raws have arrived for a visit that was announced later.

    Parameters
    ----------
    missing_after_s
        Maximum delay between the announcement and the first raw, in seconds.
    """

    def __init__(
        self, camera: Camera, results: ResultsStore, recent_exposures: RecentExposures, *, missing_after_s: float
    ) -> None:
        self._camera = camera
        self._results = results
        self._recent_exposures = recent_exposures
        self._missing_after = timedelta(seconds=missing_after_s)
        self._announced_at: dict[int, datetime | None] = {}
        """Announcement time of each exposure that has no raws yet, by exposure id; None if it needs no alert."""
        self._skipped_at: dict[str, datetime] = {}
        """When each visit was found to be missing, by the visit's group id."""

    async def measure(self, now: datetime, visits: Sequence[tuple[NextVisit, int]]) -> Reading:
        """Return the number of missing exposures and their names, given the visits with their announcement times in ms."""
        exposure_ids = await self._list_without_raws(now)
        # A missing exposure also makes its visit missing. To avoid counting it twice, visits are listed only if no
        # exposure is missing.
        names = [
            f"{exposure_id_to_seq_num(exposure_id):06d}" for exposure_id in exposure_ids
        ] or self._list_skipped_visits(now, visits)
        overflow_text = (
            f" and {pluralize(len(names) - MAX_IDS_SHOWN, 'earlier one')}" if len(names) > MAX_IDS_SHOWN else ""
        )
        detail = ", ".join(names[-MAX_IDS_SHOWN:]) + overflow_text
        return Reading(at=now, value=len(names), exposure_id=max(exposure_ids, default=None), detail=detail)

    def _list_skipped_visits(self, now: datetime, visits: Sequence[tuple[NextVisit, int]]) -> list[str]:
        arrival_s_by_group = {
            exposure.info.group_id: exposure.first_arrival_s
            for exposure in self._recent_exposures.all()
            if exposure.info
        }
        arrival_cutoff_s = time.monotonic() - self._missing_after.total_seconds()
        last_arrived_announcement_ms = max(
            (
                announced_ms
                for visit, announced_ms in visits
                if arrival_s_by_group.get(visit.group_id, math.inf) <= arrival_cutoff_s
            ),
            default=0,
        )
        for visit, announced_ms in visits:
            if visit.n_images and announced_ms < last_arrived_announcement_ms:
                self._skipped_at.setdefault(visit.group_id, now)
        self._skipped_at = {
            group_id: skipped_at
            for group_id, skipped_at in self._skipped_at.items()
            if group_id not in arrival_s_by_group and now - skipped_at < MISSING_REPORT_PERIOD
        }
        return [f"visit {one_line(group_id)}" for group_id in self._skipped_at]

    async def _list_without_raws(self, now: datetime) -> list[int]:
        without_raws = {
            exposure.exposure_id: exposure
            for exposure in self._recent_exposures.all()
            if exposure.read_out_names and exposure.main_raw is None and not exposure.quarantine_reasons
        }
        self._announced_at = select_keys(self._announced_at, without_raws)
        for exposure_id in without_raws.keys() - self._announced_at.keys():
            self._announced_at[exposure_id] = await asyncio.to_thread(
                self._find_announcement_time, without_raws[exposure_id], now
            )
        return sorted(
            exposure_id
            for exposure_id, announced_at in self._announced_at.items()
            if announced_at is not None
            and self._missing_after <= now - announced_at < self._missing_after + MISSING_REPORT_PERIOD
        )

    def _find_announcement_time(self, exposure: ArrivingExposure, now: datetime) -> datetime | None:
        """Return when an exposure was announced; None if it belongs to a past night or was already processed."""
        is_past_night = exposure_id_to_day_obs(exposure.exposure_id) < self._camera.day_obs_at(
            now - MISSING_REPORT_PERIOD
        )
        if is_past_night or self._results.latest_summary(self._camera.name, exposure.exposure_id) is not None:
            return None
        seen_at = now - timedelta(seconds=time.monotonic() - exposure.first_arrival_s)
        return min(read_modification_time(exposure.sensor_list_uri) or seen_at, seen_at)
