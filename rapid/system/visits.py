"""Announce, cancel and list visits on behalf of `rapid visit`."""

from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import NextVisit, NextVisitCanceled, VisitState
from rapid.system.settings import RoleSettings
from rapid.system.starting import open_async_job_queue


async def announce_visits(settings: RoleSettings, visits: list[NextVisit]) -> list[bool]:
    """Announce visits, and return for each whether it is new."""
    async with open_async_job_queue(settings) as job_queue:
        announcements = VisitAnnouncements(settings.camera, job_queue)
        return [await announcements.announce(visit) for visit in visits]


async def cancel_visit(settings: RoleSettings, group_id: str) -> bool:
    """Withdraw an announcement; return whether there was one."""
    async with open_async_job_queue(settings) as job_queue:
        return await VisitAnnouncements(settings.camera, job_queue).cancel(NextVisitCanceled(group_id=group_id))


async def read_visits(settings: RoleSettings) -> list[VisitState]:
    """Return the current announcements, with the exposures that have arrived for each."""
    async with open_async_job_queue(settings) as job_queue:
        return await VisitAnnouncements(settings.camera, job_queue).states()
