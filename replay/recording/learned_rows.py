"""Copy what a site has learned from earlier nights, and what its observers have entered, as rows of the results store."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

import sqlalchemy as sa

from payloads.verdict.features.depth import measure_depth_mmag
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.models import Features
from rapid.definitions.exposure.times import as_utc
from rapid.errors import ConfigurationError
from rapid.gather.plot_messages import PLOTS_DURATION_KEY
from rapid.stores.results import schema
from rapid.stores.results.feature_schema import exposure_features, night_baselines
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.log_schema import night_log
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import database_errors
from rapid.stores.results.store import ResultsStore

Rows = dict[str, list[dict[str, Any]]]

OBSERVER_TABLES = (night_log, schema.forgetting, schema.observer_limit, schema.exposure_exclusion)
TABLES = (
    *OBSERVER_TABLES,
    schema.exclusion_rule,
    night_baselines,
    exposure_features,
    schema.exposure_summary,
    schema.detector_result,
)
"""The only tables into which a recording may write."""


def read_rows(results: ResultsStore, camera: str, summaries: Sequence[ExposureSummary]) -> Rows:
    """Return the rows that the verdicts and the builds of some summaries read, without those that they write."""
    store = FeatureStore(results.engine)
    tonight = {summary.exposure for summary in summaries}
    first_night = min((summary.day_obs for summary in summaries), default=0)
    references, compared = _find_compared_exposures(store, summaries)

    # A night with observers' input may have to be learned again, from all its features.
    graded_nights = [night for night in store.observer_input(camera).ignored_by_night if night < first_night]
    features = exposure_features.c
    exclusions = schema.exposure_exclusion.c
    conditions = {
        night_log: night_log.c.flag.is_not(None) | night_log.c.verdict.is_not(None),
        schema.exposure_exclusion: exclusions.rule.is_(None) | exclusions.exposure.not_in(tonight),
        night_baselines: night_baselines.c.day_obs < first_night,
        exposure_features: features.exposure.in_(compared - tonight) | features.day_obs.in_(graded_nights),
        schema.exposure_summary: schema.exposure_summary.c.exposure.in_(references - tonight),
        schema.detector_result: schema.detector_result.c.exposure.in_(references - tonight),
    }

    rows: Rows = {}
    with database_errors(), results.engine.connect() as connection:
        for table in TABLES:
            query = sa.select(table).where(table.c.camera == camera, conditions.get(table, sa.true()))
            rows[table.name] = [dict(row) for row in connection.execute(query).mappings()]
    for entry in rows[night_log.name]:
        entry["text"] = ""  # No result depends on what observers write, and it may be private.
    for summary_row in rows[schema.exposure_summary.name]:
        summary_row["document"]["timings"].setdefault(PLOTS_DURATION_KEY, 0.0)  # A replay must not draw its plots.
    return rows


def _find_compared_exposures(store: FeatureStore, summaries: Sequence[ExposureSummary]) -> tuple[set[int], set[int]]:
    """Return the exposures whose stars are photometric references, and all whose features the verdicts read."""
    references: set[int] = set()
    compared: set[int] = set()
    for summary in summaries:
        features = store.get(summary)
        if features is None:
            continue
        for with_hindsight in (False, True):
            history = store.history(summary, features, with_hindsight=with_hindsight)
            compared.update(other.exposure_id for other in (*history.tonight, *history.same_field, *history.accepted))
        if features.photometry is None or features.photometry.system != CATALOGUE_SYSTEM:
            references.update(other.exposure_id for other in store.deepest_of_field(summary, features.setup))
    return references, compared | references


def has_input_after(rows: Rows, moment: datetime) -> bool:
    """Return whether an observer has entered or taken back one of the rows of `read_rows` after a time."""
    values = (value for table in OBSERVER_TABLES for row in rows[table.name] for value in row.values())
    return any(isinstance(value, datetime) and as_utc(value) > moment for value in values)


def write_rows(results: ResultsStore, rows: Rows) -> None:
    """Put recorded rows into a new results store.

    Raises
    ------
    ConfigurationError
        Raised for a row that does not fit its table.
    """
    with results.engine.begin() as connection:
        for table in TABLES:
            try:
                for row in rows.get(table.name, ()):
                    connection.execute(table.insert(), _parse_row(table, row))
            except (ValueError, sa.exc.StatementError) as error:
                raise ConfigurationError("inputs.json", f"a row of {table.name} is not valid") from error


def _parse_row(table: sa.Table, row: Mapping[str, Any]) -> dict[str, Any]:
    values = {name: value for name, value in row.items() if name in table.c and value is not None}
    if table is exposure_features:  # A recording of an earlier release does not have it.
        values["depth_mmag"] = measure_depth_mmag(Features.model_validate(row.get("document")))
    for name, value in values.items():
        if isinstance(table.c[name].type, sa.DateTime):
            values[name] = datetime.fromisoformat(str(value))
    return values
