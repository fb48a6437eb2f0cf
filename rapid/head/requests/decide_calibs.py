"""Fulfil requests to verify, certify or reject existing calibs. These change the calib registry without any job."""

import asyncio

import structlog

from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.calib_actions import CalibStatus
from rapid.coordination.requests.calibs import act_on_calibs
from rapid.coordination.requests.models import Progress, RequestRecord, RequestState
from rapid.errors import BadRequestError, StoreError
from rapid.head.requests.request_context import RequestContext
from rapid.head.requests.request_handler import RequestHandler
from rapid.job_queue.models import EventKind

log = structlog.get_logger()


class CalibRequestHandler(RequestHandler):
    """The handler of one request about existing calibs.

    Parameters
    ----------
    record
        The request as accepted, or as another head left it. Finished steps are not repeated.
    """

    def __init__(self, record: RequestRecord, context: RequestContext) -> None:
        super().__init__(record, context)
        if self.spec.select.calibs is None:
            raise BadRequestError("select.calibs", "names no calibs")
        self._selection = self.spec.select.calibs
        self._statuses: list[CalibStatus] = []

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Apply the action to the calibs and end the request."""
        selection, context = self._selection, self._context
        self._statuses = await asyncio.to_thread(
            act_on_calibs,
            context.results,
            context.camera,
            selection.ids,
            selection.action,
            author=self.author,
            reason=selection.reason,
            override=selection.override,
            thresholds=context.thresholds,
        )
        log.info("calibs changed by a request", action=selection.action, n=len(self._statuses), author=self.author)
        try:
            await context.job_queue.publish(
                EventKind.CALIB_CERTIFIED, data={"what": selection.action, "calibs": list(selection.ids)[:20]}
            )
        except StoreError as error:
            log.warning("displays could not be notified", error=error.message)
        await self.end(RequestState.DONE, None)

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        n_calibs, is_done = len(self._selection.ids), self.final_outcome == (RequestState.DONE, None)
        self.answer = RequestAnswer(is_complete=is_done, calibs=tuple(self._statuses))
        progress = Progress(done=n_calibs if is_done else 0, of=n_calibs)
        return self._make_record(now_ms, self.state, has_started=True, progress=progress)
