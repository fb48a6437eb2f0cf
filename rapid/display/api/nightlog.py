"""HTTP routes for the night log, the observers' comments and quality flags. Writing requires an access token."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Annotated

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
from rapid.errors import BadRequestError, NotFoundError, RefusedError
from rapid.job_queue.models import EventKind
from rapid.stores.nightlog.export import as_csv
from rapid.stores.nightlog.models import MAX_TEXT_LENGTH, Flag, LogEntry, collect_flags, group_notes
from rapid.stores.nightlog.night import name_entries
from rapid.stores.nightlog.opinions import decide_grades, read_opinions
from rapid.stores.nightlog.store import NightLog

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
    """A new entry: a comment, a flag, or both, on an exposure or a night."""

    exposure_id: Annotated[int | None, AS_EXPOSURE] = Field(
        default=None, gt=0, le=2**53, description="Exposure of the entry."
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

    def list_other_ids(entry_id: int) -> list[int]:
        """Return the ids of the other entries in the note of an entry."""
        entries = store.entries(camera, day_obs=store.get(camera, entry_id).day_obs, history=True)
        note_ids = ([entry.id for entry in note.entries] for note in group_notes(entries))
        return [other_id for ids in note_ids if entry_id in ids for other_id in ids if other_id != entry_id]

    async def change_entries(
        change: Callable[[int], LogEntry], entry_id: int, action: str, *, whole_note: bool
    ) -> LogEntry:
        """Change an entry, or its whole note, and return what has become of that entry."""

        def change_all() -> list[LogEntry]:
            changed = []
            for other_id in list_other_ids(entry_id) if whole_note else ():
                with suppress(RefusedError):  # Somebody has changed or overruled this one meanwhile.
                    changed.append(change(other_id))
            return [*changed, change(entry_id)]  # It comes last, so that a request can be repeated after an outage.

        *others, entry = await asyncio.to_thread(change_all)
        if others:  # Pages reload the grades of all exposures after this event, which flags may have changed.
            await reader.announce(EventKind.LOG_CHANGED, "log", {"what": "graded", "day_obs": entry.day_obs})
        else:
            await announce_change(entry, action)
        return entry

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
        """Write an entry; it appears on every open page."""
        day_obs = exposure_id_to_day_obs(request.exposure_id) if request.exposure_id is not None else request.day_obs
        if day_obs is None:
            raise BadRequestError("exposure_id", "is missing; specify an exposure, or specify a night with day_obs")
        if request.day_obs not in {None, day_obs}:
            raise BadRequestError("day_obs", f"exposure {request.exposure_id} belongs to {day_obs}")
        if request.exposure_id is not None and not request.force:
            requested_exposures = [(str(request.exposure_id), (request.exposure_id,))]
            await check_exposures(reader, known_exposures, requested_exposures, field="exposure_id")
        computed_grade = None
        if request.verdict is not None and request.exposure_id is not None:
            with suppress(NotFoundError):
                computed_grade = await archive.judgement(request.exposure_id)
        entry = await asyncio.to_thread(
            store.write,
            camera,
            day_obs,
            author=name_observer(user),
            now=utc_now(),
            text=request.text,
            exposure_id=request.exposure_id,
            flag=request.flag,
            verdict=request.verdict,
            judged=computed_grade,
            replaces=request.replaces,
        )
        await announce_change(entry, "replaced" if request.replaces else "written")
        return entry

    @router.patch("/api/log/{entry_id}", summary="Edit an entry")
    async def edit(entry_id: EntryId, request: EditRequest, user: Author, whole_note: WholeNote = False) -> LogEntry:
        """Replace an entry by one with another text. The earlier text stays in the history."""
        change = partial(store.edit, camera, text=request.text, author=name_observer(user), now=utc_now())
        return await change_entries(change, entry_id, "replaced", whole_note=whole_note)

    @router.post("/api/log/{entry_id}/restoration", status_code=201, summary="Restore a retracted entry")
    async def restore(entry_id: EntryId, _: Author, whole_note: WholeNote = False) -> LogEntry:
        """Write a retracted entry again, with its author and time."""
        return await change_entries(partial(store.restore, camera), entry_id, "written", whole_note=whole_note)

    @router.delete("/api/log/{entry_id}", summary="Retract an entry")
    async def retract(entry_id: EntryId, user: Author, whole_note: WholeNote = False) -> LogEntry:
        """Retract an entry. It stays in the history, with the user who retracted it."""
        change = partial(store.retract, camera, by=name_observer(user), now=utc_now())
        return await change_entries(change, entry_id, "retracted", whole_note=whole_note)

    return router
