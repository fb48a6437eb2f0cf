"""Read the delivery state of releases that had no delivery ledger, so that an upgrade neither loses nor repeats results.

Those releases stored in Redis the time up to which each destination had all results, and kept unsent metrics in files.
"""

import contextlib
import re
from datetime import timedelta
from pathlib import Path

from rapid.base.runtime.threads import in_thread
from rapid.board.publishing.store import get_marks
from rapid.job_queue.client import AsyncJobQueue
from rapid.publish.delivery import DeliveryCheckpoint
from rapid.stores.results.store import ResultsStore

RESEND_MARGIN = timedelta(minutes=1)
"""Summaries from this long before the recorded time are sent again, because the earlier release may have missed them."""

LAST_DAY_OBS = 99_999_999
"""A ``day_obs`` later than any real one."""

_SUMMARY_NAME = re.compile(r'"name": ?"(\d+) (\S+) (\S+) version \d+"')


class LegacyQueues:
    """Reads the delivery state of earlier releases for destinations that are new in the ledger.

    Parameters
    ----------
    folder
        Folder with the files of unsent metrics.
    n_nights
        Number of most recent nights that are sent to a destination for which no earlier release recorded a state.
    """

    def __init__(
        self, job_queue: AsyncJobQueue, results: ResultsStore, folder: Path, *, camera: str, n_nights: int
    ) -> None:
        self._job_queue = job_queue
        self._results = results
        self._folder = folder
        self._camera = camera
        self._n_nights = n_nights

    async def delivered_to(self, destination: str) -> DeliveryCheckpoint:
        """Return what a destination has received."""
        delivered_until = await self._job_queue.connection.run(get_marks(self._job_queue.prefix))
        if destination in delivered_until:
            return DeliveryCheckpoint(since=delivered_until[destination] - RESEND_MARGIN)
        nights = await in_thread(lambda: self._results.nights(self._camera))
        return DeliveryCheckpoint(first_night=min((day for day, _ in nights[: self._n_nights]), default=LAST_DAY_OBS))

    def unsent(self, destination: str) -> list[tuple[int, str, str]]:
        """Return exposure, pipeline and run of the summaries whose metrics wait on this host or were refused."""
        files = (self._folder / destination).glob("*/*.json")
        names = [match.groups() for file in files if (match := _SUMMARY_NAME.search(file.read_bytes().decode()))]
        return [(int(exposure), pipeline, run) for exposure, pipeline, run in names]

    def forget(self, destination: str) -> None:
        """Remove the files, once their contents are in the ledger. Any other file stays."""
        folder = self._folder / destination
        for queue in (folder / "waiting", folder / "dead"):
            with contextlib.suppress(OSError):
                for file in () if folder.is_symlink() or queue.is_symlink() else list(queue.glob("*.json")):
                    if _SUMMARY_NAME.search(file.read_bytes().decode(errors="replace")):
                        file.unlink()
                queue.rmdir()
