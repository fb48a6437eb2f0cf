"""HTTP routes to exclude detectors and amplifiers from processing. Changes require an access token."""

import asyncio
from collections.abc import Mapping
from datetime import datetime
from typing import Annotated

from fastapi import APIRouter, Path, Query, Response
from pydantic import BaseModel, Field

from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.definitions.exposure.identifier_fields import AS_DETECTOR
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.display.api.query_checks import check_detector
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel
from rapid.job_queue.models import EventKind
from rapid.stores.exclusions.decide import MAX_TARGETS, find_next_exposure_start, parse_targets, parse_validity_time
from rapid.stores.exclusions.groups import group_exclusions, name_group
from rapid.stores.exclusions.models import MAX_REASON_LENGTH, Exclusion
from rapid.stores.exclusions.store import ExclusionStore

ExclusionId = Annotated[int, Path(gt=0, le=2**53, description="Exclusion id.")]
Validity = Annotated[str | None, Query(max_length=64, description="As in a new exclusion.")]


class ExclusionView(Exclusion):
    """An exclusion, and whether it applies to the next exposure."""

    is_active: bool = Field(description="Whether it applies to the next exposure.")


class ExclusionGroup(BaseModel):
    """The CCDs and amplifiers that were excluded in one step."""

    name: str
    ids: list[int]
    change: int | None = Field(default=None, description="The id of its last change, if that can be undone.")


class ExclusionList(BaseModel):
    """A list of exclusions, and the time at which a change made now would take effect."""

    next_exposure: datetime = Field(description="Earliest start of the next exposure, UTC.")
    exclusions: list[ExclusionView]
    groups: list[ExclusionGroup]


class ExclusionRequest(NoExtraFieldsModel):
    """A new exclusion."""

    targets: list[int | str] = Field(
        min_length=1, max_length=MAX_TARGETS, description="Detectors (94, R22_S11), amps (R22_S11/C00), rafts (R22)."
    )
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH, description="Reason, shown with the detector.")
    valid_from: str | None = Field(
        default=None, max_length=64, description="Start: ISO time or observing day; default: the next exposure."
    )
    valid_to: str | None = Field(
        default=None, max_length=64, description="End: ISO time, or last observing day; default: no end."
    )


def exclusion_routes(reader: EventReader) -> APIRouter:
    """Return the routes below ``/api/exclusions``."""
    router = APIRouter(tags=["exclusions"])
    camera, store = reader.camera, ExclusionStore(reader.results.engine)

    def get_next_exposure_start(now: datetime) -> datetime:
        newest_exposure = reader.night.newest
        header_values = reader.night.view(newest_exposure).info if newest_exposure is not None else {}
        return find_next_exposure_start(StoredMetadata(header_values).begin, now=now)

    def make_view(
        exclusions: list[Exclusion], now: datetime, changes: Mapping[int, int] | None = None
    ) -> ExclusionList:
        begin = get_next_exposure_start(now)
        views = [
            ExclusionView(**record.model_dump(), is_active=record.covers(begin) or record.covers(now))
            for record in exclusions
        ]
        groups = [
            ExclusionGroup(
                name=name_group(group), ids=[record.id for record in group], change=(changes or {}).get(group[0].id)
            )
            for group in group_exclusions(exclusions)
        ]
        return ExclusionList(next_exposure=begin, exclusions=views, groups=groups)

    async def announce_change(exclusions: list[Exclusion], action: str) -> None:
        await reader.announce(
            EventKind.EXCLUSION_CHANGED, "exclusions", {"what": action, "names": [record.name for record in exclusions]}
        )

    @router.get("/api/exclusions", summary="Current and future exclusions")
    async def exclusions(
        history: Annotated[bool, Query(description="Include ended and undone exclusions, newest first.")] = False,
        detector: Annotated[int | None, Query(ge=0, le=100_000, description="Only this detector."), AS_DETECTOR] = None,
        before: Annotated[
            int | None, Query(gt=0, le=2**53, description="Only exclusions with a smaller id, for paging.")
        ] = None,
        limit: Annotated[int, Query(ge=1, le=1000)] = 200,
    ) -> ExclusionList:
        """Return excluded detectors and amps with reason, author and validity."""
        now = utc_now()
        check_detector(camera, detector)
        if history:
            records = await reader.query_results(
                lambda: store.history(camera.name, detector=detector, limit=limit, before=before)
            )
        else:
            records = await reader.query_results(
                lambda: store.list_unexpired(camera.name, get_next_exposure_start(now))
            )
            records = [record for record in records if detector is None or record.detector == detector]
        changes = await reader.query_results(lambda: store.find_last_changes(store.table, [one.id for one in records]))
        return make_view(records, now, changes)

    def parse_period(valid_from: str | None, valid_to: str | None, now: datetime) -> tuple[datetime, datetime | None]:
        begin = parse_validity_time(valid_from, "valid_from") if valid_from else get_next_exposure_start(now)
        return begin, parse_validity_time(valid_to, "valid_to", is_end=True) if valid_to else None

    @router.get("/api/exclusions/reach", summary="The processed exposures that an exclusion would cover")
    async def reach(valid_from: Validity = None, valid_to: Validity = None) -> str:
        """Return a sentence with their number; it is empty if there are none. Nothing is stored."""
        period = parse_period(valid_from, valid_to, utc_now())
        return await reader.query_results(lambda: store.describe_reach(camera.name, *period))

    @router.get("/api/exclusions/{exclusion_id}", summary="One exclusion")
    async def exclusion(exclusion_id: ExclusionId) -> ExclusionView:
        """Return one exclusion, whether or not it is active."""
        record = await reader.query_results(lambda: store.get(camera.name, exclusion_id))
        return make_view([record], utc_now()).exclusions[0]

    @router.post("/api/exclusions", status_code=201, summary="Exclude detectors or amps")
    async def exclude(request: ExclusionRequest, user: Author, response: Response) -> ExclusionList:
        """Exclude the given detectors and amplifiers atomically, by default from the next exposure on."""
        now = utc_now()
        targets = parse_targets(request.targets, camera)
        begin, end = parse_period(request.valid_from, request.valid_to, now)
        new_exclusions = await asyncio.to_thread(
            store.exclude,
            camera.name,
            targets,
            reason=request.reason,
            author=user.name,
            valid_from=begin,
            valid_to=end,
            now=now,
        )
        await announce_change(new_exclusions, "excluded")
        response.headers["Location"] = f"/api/exclusions/{new_exclusions[0].id}"
        return make_view(new_exclusions, now)

    @router.delete("/api/exclusions/{exclusion_id}", summary="End an exclusion")
    async def end_exclusion(
        exclusion_id: ExclusionId,
        user: Author,
        reason: Annotated[
            str, Query(max_length=MAX_REASON_LENGTH, description="Reason, which is recorded with the change.")
        ] = "",
        at: Annotated[
            str | None, Query(max_length=64, description="End of the exclusion; default: the next exposure.")
        ] = None,
        undo: Annotated[bool, Query(description="Undo it for all exposures, because it was a mistake.")] = False,
        group: Annotated[bool, Query(description="Also end the others that were made in the same step.")] = False,
    ) -> ExclusionView:
        """End an exclusion. It stays in the history, with the user who ended it."""
        now = utc_now()
        end_time = parse_validity_time(at, "at") if at else get_next_exposure_start(now)
        ended_exclusion = await asyncio.to_thread(
            store.end,
            camera.name,
            exclusion_id,
            by=user.name,
            at=end_time,
            now=now,
            reason=reason,
            undo=undo,
            with_group=group,
        )
        await announce_change([ended_exclusion], "undone" if undo else "ended")
        return make_view([ended_exclusion], now).exclusions[0]

    return router
