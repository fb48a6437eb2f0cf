"""The base class through which the request server (`rapid.head.requests.request_server`) runs each kind of request.

A handler can be recreated from its record at any time, because enqueueing is idempotent and finished results are
stored. It acts only in `advance`, which the request server calls after events.
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping, Sequence

from rapid.base.runtime.tasks import cancel
from rapid.coordination.health.reports import read_present_code
from rapid.coordination.inputs.outdated import OutdatedResults
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.models import RequestFault, RequestRecord, RequestState
from rapid.errors import RapidError, RefusedError, StoreError
from rapid.head.batch_tracker import TrackedBatch
from rapid.head.requests.grades import Grades, grade_summaries
from rapid.head.requests.request_context import RequestContext, require_spec
from rapid.stores.results.models import ExposureSummary


class RequestFailedError(RapidError):
    """A request cannot be fulfilled."""

    code = "request_failed"


class NothingFinishedError(RequestFailedError):
    """No detector of the requested exposures has a result."""

    code = "nothing_finished"


class CombineFailedError(RequestFailedError):
    """The exposures were processed, but combining them failed."""

    code = "combine_failed"


def is_transient(error: RapidError) -> bool:
    """Return whether an error is transient: a store is unavailable, or another head is the leader."""
    return error.code in {StoreError.code, RefusedError.code}


class RequestHandler(ABC):
    """The state and logic that take one accepted request to its answer.

    Parameters
    ----------
    record
        The request as accepted, or as another head left it.

    Attributes
    ----------
    final_outcome
        The final state and the error, if any; None while the request is open.
    tracked_batches
        The batches whose events it receives, by id.
    has_more_work
        Whether `advance` returned early to let other requests proceed, and must be called again soon.
    fixed_members
        The exposures, if they are chosen once and for all at the acceptance. Only the archived record has them, because
        they are too many to be published with each change.
    state, answer
        The state while the request is open, and its answer. They are unused if a subclass overrides `as_record`.
    task
        The background task, if any. It is cancelled when the request ends or the head loses its leadership.
    schedule_advance
        Callback that schedules a call of `advance`.
    """

    state = RequestState.RUNNING

    def __init__(self, record: RequestRecord, context: RequestContext) -> None:
        self.record = record
        self.spec = require_spec(record)
        self.final_outcome: tuple[RequestState, RequestFault | None] | None = None
        self.tracked_batches: Mapping[str, TrackedBatch] = {}
        self.has_more_work = False
        self.fixed_members: tuple[int, ...] = ()
        self.answer: RequestAnswer | None = None
        self.task: asyncio.Task[RequestFault | None] | None = None
        self.schedule_advance: Callable[[], None] = lambda: None
        self._context = context

    @property
    def author(self) -> str:
        """The author that is recorded for the request's changes."""
        return self.record.asked_by or f"request {self.record.request_id}"

    @property
    def next_recheck_ms(self) -> int | None:
        """Redis time at which the request must be advanced even without an event."""
        return self.record.deadline_ms

    async def find_exposures(self, now_ms: int) -> None:  # noqa: B027 - optional for subclasses
        """Find the existing exposures of the request. Does nothing for requests that do not wait for exposures.

        Raises
        ------
        BadRequestError
            Raised, naming the field, for an impossible request.
        """

    def may_concern(self, exposure_ids: Collection[int]) -> bool:  # noqa: ARG002 - used by subclasses
        """Return whether these newly arrived exposures, or further raws of them, may belong to this request."""
        return False

    @abstractmethod
    async def advance(self, now_ms: int) -> None:
        """Do all possible steps now, without waiting.

        Raises
        ------
        StoreError
            Raised if a store is unavailable. The caller should advance the request again later.
        RefusedError
            Raised if another head is the leader.
        RapidError
            Any other error ends the request as failed, with the error's code and message.
        """

    async def end(self, state: RequestState, fault: RequestFault | None, *, reason: str = "") -> None:  # noqa: ARG002 - used by subclasses
        """End the request with a reason, and remove its jobs that have not started from the queue."""
        self.final_outcome = (state, fault)
        await cancel(self.task)

    def as_record(self, now_ms: int) -> RequestRecord:
        """Return the current record; the caller sets the version."""
        return self._make_record(now_ms, self.state, has_started=self.state is RequestState.RUNNING)

    async def _find_outdated(self) -> OutdatedResults:
        """Return the comparison of stored results with the code of the processes that run now."""
        present_code = await self._context.job_queue.execute(read_present_code)
        return await asyncio.to_thread(OutdatedResults, self._context.results, self._context.camera, present_code)

    async def _grade(self, summaries: Sequence[ExposureSummary]) -> dict[tuple[int, str], Grades]:
        """Return the verdicts under the request's own limits, and the grades that count now."""
        return await asyncio.to_thread(
            grade_summaries,
            summaries,
            self._context.results,
            requirements=self._context.requirements,
            own_limits=self.spec.own_limits,
            asked_at_ms=self.record.created_ms,
        )

    def _make_record(
        self, now_ms: int, open_state: RequestState, *, has_started: bool, **changes: object
    ) -> RequestRecord:
        """Return the record with some fields changed. Its state is ``open_state`` until the request has ended."""
        state, fault = self.final_outcome or (open_state, None)
        changes |= {
            "state": state,
            "error": fault,
            "started_ms": self.record.started_ms or (now_ms if has_started else None),
        }
        if state.is_final:
            changes |= {"finished_ms": now_ms, "answer": self._make_answer(state)}
        return self.record.model_copy(update=changes)

    def _make_answer(self, state: RequestState) -> RequestAnswer | None:  # noqa: ARG002 - used by subclasses
        """Return the answer of the request, which has ended in a state."""
        return self.answer
