"""Carry what observers have said in a running system over to the temporary store of `rapid judge`.

Verdicts, reports and lists then read it as they do in that system.
"""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import sqlalchemy as sa

from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.observer_limits import ObserverLimit, ObserverLimitStore
from rapid.stores.results.schema import exposure_exclusion
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore

_TABLES = {table.name: table for table in (night_log, exposure_exclusion)}


@dataclass(frozen=True)
class ObserverDecisions:
    """The observers' limits by night, and their rows of the night log and of the exclusions by table."""

    limits: Mapping[int, Sequence[ObserverLimit]] = field(default_factory=dict)
    rows: Mapping[str, Sequence[dict[str, Any]]] = field(default_factory=dict)

    def split(self, exposure_ids: Container[int]) -> tuple["ObserverDecisions", "ObserverDecisions"]:
        """Return what concerns some exposures, and the rest."""
        theirs, others = (
            {
                name: [row for row in rows if (row["exposure"] in exposure_ids) is is_theirs]
                for name, rows in self.rows.items()
            }
            for is_theirs in (True, False)
        )
        their_rows = {name: rows for name, rows in theirs.items() if rows}
        return ObserverDecisions(rows=their_rows), ObserverDecisions(self.limits, others)

    def store(self, results: ResultsStore, camera: str) -> None:
        """Write everything into a store that does not have it yet."""
        ObserverLimitStore(results.engine).copy_limits(camera, self.limits)
        ExposureRemarks(results.engine).write(self.rows, camera)


class ExposureRemarks(SqlStore):
    """The rows in which observers have graded, flagged or excluded exposures."""

    def list_exposures(self, camera: str) -> set[int]:
        """Return the exposures that have such a row."""
        queries = (sa.select(table.c.exposure).where(table.c.camera == camera) for table in _TABLES.values())
        return {row.exposure for query in queries for row in self._fetch(query.distinct()) if row.exposure}

    def read(self, camera: str, new_ids: Mapping[int, int]) -> dict[str, list[dict[str, Any]]]:
        """Return the rows of some exposures, with the ids that these have in another store."""
        rows: dict[str, list[dict[str, Any]]] = {name: [] for name in _TABLES}
        for name, table in _TABLES.items() if new_ids else ():
            query = sa.select(table).where(
                table.c.camera == camera, table.c.exposure.between(min(new_ids), max(new_ids))
            )
            for row in self._fetch(query.order_by(table.c.id)):
                if (exposure := new_ids.get(row.exposure)) is not None:
                    night = {"day_obs": exposure_id_to_day_obs(exposure)} if table is night_log else {}
                    rows[name].append(row._asdict() | night | {"exposure": exposure})
        return rows

    def write(self, rows: Mapping[str, Sequence[dict[str, Any]]], camera: str) -> None:
        """Store the rows from `read`."""
        with self._begin("cannot write the observers' grades") as connection:
            for name, of_table in rows.items():
                if of_table:
                    connection.execute(_TABLES[name].insert(), [row | {"camera": camera} for row in of_table])
