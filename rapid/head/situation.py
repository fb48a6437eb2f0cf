"""Publish the situation of the camera, which all pages, the status and the client read."""

import asyncio

from rapid.coordination.verdicts.reader import SituationAssembler, read_queue_news
from rapid.coordination.verdicts.situation import CameraSituation, put_situation
from rapid.definitions.camera.models import Camera
from rapid.job_queue.client import AsyncJobQueue
from rapid.stores.results.store import ResultsStore


class SituationPublisher:
    """The one writer of a camera's situation."""

    def __init__(self, camera: Camera, job_queue: AsyncJobQueue, results: ResultsStore) -> None:
        self._job_queue = job_queue
        self._assembler = SituationAssembler(results, camera)
        self._lock, self._n_begun = asyncio.Lock(), 0
        self._latest: tuple[int, CameraSituation] = 0, CameraSituation()

    async def publish(self) -> CameraSituation:
        """Publish and return a record that includes all that has happened before this call."""
        n_begun = self._n_begun
        async with self._lock:
            if self._latest[0] <= n_begun:  # Otherwise a record that was begun after this call serves it too.
                self._n_begun += 1
                news = await self._job_queue.connection.run(read_queue_news(self._job_queue))
                situation = await asyncio.to_thread(self._assembler.complete, news)
                await self._job_queue.execute(put_situation, situation)
                self._latest = self._n_begun, situation
            return self._latest[1]
