"""The schema of the first release. Nothing leads to it, because a new store is created at the newest revision."""

revision = "0009"
down_revision = None


def upgrade() -> None:
    """Do nothing."""
