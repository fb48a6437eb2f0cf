"""HTTP routes for announcements of upcoming visits. Anyone can read them, and a change needs a token or a proxy login."""

import asyncio
from typing import Annotated, Any, TypeVar

import structlog
from fastapi import APIRouter, Depends, HTTPException, Request
from pydantic import BaseModel, ValidationError

from rapid.base.http.access import Access, Principal
from rapid.base.http.body_limit import read_request_body
from rapid.base.http.error_responses import UnauthorizedError, get_http_status
from rapid.base.text.json_text import describe_json_error, load_json
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import NextVisit, NextVisitCanceled, extract_messages, is_for_camera
from rapid.errors import RapidError, StoreError

log = structlog.get_logger()

MAX_BODY_BYTES = 1 << 20
MAX_MESSAGES = 2000
"""Maximum number of messages in a body: ten visits, each announced for every detector of LSSTCam."""

MessageT = TypeVar("MessageT", bound=BaseModel)


def visit_router(announcements: VisitAnnouncements, access: Access) -> APIRouter:
    """Return ``POST /next_visit``, ``POST /next_visit_canceled`` and ``GET /next_visits``.

    Announcements of other instruments are counted and skipped, because one subscription serves all cameras.
    """
    router = APIRouter()

    def may_change(request: Request) -> Principal:
        try:
            return access.may_change(request)
        except RapidError as error:
            headers = {"WWW-Authenticate": "Bearer"} if isinstance(error, UnauthorizedError) else None
            raise HTTPException(get_http_status(error), error.message, headers=headers) from None

    Authorized = Annotated[Principal, Depends(may_change)]

    @router.post("/next_visit", status_code=202)
    async def next_visit(request: Request, principal: Authorized) -> dict[str, int]:
        """Record announcements. Invalid ones are counted as ``bad``; the request is refused only if all are invalid."""
        messages = await _read_messages(request)
        camera_messages = [message for message in messages if is_for_camera(announcements.camera, message)]
        visits = _validate_all(camera_messages, NextVisit)
        n_new = sum([await _convert_store_errors(announcements.announce(visit, by=principal.name)) for visit in visits])
        counts = {"announced": n_new, "known": len(visits) - n_new, "ignored": len(messages) - len(camera_messages)}
        return counts | _count_invalid(len(camera_messages) - len(visits))

    @router.post("/next_visit_canceled", status_code=202)
    async def next_visit_canceled(request: Request, principal: Authorized) -> dict[str, int]:
        """Cancel announcements."""
        messages = await _read_messages(request)
        canceled = _validate_all(messages, NextVisitCanceled)
        n_canceled = sum(
            [await _convert_store_errors(announcements.cancel(message, by=principal.name)) for message in canceled]
        )
        counts = {"canceled": n_canceled, "unknown": len(canceled) - n_canceled}
        return counts | _count_invalid(len(messages) - len(canceled))

    @router.get("/next_visits")
    async def next_visits() -> list[dict[str, Any]]:
        """Return the current announcements and their exposures."""
        return [state.model_dump(mode="json") for state in await _convert_store_errors(announcements.states())]

    return router


async def _read_messages(request: Request) -> list[Any]:
    body = await read_request_body(request, MAX_BODY_BYTES)
    try:
        messages = await asyncio.to_thread(lambda: extract_messages(load_json(body)))
    except ValueError as error:
        raise HTTPException(422, f"the body {describe_json_error(error)}") from None
    if len(messages) > MAX_MESSAGES:
        raise HTTPException(422, f"the body has {len(messages)} messages; at most {MAX_MESSAGES} are allowed")
    return messages


def _validate_all(messages: list[Any], model: type[MessageT]) -> list[MessageT]:
    """Return the valid messages. Invalid ones raise an error only if there is no valid one."""
    valid, errors = [], []
    for message in messages:
        try:
            valid.append(model.model_validate(message))
        except ValidationError as error:
            details = error.errors(include_url=False, include_input=False, include_context=False)
            errors += [{"field": ".".join(map(str, detail["loc"])), "message": detail["msg"]} for detail in details]
    if errors and not valid:
        raise HTTPException(422, errors)
    if errors:
        log.warning("invalid announcement skipped", **errors[0])
    return valid


def _count_invalid(n_bad: int) -> dict[str, int]:
    return {"bad": n_bad} if n_bad else {}


async def _convert_store_errors(awaitable: Any) -> Any:
    try:
        return await awaitable
    except StoreError as error:
        raise HTTPException(503, error.message, headers={"Retry-After": "2"}) from None
