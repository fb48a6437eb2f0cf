"""Typed access to the field ``timings`` of a summary."""

from rapid.definitions.exposure.stored_fields import StoredField, StoredFields, as_float

PENDING_S = 0.0
"""The duration that is stored for mosaics which are still to be drawn."""


class StoredTimings(StoredFields):
    """The times that the stages of a summary took [s]; None for a stage that has not run."""

    total_s = StoredField(as_float)
    mosaic_s = StoredField(as_float)
    plots_s = StoredField(as_float)
    plots_after_s = StoredField(as_float)
    """Time from the summary until its plots were begun."""
    plot_files_s = StoredField(as_float)

    @property
    def is_mosaic_pending(self) -> bool:
        """Whether the mosaics are still to be drawn."""
        return self.mosaic_s == PENDING_S
