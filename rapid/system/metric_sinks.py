"""Open the time-series databases (*sinks*) to which the publish role sends metrics: InfluxDB and Sasquatch."""

from rapid.config import read_table
from rapid.publish.metric_stores.influx import InfluxConfig, InfluxSink
from rapid.publish.metric_stores.models import Sink
from rapid.publish.metric_stores.sasquatch import SasquatchConfig, SasquatchSink
from rapid.system.settings import RoleSettings


def open_sinks(settings: RoleSettings) -> dict[str, Sink]:
    """Return the sinks that are configured, by name.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a sink with invalid settings.
    """
    sinks: list[Sink] = []
    if values := settings.publish_influx:
        sinks.append(InfluxSink(read_table(InfluxConfig, values, field="publish_influx")))
    if values := settings.publish_sasquatch:
        sasquatch_config = read_table(SasquatchConfig, values, field="publish_sasquatch")
        sinks.append(SasquatchSink(sasquatch_config, settings.sinks_folder))
    return {sink.name: sink for sink in sinks}
