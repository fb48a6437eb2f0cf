"""Add the table of the raws' fingerprints."""

from rapid.stores.results.migrations.additions import add_tables

revision = "0010"
down_revision = "0009"


def upgrade() -> None:
    """Apply the revision."""
    add_tables(["raw_contents"])
