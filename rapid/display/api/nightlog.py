"""HTTP routes for the night log, the observers' comments and quality flags. Writing requires an access token."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Annotated, Any

from fastapi import APIRouter, Path, Query, Response
from pydantic import BaseModel, Field

from payloads.verdict.verdict import Judgement
from rapid.base.http.access import Author, Principal
from rapid.base.runtime.clock import utc_now
from rapid.base.text.people import UNNAMED_TOKEN
from rapid.coordination.campaign.named_exposures import ExposureLookup
from rapid.definitions.exposure.identifier_fields import AS_DAY, AS_EXPOSURE
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.display.api.query_checks import check_exposures
from rapid.display.api.routes import DayObs, ExposureId
from rapid.display.live.archive import NightArchive
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError, NotFoundError
from rapid.job_queue.models import EventKind
from rapid.stores.changes.models import get_receipt
from rapid.stores.nightlog.export import as_csv
from rapid.stores.nightlog.models import MAX_TEXT_LENGTH, Flag, LogEntry, collect_flags, group_notes
from rapid.stores.nightlog.night import name_entries
from rapid.stores.nightlog.opinions import decide_grades, describe_overruling, read_opinions
from rapid.stores.nightlog.store import NightLog

MAX_EXPOSURES = 1000
"""Number of exposures that one note may be about."""

EntryId = Annotated[int, Path(gt=0, le=2**53, description="Entry id.")]
IncludeHistory = Annotated[bool, Query(description="Include retracted and replaced entries.")]
WholeNote = Annotated[bool, Query(description="Also change the other entries of its note on several exposures.")]


class NightLogView(BaseModel):
    """The log of a night, or of an exposure."""

    day_obs: int
    entries: list[LogEntry] = Field(description="Entries in order of time.")
    notes: list[list[int]] = Field(
        default_factory=list, description="The ids of the entries of each note that is about several exposures."
    )
    flags: dict[int, Flag] = Field(description="Current flag by exposure id; exposures without a flag are omitted.")
    verdicts: dict[int, Judgement] = Field(
        default_factory=dict, description="Observers' grade by exposure id, set directly, by a flag or by an exclusion."
    )


class LogRequest(NoExtraFieldsModel):
    """A new entry: a comment, a flag, or both, on some exposures or a night."""

    exposure_id: Annotated[int | None, AS_EXPOSURE] = Field(
        default=None, gt=0, le=2**53, description="Exposure of the entry."
    )
    exposure_ids: list[Annotated[int, AS_EXPOSURE, Field(gt=0, le=2**53)]] = Field(
        default_factory=list, max_length=MAX_EXPOSURES, description="Several exposures, which all get the note or none."
    )
    day_obs: Annotated[int | None, AS_DAY] = Field(
        default=None, ge=19900101, le=99991231, description="Night of the entry, if it is not on an exposure."
    )
    text: str = Field(default="", max_length=2 * MAX_TEXT_LENGTH)
    flag: Flag | None = Field(default=None, description="`none` removes an earlier flag; null keeps it.")
    verdict: Judgement | None = Field(
        default=None, description="The observer's grade, which confirms or overrides the computed one."
    )
    replaces: int | None = Field(default=None, gt=0, le=2**53, description="Earlier entry that this one replaces.")
    force: bool = Field(default=False, description="Also write about an exposure that does not exist.")


class EditRequest(NoExtraFieldsModel):
    """The new text of an entry."""

    text: str = Field(max_length=2 * MAX_TEXT_LENGTH)


def name_observer(user: Principal) -> str:
    """Return the author of a user's entries. Whoever has given no name, and has a token without one, is the observer."""
    return "observer" if user.name == UNNAMED_TOKEN else user.name


def log_routes(archive: NightArchive, known_exposures: ExposureLookup) -> APIRouter:
    """Return the routes of the night log.

    Parameters
    ----------
    known_exposures
        Used to reject entries about exposures that do not exist.
    """
    router = APIRouter(tags=["night log"])
    reader, results = archive.reader, archive.reader.results
    camera, store = reader.camera.name, NightLog(results.engine)

    async def announce_change(entry: LogEntry, action: str) -> None:
        event_data = {"what": action, "id": entry.id, "day_obs": entry.day_obs, "exposure_id": entry.exposure_id}
        await reader.announce(EventKind.LOG_CHANGED, "log", event_data)

    async def make_view(day_obs: int, read_entries: Callable[[], list[LogEntry]]) -> NightLogView:
        entries = await reader.query_results(lambda: name_entries(results, read_entries()))
        opinions = await reader.query_results(partial(read_opinions, results, camera, day_obs))
        computed = {}
        for exposure_id in (one for one, opinion in opinions.items() if opinion.flag is Flag.QUESTIONABLE):
            with suppress(NotFoundError):  # Only this flag depends on the computed grade.
                computed[exposure_id] = await archive.judgement(exposure_id)
        grades, _ = decide_grades(opinions, computed)
        notes = [[entry.id for entry in note.entries] for note in group_notes(entries) if len(note.entries) > 1]
        return NightLogView(
            day_obs=day_obs, entries=entries, notes=notes, flags=collect_flags(entries), verdicts=grades
        )

    async def change_entries(change: Callable[[], LogEntry], action: str, *, whole_note: bool) -> LogEntry:
        """Change an entry, or its whole note, and return what has become of that entry."""
        entry = await asyncio.to_thread(change)
        if whole_note:  # Pages reload the grades of all exposures after this event, which flags may have changed.
            await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "graded", "day_obs": entry.day_obs})
        else:
            await announce_change(entry, action)
        return entry

    async def read_computed_grades(request: LogRequest, exposure_ids: list[int]) -> dict[int, Judgement | None]:
        """Check that some exposures exist, and return their computed grades if the request grades them."""
        if not request.force:
            requested = [(str(exposure_id), (exposure_id,)) for exposure_id in exposure_ids]
            await check_exposures(reader, known_exposures, requested, field="exposure_id")
        grades: dict[int, Judgement | None] = dict.fromkeys(exposure_ids)
        for exposure_id in exposure_ids if request.verdict else ():
            with suppress(NotFoundError):
                grades[exposure_id] = await archive.judgement(exposure_id)
        return grades

    def describe_untaken(exposure_ids: set[int], n_all: int) -> str:
        """Return a warning if an entry is on exposures without results. Those of the current night may still arrive."""
        nights = set(map(exposure_id_to_day_obs, exposure_ids))
        taken = set[int]().union(*(results.exposures_of_night(camera, night) for night in nights))
        if not (n_untaken := len(exposure_ids - taken)):
            return ""
        subject = "It has" if n_all == 1 else f"{n_untaken} of them {'has' if n_untaken == 1 else 'have'}"
        return f"{subject} not arrived yet, and the entry will apply then."

    @router.get("/api/log/{day_obs}", summary="The night log")
    async def night_log(day_obs: DayObs, history: IncludeHistory = False) -> NightLogView:
        """Return comments and flags of a night, and the current flag of each exposure."""
        return await make_view(day_obs, partial(store.entries, camera, day_obs=day_obs, history=history))

    @router.get("/api/log/{day_obs}/csv", summary="The night log as CSV", response_class=Response)
    async def night_log_csv(day_obs: DayObs) -> Response:
        """Return the log of a night, oldest entry first."""
        entries = await reader.query_results(lambda: store.entries(camera, day_obs=day_obs))
        headers = {"Content-Disposition": f'attachment; filename="{camera}_{day_obs}_log.csv"'}
        return Response(as_csv(entries), media_type="text/csv; charset=utf-8", headers=headers)

    @router.get("/api/exposures/{exposure_id}/log", summary="The night log of an exposure")
    async def exposure_log(exposure_id: ExposureId, history: IncludeHistory = False) -> NightLogView:
        """Return comments and flags of an exposure."""
        day_obs = exposure_id_to_day_obs(exposure_id)
        view = await make_view(day_obs, partial(store.entries, camera, exposure_id=exposure_id, history=history))
        view.verdicts = {exposure_id: view.verdicts[exposure_id]} if exposure_id in view.verdicts else {}
        return view

    @router.post("/api/log", status_code=201, summary="Write a comment, set a flag")
    async def write(request: LogRequest, user: Author) -> LogEntry:
        """Write an entry, or one for each of several exposures, and return the first. It appears on every open page."""
        exposure_ids = sorted({*request.exposure_ids, *filter(None, [request.exposure_id])})
        nights = set(map(exposure_id_to_day_obs, exposure_ids)) or set(filter(None, [request.day_obs]))
        if not nights:
            raise BadRequestError("exposure_id", "is missing; specify an exposure, or specify a night with day_obs")
        for exposure_id in exposure_ids:
            if request.day_obs not in {None, day_obs := exposure_id_to_day_obs(exposure_id)}:
                raise BadRequestError("day_obs", f"exposure {exposure_id} belongs to {day_obs}")
        if request.replaces and len(exposure_ids) > 1:
            raise BadRequestError("replaces", "applies only to an entry on one exposure")

        computed = await read_computed_grades(request, exposure_ids)
        content: dict[str, Any] = request.model_dump(include={"text", "flag", "verdict"})
        content |= {"author": name_observer(user), "now": utc_now()}
        if len(computed) > 1:
            first_id, *_ = await asyncio.to_thread(store.write_note, camera, computed, **content)
            for day_obs in sorted(nights):
                await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "graded", "day_obs": day_obs})
            entry = await asyncio.to_thread(store.get, camera, first_id)
        else:
            content["exposure_id"], content["judged"] = next(iter(computed.items()), (None, None))
            entry = await asyncio.to_thread(store.write, camera, min(nights), replaces=request.replaces, **content)
            await announce_change(entry, "replaced" if request.replaces else "written")
        unseen_ids = set(exposure_ids) - reader.night.exposures.keys()
        get_receipt().add_remark(await asyncio.to_thread(describe_untaken, unseen_ids, len(exposure_ids)))
        if request.verdict:
            get_receipt().add_remark(await asyncio.to_thread(describe_overruling, results, camera, computed))
        return entry

    @router.patch("/api/log/{entry_id}", summary="Edit an entry")
    async def edit(entry_id: EntryId, request: EditRequest, user: Author, whole_note: WholeNote = False) -> LogEntry:
        """Change the text of an entry. It keeps its author and time, and the earlier text stays in the history."""
        author, now = name_observer(user), utc_now()
        change = partial(store.edit, camera, entry_id, text=request.text, author=author, now=now, whole_note=whole_note)
        return await change_entries(change, "replaced", whole_note=whole_note)

    @router.post("/api/log/{entry_id}/restoration", status_code=201, summary="Restore a retracted entry")
    async def restore(entry_id: EntryId, user: Author, whole_note: WholeNote = False) -> LogEntry:
        """Put a retracted entry back in force, with its author and time."""
        change = partial(store.restore, camera, entry_id, by=name_observer(user), now=utc_now(), whole_note=whole_note)
        return await change_entries(change, "written", whole_note=whole_note)

    @router.delete("/api/log/{entry_id}", summary="Retract an entry")
    async def retract(entry_id: EntryId, user: Author, whole_note: WholeNote = False) -> LogEntry:
        """Retract an entry. It stays in the history, with the user who retracted it."""
        change = partial(store.retract, camera, entry_id, by=name_observer(user), now=utc_now(), whole_note=whole_note)
        return await change_entries(change, "retracted", whole_note=whole_note)

    return router
