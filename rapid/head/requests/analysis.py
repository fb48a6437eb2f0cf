"""Fulfil requests for an analysis of a time span. Each runs in its own process, so that it cannot harm the head."""

import asyncio

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.models import RequestFault, RequestState
from rapid.errors import BadRequestError
from rapid.head.requests.analysis_messages import FAILURE_CODE, OUTCOME_ADAPTER, AnalysisTask
from rapid.head.requests.request_handler import RequestHandler


class AnalysisRequestHandler(RequestHandler):
    """The handler of one analysis request. A new leader restarts it from the beginning."""

    state = RequestState.WAITING

    def _make_task(self) -> AnalysisTask:
        if self._context.analyses is None or self.spec.analysis is None or self.spec.select.time is None:
            raise BadRequestError("analysis", "this head runs no analyses")
        return AnalysisTask(
            site=self._context.analyses,
            camera=self.record.camera,
            request_id=self.record.request_id,
            analysis=self.spec.analysis,
            time=self.spec.select.time,
            config=self.spec.config,
        )

    def _seconds_until_span_end(self) -> float:
        return (self._make_task().time[1] - utc_now()).total_seconds()

    async def find_exposures(self, now_ms: int) -> None:  # noqa: ARG002 - telemetry does not follow a replay's clock
        """Refuse a time span that ends after the request's deadline."""
        if self._seconds_until_span_end() >= self.spec.deadline_s:
            raise BadRequestError("select.time", "ends in the future, after the request's deadline; times are UTC")

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - telemetry does not follow a replay's clock
        """Start the analysis, or end the request with its outcome."""
        if self.task is None:
            self.task = asyncio.create_task(self._analyse(self._make_task()))
            self.task.add_done_callback(lambda _: self.schedule_advance())
        elif self.task.done() and self.final_outcome is None:
            fault = self.task.result()
            await self.end(RequestState.FAILED if fault else RequestState.DONE, fault)

    async def _analyse(self, task: AnalysisTask) -> RequestFault | None:
        await asyncio.sleep(self._seconds_until_span_end())
        async with self._context.analysis_slots:
            self.state = RequestState.RUNNING
            self.schedule_advance()
            process = LineProcess("rapid.head.requests.analysis_process", timeout_s=task.site.limit_s)
            try:
                outcome = OUTCOME_ADAPTER.validate_json(await process.request(task.model_dump_json()))
            except ChildProcessFailedError as error:
                return RequestFault(code=FAILURE_CODE, message=f"{task.analysis}: {error.message}")
            finally:
                await process.end()
        if isinstance(outcome, RequestFault):
            return outcome
        self.answer = RequestAnswer(is_complete=True, analysis=outcome)
        return None
