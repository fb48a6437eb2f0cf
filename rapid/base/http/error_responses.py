"""The errors of HTTP requests, their status codes, and the JSON body and OpenAPI description of error responses."""

from typing import Any

from pydantic import BaseModel, Field

from rapid.errors import (
    MAX_MESSAGE,
    MAX_NAME,
    BadRecordError,
    BadRequestError,
    NotFoundError,
    RapidError,
    RefusedError,
    Retry,
    StoreError,
)


class UnauthorizedError(RefusedError):
    """The credentials are missing or wrong."""

    code = "unauthorized"


class ForbiddenError(RefusedError):
    """Changes are disabled, or the request came from a page of another site."""

    code = "forbidden"


class ConflictError(RefusedError):
    """The request is valid but conflicts with another change or with a running process."""

    code = "conflict"


class PreconditionFailedError(ConflictError):
    """The state has changed since the caller read it."""

    code = "version_changed"


_HTTP_STATUS_BY_ERROR: tuple[tuple[type[RapidError], int], ...] = (
    (UnauthorizedError, 401),
    (ForbiddenError, 403),
    (NotFoundError, 404),
    (PreconditionFailedError, 412),
    (RefusedError, 409),
    (BadRequestError, 422),
    (BadRecordError, 422),
    (StoreError, 503),
)


def get_http_status(error: RapidError) -> int:
    """Return the HTTP status for an error."""
    for error_type, status in _HTTP_STATUS_BY_ERROR:
        if isinstance(error, error_type):
            return status
    return 503 if error.retry is Retry.LATER else 500


class ErrorDetails(BaseModel):
    """The details of an error."""

    code: str = Field(description="Stable identifier of the kind of error, for programs.")
    message: str = Field(description="Human-readable description of the error.")
    field: str | None = Field(default=None, description="Dotted path of the value that is not valid.")


class ErrorResponse(BaseModel):
    """The body of every error response."""

    error: ErrorDetails


def make_error_body(code: str, message: str, field: str | None = None) -> dict[str, Any]:
    """Return the body of an error response."""
    # Quoted input may contain a lone surrogate, which cannot be encoded.
    message = message[: 2 * MAX_MESSAGE].encode(errors="replace").decode()
    field = None if field is None else field[:MAX_NAME].encode(errors="replace").decode()
    return {"error": {"code": code, "message": message, "field": field}}


def document_error_response(description: str) -> dict[str, Any]:
    """Return the OpenAPI description of an error response, for the ``responses`` of a route.

    It uses a reference to `ErrorResponse`, because FastAPI would rebuild a ``model`` for each of hundreds of responses.
    """
    schema = {"$ref": f"#/components/schemas/{ErrorResponse.__name__}"}
    return {"description": description, "content": {"application/json": {"schema": schema}}}


UNAUTHORIZED_RESPONSES: dict[int | str, dict[str, Any]] = {
    401: document_error_response("The token is missing or wrong.")
}

WRITE_ERROR_RESPONSES: dict[int | str, dict[str, Any]] = UNAUTHORIZED_RESPONSES | {
    400: document_error_response("The body is not JSON."),
    403: document_error_response("No token is configured, or the request came from a page of another site."),
    413: document_error_response("The body is too large."),
    422: document_error_response("A value is not valid; `field` names it."),
}
"""The error responses of every route that depends on `Access.may_change`."""
