"""The fields of an exposure that are plain columns: in the API, the night's table, its CSV file, and `rapid judge`."""

from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import Field

from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.documents import NoExtraFieldsModel
from rapid.stores.results.models import ExposureSummary


@dataclass(frozen=True)
class Column:
    """How a field is shown in tables.

    Attributes
    ----------
    decimals
        None for a text.
    name_in_judge
        Its name in `rapid judge`, if that differs; empty to leave it out there.
    """

    title: str
    unit: str = ""
    decimals: int | None = None
    name_in_judge: str | None = None


class ExposureColumns(NoExtraFieldsModel):
    """Each field has the value of the attribute of that name: of the exposure's metadata, or else of its summary."""

    physical_filter: Annotated[str | None, Column(title="Filter", name_in_judge="filter")] = None
    object_name: Annotated[str | None, Column(title="Object", name_in_judge="target")] = None
    program: Annotated[str | None, Column(title="Program")] = None
    file_name: Annotated[str | None, Column(title="File", name_in_judge="")] = Field(
        default=None, description="File name of the raw; * replaces the detector if each has a file."
    )
    exposure_time_s: Annotated[float | None, Column(title="Exposure time", unit="s", decimals=1)] = None
    airmass: Annotated[float | None, Column(title="Airmass", decimals=2)] = None
    azimuth_deg: Annotated[float | None, Column(title="Azimuth", unit="°", decimals=1)] = None
    elevation_deg: Annotated[float | None, Column(title="Elevation", unit="°", decimals=1)] = None


COLUMNS = {
    name: next(marker for marker in field.metadata if isinstance(marker, Column))
    for name, field in ExposureColumns.model_fields.items()
}

NAMES_IN_JUDGE = {name: column.name_in_judge or name for name, column in COLUMNS.items() if column.name_in_judge != ""}
"""The columns of `rapid judge`, by the names of their fields."""


def read_columns(metadata: StoredMetadata, summary: ExposureSummary | None) -> dict[str, Any]:
    """Return the values of an exposure's columns. Those of the summary are left out while there is none."""
    sources = {name: metadata if hasattr(metadata, name) else summary for name in COLUMNS}
    return {name: getattr(source, name) for name, source in sources.items() if source is not None}
