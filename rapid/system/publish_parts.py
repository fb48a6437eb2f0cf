"""The parts of the publish role that a replay replaces, because no setting can direct them to a recorder."""

from typing import Any

from rapid.publish.delivery import Delivery, ResultsDestination
from rapid.publish.plugin_destination import PluginDestination
from rapid.publish.role import Publisher
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters import Adapter
from rapid.system.adapters.selection import make_adapters
from rapid.system.role_settings import RoleSettings


class PublishParts:
    """Makes the parts for `rapid.system.publish`, which decides which of them the role has."""

    def make_publisher(self, *arguments: Any, **options: Any) -> Publisher:
        """Return the role's main loop."""
        return Publisher(*arguments, **options)

    def make_adapters(self, settings: RoleSettings) -> dict[str, Adapter]:
        """Return the adapters by name."""
        return make_adapters(settings)

    def make_delivery(self, destination: ResultsDestination, results: ResultsStore, **options: Any) -> Delivery:
        """Return what keeps a destination up to date."""
        return Delivery(destination, results, **options)

    def make_plugin(self, name: str) -> ResultsDestination:
        """Return the destination of a plugin."""
        return PluginDestination(name)


REAL_PARTS = PublishParts()
