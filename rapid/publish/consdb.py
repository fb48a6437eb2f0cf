"""Send rows to ConsDB, Rubin's database of measurements per exposure, over its REST interface.

The formats are those of ``handlers/external.py`` and ``models.py`` in lsst-dm/consdb (87b5eeb). Each row is posted to
``/insert/{instrument}/{table}/by_seq_num/{day_obs}/{seq_num}[/{detector}]?u=1``, which changes only the columns that it
names. The bulk endpoint is not used, because it sets missing columns to null and so deletes other writers' values.

The server refuses null, so missing values are omitted. A number that was sent before and is now outdated becomes NaN,
and an outdated count becomes 0. The server also refuses a whole row that has an unknown column, so the client reads each
table's schema first, and drops and reports the unknown columns.
"""

import json
import math
import threading
import time
from collections.abc import Mapping, Set
from typing import Any
from urllib.parse import quote

import structlog

from rapid.base.http.http_client import HttpClient
from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError, RefusedError, StoreError
from rapid.publish.consdb_rows import VERDICT_KEYS, VERDICT_TABLE, Row, load_columns, make_tables
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.publish.rubintv.night import dump
from rapid.redaction import describe_server, hide_secrets, list_url_secrets
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()

SCHEMA_CACHE_S = 3600.0
"""Time for which a table's schema is cached [s]."""

ROUTE_NOT_FOUND_BODY = {"detail": "Not Found"}
"""Response of a server without ConsDB's routes, for example if the URL lacks ``/consdb``."""

INTEGER_TYPES = frozenset({"INTEGER", "BIGINT", "SMALLINT"})

UNKNOWN_EXPOSURE_MESSAGES = frozenset({"Invalid exposure_id", "Invalid ccdexposure_id"})
"""Messages about an exposure that the observatory has not registered yet."""


class ConsDBClient(ResultsDestination):
    """A ConsDB server.

    Parameters
    ----------
    url
        URL including ``/consdb``.
    token
        Sent as a bearer token; never logged.
    instrument
        ConsDB's name of the camera.
    products
        The products store with the wavefront fits; without it, no Zernike coefficients are sent.
    """

    name = "consdb"
    outbox: Mapping[str, Any] = {"n_parallel": 2}

    def __init__(
        self,
        url: str,
        *,
        token: str = "",
        instrument: str = "",
        products: ProductsStore | None = None,
        caller: HttpClient | None = None,
    ) -> None:
        if not url.startswith(("http://", "https://")):
            raise ConfigurationError("publish_consdb", "is not http:// or https://")
        self._url = url.rstrip("/")
        self._secrets = [token, *list_url_secrets(url)]
        self.instrument = instrument
        self._products = products
        self._column_metrics = load_columns()
        self._http = caller or HttpClient()
        self._headers = {"Content-Type": "application/json", "Accept": "application/json"}
        if token:
            self._headers["Authorization"] = f"Bearer {token}"
        self._schemas: dict[str, tuple[float, Mapping[str, str] | None]] = {}
        self._dropped_columns: dict[str, set[str]] = {}
        self._lock = threading.Lock()

    @property
    def dropped(self) -> dict[str, list[str]]:
        """Columns that the server does not have, by table."""
        with self._lock:
            return {table: sorted(columns) for table, columns in self._dropped_columns.items()}

    @property
    def notes(self) -> list[str]:
        """Messages for the status about columns that the server lacks."""
        return [f"{table} has no column {', '.join(names)}" for table, names in self.dropped.items()]

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        """Return the rows of a summary as JSON. Calib builds and summaries without a result have none."""
        if summary.is_build or not summary.n_finished:
            return None
        tables = make_tables(summary, results, self._column_metrics, self._products)
        return dump(
            {"day_obs": summary.day_obs, "seq_num": summary.seq_num, "version": summary.version, "tables": tables}
        )

    def send(self, parcel: OutboxMessage, data: bytes) -> None:  # noqa: ARG002 - the exposure is given in `data`
        """Write the rows of a summary.

        Raises
        ------
        StoreError
            Raised if the server is unavailable or busy.
        DeferredError
            Raised if it may not know the exposure yet.
        RefusedError
            Raised if it refuses some of the rows; the others were written.
        """
        document = json.loads(data)
        day_obs, seq_num = document["day_obs"], document["seq_num"]
        refused = []
        for table, rows in document["tables"].items():
            outdated: dict[str, Row] = {}
            # Only an earlier version can have left outdated values.
            if table != VERDICT_TABLE and document["version"] > 1:
                try:
                    outdated = self._find_outdated(table, day_obs, seq_num, rows)
                except RefusedError as error:
                    refused.append(f"{table}: {error.message}")
            for detector, values in rows.items():
                path = f"{table}/by_seq_num/{day_obs}/{seq_num}" + (f"/{detector}" if detector else "")
                try:
                    if table == VERDICT_TABLE:
                        self._write_flexdata(f"{day_obs}{seq_num:05d}", values)
                    else:
                        measured = {name: value for name, value in values.items() if value is not None}
                        cleared = {
                            name: value for name, value in outdated.get(detector, {}).items() if name not in measured
                        }
                        self._insert(table, f"{self.instrument}/{path}", measured | cleared)
                except RefusedError as error:
                    refused.append(f"{table} {detector}".rstrip() + f": {error.message}")
        if refused:
            suffix = f" (and {pluralize(len(refused) - 1, 'more row')})" if len(refused) > 1 else ""
            raise RefusedError(f"{refused[0]}{suffix}")

    def _find_outdated(self, table: str, day_obs: int, seq_num: int, rows: Mapping[str, Row]) -> dict[str, Row]:
        """Return, by detector, NaN or 0 for each column that has a value on the server but none in the new rows."""
        column_types = self._read_schema(table) or {}
        names = sorted(
            {name for row in rows.values() for name, value in row.items() if value is None} & column_types.keys()
        )
        if not names:
            return {}
        # Ask only whether the columns are filled, because the server cannot serialise a NaN.
        selection = ", ".join([f'"{name}" IS NOT NULL' for name in names] + ["detector"] * ("detector" in column_types))
        where = f"day_obs = {int(day_obs)} AND seq_num = {int(seq_num)}"
        sql = f'SELECT {selection} FROM "cdb_{self.instrument}"."{table}" WHERE {where}'  # noqa: S608 - names from the schema
        status, response = self._request("POST", "query", {"query": sql})
        if status >= 300 or not isinstance(response, dict):
            raise self._make_refusal(status, response)
        cleared = {name: 0 if column_types[name] in INTEGER_TYPES else math.nan for name in names}
        return {
            str(filled_flags[len(names)]) if len(filled_flags) > len(names) else "": {
                name: cleared[name] for name, is_filled in zip(names, filled_flags, strict=False) if is_filled
            }
            for filled_flags in response.get("data", [])
        }

    def _insert(self, table: str, path: str, values: Row) -> None:
        types = self._read_schema(table)
        schema_columns: Set[str] | None = None if types is None else types.keys()
        for _ in range(3):
            row = self._drop_unknown(table, values, schema_columns)
            if not row:
                return
            status, response = self._request("POST", f"insert/{path}?u=1", {"values": row})
            if status < 300:
                return
            if response == ROUTE_NOT_FOUND_BODY:
                raise StoreError(f"there is no ConsDB at {describe_server(self._url)} under the configured path")
            unknown_columns = _parse_unknown_columns(response) if status in {400, 404, 422} else set()
            if not unknown_columns & row.keys():
                raise self._make_refusal(status, response)
            self._report_dropped(table, unknown_columns)
            schema_columns = (row.keys() if schema_columns is None else schema_columns) - unknown_columns
        raise RefusedError(f"the columns of {table} change with every response")

    def _write_flexdata(self, exposure: str, values: Row) -> None:
        """Write an exposure's flexible (key-value) metadata, and register the keys if the server does not know them."""
        path = f"flex/{quote(self.instrument)}/exposure"
        status, response = self._request("POST", f"{path}/obs/{exposure}?u=1", {"values": values})
        if status in {400, 404, 422}:
            status, registered = self._request("GET", f"{path}/schema", None)
            for key in values:
                if status < 300 and isinstance(registered, dict) and key not in registered:
                    self._request("POST", f"{path}/addkey", {"key": key, "dtype": "str", "doc": VERDICT_KEYS[key]})
            status, response = self._request("POST", f"{path}/obs/{exposure}?u=1", {"values": values})
        if status >= 300:
            raise self._make_refusal(status, response)

    def _drop_unknown(self, table: str, values: Row, schema_columns: Set[str] | None) -> Row:
        if schema_columns is None:
            return values
        if unknown := values.keys() - schema_columns:
            self._report_dropped(table, unknown)
        return {name: value for name, value in values.items() if name in schema_columns}

    def _report_dropped(self, table: str, columns: set[str]) -> None:
        with self._lock:
            reported = self._dropped_columns.setdefault(table, set())
            new_columns = columns - reported
            reported |= columns
        if new_columns:
            log.warning("ConsDB lacks these columns, so they are not sent", table=table, columns=sorted(new_columns))

    def _read_schema(self, table: str) -> Mapping[str, str] | None:
        """Return the types of a table's columns, or None if the server does not provide its schema."""
        cached = self._schemas.get(table)
        if cached is not None and time.monotonic() - cached[0] < SCHEMA_CACHE_S:
            return cached[1]
        status, response = self._request("GET", f"schema/{quote(self.instrument)}/{quote(table)}", None)
        has_schema = status < 300 and isinstance(response, dict) and response
        columns = {name: str(column[0]) for name, column in response.items()} if has_schema else None
        self._schemas[table] = (time.monotonic(), columns)
        return columns

    def _request(self, method: str, path: str, body: object | None) -> tuple[int, Any]:
        """Return the status and body of a response. Raise `StoreError` or `DeferredError` for a transient error."""
        encoded_body = json.dumps(body).encode() if body is not None else None  # may contain NaN, which ConsDB accepts
        response = self._http.request(method, f"{self._url}/{path}", encoded_body, self._headers, base_url=self._url)
        if not response.status:
            raise StoreError(f"ConsDB does not answer: {response.text.partition(':')[0]}")
        if response.status >= 500 or response.status in {401, 403, 408, 425, 429}:
            # 500 may mean that this exposure is not in the database yet. Others can still be sent.
            error_class = DeferredError if response.status == 500 else StoreError
            raise error_class(f"ConsDB answers {response.description}", wait_s=response.wait_s)
        if 300 <= response.status < 400:
            raise StoreError(f"ConsDB answers {response.description}")
        if response.is_html:
            raise StoreError(f"the ConsDB URL returned status {response.status} with a web page")
        document = response.json()
        if isinstance(document, dict) and document.get("message") in UNKNOWN_EXPOSURE_MESSAGES:
            raise DeferredError(f"ConsDB answers {response.description}")
        return response.status, response.quote(response.text) if document is None else document

    def _make_refusal(self, status: int, document: Any) -> RefusedError:
        return RefusedError(f"{status} {hide_secrets(json.dumps(document), self._secrets)[:200]}")


def _parse_unknown_columns(response: Any) -> set[str]:
    """Return the columns that a response reports as unknown."""
    if isinstance(response, dict) and "extra columns" in str(response.get("message", "")):
        return {part.strip() for part in str(response.get("value", "")).split(",") if part.strip()}
    return set()
