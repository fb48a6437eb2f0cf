"""The revisions that Alembic applies, one in each module."""
