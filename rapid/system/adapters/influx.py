"""The adapter that sends metrics to InfluxDB."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

from pydantic import Field

from rapid.config import KeysOf, MappingSetting, read_table
from rapid.definitions.duties import Duty
from rapid.system.adapters import Adapter, PublishContext, Recorder, SettingsGroup

if TYPE_CHECKING:
    from rapid.publish.delivery import ResultsDestination
    from rapid.publish.metric_stores.influx import InfluxSink
    from rapid.system.role_settings import RoleSettings


class InfluxSettings(SettingsGroup):
    """The database."""

    publish_influx: Annotated[MappingSetting, KeysOf("rapid.publish.metric_stores.influx:InfluxConfig")] = Field(
        default_factory=dict,
        description='InfluxDB to which metrics are sent, as a mapping: {"url": "http://host:8086", "database": "rapid"}. '
        'For InfluxDB 2, give "org", "bucket" and "token". In the environment, write it as JSON.',
    )


class InfluxAdapter(Adapter):
    """Sends the metrics of all results to InfluxDB."""

    Config, duty = InfluxSettings, Duty.METRICS
    is_guarded = False
    config: InfluxSettings

    @property
    def is_configured(self) -> bool:
        """Whether a database is named."""
        return bool(self.config.publish_influx)

    def open_sink(self) -> "InfluxSink":
        """Return the client. Raise `ConfigurationError`, naming the field, for invalid settings."""
        from rapid.publish.metric_stores.influx import InfluxConfig, InfluxSink

        return InfluxSink(read_table(InfluxConfig, self.config.publish_influx, field="publish_influx"))

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the database."""
        from rapid.publish.metric_stores.destination import MetricDestination

        yield MetricDestination(self.open_sink())

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that sends to the recorder's server."""
        return InfluxAdapter(settings, publish_influx={"url": f"{recorder.url}/influx", "database": "rapid"})
