"""Measure the system values that alert rules use: free disk space, trend alarms and Redis's eviction policy."""

import shutil
from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta
from pathlib import Path

from rapid.board.dispatch.redis_operation import Command, RedisOperation
from rapid.definitions.exposure.times import as_utc
from rapid.stores.alerts.models import Reading
from rapid.stores.results.store import ResultsStore

MAX_ALARM_AGE = timedelta(days=7)
"""Maximum age of a trend alarm (a slow change over several nights) that raises an alert. Older ones are only shown."""


def read_eviction_policy() -> RedisOperation[str]:
    """Return Redis's ``maxmemory-policy``, which determines what happens when its memory is full."""
    reply = yield Command(("CONFIG", "GET", "maxmemory-policy"))
    fields = [item.decode() for pair in (reply.items() if isinstance(reply, dict) else [reply]) for item in pair]
    return fields[-1] if fields else "noeviction"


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
