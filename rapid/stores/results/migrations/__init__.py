"""The migrations of the results store. They alone know the forms in which earlier releases stored their data.

Alembic's revisions are in ``versions``, and `rapid.stores.results.migrations.upgrade` applies them. The other modules
convert the plain JSON of one kind of document each. None of them imports today's tables or models, so that a revision does
the same in every release. Alembic is imported only if a store is not up to date.
"""

from rapid.stores.results import (
    alert_schema,
    changes_schema,
    due_jobs,
    due_schema,
    feature_schema,
    file_schema,
    journal_schema,
    log_schema,
    schema,
    trend_schema,
    written_exposures,
)

NEWEST_REVISION = "0019"
"""The revision of the schema that this software reads and writes."""

OLDEST_REVISION = "0009"
"""The revision of the first release."""

RELEASE_REVISIONS = {"0.10.0": "0016"}
"""The releases to which a database can go back, with their revisions."""

SCHEMAS = (
    schema,
    file_schema,
    alert_schema,
    changes_schema,
    due_jobs,
    due_schema,
    feature_schema,
    journal_schema,
    log_schema,
    trend_schema,
    written_exposures,
)
"""The modules that define tables. Only those that are imported here are sure to be created."""

METADATA = schema.metadata
