"""The job interface (IVOA Universal Worker Service, UWS) through which Rubin's OCPS runs pipelines.

OCPS is the service with which observing scripts start pipelines. To use Rapid Analysis, it only needs another URL.

OCPS sends ``PUT /job``, asks ``GET /job/{id}`` until the phase is final, and aborts with ``DELETE /job/{id}``;
the JSON is that of Rubin's UWS server. A job is a request: the last part of PIPELINE_URL names the pipeline, DATA_QUERY the
exposures and detectors, and RUN_OPTIONS may change settings. Phase and results are those of the processing.

OCPS shows only the status code of an HTTP error. A refused job is therefore returned in the phase ``error``, with the reason.
"""

import asyncio
import re
import time
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any

from fastapi import APIRouter, Depends, Query, Request, Security
from fastapi import Path as PathParameter
from fastapi.security import HTTPBasic, HTTPBasicCredentials
from pydantic import BaseModel, ConfigDict, Field, ValidationError
from starlette.responses import JSONResponse, Response

from rapid.base.http.access import Principal
from rapid.base.text.validation_errors import locate_first_error
from rapid.coordination.requests.errors import QueueFullError, to_request_fault
from rapid.coordination.requests.models import (
    REQUEST_ID_PATTERN,
    RequestFault,
    RequestRecord,
    RequestSpec,
    RequestState,
)
from rapid.coordination.requests.reading import read_json, read_spec
from rapid.coordination.requests.spellings import find_build
from rapid.coordination.requests.store import AsyncRequestQueue
from rapid.definitions.pipeline.models import LAST_PAYLOAD_KEY, PIPELINE_CONFIG_KEY, Pipeline, PipelineRegistry
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.display.api.requests import (
    cancel_and_wait,
    describe_body,
    post_and_wait,
)
from rapid.display.plugin_routes import RouteContext
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError, NotFoundError
from rapid.rubin.ocps.query import read_data_query

RUN_ID_PATTERN = r"^[-._A-Za-z0-9]{1,63}$"
DEADLINE_S = 24 * 3600.0
"""Deadline of a job. It is long because OCPS sets no deadline and aborts jobs itself."""

RETENTION = timedelta(days=7)
"""How long an ended job is stored."""

PHASES = {
    RequestState.POSTED: "pending",
    RequestState.ACCEPTED: "queued",
    RequestState.WAITING: "queued",
    RequestState.RUNNING: "executing",
    RequestState.DONE: "completed",
    RequestState.FAILED: "error",
    RequestState.EXPIRED: "error",
    RequestState.REFUSED: "error",
    RequestState.CANCELLED: "aborted",
}

OVERFLOW_ID = re.compile(r"no-room-([0-9]{13})")
"""Id of a job that was refused because too many requests wait. It is not stored; its response is derived from the id."""

_OPTION = re.compile(r"([A-Za-z_]\w*):([A-Za-z_][\w.]*)=(.*)", re.DOTALL)
_GAINS_PART_NAME = re.compile(r"(?:cpPtc|gen|cp)?Gains?FromFlatPairs", re.IGNORECASE)
"""The names that Rubin's pipelines have used for the part of cpPtc (photon transfer curve) that only measures gains."""

_basic = HTTPBasic(
    auto_error=False, description="For clients that take credentials from the URL: the token as password."
)


class Variable(NoExtraFieldsModel):
    """One environment variable of a job."""

    name: str = Field(min_length=1, max_length=100)
    value: str = Field(max_length=20_000)


class JobRequest(BaseModel):
    """Body of ``PUT /job``."""

    model_config = ConfigDict(extra="ignore")  # like Rubin's UWS server

    run_id: str | None = Field(default=None, pattern=RUN_ID_PATTERN)
    command: str = Field(default="", max_length=20_000)
    url: str | None = Field(default=None, max_length=2000)
    commit_ref: str | None = Field(default=None, max_length=200)
    environment: list[Variable] = Field(default_factory=list, max_length=100)


def read_job(
    job: JobRequest, *, instrument: str, registry: PipelineRegistry | None = None
) -> tuple[RequestSpec, dict[str, str]]:
    """Return the request for a job, and the values that its responses need.

    Parameters
    ----------
    registry
        The pipelines; those of this installation if left out.

    Raises
    ------
    BadRequestError
        Raised, with the variable, for a value that cannot be read.
    """
    variables = {variable.name: variable.value for variable in job.environment}
    url = variables.get("PIPELINE_URL", "")
    if not url:
        raise BadRequestError("environment.PIPELINE_URL", "is missing")
    # The file's name is the name of the pipeline.
    path, _, parts = url.partition("#")
    name = re.sub(r"\.ya?ml$", "", path.rstrip("/").rsplit("/", 1)[-1].rsplit(":", 1)[-1])
    part_names = [part for item in parts.split(",") if (part := item.strip())]
    fields = _translate_pipeline(name, part_names, registry or default_pipeline_registry())
    query = variables.get("DATA_QUERY", "")
    if not query:
        raise BadRequestError("environment.DATA_QUERY", "is missing")
    selection = read_data_query(query, instrument=instrument)
    config, ignored = _read_options(variables.get("RUN_OPTIONS", ""))
    document: dict[str, Any] = {
        "select": {"exposures": list(selection.exposures)},
        **fields,
        "config": {**config, **fields.get("config", {})},
        "deadline_s": DEADLINE_S,
        "label": f"OCPS {job.run_id or ''}".strip(),
    }
    if selection.detectors:
        document["detectors"] = list(selection.detectors)
    try:
        spec = read_spec(document)
    except BadRequestError as error:
        variable_by_field = {"pipeline": "environment.PIPELINE_URL", "config": "environment.RUN_OPTIONS"}
        field = variable_by_field.get(error.field.split(".")[0], "environment.DATA_QUERY")
        raise BadRequestError(field, error.message) from error
    return spec, {**_select_echoed_values(job), "ignored": " ".join(ignored)[:1000]}


def _select_echoed_values(job: JobRequest) -> dict[str, str]:
    """Return the values of a job that its responses echo."""
    return {
        "run_id": job.run_id or "",
        "command": job.command[:2000],
        "environment": "\n".join(f"{variable.name}={variable.value}" for variable in job.environment)[:4000],
    }


def _translate_pipeline(name: str, parts: list[str], registry: PipelineRegistry) -> dict[str, Any]:
    """Return the request fields for a pipeline, or for the subset of its parts that the URL names after ``#``.

    Rubin's calibration pipelines, such as cpBias, map to the request's ``combine``. For other pipelines, the parts are
    the payloads (steps), and the pipeline runs up to and including the last one that is named.

    Raises
    ------
    BadRequestError
        Raised for an unknown part, because something other than what was asked for would run.
    """
    if build := find_build(name):
        if parts and all(_GAINS_PART_NAME.fullmatch(part) for part in parts):
            return {"combine": "build_gains"}
        valid_parts = [name]
        fields: dict[str, Any] = {"combine": build}
    elif (pipeline := _find_pipeline(name, registry)) is not None:
        steps = [step.payload for step in pipeline.steps]
        valid_parts, fields = [name, *steps], {"pipeline": pipeline.name}
        if parts and name not in parts and (indices := [steps.index(part) for part in parts if part in steps]):
            fields["config"] = {PIPELINE_CONFIG_KEY: {LAST_PAYLOAD_KEY: steps[max(indices)]}}
    else:
        if _normalize_name(name).startswith("verify"):
            kinds = ", ".join(f"verify{kind.title()}" for kind in _list_verifiers(registry))
            raise BadRequestError("environment.PIPELINE_URL", f"{name[:60]} is not available here: use one of {kinds}")
        # Convert the name to the form that a site would use. The head then reports if there is no such pipeline.
        return {"pipeline": re.sub(r"(?<=[a-z0-9])(?=[A-Z])|-", "_", name).lower()}
    for part in parts:
        if part not in valid_parts:
            valid_parts_hint = (
                f"has the parts {', '.join(valid_parts[1:])}" if valid_parts[1:] else "only runs as a whole"
            )
            raise BadRequestError(
                "environment.PIPELINE_URL", f"{name} has no part {part[:60]!r} here: it {valid_parts_hint}"
            )
    return fields


def _find_pipeline(name: str, registry: PipelineRegistry) -> Pipeline | None:
    """Return the pipeline for the name of a file, ignoring case, hyphens and underscores.

    Unless the site has a pipeline of that name, ``verifyBias`` maps to the pipeline that verifies biases, and likewise
    for the other image types.
    """
    by_name = {f"verify{kind}": pipeline for kind, pipeline in _list_verifiers(registry).items()}
    by_name |= {_normalize_name(pipeline.name): pipeline for pipeline in registry.pipelines}
    return registry.get(name) or by_name.get(_normalize_name(name))


def _list_verifiers(registry: PipelineRegistry) -> dict[str, Pipeline]:
    """Return the pipelines that verify calibration exposures, by image type."""
    return {pipeline.name: pipeline for pipeline in registry.pipelines if pipeline.verifies == pipeline.name}


def _normalize_name(name: str) -> str:
    return re.sub(r"[-_]", "", name).lower()


def _read_options(text: str) -> tuple[dict[str, dict[str, Any]], list[str]]:
    """Return the settings from ``-c payload:setting=value``, and the ignored options."""
    config: dict[str, dict[str, Any]] = {}
    ignored: list[str] = []
    parts = iter(text.split())
    for part in parts:
        option = next(parts, "") if part in {"-c", "--config"} else part.removeprefix("-c=").removeprefix("--config=")
        match = _OPTION.fullmatch(option)
        if match is None and (part in {"-c", "--config"} or option is not part):
            raise BadRequestError("environment.RUN_OPTIONS", f"{option[:60]!r} is not PAYLOAD:SETTING=VALUE")
        if match is None:
            ignored.append(part)
            continue
        payload, setting, value = match.groups()
        try:
            parsed = read_json({"True": "true", "False": "false", "None": "null"}.get(value, value), what="value")
        except BadRequestError:
            parsed = value
        config.setdefault(payload, {})[setting] = parsed
    return config, ignored


def _format_time(ms: int | None) -> str | None:
    return None if ms is None else datetime.fromtimestamp(ms / 1000, UTC).isoformat(timespec="milliseconds")


def make_job_document(record: RequestRecord, base_url: str) -> dict[str, Any]:
    """Return a job in the JSON format of Rubin's UWS server.

    Parameters
    ----------
    base_url
        Address of the display, without a slash at the end.
    """
    environment = [
        {"name": name, "value": value}
        for line in record.outside.get("environment", "").splitlines()
        if (name := line.partition("=")[0]) and (value := line.partition("=")[2]) is not None
    ]
    duration = None
    if record.started_ms is not None and record.finished_ms is not None:
        duration = (record.finished_ms - record.started_ms) / 1000
    results = []
    if record.answer is not None:
        results.append({"id": "answer", "uri": f"{base_url}/api/requests/{record.request_id}"})
        results += [
            {"id": f"{exposure.exposure_id}.{kind}", "uri": f"{base_url}/products/{key}"}
            for exposure in record.answer.exposures
            for kind, key in exposure.products.items()
        ]
    ended_ms = record.finished_ms or record.created_ms
    progress = record.progress
    return {
        "jobId": record.request_id,
        "runId": record.outside.get("run_id") or None,
        "ownerId": record.asked_by or None,
        "phase": PHASES[record.state],
        "creationTime": _format_time(record.created_ms),
        "startTime": _format_time(record.started_ms),
        "endTime": _format_time(record.finished_ms),
        "executionDuration": duration,
        "destruction": _format_time(ended_ms + int(RETENTION.total_seconds() * 1000)),
        "parameters": {"command": record.outside.get("command", ""), "environment": environment},
        "results": results,
        "errorSummary": {"message": f"{record.error.code}: {record.error.message}"} if record.error else None,
        "jobInfo": {
            "request": f"{base_url}/api/requests/{record.request_id}",
            "done": progress.done,
            "of": progress.of,
            "ignoredOptions": record.outside.get("ignored", ""),
            "butlerCollection": None,
            "butlerNote": f"No Butler collection u/ocps/{record.request_id} is made, so scripts cannot verify or certify from "
            "it. A job that builds a calib also verifies and certifies it; `results` links to the answer and the products.",
        },
    }


def uws_routes(context: RouteContext) -> APIRouter:
    """Return ``PUT /job``, ``GET /job/{id}`` and ``DELETE /job/{id}``."""
    request_queue, instrument, access, waiters = context.requests, context.camera.name, context.access, context.waiters
    router = APIRouter(tags=["OCPS"])
    # The id has no pattern, so that the id of a job on another UWS server gives 404 (not found) and not 422.
    job_id = Annotated[str, PathParameter(max_length=1000, description="Id from the response to PUT.")]

    def may_change(request: Request, _: Annotated[HTTPBasicCredentials | None, Security(_basic)] = None) -> Principal:
        """Return the user."""
        return access.may_change(request)

    def make_job_response(request: Request, record: RequestRecord, status: int = 200) -> Response:
        base = str(request.base_url).rstrip("/")
        return JSONResponse(make_job_document(record, base), status_code=status)

    @router.put("/job", summary="Start a job", openapi_extra=describe_body(JobRequest))
    async def start_job(request: Request, principal: Annotated[Principal, Depends(may_change)]) -> Response:
        """Start a job and return it. A job that cannot be read is in the phase ``error``, with the reason."""
        body = await request.body()
        echoed_values: dict[str, str] = {}
        try:
            try:
                document = await asyncio.to_thread(read_json, body)
                echoed_values = (
                    {"run_id": str(document.get("run_id") or "")[:200]} if isinstance(document, dict) else {}
                )
                job = _read_body(document)
                echoed_values = _select_echoed_values(job)
                spec, echoed_values = await asyncio.to_thread(read_job, job, instrument=instrument)
                record = await post_and_wait(
                    request_queue, spec, by=principal.name, source="uws", outside=echoed_values
                )
            except BadRequestError as error:
                fault = to_request_fault(error)
                ticket = await request_queue.report_refused(
                    body, by=principal.name, door="uws", fault=fault, outside=echoed_values
                )
                record = await request_queue.read(ticket)
        except QueueFullError:
            record = _make_overflow_record(f"no-room-{time.time_ns() // 1_000_000:013d}", request_queue.camera)
            record = record.model_copy(update={"outside": echoed_values})
        return make_job_response(request, record)

    @router.get("/job/{request_id}", summary="A job")
    async def show_job(
        request: Request,
        request_id: job_id,
        wait: Annotated[
            float, Query(alias="WAIT", ge=0, le=300, description="Maximum wait for the job's end [s].")
        ] = 0.0,
    ) -> Response:
        """Return the job."""
        record = await _read_record(request_queue, request_id)
        if wait > 0 and not record.state.is_final:
            record = await waiters.wait(request_queue, record, timeout_s=wait)
        return make_job_response(request, record)

    @router.delete("/job/{request_id}", summary="Abort a job")
    async def abort_job(
        request: Request, request_id: job_id, principal: Annotated[Principal, Depends(may_change)]
    ) -> Response:
        """Abort the job; an ended job does not change."""
        return make_job_response(
            request,
            await cancel_and_wait(request_queue, await _read_record(request_queue, request_id), by=principal.name),
        )

    return router


def _read_body(document: Any) -> JobRequest:
    try:
        return JobRequest.model_validate(document)
    except ValidationError as error:
        raise BadRequestError(*locate_first_error(error, JobRequest)) from error


def _make_overflow_record(job_id: str, camera: str) -> RequestRecord:
    """Return a job that was refused because the inbox is full."""
    message = "the request inbox is full because no head is reading it: try again later"
    at_ms = int(job_id.rpartition("-")[2])
    fault = RequestFault(code=QueueFullError.code, message=message)
    fields = {"state": RequestState.REFUSED, "created_ms": at_ms, "finished_ms": at_ms, "error": fault}
    return RequestRecord(request_id=job_id, camera=camera, **fields)


async def _read_record(request_queue: AsyncRequestQueue, request_id: str) -> RequestRecord:
    if OVERFLOW_ID.fullmatch(request_id):
        return _make_overflow_record(request_id, request_queue.camera)
    if not re.fullmatch(REQUEST_ID_PATTERN, request_id):
        raise NotFoundError("job", request_id[:100])
    try:
        return await request_queue.read(request_id)
    except NotFoundError as error:
        raise NotFoundError("job", request_id) from error
