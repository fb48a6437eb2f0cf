"""The parts of the publish role that a replay replaces, because no setting can direct them to a recorder."""

from typing import TYPE_CHECKING, Any

from rapid.publish.delivery import Delivery, ResultsDestination
from rapid.publish.outbox import Outbox
from rapid.publish.plugin_destination import PluginDestination
from rapid.publish.role import Publisher
from rapid.stores.results.store import ResultsStore

if TYPE_CHECKING:
    from rapid.publish.active_optics import ActiveOpticsDestination


class PublishParts:
    """Makes the parts for `rapid.system.publish`, which decides which of them the role has."""

    def make_publisher(self, *arguments: Any, **options: Any) -> Publisher:
        """Return the role's main loop."""
        return Publisher(*arguments, **options)

    def make_bucket_outbox(self, *arguments: Any, **options: Any) -> Outbox:
        """Return the outbox of RubinTV's bucket."""
        return Outbox(*arguments, **options)

    def make_delivery(self, destination: ResultsDestination, results: ResultsStore, **options: Any) -> Delivery:
        """Return what keeps a destination up to date."""
        return Delivery(destination, results, **options)

    def make_plugin(self, name: str) -> ResultsDestination:
        """Return the destination of a plugin."""
        return PluginDestination(name)

    def make_active_optics(self, *arguments: Any, **options: Any) -> "ActiveOpticsDestination":
        """Return the destination of wavefronts. Raise `ConfigurationError` if the Butler is not installed."""
        from rapid.outside.butler.lazy_import import daf_butler
        from rapid.publish.active_optics import ActiveOpticsDestination

        daf_butler()
        return ActiveOpticsDestination(*arguments, **options)


REAL_PARTS = PublishParts()
