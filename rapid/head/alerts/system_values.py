"""Measure the system values that alert rules use, such as disk space, trend alarms and absent detectors."""

import shutil
import time
from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta
from pathlib import Path

from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.exposure.times import as_utc
from rapid.head.exposures import ArrivingExposure
from rapid.job_queue.memory import RedisMemory
from rapid.job_queue.redis_operation import Command, RedisOperation
from rapid.outside.arrival.bucket import BucketSource
from rapid.stores.alerts.models import Reading
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.space import DiskForecast

MAX_ALARM_AGE = timedelta(days=7)
"""Maximum age of a trend alarm (a slow change over several nights) that raises an alert. Older ones are only shown."""

KIND_NAMES = {DetectorPurpose.SCIENCE: "science CCDs", DetectorPurpose.WAVEFRONT: "wavefront sensors"}
"""The kinds that are checked. Guiders are not, because they write files only while they guide."""

N_EXPOSURES = 2
"""Number of consecutive exposures that must lack a kind. A single one is more likely a failed transfer."""


def read_eviction_policy() -> RedisOperation[str]:
    """Return Redis's ``maxmemory-policy``, which determines what happens when its memory is full."""
    reply = yield Command(("CONFIG", "GET", "maxmemory-policy"))
    fields = [item.decode() for pair in (reply.items() if isinstance(reply, dict) else [reply]) for item in pair]
    return fields[-1] if fields else "noeviction"


def measure_data_loss(restored_at: datetime | None, now: datetime) -> Reading:
    """Return 1 and the time of the restoration if Redis has lost its data recently, and otherwise 0."""
    if restored_at is None:
        return Reading(at=now, value=0)
    return Reading(at=now, value=1, detail=f"{restored_at:%H:%M:%S} UTC")


def read_free_disk_space(folders: Iterable[Path], now: datetime) -> dict[str, Reading]:
    """Return the free space of each disk [%], keyed by the first of the folders that is on that disk."""
    disks: dict[int, tuple[str, Reading]] = {}
    for folder in folders:
        try:
            usage, device = shutil.disk_usage(folder), folder.stat().st_dev
        except OSError:
            continue
        if size := usage.used + usage.free:  # excludes reserved blocks, as `df` does
            disks.setdefault(device, (str(folder), Reading(at=now, value=round(100 * usage.free / size, 1))))
    return dict(disks.values())


def measure_space(forecasts: Iterable[DiskForecast], memory: RedisMemory | None, now: datetime) -> dict[str, Reading]:
    """Return the number of nights for which each store has room. A nearly full Redis has room for none."""
    readings = {
        forecast.folder: Reading(at=now, value=forecast.nights_left, detail=forecast.describe())
        for forecast in forecasts
        if forecast.nights_left is not None
    }
    if memory is not None and memory.is_nearly_full:
        readings["Redis"] = Reading(at=now, value=0, detail=memory.describe())
    return readings


def read_trend_alarms(results: ResultsStore, camera: str, now: datetime) -> dict[str, Reading]:
    """Count the open trend alarms per observing day on which they were raised.

    Each day gets its own alert, so a new alarm is reported even while the alert of an older day is open.
    """
    from payloads.trend.models import Alarm, AlarmState  # deferred, so that the head starts faster
    from rapid.stores.trends.alarms import AlarmStore

    by_day: defaultdict[str, list[Alarm]] = defaultdict(list)
    for alarm in AlarmStore(results.engine).alarms(camera, state=AlarmState.OPEN):
        if now - as_utc(alarm.raised_at) < MAX_ALARM_AGE:
            by_day[str(alarm.raised_day)].append(alarm)
    return {
        day: Reading(at=now, value=len(alarms), detail=max(alarms, key=lambda alarm: alarm.significance).text)
        for day, alarms in by_day.items()
    }


def measure_lost_notifications(buckets: Iterable[BucketSource], now: datetime) -> Reading:
    """Return the highest number of unannounced exposures in any bucket, and the names of the buckets that have some."""
    now_s = time.monotonic()
    counts = {bucket.location.bucket: bucket.unannounced.count_exposures(now_s) for bucket in buckets}
    names = [name for name, n_exposures in counts.items() if n_exposures]
    return Reading(at=now, value=max(counts.values(), default=0), detail=" and ".join(names))


def measure_absent_kinds(
    camera: Camera, exposures: Iterable[ArrivingExposure], now: datetime, *, missing_after_s: float
) -> Reading:
    """Return the number and the names of the kinds of which the last live exposures have no raw at all."""
    cutoff_s = time.monotonic() - missing_after_s
    live = [exposure for exposure in exposures if exposure.stamp and not exposure.stamp.is_archival]
    n_settled = sum(exposure.first_arrival_s <= cutoff_s for exposure in live)
    names = []
    if n_settled >= N_EXPOSURES:
        # The newer exposures count too, so that the alert is resolved as soon as a raw arrives.
        settled, newer = live[n_settled - N_EXPOSURES : n_settled], live[n_settled:]
        absent = set.intersection(*(_find_expected_kinds(camera, exposure) for exposure in settled))
        for exposure in (*settled, *newer):
            absent -= {camera.by_id[detector].purpose for detector in _list_arrived(exposure) & camera.by_id.keys()}
        names = [name for kind, name in KIND_NAMES.items() if kind in absent]
    return Reading(at=now, value=len(names), detail=" and the ".join(names))


def _list_arrived(exposure: ArrivingExposure) -> set[int]:
    return {detector for detector, _ in exposure.uris} | exposure.quarantine_reasons.keys()


def _find_expected_kinds(camera: Camera, exposure: ArrivingExposure) -> set[DetectorPurpose]:
    """Return the kinds that the camera has read out. Without its list, that is all kinds if one has arrived in full."""
    if exposure.read_out_names is not None:
        return {camera.by_name[name].purpose for name in exposure.read_out_names & camera.by_name.keys()}
    kinds, arrived = {detector.purpose for detector in camera.detectors}, _list_arrived(exposure)
    incomplete_kinds = {detector.purpose for detector in camera.detectors if detector.id not in arrived}
    return kinds if kinds - incomplete_kinds else set()
