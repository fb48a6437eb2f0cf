"""Fulfil a request that sets the CCD selection pattern."""

from rapid.coordination.control.store import AsyncControlStore
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.models import RequestState
from rapid.errors import BadRequestError
from rapid.head.requests.request_handler import RequestHandler


class ControlRequestHandler(RequestHandler):
    """The handler of one such request. It is done once the pattern applies to the next exposure."""

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Change the control state, and end the request. A pattern that is not valid fails it."""
        if (change := self.spec.select.control) is None:
            raise BadRequestError("select.control", "names no change")
        context = self._context
        control = AsyncControlStore(context.job_queue.connection, context.camera, context.registry)
        await control.change(change.model_dump(), by=self.author, door="redis", reason=self.spec.label)
        self.answer = RequestAnswer(is_complete=True)
        await self.end(RequestState.DONE, None)
