"""Skip the raws of nights before a given one, for a watched folder or bucket that also holds old data."""

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from datetime import UTC, datetime, timedelta

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.outside.arrival.exposure_numbers import EnqueuedRawsReader
from rapid.outside.arrival.models import Arrival, ProcessedRawsFinder, RawHeader, RawVersion
from rapid.outside.arrival.source import RawSource

MAX_CATCH_UP_NIGHTS = 2
"""Number of past nights that a head which follows the current night still watches, to catch up after an outage."""


def follow_current_night(
    camera: Camera, read_enqueued_raws: EnqueuedRawsReader, *, now: Callable[[], datetime] = lambda: datetime.now(UTC)
) -> Callable[[], int]:
    """Return a function that gives the oldest night to watch. This blocks on the database.

    A first start begins with the current night. A later one also watches the last nights in which raws were enqueued.
    The limit moves on with the date, so that listings do not grow with the bucket.
    """

    def night_before(n_days: int) -> int:
        return camera.day_obs_at(now() - timedelta(days=n_days))

    past_nights = map(night_before, range(MAX_CATCH_UP_NIGHTS, 0, -1))
    first_night = next(filter(read_enqueued_raws, past_nights), night_before(0))
    return lambda: max(first_night, night_before(MAX_CATCH_UP_NIGHTS))


def skip_older(
    find_processed: ProcessedRawsFinder, camera: Camera, get_oldest_night: Callable[[], int]
) -> ProcessedRawsFinder:
    """Extend ``find_processed``, so that the file watcher does not even open files whose names show an older night."""

    def find_skipped(versions: Sequence[RawVersion]) -> set[RawVersion]:
        night = get_oldest_night()
        names = {version: parse_name(version.uri, camera) for version in versions}
        older = {version for version, name in names.items() if name and _is_older(name.exposure_id, night)}
        return {*older, *find_processed([version for version in versions if version not in older])}

    return find_skipped


class RecentNightsSource:
    """Wraps a `RawSource` (a watched folder or bucket), and drops the arrivals of nights before the oldest one."""

    def __init__(self, source: RawSource, get_oldest_night: Callable[[], int]) -> None:
        self._source = source
        self._get_oldest_night = get_oldest_night

    async def arrivals(self) -> AsyncIterator[Arrival]:
        """Yield the arrivals of recent nights, and those whose night is unknown."""
        arrivals = self._source.arrivals()
        try:
            async for arrival in arrivals:
                if not _is_older(arrival.exposure_id, self._get_oldest_night()):
                    yield arrival
        finally:
            if isinstance(arrivals, AsyncGenerator):
                await arrivals.aclose()

    def read_header(self, uri: str) -> RawHeader:
        """Return the identity and header values of a raw."""
        return self._source.read_header(uri)


def _is_older(exposure_id: int | None, night: int) -> bool:
    return exposure_id is not None and exposure_id_to_day_obs(exposure_id) < night
