"""The duties towards an observatory, which a system in shadow mode leaves to another one."""

from enum import StrEnum

READ_ONLY_BUTLER_VARIABLE = "RAPID_READ_ONLY_BUTLER"
"""Environment variable that tells payloads to write nothing to a Butler repository. It is derived from the settings."""

SHADOW_EXTENSION = "shadow"
"""File extension of the products that hold what a pipeline would otherwise have written to that repository."""


class Duty(StrEnum):
    """A way in which the system acts on others. An adapter can name a duty of its own."""

    METRICS = "metrics"
    """Sending metrics to time-series databases and to the destinations of plugins."""

    ALERTS = "alerts"
    """Notifying receivers of alerts."""

    REQUESTS = "requests"
    """Answering the requests that the observatory's scripts push to Redis lists, or send as jobs."""

    ACTIVE_OPTICS = "active_optics"
    """Writing to the chain that MTAOS polls: wavefront tables, and the outputs of the observatory's pipelines."""
