"""Sort the exposures of a field by their depth, and no longer by their number of stars."""

import json

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import rename_column
from rapid.stores.results.migrations.depth import compute_depth_mmag
from rapid.stores.results.migrations.progress import Conversion, leaving_damaged_row

revision = "0016"
down_revision = "0015"

KEYS = ("camera", "run", "pipeline", "exposure")


def upgrade() -> None:
    """Apply the revision."""
    rename_column("exposure_features", "n_stars", "depth_mmag")

    table = sa.table("exposure_features", *map(sa.column, (*KEYS, "depth_mmag", "document")))
    conversion = Conversion(op.get_bind())
    for row in conversion.scan(table, KEYS, [sa.cast(table.c.document, sa.Text)], sa.true()):
        key = dict(zip(KEYS, row, strict=False))
        with leaving_damaged_row(table.name, key):
            depth_mmag = compute_depth_mmag(json.loads(row[-1]))
            conversion.connection.execute(table.update().filter_by(**key).values(depth_mmag=depth_mmag))
    conversion.finish()
