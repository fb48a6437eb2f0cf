"""A status and a finding of the system's health."""

from rapid.coordination.health.waits import SummaryWait, Waits
from rapid.job_queue.models import JobQueueStatus, WorkerMode

STATUS = JobQueueStatus(
    now_ms=0,
    mode=WorkerMode.CONSUMING,
    running=1,
    delayed=0,
    gathers_due=0,
    gathers_running=0,
    dead_letters=0,
    leader="a",
)
NO_GATHER = Waits(summaries=SummaryWait(n_items=3, waited_ms=70_000, unclaimed_ms=70_000))
