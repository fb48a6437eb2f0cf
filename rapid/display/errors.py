"""Turn the exceptions of all routes into responses, and describe those in the OpenAPI document."""

from collections.abc import Mapping
from typing import Any

import structlog
from fastapi import FastAPI, Request
from fastapi.exceptions import RequestValidationError
from starlette.exceptions import HTTPException
from starlette.responses import JSONResponse, Response

from rapid.base.http.error_responses import ErrorResponse, UnauthorizedError, get_http_status, make_error_body
from rapid.base.text.error_wording import describe_error
from rapid.base.text.json_text import MAX_DEPTH
from rapid.coordination.requests.errors import QueueFullError
from rapid.display.api.waiters import TooManyWaitersError
from rapid.display.pages.routes import error_page, wants_page
from rapid.display.settings import DisplaySettings
from rapid.errors import MAX_NAME, BadRequestError, ConfigurationError, FieldError, RapidError

log = structlog.get_logger()

RETRY_AFTER_S = 30

READ_ERRORS = {
    "404": "The requested item does not exist.",
    "422": "A value is not valid; `field` names it.",
    "503": "Redis or the results store is unavailable, or too many clients are waiting.",
}
WRITE_ERRORS = READ_ERRORS | {
    "400": "The body is not JSON.",
    "401": "The token is missing or wrong.",
    "403": "No token is configured, or the request came from a page of another site.",
    "409": "The change conflicts with another one, or has been made already.",
    "412": "The state is no longer at the version of If-Match.",
    "413": "The body is too large.",
    "429": "There are too many open requests.",
}


def document_errors(app: FastAPI) -> None:
    """Add the errors to each route of the OpenAPI document. `ErrorResponse` is there as a response of ``/api/access``."""
    make_document = app.openapi
    content = {"application/json": {"schema": {"$ref": f"#/components/schemas/{ErrorResponse.__name__}"}}}

    def make_document_with_errors() -> dict[str, Any]:
        document = make_document()
        for operations in document["paths"].values():
            for method, operation in operations.items():
                errors = READ_ERRORS if method == "get" else WRITE_ERRORS
                operation["responses"] |= {code: {"description": errors[code], "content": content} for code in errors}
        return document

    app.openapi = make_document_with_errors  # type: ignore[method-assign]  # This is how FastAPI is extended.


def add_error_handlers(app: FastAPI, settings: DisplaySettings) -> None:
    """Answer every exception of a route with a page, or with the JSON body of an error."""

    def make_error_response(
        request: Request,
        status: int,
        code: str,
        message: str,
        field: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Response:
        if wants_page(request):
            return error_page(settings, status=status, message=message)
        return JSONResponse(make_error_body(code, message, field), status_code=status, headers=headers)

    @app.exception_handler(RapidError)
    async def handle_rapid_error(request: Request, error: RapidError) -> Response:
        if isinstance(error, FieldError) and not isinstance(error, BadRequestError | ConfigurationError):
            error = BadRequestError(error.field, error.reason)  # A store has refused a value of the request.
        status = 429 if isinstance(error, QueueFullError) else get_http_status(error)
        headers = {"WWW-Authenticate": "Bearer"} if isinstance(error, UnauthorizedError) else {}
        if isinstance(error, QueueFullError | TooManyWaitersError):
            headers["Retry-After"] = str(RETRY_AFTER_S)
        return make_error_response(request, status, error.code, error.message, error.facts.get("field"), headers)

    @app.exception_handler(RequestValidationError)
    async def handle_validation_error(request: Request, error: RequestValidationError) -> Response:
        first_error = error.errors()[0]
        field = ".".join(str(part) for part in first_error["loc"][1:])[:MAX_NAME] or str(first_error["loc"][0])
        return make_error_response(
            request, 422, "bad_request", f"{field}: {_format_validation_error(first_error)}", field
        )

    @app.exception_handler(HTTPException)
    async def handle_http_error(request: Request, error: HTTPException) -> Response:
        code = {404: "not_found", 405: "method_not_allowed", 413: "too_large"}.get(error.status_code, "bad_request")
        is_too_deep = isinstance(error.__cause__, RecursionError)  # raised while FastAPI parsed the JSON body
        message = f"the body is nested too deeply: at most {MAX_DEPTH} levels" if is_too_deep else error.detail
        return make_error_response(request, error.status_code, code, message, None, error.headers)

    @app.exception_handler(Exception)
    async def handle_unexpected_error(request: Request, error: Exception) -> Response:
        log.error("request failed", path=request.url.path, error=repr(error))
        return make_error_response(
            request, 500, "internal_error", "Internal server error. See the display's log for details."
        )


def _format_validation_error(error: Mapping[str, Any]) -> str:
    if isinstance(error.get("input"), bytes):
        return "send JSON, with the header Content-Type: application/json"
    if error["type"] == "extra_forbidden":
        return "there is no such field" if error["loc"][0] == "body" else str(error["msg"])
    return describe_error(error)
