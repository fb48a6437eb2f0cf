"""Alembic's environment: apply revisions within the transaction that `rapid.stores.results.migrations.upgrade` has begun."""

from alembic import context

if hasattr(context, "config"):  # Alembic runs this file; other programs may import it.
    context.configure(connection=context.config.attributes["connection"])
    context.run_migrations()
