"""Downgrade a results store to an earlier migration by dropping the later tables and columns."""

import sqlalchemy as sa

from rapid.stores.results.store import ResultsStore

ADDED_BY_MIGRATION = {
    "0002": ["control_change"],
    "0003": ["exclusion"],
    "0004": ["request"],
    "0005": ["exposure_exclusion", "exclusion_rule", "calib_name", "result_calib", "result_input", "calib_parent",
             "calib_input"],
    "0006": ["calib_event", "calib.state"],
    "0007": ["night_log", "cluster_order", "supervisor"],
    "0008": ["trend_pending", "trend_channel", "trend_series", "trend_values", "trend_alarm"],
    "0009": ["night_change", "summary_change", "night_put", "summary_put", "calib_put"],
    "0010": ["raw_contents"],
    "0011": ["summary_put.error", "summary_put.at"],
}  # fmt: skip
"""The tables and columns that each migration added."""


def downgrade_to(results: ResultsStore, revision: str) -> None:
    """Drop the tables and columns that were added after a migration. All other data stays."""
    with results.engine.begin() as connection:
        for _, names in sorted(
            ((since, names) for since, names in ADDED_BY_MIGRATION.items() if since > revision), reverse=True
        ):
            for name in names:
                table, _, column = name.partition(".")
                if column == "error":
                    connection.execute(sa.text("DROP INDEX ix_summary_put_error"))
                change = f"ALTER TABLE {table} DROP COLUMN {column}" if column else f"DROP TABLE {table}"
                connection.execute(sa.text(change))
        connection.execute(sa.text("UPDATE alembic_version SET version_num = :revision"), {"revision": revision})
