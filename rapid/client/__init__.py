"""Submit processing requests and wait for their answers, from a script or a notebook.

A request takes three lines::

    client = RapidClient("redis://localhost:6379/0", "LSSTCam")
    answer = client.request(exposures=[2026112000012], pipeline="quicklook").wait(timeout_s=60)
    print(answer.exposures[0].metrics["psf_fwhm_arcsec_median"])

`AsyncRapidClient` is the same for asyncio, which observing scripts use. Both need only Redis, and wait by blocking
reads instead of polling. For the data of the web display as tables, see `rapid.client.tables`, which uses HTTP.
"""

import getpass
import math
import os
import time
import uuid
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, SupportsIndex, cast

from pydantic import BaseModel

from payloads.verdict.verdict import ExposureVerdict
from rapid.base.runtime.clock import utc_now
from rapid.base.text.json_text import replace_numpy_values
from rapid.client.errors import NoAnswerError
from rapid.client.verdicts import find_verdict, identify_exposures
from rapid.coordination.requests.answers import (
    AmpTest,
    AnalysisAnswer,
    CalibAnswer,
    ExposureAnswer,
    RedoAnswer,
    RequestAnswer,
)
from rapid.coordination.requests.commands import RequestCommands
from rapid.coordination.requests.message import read_range
from rapid.coordination.requests.models import RequestChange, RequestRecord, RequestSpec, RequestState
from rapid.coordination.requests.reading import read_spec
from rapid.coordination.requests.selection import KINDS
from rapid.coordination.requests.store import AsyncRequestQueue, RequestQueue
from rapid.coordination.requests.time_span import LAST_HALF_HOUR
from rapid.errors import BadRequestError, NotFoundError, RapidError
from rapid.job_queue.connection import AsyncConnection, BlockingConnection
from rapid.job_queue.marked_positions import MarkedPosition, wait_for_position
from rapid.job_queue.operation import AsyncClient, AsyncSession, BlockingClient, BlockingSession, operation
from rapid.job_queue.redis_operation import Command, RedisOperation, with_retries

if TYPE_CHECKING:
    from rapid.coordination.verdicts.currency import NewestVerdict

__all__ = [
    "AmpTest",
    "AnalysisAnswer",
    "AsyncRapidClient",
    "AsyncRequest",
    "CalibAnswer",
    "ExposureAnswer",
    "MarkedPosition",
    "NoAnswerError",
    "RapidClient",
    "RedoAnswer",
    "Request",
    "RequestAnswer",
    "RequestChange",
    "RequestNotDoneError",
    "RequestRecord",
    "RequestSpec",
    "RequestState",
    "make_spec",
]

ACCEPT_S = 5.0
"""Default time to wait for the head to accept a new request [s].

If no head is running, the request stays in the inbox, the queue of requests that have not been accepted yet.
"""

OUTAGE_S = 10.0
"""Default time for which a call is retried while Redis is unreachable."""


class RequestNotDoneError(RapidError):
    """A request was refused, failed, was cancelled or expired.

    Attributes
    ----------
    record
        The final state of the request; its ``answer`` has the finished results, its ``error`` the reason.
    """

    code = "request_not_done"

    def __init__(self, record: RequestRecord) -> None:
        self.record = record
        error = record.error
        reason = f": {error.message}" if error else ""
        super().__init__(
            f"request {record.request_id} {record.state.value}{reason}",
            request_id=record.request_id,
            state=record.state.value,
            field=error.field if error else None,
            reason=error.code if error else None,
        )


def make_spec(
    *,
    select: Mapping[str, Any] | None = None,
    exposures: SupportsIndex | str | Iterable[Any] | None = None,
    group: str | Mapping[str, Any] | None = None,
    next: SupportsIndex | Mapping[str, Any] | None = None,  # noqa: A002 - the field's name in the schema
    sequence: SupportsIndex | Mapping[str, Any] | None = None,
    time: Iterable[Any] | None = None,
    client_key: str | None = None,
    **others: Any,
) -> RequestSpec:
    """Return a request from keyword arguments, with short forms expanded. Numbers and lists may be numpy's.

    Parameters
    ----------
    exposures
        An id, a name (``"MC_O_20261120_000012"``), a range (``"2026112000012-2026112000020"``), or a list of them.
    group
        The GROUPID of the exposures' headers.
    next
        Number of upcoming exposures to process, or a mapping such as ``{"n": 3, "image_type": "bias"}``.
    sequence
        The id of any one exposure of a sequence, which selects the whole sequence.
    time
        Start and end of the time span for an ``analysis``; the last half hour if left out.
    **others
        Further fields of `RequestSpec`: ``pipeline``, ``detectors``, ``config``, ``combine``, ``priority``, ``deadline_s``,
        ``guaranteed``, ``reuse``, ``run``, ``label``; or another kind of selection, such as ``affected``.

    Raises
    ------
    BadRequestError
        Raised if a field is not valid; the error names it.

    Examples
    --------
    >>> make_spec(exposures=2026112000012, pipeline="quicklook").select.listed()
    (2026112000012,)
    >>> make_spec(affected={"exposure": 2026112000012}).select.affected.exposure
    2026112000012
    """
    selection = {**(select or {}), **{kind: others.pop(kind) for kind in KINDS if kind in others}}
    if exposures is not None:
        is_list = isinstance(exposures, Iterable) and not isinstance(exposures, str | Mapping)
        selection["exposures"] = list(cast(Iterable[Any], exposures)) if is_list else [exposures]
    for kind, field, value in (("group", "group_id", group), ("next", "n", next), ("sequence", "of", sequence)):
        if value is not None:
            selection[kind] = dict(value) if isinstance(value, Mapping | BaseModel) else {field: value}
    if time is not None or (others.get("analysis") and not selection):
        selection["time"] = LAST_HALF_HOUR if time is None else time
    # Generate an idempotency key, so that a submission that is retried after a lost reply is not processed twice.
    document = {**others, "select": selection, "client_key": client_key or f"auto-{uuid.uuid4().hex}"}
    return read_spec(replace_numpy_values(document))


def explain_timeout(record: RequestRecord, timeout_s: float) -> str:
    """Describe a request that has not ended in time, and point out if no head has accepted it."""
    request_id = record.request_id
    if record.state is RequestState.POSTED:
        return (
            f"request {request_id} was not accepted within {timeout_s:g} s: no head of camera {record.camera} responds. It "
            "stays in the inbox. Check that a head is running, and that the camera and the Redis database are correct."
        )
    return f"request {request_id} has not ended within {timeout_s:g} s; it is {record.state.value} and continues"


def _extract_answer(record: RequestRecord, timeout_s: float) -> RequestAnswer:
    if not record.state.is_final:
        raise NoAnswerError(explain_timeout(record, timeout_s), request_id=record.request_id)
    if record.state is not RequestState.DONE or record.answer is None:
        raise RequestNotDoneError(record)
    return record.answer


def _read_exposure(exposure: int | str | os.PathLike[str] | None) -> int | str | None:
    """Return the id of an exposure if its name has that, and otherwise the name."""
    if not isinstance(exposure, str | os.PathLike):
        return None if exposure is None else int(exposure)
    exposure_id = read_range(os.fspath(exposure))
    return exposure_id if isinstance(exposure_id, int) else os.fspath(exposure)


def _read_exposure_id(exposure: int | str | None) -> int | None:
    if not isinstance(exposure, str):
        return exposure

    exposure_id = read_range(exposure)
    if not isinstance(exposure_id, int):
        raise BadRequestError("exposure_id", f"{exposure[:60]!r} is neither the id nor the name of an exposure")
    return exposure_id


def get_user_name() -> str:
    """Return the login name of the user; empty if the system has none."""
    try:
        return getpass.getuser()
    except (OSError, KeyError):
        return ""


class _RequestOperations:
    """Operations on a submitted request. ``ticket`` is the id that it got at submission, and ``by`` is its author."""

    def __init__(self, request_commands: RequestCommands, ticket: str, *, by: str) -> None:
        self.ticket = ticket
        self._requests = request_commands
        self._author = by

    @operation
    def record(self) -> RedisOperation[RequestRecord]:
        """Return the current state of the request.

        Raises
        ------
        NotFoundError
            Raised if it was never submitted, or has expired.
        """
        return RequestCommands.read(self._requests, self.ticket)

    @operation
    def wait(self, timeout_s: float | None = 600.0) -> RedisOperation[RequestAnswer]:
        """Wait for the answer; without a timeout if that is None.

        Raises
        ------
        RequestNotDoneError
            Raised if it was refused, failed, was cancelled or expired.
        NoAnswerError
            Raised, as a `TimeoutError`, if the request has not ended in time. It continues, and the message says if no
            head has accepted it.
        """
        timeout_s = math.inf if timeout_s is None else timeout_s
        record = yield from with_retries(
            RequestCommands.wait(self._requests, self.ticket, timeout_s=timeout_s), timeout_s
        )
        if record is None:
            try:
                record = yield from RequestCommands.read(self._requests, self.ticket)
            except NotFoundError as error:
                raise NoAnswerError(f"{error.message}, or it has expired", request_id=self.ticket) from error
        return _extract_answer(record, timeout_s)

    @operation
    def wait_accepted(self, timeout_s: float = ACCEPT_S) -> RedisOperation[bool]:
        """Wait until a head has accepted the request; return False after the timeout.

        Raises
        ------
        RequestNotDoneError
            Raised if it was refused.
        """
        wait_operation = RequestCommands.wait(self._requests, self.ticket, timeout_s=timeout_s, after_version=0)
        record = yield from with_retries(wait_operation, timeout_s)
        if record is not None and record.state is RequestState.REFUSED:
            raise RequestNotDoneError(record)
        return record is not None

    @operation
    def cancel(self) -> RedisOperation[None]:
        """Cancel the request, which removes its jobs that have not started. Use `wait` to wait for its end."""
        yield from RequestCommands.cancel(self._requests, self.ticket, by=self._author)

    def _follow(
        self, ticket: str, last_entry_id: str, timeout_s: float
    ) -> RedisOperation[list[tuple[str, RequestChange]]]:
        """Return the changes after a Redis stream entry. For a duplicate request, return those of the original."""
        entries = yield from with_retries(
            RequestCommands.changes(self._requests, ticket, last_entry_id, timeout_s=timeout_s), timeout_s
        )
        if entries and entries[0][1].request_id != ticket:
            original_id = entries[0][1].request_id
            entries = yield from with_retries(
                RequestCommands.changes(self._requests, original_id, timeout_s=timeout_s), timeout_s
            )
        return entries


class Request(_RequestOperations, BlockingClient):
    """A handle on a submitted request.

    Attributes
    ----------
    ticket
        The id that the request got when it was submitted. If it duplicates an earlier request (the same
        ``client_key``), `record` returns that earlier request, which has another id.
    """

    def __init__(self, board: RequestQueue, ticket: str, *, by: str) -> None:
        _RequestOperations.__init__(self, board, ticket, by=by)
        BlockingClient.__init__(self, board.connection)

    def follow(self, timeout_s: float = 600.0) -> Iterator[RequestChange]:
        """Yield every change up to the end, or until there is no change within the timeout."""
        ticket, last_entry_id = self.ticket, "0"
        while entries := self._connection.run(self._follow(ticket, last_entry_id, timeout_s)):
            for last_entry_id, change in entries:  # noqa: B007 - the next read starts after the last entry
                yield change
            ticket = change.request_id
            if change.state.is_final:
                return


class AsyncRequest(_RequestOperations, AsyncClient):
    """A handle on a submitted request; the asyncio version of `Request`."""

    def __init__(self, board: AsyncRequestQueue, ticket: str, *, by: str) -> None:
        _RequestOperations.__init__(self, board, ticket, by=by)
        AsyncClient.__init__(self, board.connection)

    async def follow(self, timeout_s: float = 600.0) -> AsyncIterator[RequestChange]:
        """See `Request.follow`."""
        ticket, last_entry_id = self.ticket, "0"
        while entries := await self._connection.run(self._follow(ticket, last_entry_id, timeout_s)):
            for last_entry_id, change in entries:  # noqa: B007 - as above
                yield change
            ticket = change.request_id
            if change.state.is_final:
                return


class _Client:
    """The operations of both clients."""

    def __init__(self, request_commands: RequestCommands, by: str | None) -> None:
        self._request_commands = request_commands
        self._author = get_user_name() if by is None else by

    @operation
    def recent(self, limit: int = 50, *, refused: bool = False) -> RedisOperation[list[RequestRecord]]:
        """Return requests, newest first: accepted ones, or refused ones."""
        return RequestCommands.recent(self._request_commands, int(limit), refused=refused)

    @operation
    def situation(self) -> RedisOperation["NewestVerdict"]:
        """Return which exposure's verdict applies now, and whether it is current, as the head has published it.

        Its ``currency`` is ``unknown`` if no head has done so lately. ``stoppage`` says why no new verdict can come.
        """
        from rapid.coordination.verdicts.situation import CameraSituation, get_situation

        return ((yield from get_situation(self._request_commands.prefix)) or CameraSituation()).judge(utc_now())

    @operation
    def next_verdict(
        self, exposure_id: int | str | os.PathLike[str] | None = None, *, timeout_s: float | None = 600.0
    ) -> RedisOperation[ExposureVerdict]:
        """Wait for the night's own verdict (quality grade) on the next exposure, or on one given by its id or its file.

        A given exposure may be of any age. One that is retaken under the same id does not count as the next one. A
        provisional verdict, for which CCDs are still missing, is returned only at the timeout, which None removes.
        Its field ``current`` has what counts now.

        Raises
        ------
        NoAnswerError
            Raised, as a `TimeoutError`, if there is none in time, or if no head answers.
        """
        timeout_s = math.inf if timeout_s is None else timeout_s
        exposure = _read_exposure(exposure_id)
        search = find_verdict(self._request_commands, exposure, by=self._author, timeout_s=timeout_s)
        verdict = yield from with_retries(search, timeout_s)
        if verdict is None:
            subject = f" on the file {exposure[:200]!r}" if isinstance(exposure, str) else ""
            raise NoAnswerError(f"no verdict{subject} within {timeout_s:g} s", exposure_id=exposure)
        return verdict

    @operation
    def next_position(
        self, exposure_id: int | str | None = None, *, timeout_s: float = 600.0
    ) -> RedisOperation[MarkedPosition]:
        """Wait until an observer marks a position in an image, either of a given exposure or of any.

        Positions that were marked before the call are ignored, so that a script never acts on an old one.

        Raises
        ------
        NoAnswerError
            Raised, as a `TimeoutError`, if none is marked in time.
        """
        exposure_id = _read_exposure_id(exposure_id)
        position = yield from wait_for_position(self._request_commands.prefix, exposure_id, timeout_s=timeout_s)
        if position is None:
            raise NoAnswerError(f"no position was marked within {timeout_s:g} s", exposure_id=exposure_id)
        return position

    def _make_spec(self, fields: Mapping[str, Any]) -> RedisOperation[RequestSpec]:
        if (exposures := fields.get("exposures")) is not None:
            exposures = yield from identify_exposures(self._request_commands, exposures, by=self._author)
        return make_spec(**{**fields, "exposures": exposures})

    def _submit(self, spec: RequestSpec, accept_s: float) -> RedisOperation[str]:
        # Ping the server first, to fail quickly on a wrong address. If it is reachable but out of memory, the
        # submission is retried until the request's deadline.
        yield Command(("TIME",), patience_s=accept_s)
        ticket = yield from with_retries(
            RequestCommands.post(self._request_commands, spec, by=self._author), spec.deadline_s
        )
        if accept_s > 0:
            yield from _RequestOperations.wait_accepted(
                _RequestOperations(self._request_commands, ticket, by=self._author), accept_s
            )
        return ticket


class RapidClient(_Client, BlockingSession):
    """Submits requests and waits for their answers.

    Parameters
    ----------
    redis_url
        URL of the Redis server.
    camera
        Name of the camera. That of a site's own camera needs its exact case.
    by
        Author of the requests; default: the user's name.
    outage_s
        Time for which a call is retried while Redis is unreachable [s].
    """

    def __init__(self, redis_url: str, camera: str, *, by: str | None = None, outage_s: float = OUTAGE_S) -> None:
        BlockingSession.__init__(self, BlockingConnection(redis_url, outage_s=outage_s))
        self._requests = RequestQueue(self._connection, camera)
        _Client.__init__(self, self._requests, by)

    def request(self, *, accept_s: float = ACCEPT_S, **fields: Any) -> Request:
        """Submit a request; see `make_spec` for the fields. ``exposures`` also takes the names that the commands take.

        The call waits up to a minute for the verdict on a named file, which may only just have been written.

        Parameters
        ----------
        accept_s
            Time to wait for a head to accept the request [s]; 0 for no wait. If Redis is out of memory, the submission
            is retried until ``deadline_s``.

        Raises
        ------
        BadRequestError
            Raised if a field is not valid; the error names it.
        RequestNotDoneError
            Raised if it was refused.
        """
        return self.submit(self._connection.run(self._make_spec(fields)), accept_s=accept_s)

    def submit(self, spec: RequestSpec, *, accept_s: float = ACCEPT_S) -> Request:
        """Submit a complete `RequestSpec`. The other parameters and the errors are those of `request`."""
        return self.find(self._connection.run(self._submit(spec, accept_s)))

    def find(self, request_id: str) -> Request:
        """Return the handle of an earlier request."""
        return Request(self._requests, request_id, by=self._author)


class AsyncRapidClient(_Client, AsyncSession):
    """`RapidClient` for asyncio.

    Examples
    --------
    >>> async with AsyncRapidClient(url, "LSSTCam") as client:  # doctest: +SKIP
    ...     sweep = await client.request(group="20261120-004", combine="focus_sweep")
    ...     answer = await sweep.wait(timeout_s=120)
    """

    def __init__(self, redis_url: str, camera: str, *, by: str | None = None, outage_s: float = OUTAGE_S) -> None:
        AsyncSession.__init__(self, AsyncConnection(redis_url, outage_s=outage_s))
        self._requests = AsyncRequestQueue(self._connection, camera)
        _Client.__init__(self, self._requests, by)

    async def request(self, *, accept_s: float = ACCEPT_S, **fields: Any) -> AsyncRequest:
        """See `RapidClient.request`."""
        return await self.submit(await self._connection.run(self._make_spec(fields)), accept_s=accept_s)

    async def submit(self, spec: RequestSpec, *, accept_s: float = ACCEPT_S) -> AsyncRequest:
        """See `RapidClient.submit`."""
        return self.find(await self._connection.run(self._submit(spec, accept_s)))

    def find(self, request_id: str) -> AsyncRequest:
        """See `RapidClient.find`."""
        return AsyncRequest(self._requests, request_id, by=self._author)


def wait_for_record(client: RapidClient, request_id: str, *, timeout_s: float) -> RequestRecord | None:
    """Wait for the end of a request, with or without success, and return it; None after the timeout.

    Raises
    ------
    NotFoundError
        Raised if it was never submitted, or has expired.
    """
    begin = time.monotonic()
    request = client.find(request_id)
    try:
        if not request.wait_accepted(min(ACCEPT_S, timeout_s)):
            request.record()  # raises for an unknown id; a known request may still be accepted
        request.wait(max(timeout_s - (time.monotonic() - begin), 0.001))
    except RequestNotDoneError as error:
        return error.record
    except NoAnswerError:
        return None
    return request.record()
