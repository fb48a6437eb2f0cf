"""The adapter for Sasquatch."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated

from pydantic import Field

from rapid.config import KeysOf, MappingSetting, read_table
from rapid.definitions.duties import Duty
from rapid.system.adapters import Adapter, PublishContext, Recorder, SettingsGroup

if TYPE_CHECKING:
    from rapid.publish.delivery import ResultsDestination
    from rapid.rubin.sasquatch.sink import SasquatchSink
    from rapid.system.role_settings import RoleSettings


class SasquatchSettings(SettingsGroup):
    """The REST proxy."""

    publish_sasquatch: Annotated[MappingSetting, KeysOf("rapid.rubin.sasquatch.sink:SasquatchConfig")] = Field(
        default_factory=dict,
        description='Sasquatch REST proxy to which metrics are sent, as a mapping: {"url": "https://host/proxy", '
        '"namespace": "lsst.rapid"}, optionally with "token". In the environment, write it as JSON.',
    )


class SasquatchAdapter(Adapter):
    """Sends the metrics of all results to Sasquatch."""

    Config, duty = SasquatchSettings, Duty.METRICS
    is_guarded = False
    config: SasquatchSettings

    @property
    def is_configured(self) -> bool:
        """Whether a proxy is named."""
        return bool(self.config.publish_sasquatch)

    def open_sink(self) -> "SasquatchSink":
        """Return the client. Raise `ConfigurationError`, naming the field, for invalid settings."""
        from rapid.rubin.sasquatch.sink import SasquatchConfig, SasquatchSink

        config = read_table(SasquatchConfig, self.config.publish_sasquatch, field="publish_sasquatch")
        return SasquatchSink(config, self.settings.data / "sinks")

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the proxy."""
        from rapid.publish.metric_stores.destination import MetricDestination

        yield MetricDestination(self.open_sink())

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that sends to the recorder's server."""
        return SasquatchAdapter(settings, publish_sasquatch={"url": f"{recorder.url}/sasquatch"})
