"""The operators' control settings over HTTP: read and change them, and save and preview CCD selection patterns."""

import re
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from typing import Annotated, Any, Literal

from fastapi import APIRouter, Body, Header, Path, Query, Response
from pydantic import BaseModel, Field

from rapid.base.http.access import Author
from rapid.base.http.error_responses import (
    ConflictError,
    PreconditionFailedError,
)
from rapid.coordination.control.models import ControlChange, ControlDocument, ControlState
from rapid.coordination.control.rules import MAX_REASON_LENGTH
from rapid.coordination.control.store import MAX_LOG_ENTRIES, AsyncControlStore, VersionChangedError
from rapid.definitions.camera.models import Camera
from rapid.definitions.patterns import PatternError, describe_patterns, parse_pattern
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError, ConfigurationError, NotFoundError
from rapid.head.decide import list_shedding_steps
from rapid.stores.changes.models import get_receipt

DEFAULT_SOURCE = "http"

PatternName = Annotated[str, Path(max_length=64, description="Name: lower-case letters, digits and underscores.")]
Reason = Annotated[str, Query(max_length=MAX_REASON_LENGTH, description="Reason, for the audit log.")]
SourceHeader = Annotated[
    Literal["display"] | None,
    Header(alias="X-Rapid-Door", description="`display` for changes from its pages; for the audit log."),
]
IfMatch = Annotated[
    str | None,
    Header(max_length=64, description="Refuse the change if the state has another version; the ETag of GET has it."),
]


class PatternBody(NoExtraFieldsModel):
    """A CCD selection pattern to save."""

    expression: str = Field(min_length=1, max_length=4096, description="Pattern expression, or a list of detectors.")


class PatternPreview(BaseModel):
    """The detectors that a pattern selects."""

    expression: str = Field(description="The expression in its canonical form.")
    phase: int = Field(description="A pattern may alternate between sets of detectors; this is the index of the set.")
    phases: int = Field(description="Number of sets of detectors between which it alternates.")
    detectors: list[int] = Field(description="Numbers of the detectors that this phase selects.")
    shedding: str = Field(description="A sentence on how load shedding may override it; empty if it cannot.")


class PatternDescription(BaseModel):
    """A built-in or saved pattern."""

    name: str
    usage: str
    aliases: list[str]
    description: str
    needs_arguments: bool
    saved: bool
    expression: str | None = None
    sizes: list[int] | None = Field(default=None, description="Detectors in each phase; none if it needs arguments.")
    phases: int | None = None
    same_as: str | None = Field(default=None, description="An earlier pattern that selects the same CCDs here.")


def _list_patterns(camera: Camera, saved_patterns: Mapping[str, str]) -> list[PatternDescription]:
    patterns = [PatternDescription(**fields) for fields in describe_patterns(camera, saved_patterns)]

    first_names: dict[frozenset[frozenset[int]], str] = {}
    for pattern in patterns:
        if pattern.sizes:
            phases = frozenset(map(frozenset, parse_pattern(pattern.name).cycle(camera, saved_patterns)))
            pattern.same_as = first_names.get(phases)
            first_names.setdefault(phases, pattern.name)
    return patterns


def _describe_shedding(state: ControlState, camera: Camera, phase: int = 0) -> str:
    _, *steps = list_shedding_steps(state, camera, phase)
    if not (steps and state.shedding.enabled):
        return ""
    counts = ", then ".join(str(len(detectors)) for _, detectors in steps)
    return f"If the workers fall behind, load shedding reduces the number of CCDs to {counts}."


@asynccontextmanager
async def _convert_errors(*, has_version: bool = False) -> AsyncIterator[None]:
    """Convert the store's errors to HTTP errors."""
    try:
        yield
    except ConfigurationError as error:
        reason = error.message.removeprefix(f"{error.field}: ")
        raise BadRequestError(error.field, reason) from error
    except VersionChangedError as error:
        if has_version:
            raise PreconditionFailedError(error.message) from error
        raise


def _parse_if_match(if_match: str | None) -> int | None:
    if if_match is None or if_match.strip() == "*":
        return None
    match = re.fullmatch(r'\s*(?:W/)?"?(\d{1,9})"?\s*', if_match, re.ASCII)
    if match is None:
        raise BadRequestError("If-Match", "must be a version, as in the ETag of the response to GET")
    return int(match[1])


def _set_etag(response: Response, document: ControlDocument) -> ControlDocument:
    response.headers["ETag"] = f'"{document.version}"'
    response.headers["Cache-Control"] = "no-store"
    return document


def control_routes(store: AsyncControlStore) -> APIRouter:
    """Return the routes below ``/api/control`` and ``/api/patterns``.

    Parameters
    ----------
    store
        The control state. Its camera and pipelines decide what is valid.
    """
    router = APIRouter(tags=["control"])

    @router.get("/api/control", summary="The current control state")
    async def read(response: Response) -> ControlDocument:
        """Return the control state and its last change. The ETag is its version."""
        return _set_etag(response, await store.read())

    @router.get("/api/control/history", summary="The audit log of the control state")
    async def history(
        limit: Annotated[int, Query(ge=1, le=MAX_LOG_ENTRIES, description="How many, newest first.")] = 50,
    ) -> list[ControlChange]:
        """Return the audit log, newest change first."""
        return await store.history(limit)

    @router.patch("/api/control", summary="Change the control state")
    async def change(
        principal: Author,
        response: Response,
        patch: Annotated[
            dict[str, Any],
            Body(
                description="JSON merge patch: null sets the default.",
                examples=[{"pattern": "ccd_checkerboard", "visit_mode": "alternating", "timeouts": {"gather_s": 8}}],
            ),
        ],
        reason: Reason = "",
        if_match: IfMatch = None,
        source: SourceHeader = None,
    ) -> ControlDocument:
        """Change fields from the next exposure on. Returns the new state."""
        version = _parse_if_match(if_match)
        async with _convert_errors(has_version=version is not None):
            document = await store.change(
                patch, by=principal.name, door=source or DEFAULT_SOURCE, reason=reason, expected_version=version
            )
        if "pattern" in patch:
            get_receipt().add_remark(_describe_shedding(document.state, store.camera))
        return _set_etag(response, document)

    @router.post("/api/control/patterns/{name}", summary="Save a pattern by name")
    async def save_pattern(
        principal: Author,
        response: Response,
        name: PatternName,
        body: PatternBody,
        reason: Reason = "",
        source: SourceHeader = None,
    ) -> ControlDocument:
        """Save a pattern, or replace the one of that name."""
        async with _convert_errors():
            document = await store.change(
                {"patterns": {name: body.expression}}, by=principal.name, door=source or DEFAULT_SOURCE, reason=reason
            )
        return _set_etag(response, document)

    @router.delete("/api/control/patterns/{name}", summary="Delete a saved pattern")
    async def forget_pattern(
        principal: Author, response: Response, name: PatternName, reason: Reason = "", source: SourceHeader = None
    ) -> ControlDocument:
        """Delete a saved pattern; refused while another field uses it."""
        document = await store.read()
        if name not in document.state.patterns:
            raise NotFoundError("saved pattern", name, ", ".join(sorted(document.state.patterns)))
        try:
            async with _convert_errors():
                document = await store.change(
                    {"patterns": {name: None}}, by=principal.name, door=source or DEFAULT_SOURCE, reason=reason
                )
        except BadRequestError as error:
            message = f"The pattern {name} is in use. Change the setting {error.field} first."
            raise ConflictError(message, field=error.field) from error
        return _set_etag(response, document)

    @router.get("/api/patterns", summary="Named patterns, or the detectors of an expression")
    async def patterns(
        expression: Annotated[str | None, Query(max_length=4096, description="Pattern to preview.")] = None,
        phase: Annotated[int, Query(ge=0, le=1_000_000, description="Which phase of it.")] = 0,
    ) -> list[PatternDescription] | PatternPreview:
        """Return the detectors that an expression selects; without one, every built-in and saved pattern."""
        state = (await store.read()).state
        saved_patterns = state.patterns
        if expression is None:
            return _list_patterns(store.camera, saved_patterns)
        try:
            pattern = parse_pattern(expression)
            return PatternPreview(
                expression=str(pattern),
                phase=phase,
                phases=pattern.phases(store.camera, saved_patterns),
                detectors=sorted(pattern.detectors(store.camera, phase, saved_patterns)),
                shedding=_describe_shedding(state.model_copy(update={"pattern": expression}), store.camera, phase),
            )
        except PatternError as error:
            raise BadRequestError("expression", error.message.removeprefix(f"{error.field}: ")) from error

    return router
