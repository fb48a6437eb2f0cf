"""Read a site's seeing monitor (such as a DIMM), for exposures whose header has no seeing value.

The monitor's file or URL has one line with a time and a seeing value for each measurement. It is polled in the
background, so that no summary waits for it.
"""

import json
import threading
from datetime import datetime, timedelta
from pathlib import Path

import structlog

from rapid.definitions.exposure.times import tai_to_utc
from rapid.errors import ConfigurationError
from rapid.gather.seeing_table import parse_seeing_values
from rapid.redaction import describe_server, hide_secrets, list_url_secrets
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

POLL_INTERVAL_S = 15.0
"""Polling interval. Monitors measure about once a minute."""
HTTP_TIMEOUT_S = 10.0
MAX_BYTES = 1_000_000
"""Size of the end of a file in which new values are sought, and maximum size of a response."""
MAX_HISTORY_BYTES = 16 << 20
"""Size of the end of a file that is read at first, for earlier nights. It holds about a year of values."""
HEADER_BYTES = 16_384
"""Number of bytes that are read from the start of a long file, for the column names."""
MAX_AGE = timedelta(minutes=15)
"""Maximum time between an exposure and a usable measurement, because seeing changes within a quarter of an hour."""


def _decode(data: bytes) -> str:
    """Decode a monitor's output. Invalid characters are replaced, which is harmless because times and numbers are ASCII."""
    return data.decode(json.detect_encoding(data), "replace")


class SeeingMonitor:
    """The newest values of a seeing monitor.

    Parameters
    ----------
    source
        Path of a file, or an ``http://`` or ``https://`` URL. An empty string means that there is no monitor.

    Raises
    ------
    ConfigurationError
        Raised for a URL with another scheme.
    """

    def __init__(self, source: str) -> None:
        scheme = source.partition("://")[0].lower() if "://" in source else ""
        if scheme not in {"", "http", "https"}:
            raise ConfigurationError("seeing_monitor", f"{describe_server(source)} is neither a file nor an HTTP URL")
        self._location, self._is_url = source, bool(scheme)
        self._samples: list[tuple[datetime, float]] = []
        self._stopped = threading.Event()
        self._last_error_type: type[Exception] | None = None

    def start(self) -> None:
        """Poll the monitor in a background thread until `stop` is called."""
        if self._location:
            threading.Thread(target=self._poll, name="seeing-monitor", daemon=True).start()

    def stop(self) -> None:
        """Stop reading."""
        self._stopped.set()

    def _poll(self) -> None:
        while not self._stopped.is_set():
            self.read()
            self._stopped.wait(POLL_INTERVAL_S)

    def read(self) -> None:
        """Add the newest values to those that were read before. An error of the monitor is logged once."""
        if not self._location:
            return
        try:
            text = self._read_text(MAX_BYTES if self._samples else MAX_HISTORY_BYTES)
            self._samples = sorted((dict(self._samples) | dict(parse_seeing_values(text))).items())
            self._last_error_type = None
        except (OSError, ValueError) as error:
            if self._last_error_type is not type(error):
                source = describe_server(self._location) if self._is_url else self._location
                reason = hide_secrets(str(error), list_url_secrets(self._location) if self._is_url else ())
                log.warning("seeing monitor cannot be read", source=source, reason=reason)
            self._last_error_type = type(error)

    def check(self) -> None:
        """Validate the format of the monitor's file. A missing file is accepted, because it may be created later.

        Raises
        ------
        ConfigurationError
            Raised for an invalid format. The message names the file, the line and the allowed form.
        """
        try:
            if not self._is_url and Path(self._location).is_file():
                sorted(parse_seeing_values(self._read_text(MAX_BYTES)))
        except (OSError, ValueError) as error:
            raise ConfigurationError("seeing_monitor", f"{self._location}: {error}") from None

    def _read_text(self, max_bytes: int) -> str:
        if self._is_url:
            from rapid.base.http.http_client import open_url  # It would delay every start of `rapid judge`.

            headers = {"Accept": "text/csv, text/plain, */*;q=0.1"}
            response = open_url(self._location, headers, timeout_s=HTTP_TIMEOUT_S, max_bytes=MAX_BYTES)
            if not response.is_ok:
                raise OSError(response.description)
            return _decode(response.body)
        with Path(self._location).open("rb") as file:
            size = file.seek(0, 2)
            file.seek(0)
            if size <= HEADER_BYTES + max_bytes:
                return _decode(file.read(size))
            head = file.read(HEADER_BYTES)
            file.seek((size - max_bytes) // 2 * 2)  # An even offset does not split a UTF-16 character.
            tail = file.read(max_bytes)
        # Both parts end in the middle of a line.
        return _decode(head).rpartition("\n")[0] + "\n" + _decode(head[:4] + tail).partition("\n")[2]

    def at(self, moment: datetime) -> float | None:
        """Return the seeing in arcsec that was measured closest to a time, or None if none is within `MAX_AGE`."""
        samples = self._samples
        if not samples:
            return None
        sample_time, value = min(samples, key=lambda sample: abs(sample[0] - moment))
        return value if abs(sample_time - moment) <= MAX_AGE else None

    def __call__(self, summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:  # noqa: ARG002 - a step of the gather
        """Add the seeing at the time of an exposure to its metadata, unless its header has a value."""
        begin = tai_to_utc(summary.metadata.begin)
        if summary.metadata.seeing_arcsec is None and begin is not None and (seeing := self.at(begin)) is not None:
            summary.info["seeing_arcsec"] = seeing
