"""Read a site's seeing monitor, for exposures whose header has no value of it.

The monitor's file or web address has a line with time and seeing for each measurement. It is read again in the
background, so that no summary waits for it.
"""

import threading
import urllib.error
from datetime import datetime, timedelta
from pathlib import Path

import structlog

from payloads.quality.seeing_text import values_in
from rapid.base.http.site_network import open_url
from rapid.base.text.plain_text import without_login
from rapid.definitions.exposure.times import utc_of_tai
from rapid.errors import ConfigurationError
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

PERIOD_S = 15.0
"""Time between two readings; monitors measure about once a minute."""
TIMEOUT_S = 10.0
MAX_BYTES = 1_000_000
"""Only the end of a longer file is read."""
MAX_AGE = timedelta(minutes=15)
"""Seeing changes within a quarter of an hour."""


class SeeingMonitor:
    """The newest values of a seeing monitor.

    Parameters
    ----------
    source
        Path of a file, or address with ``http://`` or ``https://``; empty for none.

    Raises
    ------
    ConfigurationError
        Raised for an address of another kind.
    """

    def __init__(self, source: str) -> None:
        scheme = source.partition("://")[0].lower() if "://" in source else ""
        if scheme not in {"", "http", "https"}:
            raise ConfigurationError("seeing_monitor", f"{source} is neither a file nor an http address")
        self._source, self._is_web = source, bool(scheme)
        self._values: list[tuple[datetime, float]] = []
        self._stopped = threading.Event()
        self._has_failed = False

    def start(self) -> None:
        """Start to read in the background, until `stop`."""
        if self._source:
            threading.Thread(target=self._follow, name="seeing-monitor", daemon=True).start()

    def stop(self) -> None:
        """Stop reading."""
        self._stopped.set()

    def _follow(self) -> None:
        while not self._stopped.is_set():
            self.read()
            self._stopped.wait(PERIOD_S)

    def read(self) -> None:
        """Read the newest values; keep the known ones if the monitor does not answer."""
        try:
            values = sorted(values_in(self._text()))
        except (OSError, urllib.error.URLError, ValueError) as error:
            if not self._has_failed:
                log.warning(
                    "seeing monitor does not answer",
                    source=without_login(self._source.partition("?")[0]),
                    reason=str(error),
                )
            self._has_failed = True
            return
        self._values, self._has_failed = values, False

    def _text(self) -> str:
        if self._is_web:
            accepted = {"Accept": "text/csv, text/plain, */*;q=0.1"}
            with open_url(self._source, accepted, timeout_s=TIMEOUT_S) as answer:
                return str(answer.read(MAX_BYTES).decode("utf-8", "replace"))
        with Path(self._source).open("rb") as file:
            size = file.seek(0, 2)
            file.seek(max(size - MAX_BYTES, 0))
            return file.read().decode("utf-8", "replace")

    def at(self, moment: datetime) -> float | None:
        """Return the seeing measured closest to a moment [arcsec]; None without a value near it."""
        known = self._values
        if not known:
            return None
        when, value = min(known, key=lambda one: abs(one[0] - moment))
        return value if abs(when - moment) <= MAX_AGE else None

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:  # noqa: ARG002 - a step of the gather
        """Add the seeing at an exposure's time to its facts, unless its header has a value."""
        begin = utc_of_tai(summary.facts.begin)
        if summary.facts.seeing_arcsec is None and begin is not None and (seeing := self.at(begin)) is not None:
            summary.info["seeing_arcsec"] = seeing
