"""Errors of processing requests."""

from rapid.coordination.requests.models import RequestFault
from rapid.errors import BadRequestError, RapidError, RefusedError


class UnknownExposureError(BadRequestError):
    """A request names an exposure that does not exist and cannot arrive."""

    code = "unknown_exposure"


class QueueFullError(RefusedError):
    """There are too many open requests; a later attempt may succeed."""

    code = "queue_full"


def to_request_fault(error: RapidError) -> RequestFault:
    """Convert an error to the form in which a request's record stores it."""
    field = error.facts.get("field")
    return RequestFault(code=error.code, message=error.message[:1000], field=str(field)[:200] if field else None)
