"""Answer a request for the night's own verdict on an exposure, from the results store."""

import asyncio

from rapid.board.requests.answers import RequestAnswer
from rapid.board.requests.message import read_range
from rapid.board.requests.models import RequestState
from rapid.head.requests.request_handler import RequestHandler
from rapid.job_queue.models import PROMPT
from rapid.job_queue.verdicts import make_exposure_verdict
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.named_exposures import find_named_exposures


class VerdictRequestHandler(RequestHandler):
    """The handler of one such request. Its answer has no verdict if the exposure has none yet."""

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Look the verdict up, and end the request."""
        self.answer = RequestAnswer(is_complete=False, notes=("No exposure of this name has a verdict yet.",))
        if summary := await asyncio.to_thread(self._find_summary, str(self.spec.select.verdict)):
            for grades in (await self._grade([summary])).values():
                verdict = make_exposure_verdict(summary).model_copy(update={"current_grade": grades.current})
                self.answer = RequestAnswer(is_complete=True, verdict=verdict, actions=verdict.actions)
        await self.end(RequestState.DONE, None)

    def _find_summary(self, name: str) -> ExposureSummary | None:
        results, camera = self._context.results, self._context.camera.name
        exposure_id = read_range(name)
        for found_id in (
            [exposure_id] if isinstance(exposure_id, int) else find_named_exposures(results, camera, name)[-1:]
        ):
            versions = [
                summary for summary in reversed(results.summary_versions(camera, found_id)) if summary.run == PROMPT
            ]
            return next(iter(select_main_pipeline_summaries(versions)), None)
        return None
