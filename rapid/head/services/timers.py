"""Run the job queue's timers, because Redis cannot schedule its own functions."""

from rapid.head.services.protocol import LeaderContext, LeaderService


class QueueTimers(LeaderService):
    """Leader service that expires job leases, requeues jobs whose backoff has ended, and triggers overdue summaries."""

    name = "timers"

    def __init__(self, context: LeaderContext) -> None:
        self._job_queue = context.job_queue

    async def run(self) -> None:
        """Run each timer when it is due, until cancelled."""
        await self._job_queue.run_timers_forever()
