"""Send rows to ConsDB, Rubin's database of measurements per exposure, over its REST interface.

The formats are those of ``handlers/external.py`` and ``models.py`` in lsst-dm/consdb (87b5eeb). Each row is posted to
``/insert/{instrument}/{table}/by_seq_num/{day_obs}/{seq_num}[/{detector}]?u=1``, which changes only the columns that it
names. The bulk endpoint is not used, because it sets missing columns to null and so deletes other writers' values.

The server refuses null, so missing values are omitted. A number that was sent before and is now outdated becomes NaN,
and an outdated count becomes 0. The server also refuses a whole row that has an unknown column, so the client reads each
table's schema first, and drops and reports the unknown columns.

Our quick look and the observatory's ``calibrateImage`` write to the same rows, and both measure zero points. The task
replaces all of `TASK_COLUMNS`, and the quick look leaves them alone in a row that has the task's values. So a row ends the
same in either order.
"""

import json
import math
import threading
import time
from collections.abc import Container, Mapping, Set
from typing import Any
from urllib.parse import quote

import structlog

from rapid.base.http.http_client import HttpClient
from rapid.base.runtime.mappings import drop_none, select_keys
from rapid.base.text.json_text import encode_json
from rapid.base.text.plurals import pluralize
from rapid.definitions.consdb_columns import load_columns
from rapid.errors import ConfigurationError, RefusedError, StoreError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.redaction import describe_server, hide_secrets, list_url_secrets
from rapid.rubin.consdb.conventions import OTHER_SPELLING, PSF_MODEL_COLUMNS, TASK_COLUMNS, select_columns, spell_column
from rapid.rubin.consdb.rows import (
    VERDICT_KEYS,
    VERDICT_TABLE,
    Row,
    has_task_statistics,
    make_tables,
    make_withdrawn_rows,
)
from rapid.rubin.rubintv.night import dump
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()

SCHEMA_CACHE_S = 3600.0
"""Time for which a table's schema is cached [s]."""

ROUTE_NOT_FOUND_BODY = {"detail": "Not Found"}
"""Response of a server without ConsDB's routes, for example if the URL lacks ``/consdb``."""

N_EXPOSURE_LOCKS = 16
"""Number of locks among which the exposures are divided, so that different ones are usually sent in parallel."""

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
        self._exposure_locks = [threading.Lock() for _ in range(N_EXPOSURE_LOCKS)]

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
        identity = {"day_obs": summary.day_obs, "seq_num": summary.seq_num, "version": summary.version}
        if summary.decisions.raw_revision:
            identity["has_new_raws"] = True
        for table, rows in make_withdrawn_rows(summary, self._column_metrics).items():
            identity["is_withdrawn"] = True
            own = tables.get(table, {})
            tables[table] = own | {key: row | own.get(key, {}) for key, row in rows.items()}
        return dump({**identity, "is_of_task": has_task_statistics(results), "tables": tables})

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
        # What is written depends on what a row has, so the pipelines of one exposure take turns.
        with self._exposure_locks[document["seq_num"] % N_EXPOSURE_LOCKS]:
            refused = [reason for table in document["tables"] for reason in self._write_table(table, document)]
        if refused:
            suffix = f" (and {pluralize(len(refused) - 1, 'more row')})" if len(refused) > 1 else ""
            raise RefusedError(f"{refused[0]}{suffix}")

    def _write_table(self, table: str, document: Mapping[str, Any]) -> list[str]:
        """Write a message's rows of one table, and return the reasons for all that was refused."""
        day_obs, seq_num = document["day_obs"], document["seq_num"]
        rows, refused = document["tables"][table], []
        if rows and table != VERDICT_TABLE:
            try:
                rows = self._fit_to_server(table, document)
            except RefusedError as error:
                refused.append(f"{table}: {error.message}")

        for detector, values in rows.items():
            path = f"{self.instrument}/{table}/by_seq_num/{day_obs}/{seq_num}" + (f"/{detector}" if detector else "")
            try:
                if table == VERDICT_TABLE:
                    self._write_flexdata(f"{day_obs}{seq_num:05d}", values)
                else:
                    self._insert(table, path, drop_none(values))
            except RefusedError as error:
                refused.append(f"{table} {detector}".rstrip() + f": {error.message}")
        return refused

    def _fit_to_server(self, table: str, document: Mapping[str, Any]) -> dict[str, Row]:
        """Return a table's rows with NaN or 0 for outdated values, and without the columns of another source."""
        column_types = self._read_schema(table) or {}
        rows = {detector: _spell_row(row, column_types) for detector, row in document["tables"][table].items()}
        is_of_task = document.get("is_of_task", False)

        # Only an earlier version can have left outdated values, or the quick look in the columns of the task.
        may_be_outdated = document["version"] > 1 or is_of_task or document.get("has_new_raws")
        empty = {name for row in rows.values() for name, value in row.items() if value is None and may_be_outdated}
        task_markers = (
            set() if is_of_task or document.get("is_withdrawn") else select_columns(column_types, PSF_MODEL_COLUMNS)
        )
        names = sorted((empty & column_types.keys()) | task_markers)

        for detector, filled in self._find_filled(table, document["day_obs"], document["seq_num"], names).items():
            row = rows.get(detector, {})
            outdated = [name for name, value in row.items() if value is None and name in filled]
            row |= {name: 0 if column_types[name] in INTEGER_TYPES else math.nan for name in outdated}
            if filled & task_markers:
                row |= dict.fromkeys(select_columns(row, TASK_COLUMNS))
        return rows

    def _find_filled(self, table: str, day_obs: int, seq_num: int, names: list[str]) -> dict[str, set[str]]:
        """Return, by detector, which of some columns have a value on the server."""
        column_types = self._read_schema(table) or {}
        if not names:
            return {}
        # Ask only whether the columns are filled, because the server cannot serialise a NaN.
        selection = ", ".join([f'"{name}" IS NOT NULL' for name in names] + ["detector"] * ("detector" in column_types))
        where = f"day_obs = {int(day_obs)} AND seq_num = {int(seq_num)}"
        sql = f'SELECT {selection} FROM "cdb_{self.instrument}"."{table}" WHERE {where}'  # noqa: S608 - names from the schema
        try:
            status, response = self._request("POST", "query", {"query": sql})
        except DeferredError:
            self._schemas.pop(table, None)  # A column may have been renamed.
            raise
        if status >= 300 or not isinstance(response, dict):
            raise self._make_refusal(status, response)
        return {
            str(filled_flags[len(names)]) if len(filled_flags) > len(names) else "": {
                name for name, is_filled in zip(names, filled_flags, strict=False) if is_filled
            }
            for filled_flags in response.get("data", [])
        }

    def _insert(self, table: str, path: str, values: Row) -> None:
        types = self._read_schema(table)
        schema_columns: Set[str] | None = None if types is None else types.keys()
        refused_columns: set[str] = set()
        for _ in range(4):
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

            # The schema has changed since it was read, or the server does not provide it.
            self._schemas.pop(table, None)
            refused_columns |= unknown_columns
            other_spellings = {OTHER_SPELLING.get(name, name) for name in unknown_columns}
            schema_columns = (row.keys() | other_spellings) - refused_columns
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
        values = _spell_row(values, schema_columns)
        if unknown := values.keys() - schema_columns:
            self._report_dropped(table, unknown)
        return select_keys(values, schema_columns)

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
        encoded_body = encode_json(body) if body is not None else None  # may contain NaN, which ConsDB accepts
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


def _spell_row(row: Row, known: Container[str]) -> Row:
    return {spell_column(name, known): value for name, value in row.items()}


def _parse_unknown_columns(response: Any) -> set[str]:
    """Return the columns that a response reports as unknown."""
    if isinstance(response, dict) and "extra columns" in str(response.get("message", "")):
        return {part.strip() for part in str(response.get("value", "")).split(",") if part.strip()}
    return set()
