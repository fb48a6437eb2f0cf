"""Say on an exposure's page that its results are outdated, and why."""

import contextlib

from rapid.coordination.health.reports import read_present_code
from rapid.coordination.inputs.outdated import OutdatedResults, describe_reasons
from rapid.definitions.pipeline.code import CodeByStage
from rapid.display.live.reader import EventReader
from rapid.display.models import ExposureView
from rapid.errors import StoreError


async def describe_outdated(reader: EventReader, view: ExposureView) -> str:
    """Return a sentence if a summary of an exposure is outdated. The page reports an unavailable store by itself."""
    if not view.summaries:
        return ""
    present_code: CodeByStage = {}
    with contextlib.suppress(StoreError):
        present_code = await reader.query_redis(reader.job_queue.execute(read_present_code))

    def list_reasons() -> list[str]:
        comparison = OutdatedResults(reader.results, reader.camera, present_code)
        # The view's summaries lack the states of the detectors.
        summaries = filter(None, map(reader.results.same_summary, view.summaries))
        return list(dict.fromkeys(reason for summary in summaries for reason in comparison.list_reasons(summary)))

    with contextlib.suppress(StoreError):
        return describe_reasons(await reader.query_results(list_reasons))
    return ""
