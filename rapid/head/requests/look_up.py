"""Answer a request for the night's own verdict on an exposure, from the results store."""

import asyncio

from payloads.verdict.current import CurrentVerdict
from rapid.coordination.requests.answers import RequestAnswer
from rapid.coordination.requests.message import read_range
from rapid.coordination.requests.models import RequestState
from rapid.coordination.verdicts.decide import make_current_verdict, make_exposure_verdict
from rapid.coordination.verdicts.reader import read_situation
from rapid.head.requests.request_handler import RequestHandler
from rapid.job_queue.models import PROMPT
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.named_exposures import find_named_exposures


class VerdictRequestHandler(RequestHandler):
    """The handler of one such request. Its answer has no verdict if the exposure has none yet."""

    async def advance(self, now_ms: int) -> None:  # noqa: ARG002 - independent of the time
        """Look the verdict up, and end the request."""
        named_ids = await asyncio.to_thread(self._find_ids, str(self.spec.select.verdict))
        note = "No exposure of this name has a verdict yet."
        self.answer = RequestAnswer(is_complete=False, notes=(note,), named_ids=named_ids)
        if named_ids and (summary := await asyncio.to_thread(self._find_summary, named_ids[-1])):
            for grades in (await self._grade([summary])).values():
                current = await self._make_current(summary.model_copy(update={"verdict": grades.revised}))
                verdict = make_exposure_verdict(summary, current)
                self.answer = RequestAnswer(
                    is_complete=True, verdict=verdict, actions=verdict.actions, named_ids=named_ids
                )
        await self.end(RequestState.DONE, None)

    async def _make_current(self, summary: ExposureSummary) -> CurrentVerdict:
        results, record = self._context.results, await self._context.situation.publish()
        situation = await asyncio.to_thread(read_situation, results, summary.camera, summary.day_obs, record)
        return make_current_verdict(summary.exposure, summary, situation)

    def _find_ids(self, name: str) -> tuple[int, ...]:
        exposure_id = read_range(name)
        if isinstance(exposure_id, int):
            return (exposure_id,)
        return tuple(find_named_exposures(self._context.results, self._context.camera.name, name))

    def _find_summary(self, exposure_id: int) -> ExposureSummary | None:
        versions = self._context.results.summary_versions(self._context.camera.name, exposure_id)
        prompt_versions = [summary for summary in reversed(versions) if summary.run == PROMPT]
        return next(iter(select_main_pipeline_summaries(prompt_versions)), None)
