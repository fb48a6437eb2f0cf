"""Run the real publish role with settings that name only recorders, and wait until it has sent everything."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from pathlib import Path

import yaml

from rapid.base.text.plurals import pluralize
from rapid.definitions.duties import Duty
from rapid.publish.alerts.sender import AlertSender
from rapid.publish.delivery import Delivery
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters.selection import make_adapters
from rapid.system.publish import run_publish
from rapid.system.settings import RoleSettings
from replay.recording.models import ALERTS, OutputTable
from replay.recording.outputs.files import read_files
from replay.recording.outputs.recorders import InboxRecorder, RecordingParts
from replay.recording.outputs.server import Inbox, serve_inbox
from replay.stalls import POLL_S

INHERITED_SETTINGS = ("camera", "name", "redis_url", "outage_s")
"""All other settings have their defaults, so that no destination of the site is reached, not even one of a new kind."""

MAX_NIGHTS = 1000

ReportWait = Callable[[str], None]
"""Is told what is being waited for. A text that it has not had before means progress."""


def make_recorder_settings(site: RoleSettings, folder: Path, url: str) -> RoleSettings:
    """Return settings without any destination, whose alerts go to the server of an inbox."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "alerts.yaml").write_text(yaml.safe_dump({"receivers": [{"webhook": f"{url}/{ALERTS}"}]}))

    return RoleSettings.model_construct(
        **{name: getattr(site, name) for name in INHERITED_SETTINGS},
        data=folder,
        results_url=site.results,
        products_url=site.products,
        port=0,
        alerts=folder / "alerts.yaml",
        publish_nights=MAX_NIGHTS,
    )


class RecordedRole:
    """A publish role that sends to recorders.

    Parameters
    ----------
    site, results
        The settings with its job queue and its stores, and that results store.
    folder
        A folder of its own.
    """

    def __init__(self, site: RoleSettings, results: ResultsStore, folder: Path, report_wait: ReportWait) -> None:
        self.inbox = Inbox()
        self._site = site
        self._ledger = DeliveryLedger(results.engine)
        self._folder = folder
        self._report_wait = report_wait
        self._parts = RecordingParts(self.inbox)

    @contextlib.asynccontextmanager
    async def running(self, *, only_alerts: bool = False) -> AsyncIterator[None]:
        """Run the role during a block, which begins when the role has read what is stored already."""
        stop = asyncio.Event()
        with serve_inbox(self.inbox) as url:
            settings = make_recorder_settings(self._site, self._folder, url)
            if only_alerts:
                settings = settings.model_copy(update={"shadow": True, "duties": Duty.ALERTS.value})
            recorder = InboxRecorder(self.inbox, url, self._folder)
            for name, adapter in make_adapters(self._site).items():
                if redirected := adapter.redirect(settings, recorder):
                    self._parts.adapters[name] = redirected

            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(run_publish(settings, stop, parts=self._parts))
                await self.wait_until_sent()
                yield
                stop.set()

    async def wait_for_summaries(self, summaries: Sequence[ExposureSummary]) -> None:
        """Wait until the role's events alone have brought some summaries to each destination."""

        async def list_lacking() -> list[str]:
            problems = []
            for sink in self._list_deliveries():
                versions = self._parts.destinations[sink.name].versions
                lacking = [one for one in summaries if versions.get((one.exposure, one.pipeline), 0) < one.version]
                if lacking:
                    problems.append(f"has not sent {sink.name} {len(lacking)} summaries, from {lacking[0].exposure} on")
            return problems

        await self._wait(list_lacking)

    async def wait_until_sent(self) -> None:
        """Let the sinks search, as they do periodically at a site, and wait until nothing is left to send."""
        await self._wait(self._list_unsent)

    def read_tables(self, summaries: Sequence[ExposureSummary]) -> list[OutputTable]:
        """Return the present state of each destination of results."""
        tables: list[OutputTable] = []
        for folder in sorted(self._folder.glob("files/*")):
            tables += read_files(folder, summaries)
        for destination in self._parts.destinations.values():
            tables += destination.list_tables()
        return tables

    def _list_deliveries(self) -> list[Delivery]:
        return [sink for sink in self._parts.sinks if isinstance(sink, Delivery)]

    async def _list_unsent(self) -> list[str]:
        if self._parts.publisher is None:
            return ["has not started"]
        problems = await self._parts.publisher.list_pending()

        for sink in self._parts.sinks:
            n_due = 0
            if isinstance(sink, AlertSender):
                n_due = await asyncio.to_thread(sink.count_due)
            elif isinstance(sink, Delivery):
                n_due = await asyncio.to_thread(self._ledger.n_due, *sink.ledger_key)

            if n_due and not sink.status.n_waiting:
                sink.search_now()
            if n_unsent := n_due or sink.status.n_waiting:
                problems.append(f"has not finished sending {pluralize(n_unsent, 'message')} to {sink.name}")
        return problems

    async def _wait(self, list_problems: Callable[[], Awaitable[list[str]]]) -> None:
        while problems := await list_problems():
            self._report_wait("; ".join(problems))
            await asyncio.sleep(POLL_S)
