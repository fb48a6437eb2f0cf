"""What each recipient has been told about a night, so that a report is sent once, and corrected if the night changes."""

from collections.abc import Mapping
from datetime import datetime

import sqlalchemy as sa
from pydantic import Field

from rapid.documents import FrozenModel
from rapid.stores.results.alert_schema import sent_report
from rapid.stores.results.sql import SqlStore, record_to_document


class NightTotals(FrozenModel):
    """The statements of a report on which its readers rely."""

    judgement: str = Field(description="The words with which the report begins, such as `A good night`.")
    verdicts: Mapping[str, int] = Field(description="Exposures of the sky by grade.")

    @property
    def n_exposures(self) -> int:
        """The number of exposures of the sky."""
        return sum(self.verdicts.values())


class SentReport(FrozenModel):
    """The last report of a night that a recipient has received."""

    sent_at: datetime
    totals: NightTotals | None = Field(default=None, description="None if they are not known; it is then final.")
    n_corrections: int = 0


class SentReportStore(SqlStore):
    """The reports of all cameras. A destination is a text that identifies the camera and the recipient."""

    def put(self, day_obs: int, destination: str, report: SentReport) -> None:
        """Record that a destination has received a night's report."""
        row = {"day_obs": day_obs, "destination": destination, "document": record_to_document(report)}
        self._upsert(sent_report, [row], ("day_obs", "destination"))

    def of_night(self, day_obs: int) -> dict[str, SentReport]:
        """Return the last report of a night that each destination has received."""
        rows = self._fetch(sa.select(sent_report).filter_by(day_obs=day_obs))
        return {row.destination: SentReport.model_validate(row.document) for row in rows}
