"""HTTP routes to start, monitor, resume and cancel reprocessing campaigns, and to inspect their results."""

import asyncio
from typing import Annotated, Any

from fastapi import APIRouter, Path, Query, Request, Response
from starlette.responses import HTMLResponse, JSONResponse

from rapid.base.http.access import Author
from rapid.base.http.error_responses import make_error_body
from rapid.coordination.campaign.missing_results import MissingResultsReport, find_missing_results
from rapid.coordination.campaign.plan import Listing, select_nights
from rapid.coordination.campaign.records import (
    find_campaign,
    get_campaign_selection,
    list_campaigns,
    make_resume_request,
    read_nights,
)
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.errors import QueueFullError
from rapid.coordination.requests.models import PROMPT, RUN_PATTERN, RequestRecord, RequestSpec, RequestState
from rapid.coordination.requests.reading import read_json, read_spec
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.display.api.campaigns.compare import RunComparer
from rapid.display.api.campaigns.models import (
    CampaignList,
    CampaignRequestBody,
    CampaignView,
    RunComparison,
    make_request_document,
)
from rapid.display.api.requests import (
    cancel_and_wait,
    check_request,
    describe_body,
    post_and_wait,
)
from rapid.display.api.routes import DayObs
from rapid.display.live.reader import EventReader
from rapid.errors import BadRequestError, NotFoundError

MAX_NIGHTS = 31
"""Maximum number of nights in one query for missing results."""

CAMPAIGN_NAME_REGEX = r"^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$"
CampaignName = Annotated[
    str, Path(pattern=CAMPAIGN_NAME_REGEX, description="The campaign's name, or the id of one of its requests.")
]
RunName = Annotated[str, Query(pattern=RUN_PATTERN, description="Name of a run: prompt, or a campaign's name.")]
Nights = Annotated[
    list[str] | None,
    Query(max_length=400, description="Nights or ranges FIRST-LAST; default: all nights of the campaign."),
]


class CampaignService:
    """Implements the campaign routes on top of the stores and the job queue.

    Parameters
    ----------
    raw_listing
        Lists the raws of a night, or None if their location is not configured.
    """

    def __init__(
        self, reader: EventReader, requests: AsyncRequestQueue, control: AsyncControlStore, raw_listing: Listing | None
    ) -> None:
        self._reader = reader
        self._results = reader.results
        self._requests = requests
        self._control = control
        self._raw_listing = raw_listing
        self._archive = RequestArchive(reader.results.engine)
        self._camera = reader.camera
        self._raw_listing_lock = asyncio.Lock()
        self.comparer = RunComparer(
            reader.camera.name, reader.settings.results_url, timeout_s=reader.settings.compare_timeout_s
        )

    async def list_all(self) -> list[CampaignView]:
        """Return the state of every campaign."""
        records = await self._reader.query_results(lambda: list_campaigns(self._archive, self._camera.name))
        return [CampaignView.of(await self._refresh_record(record), with_missing_detectors=False) for record in records]

    async def find(self, name: str) -> RequestRecord:
        """Return the state of a campaign; raises `NotFoundError`."""
        return await self._refresh_record(
            await self._reader.query_results(lambda: find_campaign(self._archive, self._camera.name, name))
        )

    async def _refresh_record(self, record: RequestRecord) -> RequestRecord:
        """Return a campaign's current record: from Redis while it runs, from the results store once it has ended."""
        if record.state.is_final:
            return record
        try:
            return await self._reader.query_redis(self._requests.read(record.request_id))
        except NotFoundError:
            return record  # Redis was flushed, and the head has not restored the campaign yet.

    async def resolve_nights(self, name: str, night_specs: list[str] | None) -> list[int]:
        """Return the nights that ``night_specs`` lists as days or ranges; without any, all nights of the campaign."""
        record = await self.find(name)
        campaign_selection = get_campaign_selection(record)
        stored_nights = frozenset(await self._reader.query_results(lambda: self._results.list_days(self._camera.name)))
        if night_specs:
            return _parse_nights(night_specs, stored_nights)
        return list(select_nights(campaign_selection, stored_nights)) if campaign_selection is not None else []

    async def report_missing_results(self, nights: list[int], run: str) -> list[MissingResultsReport]:
        """Return the missing results of some nights, with the reasons.

        Raises
        ------
        BadRequestError
            Raised for too many nights, or an unknown run.
        """
        if len(nights) > MAX_NIGHTS:
            raise BadRequestError("night", f"{len(nights)} nights; at most {MAX_NIGHTS} at a time")
        # The report of each night lists a whole folder of raws, which is slow. Make only one report at a time.
        async with self._raw_listing_lock:
            try:
                return [
                    await self._reader.query_results(
                        lambda day=day: find_missing_results(  # type: ignore[misc] # mypy cannot infer a default
                            day, results=self._results, camera=self._camera, listing=self._raw_listing, run=run
                        )
                    )
                    for day in nights
                ]
            except BadRequestError as error:
                raise _strip_selection_prefix(error) from error

    async def submit(self, document: Any, *, by: str) -> RequestRecord:
        """Submit a campaign's request to the head, and return its state after a short wait.

        Raises
        ------
        BadRequestError, QueueFullError
            Raised if the request is rejected. The message names the field.
        """
        spec = document if isinstance(document, RequestSpec) else read_spec(document)
        await check_request(spec, self._control)
        record = await post_and_wait(self._requests, spec, by=by, source="http")
        if record.state is not RequestState.REFUSED or record.error is None:
            # The record has no specification until the head has read the request, so fill in the submitted one.
            return record.model_copy(update={"spec": record.spec or spec, "run": record.run or spec.run})
        if record.error.code == "queue_full":
            raise QueueFullError(record.error.message)
        raise BadRequestError(record.error.field or "", record.error.message.removeprefix(f"{record.error.field}: "))

    async def cancel(self, name: str, *, by: str) -> RequestRecord:
        """Cancel a campaign that has not ended; return its new state."""
        return await cancel_and_wait(self._requests, await self.find(name), by=by)


def _parse_nights(night_specs: list[str], stored_nights: frozenset[int]) -> list[int]:
    try:
        return read_nights(night_specs, stored_nights)
    except BadRequestError as error:
        raise _strip_selection_prefix(error) from error


def _strip_selection_prefix(error: BadRequestError) -> BadRequestError:
    """Return the same error with its field named as in the HTTP body, not as in the processing request."""
    return BadRequestError(error.field.removeprefix("select.campaign."), error.reason)


def campaign_routes(service: CampaignService) -> APIRouter:
    """Return the routes below ``/api/campaigns``, and ``/api/holes``, which lists the missing results of a night."""
    router = APIRouter(tags=["campaigns"])

    def make_accepted_response(request: Request, response: Response, record: RequestRecord) -> CampaignView:
        response.headers["Location"] = str(request.url_for("show_campaign", name=record.run or record.request_id).path)
        return CampaignView.of(record)

    @router.get("/api/campaigns", summary="Campaigns, newest first")
    async def campaigns() -> CampaignList:
        """Return every campaign with its state and progress; for a resumed one, those of the newest request."""
        return CampaignList(campaigns=await service.list_all())

    @router.post(
        "/api/campaigns", summary="Start a campaign", status_code=202, openapi_extra=describe_body(CampaignRequestBody)
    )
    async def start_campaign(request: Request, response: Response, user: Author) -> CampaignView:
        """Reprocess nights at low priority: `{"run": "newpsf", "nights": [20261120], "where": "airmass < 1.5"}`."""
        try:
            document = make_request_document(read_json(await request.body(), what="campaign"))
            return make_accepted_response(request, response, await service.submit(document, by=user.name))
        except BadRequestError as error:
            raise _strip_selection_prefix(error) from error

    @router.get("/api/campaigns/{name}", summary="One campaign")
    async def show_campaign(name: CampaignName) -> CampaignView:
        """Return the state of a campaign; after its end, with the missing detectors of each exposure."""
        return CampaignView.of(await service.find(name))

    @router.post(
        "/api/campaigns/{name}/resume", summary="Resume a campaign", status_code=202, response_model=CampaignView
    )
    async def resume(name: CampaignName, request: Request, response: Response, user: Author) -> Any:
        """Resume a campaign that has ended. Stored results are kept, and failed detectors are retried."""
        record = await service.find(name)
        if not record.state.is_final:
            message = f"run: campaign {name} is still running ({record.request_id})"
            return JSONResponse(make_error_body("conflict", message, "run"), status_code=409)

        try:
            return make_accepted_response(
                request, response, await service.submit(make_resume_request(record), by=user.name)
            )
        except BadRequestError as error:
            raise _strip_selection_prefix(error) from error

    @router.delete("/api/campaigns/{name}", summary="Cancel a campaign", status_code=202)
    async def cancel(name: CampaignName, user: Author) -> CampaignView:
        """Remove a campaign's waiting jobs from the job queue. Its results are kept. A finished campaign is not changed."""
        return CampaignView.of(await service.cancel(name, by=user.name))

    @router.get("/api/campaigns/{name}/holes", summary="Missing results of a campaign")
    async def campaign_missing_results(name: CampaignName, night: Nights = None) -> list[MissingResultsReport]:
        """Return the detectors without a result by night, exposure and pipeline, with reasons."""
        record = await service.find(name)
        return await service.report_missing_results(await service.resolve_nights(name, night), record.run)

    @router.get("/api/holes/{day_obs}", summary="Missing results of a night")
    async def night_missing_results(day_obs: DayObs, run: RunName = PROMPT) -> MissingResultsReport:
        """Return the detectors without a result in a run by exposure and pipeline, with reasons."""
        nights = _parse_nights([str(day_obs)], frozenset())
        return (await service.report_missing_results(nights, run))[0]

    @router.get(
        "/api/campaigns/{name}/compare",
        summary="Comparison of a campaign with another run",
        response_model=RunComparison,
        responses={200: {"content": {"text/html": {}}}},
    )
    async def compare(
        name: CampaignName,
        before: RunName = PROMPT,
        night: Nights = None,
        rel: Annotated[
            float,
            Query(
                ge=0,
                le=1e6,
                description="Tolerance as a fraction of the value in the baseline run.",
                allow_inf_nan=False,
            ),
        ] = 1e-3,
        page: Annotated[bool, Query(description="Return an HTML page with plots.")] = False,
    ) -> Any:
        """Compare every metric of every detector and summary with its value in the baseline run, ``before``."""
        record = await service.find(name)
        nights = await service.resolve_nights(name, night)
        if not page:
            return await service.comparer.compare(before, record.run, nights=nights, relative_tolerance=rel)
        html = await service.comparer.get_html_report(before, record.run, nights=nights, relative_tolerance=rel)
        return HTMLResponse(html, headers={"Cache-Control": "no-store"})

    return router
