"""Build calibs at fixed points of a replay, with the head's code.

A head starts a build when a sequence has been quiet for some seconds. Which exposures get the new calib then depends on
the speed of the machine. So the head of a replay builds nothing, and the replay does it while the system is idle.
"""

import asyncio
from collections.abc import Callable, Collection

from rapid.definitions.camera.models import Camera
from rapid.head.calibs.builds import CalibBuilder
from rapid.head.calibs.decide import choose_builds
from rapid.head.calibs.planner import make_build_key
from rapid.head.services.protocol import LeaderContext
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import PROMPT, BatchKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.night_calibs import find_ended_sequences
from replay.recording.outcome import read_prompt_summaries

BuildKey = tuple[str, int]
"""The kind of a calib, and the last exposure of its sequence."""

FENCING_TOKEN = 1 << 52
"""A token above that of every head, because the builds of a replay continue when its leader changes."""


class PacedCalibBuilder(CalibBuilder):
    """Enqueues builds when it is asked to. The system must be idle then."""

    async def enqueue_builds(
        self, exposures: Collection[int], is_due: Callable[[BuildKey], bool], recorded: Collection[BuildKey]
    ) -> bool:
        """Enqueue the next builds from some exposures, and return whether there were any.

        Parameters
        ----------
        recorded
            The builds of the recorded night. A pause may have started one in the middle of its sequence.
        """
        summaries = read_prompt_summaries(self._results, self._camera.name, exposures)
        by_key = {sequence.key: sequence for sequence in find_ended_sequences(self._planner, summaries)}
        for kind, last in filter(is_due, set(recorded) - by_key.keys()):
            so_far = find_ended_sequences(self._planner, [summary for summary in summaries if summary.exposure <= last])
            by_key |= {sequence.key: sequence for sequence in so_far if sequence.key == (kind, last)}
        sequences = sorted(
            (by_key[key] for key in by_key if is_due(key)), key=lambda sequence: sequence.exposure_ids[-1]
        )

        stored = {_get_key(summary): summary for summary in summaries}
        built = [sequence for sequence in sequences if make_build_key(sequence) in stored]
        # Builds run one by one, because each is verified against the calibs that exist at its end.
        for need in map(self._planner.find_need, built):
            is_current = need.is_met_by(stored[make_build_key(need.sequence)].control)
            if not is_current and await self._enqueue_build(need):
                return True
        for sequence in choose_builds(sequences, {sequence.key: True for sequence in built}):
            if await self._enqueue_build(self._planner.find_need(sequence)):
                return True
        return False


def _get_key(summary: ExposureSummary) -> BatchKey:
    return BatchKey(run=PROMPT, exposure_id=summary.exposure, pipeline=summary.pipeline)


class CalibBuilds:
    """Runs the builds of a replay."""

    def __init__(self, redis_url: str, camera: Camera, results: ResultsStore, *, outage_s: float) -> None:
        self._runner = asyncio.Runner()
        self._job_queue = AsyncJobQueue(redis_url, camera.name, outage_s=outage_s)
        self._builder = PacedCalibBuilder(LeaderContext(camera, self._job_queue, results, fencing_token=FENCING_TOKEN))

    def close(self) -> None:
        """Close the connection to the job queue."""
        with self._runner:
            self._runner.run(self._job_queue.close())

    def run(
        self,
        exposures: Collection[int],
        *,
        is_due: Callable[[BuildKey], bool],
        recorded: Collection[BuildKey],
        wait_until_idle: Callable[[], bool],
    ) -> None:
        """Run the builds that are due, and wait for the images that the head then processes again. It gives up if a wait fails."""
        while wait_until_idle():
            if not self._runner.run(self._builder.enqueue_builds(exposures, is_due, recorded)):
                return
