"""Poll a Butler repository for newly certified calibs, about which it sends no notifications.

The publish role does this, because it has access to the Butler, one of its processes is active, and no exposure waits for it.
"""

from collections.abc import Callable

import structlog

from rapid.base.runtime.backoff import pause
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.threads import in_thread
from rapid.definitions.exposure.times import tai_minus_utc
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind
from rapid.publish.metrics import PublishMetrics
from rapid.rubin.butler.calib_import import CalibFollower

log = structlog.get_logger()

POLL_INTERVAL_S = 600.0
"""Time between two queries [s]. The observatory certifies calibs by day, hours before they are needed."""

STANDBY_INTERVAL_S = 1.0
"""Time between two checks of whether this process has become the active publisher [s]."""

N_ANNOUNCED = 20
"""Number of calib ids in an event. A new set for the whole camera has more than a thousand."""


async def follow_calibs(
    follower: CalibFollower, job_queue: AsyncJobQueue, metrics: PublishMetrics, *, is_active: Callable[[], bool]
) -> None:
    """Update the imported calibs at intervals until cancelled, while this process is the active publisher."""
    while True:
        if not is_active():
            await pause(STANDBY_INTERVAL_S)
            continue
        now = utc_now()
        now_tai = now.replace(tzinfo=None) + tai_minus_utc(now)
        try:
            if changed_ids := await in_thread(follower.update, now_tai, may_continue=is_active):
                log.info("the imported calibs have changed", n_calibs=len(changed_ids))
                data = {"what": "certify", "calibs": changed_ids[:N_ANNOUNCED]}
                await job_queue.publish(EventKind.CALIB_CERTIFIED, data=data)
        except Exception as error:  # noqa: BLE001 - the Butler's errors have no common class, and must not end the role
            log.warning("calibs cannot be imported; the present ones stay in use", error=str(error)[:300])
            metrics.calib_import_failures.inc()
        await pause(POLL_INTERVAL_S)
