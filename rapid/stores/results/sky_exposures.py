"""The table in which the previous software release looks up earlier exposures of the same field.

This release uses `rapid.stores.results.features` instead. The table is still filled, because a gather of the previous
release reads it during a rolling upgrade.
"""

import sqlalchemy as sa
from sqlalchemy import BigInteger, Column, Float, Index, Integer, String, Table

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import upsert

KEY_COLUMNS = ("camera", "run", "pipeline", "exposure")

sky_exposure = Table(
    "sky_exposure",
    metadata,
    *(Column(name, String(64), primary_key=True) for name in KEY_COLUMNS[:3]),
    Column("exposure", BigInteger, primary_key=True, autoincrement=False),
    Column("physical_filter", String(64), nullable=False),
    Column("ra_deg", Float, nullable=False),
    Column("dec_deg", Float, nullable=False),
    Column("n_stars", Integer, nullable=False),
    Index("ix_sky_exposure_place", "camera", "physical_filter", "dec_deg"),
    sqlite_with_rowid=False,
)


def record_sky_exposure(connection: sa.Connection, summary: ExposureSummary) -> None:
    """Record a science exposure with stars and coordinates, unless its verdict names a problem."""
    header, n_stars = summary.metadata, summary.metrics.get("n_stars_total")
    if summary.image_type != "science" or header.ra_deg is None or header.dec_deg is None or not n_stars:
        return
    if summary.verdict is None or not summary.verdict.reason:
        row = {name: getattr(summary, name) for name in KEY_COLUMNS} | {
            "physical_filter": (header.physical_filter or "")[:64]
        }
        upsert(
            connection,
            sky_exposure,
            [row | {"ra_deg": header.ra_deg, "dec_deg": header.dec_deg, "n_stars": n_stars}],
            KEY_COLUMNS,
        )
