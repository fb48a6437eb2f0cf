"""The runs of the analyses that a schedule starts. They are requests, whose client keys name their nights."""

from typing import Final

import sqlalchemy as sa
from pydantic import Field

from rapid.documents import FrozenModel
from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore

KEY_PREFIX = "schedule"
SOURCE: Final = "rule"
FINAL, INTERIM = "final", "interim"


class AnalysisRun(FrozenModel):
    """One run of a scheduled analysis, with its report or its error once it has ended."""

    name: str
    request_id: str
    created_ms: int
    is_open: bool
    is_final: bool = Field(description="Whether its night had ended.")
    inputs: str = Field(description="Checksum of the exposures and the settings with which it ran.")
    text: str = ""
    plots: dict[str, str] = Field(default_factory=dict, description="Keys of PNG files in the products store.")
    tables: dict[str, str] = Field(default_factory=dict, description="Keys of CSV files in the products store.")
    error: str = ""

    @property
    def has_report(self) -> bool:
        """Whether it has ended with something to show."""
        return bool(self.text or self.plots or self.tables)


def make_client_key(day_obs: int, name: str, inputs: str, *, is_final: bool) -> str:
    """Return the key of a request, which keeps a new leader from submitting it again."""
    return f"{KEY_PREFIX}:{day_obs}:{FINAL if is_final else INTERIM}:{inputs}:{name[:64]}"


def is_scheduled(source: str, client_key: str | None) -> bool:
    """Return whether a schedule has submitted a request."""
    return source == SOURCE and client_key is not None and client_key.startswith(f"{KEY_PREFIX}:")


class ScheduledAnalysisStore(SqlStore):
    """Reads the runs from the archive of requests."""

    def list_runs(self, camera: str, day_obs: int) -> list[AnalysisRun]:
        """Return the runs of a night, oldest first."""
        columns = schema.request.c
        is_of_night = columns.client_key.startswith(f"{KEY_PREFIX}:{day_obs}:")
        is_of_schedule = columns.document["source"].as_string() == SOURCE  # A client can choose any key.
        statement = sa.select(schema.request).where(columns.camera == camera, is_of_night, is_of_schedule)

        runs = []
        for row in self._fetch(statement.order_by(columns.created_ms, columns.id)):
            document, (stage, _, rest) = row.document, row.client_key.split(":", 2)[2].partition(":")
            if name := (document.get("spec") or {}).get("analysis"):
                report = (document.get("answer") or {}).get("analysis") or {}
                run = AnalysisRun(
                    name=name,
                    request_id=row.request_id,
                    created_ms=row.created_ms,
                    is_open=row.is_open,
                    is_final=stage == FINAL,
                    inputs=rest.partition(":")[0],
                    error=(document.get("error") or {}).get("message", ""),
                    **{part: report[part] for part in ("text", "plots", "tables") if part in report},
                )
                runs.append(run)
        return runs

    def list_superseded(self, camera: str, day_obs: int) -> list[AnalysisRun]:
        """Return the interim runs of a night after which the same analysis has given a report."""
        runs = [run for run in self.list_runs(camera, day_obs) if not run.is_open]
        last_report = {run.name: number for number, run in enumerate(runs) if run.has_report}
        return [run for number, run in enumerate(runs) if not run.is_final and number < last_report.get(run.name, 0)]

    def forget(self, camera: str, run: AnalysisRun) -> None:
        """Remove a run from the archive."""
        columns = schema.request.c
        with self._begin() as connection:
            connection.execute(
                schema.request.delete().where(columns.camera == camera, columns.request_id == run.request_id)
            )
