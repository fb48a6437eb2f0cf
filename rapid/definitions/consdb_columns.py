"""The columns and ids of ConsDB's tables. Descriptions of metrics name these columns, and `rapid import` reads them in files."""

from pydantic import Field

from rapid.definitions.metrics import metric_catalogue
from rapid.documents import FrozenModel

ZERO_POINTS_PER_SECOND = frozenset({"zero_point_mag"})
"""Metrics that are zero points for one electron per second. ConsDB's zero points are for one electron per exposure."""

RENAMED_COLUMNS = {
    name: f"psf_{name}" for name in ("coma_1", "coma_2", "trefoil_1", "trefoil_2", "kurtosis", "e4_1", "e4_2")
}
"""The new names of columns by their old ones, from lsst/sdm_schemas (ff42ab7). A server may have either."""


class ConsDBColumns(FrozenModel):
    """Maps from ConsDB column to metric name, for each kind of row; see ``consdb`` in ``metrics.yaml``.

    Attributes
    ----------
    detector
        Columns of a detector's row of a visit.
    visit, visit_total
        Columns of a visit's row: minimum, median and maximum over the detectors, and their sum, respectively.
    exposure
        Columns of a detector's row of any exposure. The exposure's row has their median, mean and maximum.
    whole, whole_exposure
        Columns of a visit's row and of an exposure's row, respectively, whose values are measured on the whole focal
        plane and so are copied from the summary's metrics.
    """

    detector: dict[str, str] = Field(default_factory=dict)
    visit: dict[str, str] = Field(default_factory=dict)
    visit_total: dict[str, str] = Field(default_factory=dict)
    exposure: dict[str, str] = Field(default_factory=dict)
    whole: dict[str, str] = Field(default_factory=dict)
    whole_exposure: dict[str, str] = Field(default_factory=dict)


def load_columns() -> ConsDBColumns:
    """Return the columns given in `rapid.definitions.metrics`."""
    mappings = {name: definition.consdb.model_dump() for name, definition in metric_catalogue().items()}
    return ConsDBColumns.model_validate(
        {
            table: {mapping[table]: name for name, mapping in mappings.items() if mapping[table]}
            for table in ConsDBColumns.model_fields
        }
    )


def ccd_id(camera: str, exposure: int, detector: int) -> int:
    """Return the observatory's id of a detector's image: exposure id plus three digits; for LATISS (one CCD) only the id.

    Examples
    --------
    >>> ccd_id("LSSTCam", 2026112000012, 94), ccd_id("LATISS", 2026112000012, 0)
    (2026112000012094, 2026112000012)
    """
    return exposure if camera == "LATISS" else exposure * 1000 + detector
