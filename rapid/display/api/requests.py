"""Processing requests over HTTP: submit, read, wait, follow, cancel.

To wait, use ``?wait_s=30`` or the stream of server-sent events; `rapid.display.api.waiters` wakes both at a change.
`rapid.base.http.access` authorizes changes.
"""

import asyncio
import contextlib
import functools
import uuid
from collections.abc import AsyncIterator
from typing import Annotated, Any

from fastapi import APIRouter, Header, Query, Request, Response
from fastapi import Path as PathParameter
from pydantic import BaseModel, Field
from starlette.responses import JSONResponse, StreamingResponse

from rapid.base.http.access import Author
from rapid.base.http.error_responses import make_error_body
from rapid.base.runtime.backoff import wait_for_event
from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.checks import check_spec
from rapid.coordination.requests.exposure_names import read_named_request
from rapid.coordination.requests.models import (
    REQUEST_ID_PATTERN,
    RequestChange,
    RequestRecord,
    RequestSpec,
    RequestState,
    request_schema,
)
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.display.api.waiters import WaitingClients
from rapid.display.repeated_changes import digest_key
from rapid.errors import BadRequestError, NotFoundError, RapidError
from rapid.stores.results.store import ResultsStore

ACCEPT_S = 2.0
"""Time that a POST waits until the head accepts the request. Otherwise its state is ``posted``."""

MAX_WAIT_S = 300.0

KEEP_ALIVE_S = 15.0
"""Interval of keep-alive comments in an idle event stream, so that proxies keep it open."""


RequestId = Annotated[str, PathParameter(pattern=REQUEST_ID_PATTERN, description="Id from the response to the POST.")]


class RequestView(BaseModel):
    """A request and its address."""

    self_url: str = Field(description="Address of the request; add ?wait_s=30 to wait for its end.")
    request: RequestRecord


class RequestList(BaseModel):
    """Requests without their answers, newest first."""

    requests: list[RequestView]


async def check_request(spec: RequestSpec, control: AsyncControlStore) -> None:
    """Raise `BadRequestError` if a request does not fit the camera, the pipelines or the saved CCD selections."""
    patterns = (await control.read()).state.patterns if isinstance(spec.detectors, str) else {}
    await asyncio.to_thread(check_spec, spec, control.camera, default_pipeline_registry(), saved_patterns=patterns)


async def post_and_wait(
    request_queue: AsyncRequestQueue, spec: RequestSpec, *, by: str, source: str, outside: dict[str, str] | None = None
) -> RequestRecord:
    """Submit a request and return its record after a short wait for its acceptance."""
    ticket = await request_queue.post(spec, by=by, door=source, outside=outside)
    record = await request_queue.wait(ticket, timeout_s=ACCEPT_S, after_version=0)
    return record or await request_queue.read(ticket)


async def cancel_and_wait(request_queue: AsyncRequestQueue, record: RequestRecord, *, by: str) -> RequestRecord:
    """Cancel a request that has not ended, and return its record after a short wait for its end."""
    if record.state.is_final:
        return record
    await request_queue.cancel(record.request_id, by=by)
    return await request_queue.wait(record.request_id, timeout_s=ACCEPT_S) or await request_queue.read(
        record.request_id
    )


def request_routes(
    request_queue: AsyncRequestQueue, control: AsyncControlStore, waiters: WaitingClients, results: ResultsStore
) -> APIRouter:
    """Return the routes below ``/api/requests``.

    Parameters
    ----------
    control
        Holds the saved CCD selection patterns.
    results
        Holds the exposures that a request can name, and the requests that have expired from Redis.
    """
    archive = RequestArchive(results.engine)
    router = APIRouter(tags=["requests"])

    def make_url(request: Request, request_id: str) -> str:
        return str(request.url_for("show_request", request_id=request_id).path)

    def make_view(request: Request, record: RequestRecord) -> RequestView:
        return RequestView(self_url=make_url(request, record.request_id), request=record)

    @router.post(
        "/api/requests",
        summary="Post a request",
        status_code=202,
        response_model=RequestView,
        openapi_extra=describe_body(RequestSpec),
    )
    async def post_request(
        request: Request,
        response: Response,
        principal: Author,
        idempotency_key: Annotated[
            str | None,
            Header(description="As client_key, but for this user alone: a repeated request returns the first one."),
        ] = None,
    ) -> Any:
        """Return the accepted request and its address."""
        try:
            spec = await asyncio.to_thread(read_named_request, await request.body(), results, control.camera.name)
            if spec.client_key is None:
                # If Redis's reply is lost, the submission is retried. The key lets the head detect the duplicate.
                key = digest_key(principal.name, idempotency_key) if idempotency_key else uuid.uuid4().hex
                spec = spec.model_copy(update={"client_key": f"auto-{key}"})
            await check_request(spec, control)
            record = await post_and_wait(request_queue, spec, by=principal.name, source="http")
        except BadRequestError:
            with contextlib.suppress(RapidError):
                await request_queue.report_refused(await request.body(), by=principal.name, door="http")
            raise
        if record.state is RequestState.REFUSED and record.error is not None:
            status = 429 if record.error.code == "queue_full" else 422
            fault = record.error
            return JSONResponse(make_error_body(fault.code, fault.message, fault.field), status_code=status)
        response.headers["Location"] = make_url(request, record.request_id)
        return make_view(request, record)

    @router.get("/api/requests", summary="Requests, newest first")
    async def list_requests(
        request: Request,
        state: Annotated[RequestState | None, Query(description="Only those in this state.")] = None,
        limit: Annotated[int, Query(ge=1, le=1000, description="Number of requests to search.")] = 100,
    ) -> RequestList:
        """Return accepted requests; with ``state=refused`` the refused ones."""
        records = await request_queue.recent(limit, refused=state is RequestState.REFUSED)
        return RequestList(
            requests=[
                make_view(request, record.model_copy(update={"answer": None}))
                for record in records
                if state in {None, record.state}
            ]
        )

    @router.get("/api/requests/schema", summary="The JSON schema of a request")
    async def show_schema() -> dict[str, Any]:
        """Return the schema, version 1."""
        return request_schema()

    @router.get("/api/requests/{request_id}", summary="One request", response_model=RequestView)
    async def show_request(
        request: Request,
        request_id: RequestId,
        wait_s: Annotated[
            float, Query(ge=0, le=MAX_WAIT_S, description="Maximum wait for the request's end [s].")
        ] = 0.0,
        after_version: Annotated[
            int | None, Query(ge=0, le=2**53, description="With wait_s: return after any change since this version.")
        ] = None,
    ) -> Any:
        """Return the request, with its answer if it has ended."""
        try:
            record = await request_queue.read(request_id)
        except NotFoundError:
            if (stored := await asyncio.to_thread(archive.get, control.camera.name, request_id)) is None:
                raise
            return make_view(request, stored)
        has_changed = after_version is not None and record.version > after_version
        if wait_s > 0 and not record.state.is_final and not has_changed:
            record = await waiters.wait(request_queue, record, timeout_s=wait_s, after_version=after_version)
        return make_view(request, record)

    @router.get(
        "/api/requests/{request_id}/events",
        summary="Changes of a request, as server-sent events",
        responses={200: {"content": {"text/event-stream": {}}}},
        response_class=StreamingResponse,
    )
    async def follow_request(request_id: RequestId) -> Response:
        """Stream every change, from acceptance to the end; the stream ends with the request."""
        record = await request_queue.read(request_id)
        subscription = contextlib.ExitStack()
        changed = subscription.enter_context(waiters.subscribe(record.request_id))
        return StreamingResponse(
            _stream_changes(request_queue, waiters, record.request_id, changed, subscription),
            media_type="text/event-stream",
            headers={"Cache-Control": "no-store", "X-Accel-Buffering": "no"},
        )

    @router.delete("/api/requests/{request_id}", summary="Cancel a request", status_code=202)
    async def cancel_request(request: Request, request_id: RequestId, principal: Author) -> RequestView:
        """Cancel the request, which removes its jobs that have not started. An ended request does not change."""
        return make_view(
            request, await cancel_and_wait(request_queue, await request_queue.read(request_id), by=principal.name)
        )

    return router


async def _stream_changes(
    request_queue: AsyncRequestQueue,
    waiters: WaitingClients,
    request_id: str,
    changed: asyncio.Event,
    subscription: contextlib.ExitStack,
) -> AsyncIterator[str]:
    last_entry_id = "0"
    with subscription, contextlib.suppress(NotFoundError):
        while True:
            changed.clear()
            changes = await waiters.changes(request_queue, request_id, last_entry_id)
            for entry_id, change in changes:
                last_entry_id = entry_id
                yield _format_event(entry_id, change)
                if change.state.is_final:
                    return
            if changes:
                continue
            await wait_for_event(changed, KEEP_ALIVE_S)
            if not changed.is_set():
                yield ": still here\n\n"


def _format_event(entry_id: str, change: RequestChange) -> str:
    return f"id: {entry_id}\nevent: {change.state.value}\ndata: {change.model_dump_json()}\n\n"


@functools.cache
def describe_body(model: type[BaseModel]) -> dict[str, Any]:
    """Return the OpenAPI description of a body that a route reads itself. Do not modify it."""
    schema = model.model_json_schema()
    definitions = schema.pop("$defs", {})

    def resolve(node: Any) -> Any:
        if isinstance(node, dict):
            reference = node.get("$ref", "")
            if reference.startswith("#/$defs/"):
                return resolve(
                    {
                        **definitions[reference.removeprefix("#/$defs/")],
                        **{k: v for k, v in node.items() if k != "$ref"},
                    }
                )
            return {name: resolve(value) for name, value in node.items()}
        return [resolve(item) for item in node] if isinstance(node, list) else node

    return {"requestBody": {"required": True, "content": {"application/json": {"schema": resolve(schema)}}}}
