"""A night's exposures as CSV, for spreadsheets and scripts."""

from collections.abc import Iterable, Sequence

from rapid.base.text.tables import format_csv
from rapid.definitions.exposure.times import tai_to_utc
from rapid.display.models import ExposureRow
from rapid.stores.nightlog.models import LogEntry
from rapid.stores.results.columns import COLUMNS

EXPOSURE_COLUMNS = (
    "exposure_id",
    "day_obs",
    "seq_num",
    "image_type",
    "physical_filter",
    "object_name",
    "program",
    "begin",
    "exposure_time_s",
    "airmass",
    "azimuth_deg",
    "elevation_deg",
    "state",
    "pipeline",
    "version",
    "n_finished",
    "n_failed",
    "n_expected",
    "n_excluded",
    "n_later",
    "n_excluded_amps",
)

LOG_COLUMNS = ("flag", "comments")
"""Columns with the observers' flags and comments."""

VERDICT_COLUMNS = ("verdict", "reason", "begin_utc", "file_name", "grade", "override")
"""``verdict`` and ``reason`` are computed. ``grade`` is the one that counts: an observer's, which ``override`` explains."""

FIRST_METRICS = ("psf_e_median", "psf_fwhm_arcsec_median", "sky_level_e_median", "transparency_median")
"""Columns that a night has before its first summary, so that a script which polls it finds them."""


def night_as_csv(rows: Sequence[ExposureRow], log: Iterable[LogEntry] = (), unmeasured: Iterable[str] = ()) -> str:
    """Return rows as CSV, oldest first; a column for every metric that any exposure has.

    Parameters
    ----------
    log
        The entries of the night log, which provide each exposure's comments.
    unmeasured
        Further metrics, which keep their columns although they may have no value in this night.
    """
    comments: dict[int, list[str]] = {}
    for entry in log:
        if entry.exposure_id is not None and entry.text:
            comments.setdefault(entry.exposure_id, []).append(f"{entry.author}: {' '.join(entry.text.split())}")
    measured = {key for row in rows for key in row.metrics}
    if rows and not measured:
        measured = set(FIRST_METRICS)
    metric_names = sorted(measured.union(unmeasured))
    cells = (
        row.metrics
        | row.model_dump(mode="json", include={*EXPOSURE_COLUMNS, *COLUMNS})
        | {
            "flag": row.current.flag,
            "comments": " | ".join(comments.get(row.exposure_id, [])),
            "verdict": row.headline.mark.value,
            "reason": row.headline.reason,
            "begin_utc": tai_to_utc(row.begin),
            "grade": row.current.headline.mark.value,
            "override": row.current.note,
        }
        for row in reversed(rows)
    )
    # Scripts may read the columns by position, so any further declared ones follow these.
    names = dict.fromkeys([*EXPOSURE_COLUMNS, *LOG_COLUMNS, *VERDICT_COLUMNS, *COLUMNS])
    return format_csv([*names, *metric_names], cells)
