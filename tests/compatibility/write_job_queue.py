"""Write an installation that was stopped in the middle of a night, with finished and waiting batches in its Valkey."""

import contextlib
from pathlib import Path

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import BatchKey
from rapid.stores.results.models import DetectorState, ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from tests.compatibility.recorded_valkey import save_valkey
from tests.compatibility.write_nights import deliver_files, open_two_ccds, remove_unstored
from tests.support.installation import CAMERA
from tests.support.valkey import serve_valkey
from tests.support.waiting import wait_until

NIGHT = 20261120 * 100_000
FINISHED = (1, 2)
"""The numbers of the exposures whose summaries have both CCDs."""

OVERDUE = 3
"""The exposure that lacks a raw, and whose summary no longer waits for it."""

PROVISIONAL = 4
"""The exposure that lacks a raw, and whose summary is to be made again when a timer ends."""

QUEUED = (5, 6)
"""The exposures that have arrived after the worker has stopped."""

LATE_CCDS = {OVERDUE: "R22_S12", PROVISIONAL: "R22_S11"}
"""The CCDs whose raws are late. They differ, because no verdict waits for a CCD that is known to be missing."""


def find_summary(results: ResultsStore, seq_num: int) -> ExposureSummary | None:
    """Return the newest summary of an exposure."""
    return results.latest_summary(CAMERA, NIGHT + seq_num, pipeline="quicklook")


def wait_for_summary(results: ResultsStore, seq_num: int, *, is_provisional: bool = False) -> None:
    """Wait until an exposure has a final or a provisional verdict."""

    def has_verdict() -> bool:
        summary = find_summary(results, seq_num)
        return summary is not None and summary.verdict.is_provisional == is_provisional

    wait_until(has_verdict, f"exposure {seq_num} has its verdict")


def is_queued(job_queue: JobQueue, seq_num: int) -> bool:
    """Return whether all jobs of an exposure wait for a worker."""
    batch = job_queue.state(BatchKey(exposure_id=NIGHT + seq_num, pipeline="quicklook"))
    return batch is not None and {status.state for status in batch.detectors.values()} == {DetectorState.QUEUED}


def write_job_queue(folder: Path) -> None:
    """Write the installation. The late raws stay in the subfolder ``later``."""
    system = open_two_ccds(folder, max(QUEUED))
    with (
        serve_valkey(folder / "data/valkey") as valkey,
        contextlib.closing(JobQueue(valkey.url, CAMERA)) as job_queue,
        contextlib.closing(open_results(str(folder / "data/results.sqlite"))) as results,
    ):
        with system.running_roles(valkey.url, "head", "gather"):
            with system.running_roles(valkey.url, "worker"):
                for seq_num in FINISHED:
                    deliver_files(folder, seq_num)
                    wait_for_summary(results, seq_num)
                deliver_files(folder, OVERDUE, without=LATE_CCDS[OVERDUE])
                wait_for_summary(results, OVERDUE)
                deliver_files(folder, PROVISIONAL, without=LATE_CCDS[PROVISIONAL])
                wait_for_summary(results, PROVISIONAL, is_provisional=True)

            for seq_num in QUEUED:
                deliver_files(folder, seq_num)
            wait_until(lambda: all(is_queued(job_queue, seq_num) for seq_num in QUEUED), "the jobs are queued")
        save_valkey(valkey.url, folder, CAMERA)

    remove_unstored(folder, [])
