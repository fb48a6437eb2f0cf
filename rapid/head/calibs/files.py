"""Read the files of new masters for their workers, and replace the masters whose files are lost."""

import asyncio
import contextlib
from pathlib import Path
from typing import Any

import structlog

from rapid.coordination.calib_files import answer_check, take_check
from rapid.errors import NotFoundError, RefusedError
from rapid.head.services.protocol import LeaderContext, LeaderService, ServiceSettings
from rapid.job_queue.models import EventKind
from rapid.stores.calibs.checksum import CALIB_FILE, is_readable
from rapid.stores.results.due_jobs import DueJobStore, DueReason, make_mark
from rapid.stores.results.models import LOST_FILE_REASON, POLICY, CalibRecord, CalibState

log = structlog.get_logger()

MAX_DEAD_LETTERS = 1000


class NewCalibReader(LeaderService):
    """Leader service that reads the file of each new master, so that none is certified that only its worker can read."""

    name = "new calibs"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the head has the folder of the calibs."""
        return settings.calibs is not None

    async def run(self) -> None:
        """Answer the workers until cancelled."""
        folder = self._context.settings.calibs or Path()
        while True:
            if check := await self._job_queue.execute(take_check):
                can_read = await asyncio.to_thread(is_readable, folder / check.path, check.sha256)
                await self._job_queue.execute(answer_check, check, is_readable=can_read)


class LostCalibReplacer(LeaderService):
    """Leader service that withdraws a master whose file neither the workers nor the head find, and builds it again."""

    name = "lost calibs"

    def __init__(self, context: LeaderContext) -> None:
        super().__init__(context)
        self._folder = context.settings.calibs or Path()
        self._repeated: set[tuple[str, str]] = set()

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether the head has the folder of the calibs."""
        return settings.calibs is not None

    async def run(self) -> None:
        """Follow the jobs that are given up, until cancelled."""
        async with self._job_queue.feed.follow(lambda event: event.kind is EventKind.JOB_FAILED) as follower:
            await self._replace()
            while True:
                if any(_lacks_calib(event.data) for event in await follower.read()):
                    await self._replace()

    async def _replace(self) -> None:
        letters = [one for one in await self._job_queue.dead_letters(MAX_DEAD_LETTERS) if _lacks_calib(one.error)]
        for detector in {letter.detector for letter in letters if letter.detector is not None}:
            for record in await asyncio.to_thread(self._withdraw_lost, detector):
                await self._build_again(record)

            # The exposures get the next best master. A job is repeated only if it no longer needs the file that it lacked.
            records = await asyncio.to_thread(
                self._results.calibs, self._camera.name, detector=detector, state=CalibState.WITHDRAWN
            )
            lost = {NotFoundError(CALIB_FILE, record.path).message for record in records if record.has_lost_file}
            for letter in letters:
                failure = letter.job_id, str(letter.error.get("message"))
                if letter.detector == detector and failure[1] in lost and failure not in self._repeated:
                    self._repeated.add(failure)
                    with contextlib.suppress(NotFoundError, RefusedError):
                        await self._job_queue.retry_dead_letter(letter.job_id)

    def _withdraw_lost(self, detector: int) -> list[CalibRecord]:
        """Withdraw a detector's masters whose files are gone. A folder that is not mounted is no evidence of that."""
        if not (self._folder / self._camera.name).is_dir():
            return []

        records = self._results.calibs(self._camera.name, detector=detector, state=None)
        lost = [record for record in records if record.is_sound and not (self._folder / record.path).exists()]
        for record in lost:
            self._results.set_calib_state(
                record.camera, record.calib_id, CalibState.WITHDRAWN, author=POLICY, reason=LOST_FILE_REASON
            )
            log.warning("a master is withdrawn, because its file is lost", calib_id=record.calib_id)
        return lost

    async def _build_again(self, record: CalibRecord) -> None:
        if record.build_exposure is None:
            return  # It was imported.
        results = await asyncio.to_thread(
            self._results.results, record.build_exposure, camera=record.camera, detector=record.detector
        )
        for result in results:
            if result.metrics.get("calib_id") == record.calib_id:
                job = {name: getattr(result, name) for name in ("run", "exposure", "pipeline", "detector")}
                mark = make_mark(record.camera, DueReason.REPEAT, **job)
                await asyncio.to_thread(DueJobStore(self._results.engine).replace, (), [mark])


def _lacks_calib(error: dict[str, Any]) -> bool:
    return error.get("code") == NotFoundError.code and error.get("kind") == CALIB_FILE
