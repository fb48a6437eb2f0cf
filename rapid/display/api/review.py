"""HTTP routes for the review of a night: grades for many exposures at once, and the observers' limits."""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Annotated, Literal

from fastapi import APIRouter, Path
from pydantic import BaseModel, Field

from payloads.verdict.grades import Judgement, LimitedQuantity
from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.display.api.nightlog import name_observer
from rapid.display.api.routes import DayObs
from rapid.display.live.archive import NightArchive
from rapid.display.live.summaries import read_stored_summaries, wait_for_hindsight
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError, NotFoundError
from rapid.job_queue.models import EventKind
from rapid.reports.limit_reach import LimitReach, describe_reach, list_new_limits
from rapid.reports.limit_trials import LimitTrial, LimitTrials, list_unexplained_overrides
from rapid.stores.changes.models import get_receipt
from rapid.stores.nightlog.models import MAX_TEXT_LENGTH
from rapid.stores.nightlog.opinions import describe_overruling
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.observer_limits import OBSERVERS_QUANTITIES, ObserverLimit, ObserverLimitStore, StoredLimit

Ids = Annotated[list[Annotated[int, Field(gt=0, le=2**53)]], Field(min_length=1, max_length=20_000)]
Limit = Annotated[float, Field(ge=1e-4, le=1e6, description="In the unit of the check; the FWHM is at the zenith.")]
LimitId = Annotated[int, Path(gt=0, le=2**53)]
LimitsEdit = Callable[[list[StoredLimit]], list[StoredLimit]]


class GradeRequest(NoExtraFieldsModel):
    """One grade for several exposures of a night."""

    exposure_ids: Ids
    verdict: Literal[Judgement.GOOD, Judgement.USABLE, Judgement.BAD]
    text: str = Field(default="", max_length=MAX_TEXT_LENGTH, description="The reason.")


class LogEntryIds(NoExtraFieldsModel):
    """Entries of the night log."""

    entry_ids: Ids


class LimitRequest(NoExtraFieldsModel):
    """A limit on one quantity."""

    requirement: LimitedQuantity
    limit: Limit

    def check(self) -> tuple[LimitedQuantity, float]:
        """Return the quantity and the limit; raises `BadRequestError` if an observer cannot set it."""
        if self.requirement not in OBSERVERS_QUANTITIES:
            raise BadRequestError("requirement", f"must be one of {', '.join(OBSERVERS_QUANTITIES)}")
        try:
            return self.requirement, self.requirement.check_limit(self.limit)
        except ValueError as error:
            raise BadRequestError("limit", str(error)) from error


class NightLimits(BaseModel):
    """The observers' limits for a night."""

    accepted: list[ObserverLimit]
    suggestion: LimitTrial | None = Field(description="A limit that explains the overrides. It does not apply.")


def review_routes(archive: NightArchive) -> APIRouter:
    """Return the routes of the review."""
    reader, results, settings = archive.reader, archive.reader.results, archive.reader.settings
    router = APIRouter(prefix="/api/nights/{day_obs}", tags=["night log"])
    camera, log, limits = archive.camera.name, NightLog(results.engine), ObserverLimitStore(results.engine)

    async def open_trials(day_obs: int) -> LimitTrials:
        hindsight = await wait_for_hindsight(reader, day_obs)
        summaries = await read_stored_summaries(reader, day_obs)
        return LimitTrials(results, archive.camera, day_obs, summaries, hindsight, requirements=settings.requirements)

    async def announce(what: str, day_obs: int) -> None:
        await reader.announce(EventKind.LOG_CHANGED, "log", {"what": what, "day_obs": day_obs})

    @router.post("/grades", status_code=201, summary="Grade several exposures")
    async def grade(day_obs: DayObs, request: GradeRequest, user: Author) -> LogEntryIds:
        """Write an entry for each exposure into the night log. Either all get the grade, or none."""
        computed = await archive.read_shown_grades(day_obs, request.exposure_ids)
        author, now = name_observer(user), utc_now()
        entry_ids = await asyncio.to_thread(
            log.grade, camera, computed, request.verdict, author=author, now=now, text=request.text
        )
        await announce("graded", day_obs)
        get_receipt().add_remark(await asyncio.to_thread(describe_overruling, results, camera, computed))
        return LogEntryIds(entry_ids=entry_ids)

    @router.post("/retractions", status_code=204, summary="Retract several entries")
    async def retract(day_obs: DayObs, request: LogEntryIds, user: Author) -> None:
        """Retract entries of the night log, so that earlier grades count again. They stay in the history."""
        await asyncio.to_thread(log.retract_all, camera, request.entry_ids, by=name_observer(user), now=utc_now())
        await announce("graded", day_obs)

    @router.get("/limits", summary="The observers' limits, and a suggested one")
    async def list_limits(day_obs: DayObs) -> NightLimits:
        """Return the accepted limits that apply to a night, and a limit that would explain its overrides."""
        suggestion = None
        if overridden := await reader.query_results(lambda: list_unexplained_overrides(results, camera, day_obs)):
            trials = await open_trials(day_obs)
            suggestion = await reader.query_results(lambda: trials.suggest(overridden))
        accepted = await reader.query_results(lambda: limits.list_in_force(camera, day_obs))
        return NightLimits(accepted=accepted, suggestion=suggestion)

    @router.get("/limits/trial", summary="What a limit would reject")
    async def try_limit(day_obs: DayObs, requirement: LimitedQuantity, limit: Limit) -> LimitTrial:
        """Compare the night's exposures with a limit, as the verdict would. Nothing is stored."""
        LimitRequest(requirement=requirement, limit=limit).check()
        trials = await open_trials(day_obs)
        return await reader.query_results(lambda: trials.try_limit(requirement, limit))

    async def find_reach(day_obs: int, quantity: LimitedQuantity, edit: LimitsEdit) -> LimitReach:
        before = await reader.query_results(lambda: limits.list_limits(camera))
        nights = await reader.query_results(lambda: results.list_days(camera))
        n_changed = {}
        for night, limit in list_new_limits(before, edit(before), quantity, nights).items():
            trials = await open_trials(night)
            n_changed[night] = len(await reader.query_results(partial(trials.list_changes, quantity, limit)))
        return describe_reach(n_changed, day_obs)

    @router.get("/limits/reach", summary="The nights that a new limit would change")
    async def reach_of_new_limit(day_obs: DayObs, requirement: LimitedQuantity, limit: Limit) -> LimitReach:
        """Count the grades that would change in every night up to the next limit. Nothing is stored."""
        LimitRequest(requirement=requirement, limit=limit).check()
        new = StoredLimit(
            id=2**53, requirement=requirement, value=limit, day_obs=day_obs, author="", created_at=utc_now()
        )
        return await find_reach(day_obs, requirement, lambda stored: [*stored, new])

    @router.get("/limits/{limit_id}/reach", summary="The nights that removing a limit would change")
    async def reach_of_removal(day_obs: DayObs, limit_id: LimitId) -> LimitReach:
        """Count the grades that would change in every night of the limit. Nothing is stored."""
        by_id = {limit.id: limit for limit in await reader.query_results(lambda: limits.list_limits(camera))}
        if (removed := by_id.get(limit_id)) is None:
            raise NotFoundError("limit", limit_id, owner=camera)
        return await find_reach(day_obs, removed.requirement, lambda stored: [one for one in stored if one != removed])

    @router.post("/limits", status_code=204, summary="Accept a limit")
    async def accept(day_obs: DayObs, request: LimitRequest, user: Author) -> None:
        """Apply a limit to this night and the later ones, until the next limit. An exposure beyond it is Bad."""
        author, now = name_observer(user), utc_now()
        await asyncio.to_thread(limits.accept, camera, day_obs, *request.check(), author=author, now=now)
        await announce("limit", day_obs)

    @router.delete("/limits/{limit_id}", status_code=204, summary="Remove a limit")
    async def remove(day_obs: DayObs, limit_id: LimitId, user: Author) -> None:
        """Remove an accepted limit. In its nights, the limit before it applies, if there is one."""
        await asyncio.to_thread(limits.remove, camera, limit_id, by=name_observer(user), now=utc_now())
        await announce("limit", day_obs)

    return router
