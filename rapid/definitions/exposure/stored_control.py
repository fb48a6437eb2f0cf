"""Typed access to the field ``control`` of batches and summaries: what was decided when an exposure was enqueued."""

from rapid.definitions.exposure.stored_fields import (
    StoredField,
    StoredFields,
    as_float,
    as_integer,
    as_items,
    as_mapping,
    as_text,
)


class StoredControl(StoredFields):
    """The decisions under which an exposure was processed.

    Examples
    --------
    >>> decisions = StoredControl({"pattern": "all", "row_fraction": 0.5})
    >>> decisions.pattern, decisions.row_fraction, decisions.raw_revision, decisions.set_aside
    ('all', 0.5, 0, ())
    """

    version = StoredField(as_integer)
    """Version of the control state."""
    pattern = StoredField(as_text)
    """The expression that selected the CCDs to process first."""
    visit = StoredField(as_integer)
    """The head's count of exposures, which gives a pattern its phase."""
    shed_level = StoredField(as_integer)
    shed_to = StoredField(as_text)
    """The smaller pattern that was used to keep up."""
    row_fraction = StoredField(as_float)
    """The fraction of each CCD's rows that was measured, if not all were."""
    backlog = StoredField(as_text)
    """The ranges of the detectors that were deferred."""
    raw_revision = StoredField(lambda value: as_integer(value) or 0)
    """Number of times that its raws have been replaced."""
    set_aside = StoredField(as_items)
    """The detectors whose stored results do not count, because they were excluded afterwards."""
    requirements = StoredField(as_mapping)
    """A request's own limits."""
    requirement_entries = StoredField(as_items)
    """A request's own entries for the file of requirements."""
