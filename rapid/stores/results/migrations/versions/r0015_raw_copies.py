"""Record the edited copies of raws."""

from rapid.stores.results.migrations.additions import add_tables

revision = "0015"
down_revision = "0014"


def upgrade() -> None:
    """Apply the revision."""
    add_tables(["raw_copy"])
