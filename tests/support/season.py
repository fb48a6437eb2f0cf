"""Fill a results store with many nights in seconds, by copying one night within the database."""

from datetime import date, timedelta

import sqlalchemy as sa

from rapid.stores.results import schema
from rapid.stores.results.features import FeatureStore, exposure_features
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.sql import record_to_row
from rapid.stores.results.store import ResultsStore
from rapid.stores.results.trend_schema import trend_series, trend_values
from tests.support.features import make_features
from tests.support.records import make_result, make_summary

NIGHT = 20261120
"""The newest night."""

N_SERIES, N_BIASES = 20, 20
FEATURES = make_features(0, setup={"field_arcsec": 900.0})
FIELD = {"day_obs": NIGHT, "configuration": "R|", "ra_deg": 60.0, "document": FEATURES.model_dump(mode="json")}

QUERIES = {
    "exposures before one": lambda store: store.summaries(
        "LSSTCam", day_obs=NIGHT, before=NIGHT * 100_000 + 2, limit=6
    ),
    "newest exposures": lambda store: store.summaries("LSSTCam", limit=20),
    "same field earlier": lambda store: FeatureStore(store.engine).deepest_of_field(make_summary(1), FEATURES.setup),
    "features of tonight": lambda store: FeatureStore(store.engine).tonight(make_summary(60)),
    "results of an exposure": lambda store: store.results(NIGHT * 100_000 + 1, camera="LSSTCam"),
    "whole night": lambda store: list(iter_summaries(store, "LSSTCam", day_obs=NIGHT)),
    "a detector's night": lambda store: store.night_results("LSSTCam", NIGHT, detector=94),
}
"""The queries that verdicts and pages run most often."""


def fill_season(store: ResultsStore, *, n_nights: int, n_exposures: int = 1000, n_numbers: int = 20) -> None:
    """Store summaries, results of one detector, pointings and trends of LSSTCam, up to `NIGHT`."""
    metrics = {f"number_{n}_median": 0.123456789 * n for n in range(n_numbers)}
    numbers, first = range(1, n_exposures + 1), NIGHT * 100_000
    batch = {"camera": "LSSTCam", "run": "prompt", "pipeline": "quicklook"}
    night = {
        schema.exposure_summary: [
            record_to_row(schema.exposure_summary, make_summary(n, metrics=metrics), newest=True) for n in numbers
        ],
        schema.detector_result: [
            record_to_row(schema.detector_result, make_result(n), calib_trials={}) for n in numbers
        ],
        exposure_features: [
            batch | FIELD | {"exposure": first + n, "dec_deg": -90 * n / n_exposures, "depth_mmag": n} for n in numbers
        ],
        trend_values: [
            {"series": 1 + series, "exposure": first + n, "day_obs": NIGHT, "packed": bytes(1000)}
            for n in range(N_BIASES)
            for series in range(N_SERIES)
        ],
    }
    series = [batch | {"image_type": "bias", "condition": "", "metric": f"number_{n}"} for n in range(N_SERIES)]
    with store.engine.begin() as connection:
        connection.execute(trend_series.insert(), series)
        for table, rows in night.items():
            connection.execute(table.insert(), rows)
            connection.exec_driver_sql(f"CREATE TEMPORARY TABLE one_night AS SELECT * FROM {table.name}")  # noqa: S608 - ours
            for days_back in range(1, n_nights):
                _copy_night(connection, table, int(f"{date(2026, 11, 20) - timedelta(days_back):%Y%m%d}"))
            connection.exec_driver_sql("DROP TABLE one_night")
    if store.engine.dialect.name == "postgresql":
        with store.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.exec_driver_sql("VACUUM ANALYZE")  # as the server does by itself after a while


def _copy_night(connection: sa.Connection, table: sa.Table, day_obs: int) -> None:
    kind = "json" if connection.dialect.name == "postgresql" else "text"
    changed = {
        "day_obs": str(day_obs),
        "exposure": f"exposure - {(NIGHT - day_obs) * 100_000}",
        "document": f"CAST(replace(CAST(document AS text), '{NIGHT}', '{day_obs}') AS {kind})",
    }
    names = [column.name for column in table.columns if column.name != "id"]
    values = ", ".join(changed.get(name, name) for name in names)
    connection.exec_driver_sql(f"INSERT INTO {table.name} ({', '.join(names)}) SELECT {values} FROM one_night")  # noqa: S608 - ours
