"""The process of the recorded publish role. `replay.recording.outputs.night` gives it its task, and reads its answer."""

import asyncio
import contextlib
import os
from collections.abc import Iterator
from datetime import UTC, datetime

from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.runtime.tasks import run_unless_set
from rapid.stores.alerts.models import Severity
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.alerts import read_alerts
from rapid.system.camera import load_and_register_camera
from rapid.system.logs import configure_logs
from rapid.system.settings import RoleSettings, make_settings
from rapid.system.starting import stop_on_signals
from replay.recording.models import ALERTS, OutputTable
from replay.recording.outputs.alerts import record_alerts
from replay.recording.outputs.night import PLAYING, Exchange, OutputsAnswer, OutputsTask
from replay.recording.outputs.role import RecordedRole
from replay.recording.outputs.tables import remove_timing
from replay.stalls import POLL_S


class OutputsRecorder:
    """Runs the publish role during a night, and afterwards for what must not depend on the speed of the night."""

    def __init__(self, settings: RoleSettings, results: ResultsStore) -> None:
        self._camera = load_and_register_camera(settings.camera)
        self._settings = settings.model_copy(update={"camera": self._camera.name})
        self._results = results
        self._exchange = Exchange(settings.data)
        self._step = "at its start"
        self._problems: list[str] = []

    async def run(self) -> None:
        """Write the answer to the task. If the task is there from the start, the night is over already."""
        is_played = not self._exchange.task.exists()
        tables = await self._publish_live() if is_played else []
        task = self._read_task()

        if not is_played:
            tables = await self._publish_copy(task.summaries)
        elif task.has_other_verdicts:
            arrived = {table.key for table in tables}
            tables = [table for table in await self._publish_copy(task.summaries) if table.key in arrived]

        alerts = await self._send_alerts_in_order(task.summaries)
        answer = OutputsAnswer(tables=alerts + tables, problems=self._problems)
        write_atomically(self._exchange.answer, answer.model_dump_json().encode())

    async def _publish_live(self) -> list[OutputTable]:
        role = RecordedRole(self._settings, self._results, self._exchange.folder / "live", self._report_wait)
        async with role.running():
            write_atomically(self._exchange.status, PLAYING.encode())
            while not self._exchange.task.exists():  # noqa: ASYNC110 - another process writes it
                await asyncio.sleep(POLL_S)

            self._step = "at the end of the night"
            summaries = self._read_task().summaries
            firing = self._list_firing()
            await role.wait_for_summaries(summaries)
            await role.wait_until_sent()

            notified = {message.get("alert_id") for _, _, message in role.inbox.take(ALERTS)}
            for alert_id in sorted(firing.keys() & self._list_firing().keys() - notified):
                self._problems.append(f"publish has told no receiver of the alert {firing[alert_id]}")
            return role.read_tables(summaries)

    async def _publish_copy(self, summaries: list[ExposureSummary]) -> list[OutputTable]:
        """Publish from a copy, because the role writes its ledger into the results store."""
        self._step = "with the stored night"
        with self._open_empty_store("copy") as (role, copy):
            for summary in summaries:
                self._report_wait(f"has not copied exposure {summary.exposure}")
                for result in self._results.results_of(summary):
                    copy.put_result(result)
                copy.put_summary(summary)

            async with role.running():
                return role.read_tables(summaries)

    async def _send_alerts_in_order(self, summaries: list[ExposureSummary]) -> list[OutputTable]:
        def announce() -> Iterator[ExposureSummary]:
            for summary in summaries:
                self._step = f"at the alerts of exposure {summary.exposure}"
                self._report_wait("waits for the head's rules")
                yield remove_timing(summary)

        with self._open_empty_store(ALERTS) as (role, store):
            async with role.running(only_alerts=True):
                return await record_alerts(announce(), self._camera, read_alerts(self._settings).alerts, store, role)

    @contextlib.contextmanager
    def _open_empty_store(self, name: str) -> Iterator[tuple[RecordedRole, ResultsStore]]:
        folder = self._exchange.folder / name
        folder.mkdir()
        settings = self._settings.model_copy(update={"results_url": str(folder / "results.sqlite")})
        with open_results(settings.results) as store:
            yield RecordedRole(settings, store, folder, self._report_wait), store

    def _list_firing(self) -> dict[int, str]:
        """Return the keys of the running head's alerts that a receiver must know of, by id."""
        alerts = AlertStore(self._results.engine).list_firing(self._camera.name, now=datetime.now(UTC))
        return {one.id: one.problem.key for one in alerts if one.problem.severity.rank >= Severity.WARNING.rank}

    def _read_task(self) -> OutputsTask:
        return OutputsTask.model_validate_json(self._exchange.task.read_bytes())

    def _report_wait(self, text: str) -> None:
        write_atomically(self._exchange.status, f"{self._step}, publish {text}".encode())


async def _serve(settings: RoleSettings) -> None:
    stop = stop_on_signals()
    with open_results(settings.results) as results:
        await run_unless_set(stop, work=OutputsRecorder(settings, results).run())
    await stop.wait()  # The supervisor would start the process again.


def main() -> None:
    """Record the outputs of the system that the environment describes."""
    os.environ["no_proxy"] = "127.0.0.1"
    settings = make_settings(inherit_from_running_system=False)
    configure_logs(format_=settings.log_format, level=settings.log_level)
    asyncio.run(_serve(settings))
