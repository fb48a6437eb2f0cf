"""Read the tables of some nights from the ConsDB service."""

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TypeVar

from rapid.base.runtime.backoff import backoff_delays
from rapid.definitions.consdb_columns import ccd_id
from rapid.definitions.exposure.ids import make_exposure_id
from rapid.errors import StoreError
from rapid.rubin.consdb.queries import ConsDBQueries, finite_or_null
from rapid.system.importing.files import Rows, Table

T = TypeVar("T")

EXPOSURE_TABLE, CCD_TABLE = "exposure", "ccdvisit1_quicklook"
"""The view ``visit1`` has the same columns as the first, but only the exposures that could see the sky."""
OPTIONAL_TABLES = ("visit1_quicklook", "exposure_quicklook", CCD_TABLE)
"""Not every instrument has all of these. The second has the motion of the mount."""
VISITS_PER_CCD_QUERY = 100
"""Number of visits whose CCDs are read at once, to stay far below the server's limits on rows and time."""
MAX_ATTEMPTS, FIRST_DELAY_S, MAX_DELAY_S = 3, 0.5, 5.0

_FLOAT_TYPES = ("DOUBLE", "FLOAT", "REAL")


def _with_retries(request: Callable[[], T]) -> T:
    """Repeat a request if the server does not answer, is busy, or has an internal error."""
    for _, delay_s in zip(range(MAX_ATTEMPTS - 1), backoff_delays(FIRST_DELAY_S, MAX_DELAY_S), strict=False):
        try:
            return request()
        except StoreError as error:
            if 0 < error.facts["status"] < 500 and error.facts["status"] != 429:
                raise
        threading.Event().wait(delay_s)
    return request()


class ConsDBTables:
    """The tables of one camera in ConsDB. It raises `StoreError` if the server gives no usable answer."""

    def __init__(self, queries: ConsDBQueries, camera: str, *, with_ccds: bool) -> None:
        self._queries, self.camera = queries, camera
        self._schemas = {EXPOSURE_TABLE: _with_retries(partial(queries.read_schema, EXPOSURE_TABLE))}
        for table in (table for table in OPTIONAL_TABLES if with_ccds or table != CCD_TABLE):
            try:
                self._schemas[table] = _with_retries(partial(queries.read_schema, table))
            except StoreError as error:
                if error.facts["status"] != 404:
                    raise

    def list_nights(self, first: int, last: int) -> list[int]:
        """Return the nights with exposures in a range, oldest first."""
        rows = self._select(EXPOSURE_TABLE, ["DISTINCT day_obs"], f"day_obs BETWEEN {first:d} AND {last:d}")
        return sorted(int(str(row[0])) for row in rows)

    def open_night(self, day_obs: int) -> Iterator[Table]:
        """Yield the tables of a night."""
        rows = self._select(EXPOSURE_TABLE, ["seq_num"], f"day_obs = {day_obs:d}")
        seq_nums = sorted(int(str(row[0])) for row in rows)
        for table, schema in self._schemas.items():
            step = VISITS_PER_CCD_QUERY if table == CCD_TABLE else max(len(seq_nums), 1)
            blocks = (seq_nums[start : start + step] for start in range(0, len(seq_nums), step))
            conditions = [self._make_condition(schema, day_obs, block[0], block[-1]) for block in blocks]
            yield Table(f"ConsDB's {table}", list(schema), partial(self._read, table, day_obs, conditions))

    def _make_condition(self, schema: Mapping[str, str], day_obs: int, first: int, last: int) -> str:
        if {"day_obs", "seq_num"} <= schema.keys():
            return f"day_obs = {day_obs:d} AND seq_num BETWEEN {first:d} AND {last:d}"
        low, high = make_exposure_id(day_obs, first), make_exposure_id(day_obs, last + 1)
        if "ccdvisit_id" in schema:
            return f"ccdvisit_id BETWEEN {ccd_id(self.camera, low, 0):d} AND {ccd_id(self.camera, high, 0) - 1:d}"
        return f"{'visit_id' if 'visit_id' in schema else 'exposure_id'} BETWEEN {low:d} AND {high - 1:d}"

    def _read(self, table: str, day_obs: int, conditions: Sequence[str], columns: Sequence[str]) -> Rows:
        types = self._schemas[table]
        selection = [finite_or_null(name) if types[name].startswith(_FLOAT_TYPES) else f'"{name}"' for name in columns]
        for condition in conditions:
            for cells in self._select(table, selection, condition):
                yield f"night {day_obs}", dict(zip(columns, cells, strict=True))

    def _select(self, table: str, selection: Sequence[str], condition: str) -> list[list[object]]:
        return _with_retries(partial(self._queries.select, table, selection, where=condition))
