"""The configuration of the head's alerting."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

from rapid.alerts.rules import AlertRule
from rapid.alerts.site_file import load_alerts
from rapid.outside.kafka.models import KafkaConfig
from rapid.stores.retention.space import DiskForecast


@dataclass(frozen=True)
class AlertSettings:
    """A site's alert rules, and where and how often the values that they test are read.

    Attributes
    ----------
    folders
        Folders whose free disk space is monitored.
    forecast_space
        Returns how long the stores will last from a given time on.
    measure_interval_s
        Time between two measurements of the system [s].
    startup_grace_s
        Time after a head becomes the leader before it checks for missing exposures or missing telemetry [s].
    worker_start_timeout_s
        Time allowed for the first worker to start before "no workers" is reported [s].
    max_exposure_age_s
        Age up to which a header or a file counts as recent [s]; None if nothing is to count as archival data.
    missing_after_s
        Time after its announcement at which an exposure without raws is missing [s].
    """

    rules: Sequence[AlertRule] = field(default_factory=lambda: load_alerts(None).alerts)
    folders: Sequence[Path] = ()
    forecast_space: Callable[[datetime], Sequence[DiskForecast]] = lambda _now: ()
    telemetry: Mapping[str, Any] = field(default_factory=dict, repr=False)
    kafka: KafkaConfig | None = field(default=None, repr=False)
    measure_interval_s: float = 5.0
    startup_grace_s: float = 20.0
    worker_start_timeout_s: float = 0.0
    max_exposure_age_s: float | None = None
    missing_after_s: float = 120.0
