"""Copy what observers write into the observatory's exposure log to the summaries, from which RubinTV's table shows it.

The query and the fields are those that ``exposureLogUtils.py`` of lsst-so/rubintv_production (eb8117fe) uses.
"""

from collections.abc import Awaitable, Callable
from functools import partial

import structlog
from pydantic import BaseModel, ValidationError

from rapid.base.http.http_client import HttpClient
from rapid.base.runtime.backoff import pause
from rapid.base.runtime.threads import in_thread
from rapid.errors import StoreError
from rapid.rubin.science_detectors import is_science_summary
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

POLL_INTERVAL_S = 30.0
"""Time between two readings of the log, which sends no notifications [s]."""

N_NIGHTS = 2
"""Number of recent nights that are followed, because observers also write on the next day."""

LOG_METRICS = ("log_message", "log_level", "log_urls", "log_flag")

FLAGS = ("questionable", "junk")
"""The flags of an exposure, from the mildest to the worst."""


class LogMessage(BaseModel):
    """The fields of a message that are shown."""

    instrument: str
    seq_num: int
    message_text: str
    level: int | None = None
    urls: list[str] = []
    exposure_flag: str = ""


def combine_messages(messages: list[LogMessage]) -> dict[str, str | int | None]:
    """Return the metrics of an exposure's messages: all texts and links, the highest level and the worst flag."""
    flags = {message.exposure_flag for message in messages}
    values = (
        " | ".join(message.message_text.strip() for message in messages) or None,
        max((message.level for message in messages if message.level is not None), default=None),
        " ".join(dict.fromkeys(url for message in messages for url in message.urls)) or None,
        next((flag for flag in reversed(FLAGS) if flag in flags), None),
    )
    return dict(zip(LOG_METRICS, values, strict=True))


class ExposureLog:
    """Keeps the summaries of recent nights in step with an exposure log, whose route ``messages`` is at ``url``."""

    def __init__(self, url: str, results: ResultsStore, *, camera: str) -> None:
        self._url, self._results, self._camera = url, results, camera
        self._http = HttpClient()
        self._copied: dict[int, tuple[dict[int, list[LogMessage]], int]] = {}
        """By night, the messages that were last copied, and how many exposures it had then."""

    async def run(self, announce: Callable[[ExposureSummary], Awaitable[None]], is_active: Callable[[], bool]) -> None:
        """Follow the log until cancelled, while this process is the active publisher."""
        last_error = ""
        while True:
            try:
                for day_obs, n_exposures in await in_thread(self._list_nights) if is_active() else ():
                    for summary in await in_thread(partial(self.update, day_obs, n_exposures)):
                        await announce(summary)
                last_error = ""
            except StoreError as error:
                if error.message != last_error:
                    log.warning("the exposure log cannot be copied", error=error.message)
                last_error = error.message
            await pause(POLL_INTERVAL_S)

    def _list_nights(self) -> list[tuple[int, int]]:
        return self._results.nights(self._camera)[:N_NIGHTS]

    def update(self, day_obs: int, n_exposures: int) -> list[ExposureSummary]:
        """Read a night's log, and return the summaries that this has changed. Raise `StoreError` if it cannot be read."""
        messages, last = self._read(day_obs), self._copied.get(day_obs)
        # Reading a night's summaries is slow. While exposures are added, recent ones may still get new versions.
        if last is not None and last[0] == messages and (not messages or last[1] == n_exposures):
            return []
        changed = []
        for summary in filter(is_science_summary, iter_summaries(self._results, self._camera, day_obs=day_obs)):
            metrics = combine_messages(messages.get(summary.seq_num, []))
            if any(summary.metrics.get(name) != value for name, value in metrics.items()):
                changed.append(self._results.add_to_summary(summary, metrics=metrics))
        self._copied[day_obs] = messages, n_exposures
        return [summary for summary in changed if summary is not None]

    def _read(self, day_obs: int) -> dict[int, list[LogMessage]]:
        query = f"min_day_obs={day_obs}&max_day_obs={day_obs + 1}&is_human=either&is_valid=true&limit=10000"
        response = self._http.request("GET", f"{self._url}?{query}")
        if not response.is_ok or not isinstance(entries := response.json(), list):
            raise StoreError(f"the exposure log answers {response.description}")
        messages: dict[int, list[LogMessage]] = {}
        for entry in entries:
            try:
                message = LogMessage.model_validate(entry)
            except ValidationError:
                log.warning("a message of the exposure log cannot be read", day_obs=day_obs)
                continue
            if message.instrument.lower() == self._camera.lower():
                messages.setdefault(message.seq_num, []).append(message)
        return messages
