"""The adapter for ConsDB."""

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from pydantic import Field, SecretStr

from rapid.config import reveal_secret
from rapid.errors import ConfigurationError
from rapid.rubin.shared_settings import ChannelSettings
from rapid.system.adapters import Adapter, CommandOption, NightSender, PublishContext, Recorder

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.publish.delivery import ResultsDestination
    from rapid.stores.results.store import ResultsStore
    from rapid.system.importing.files import TableService
    from rapid.system.role_settings import RoleSettings


class ConsDBSettings(ChannelSettings):
    """The server."""

    publish_consdb: str = Field(
        default="", description="URL of ConsDB's REST server, such as http://host/consdb; none if empty."
    )
    publish_consdb_token: SecretStr | None = Field(default=None, description="Bearer token for ConsDB.")


class ConsDBAdapter(Adapter):
    """Writes the rows of the quick-look tables, and reads past nights."""

    Config, duty = ConsDBSettings, "consdb"
    is_guarded = False
    options = (
        CommandOption("up", "--consdb", "URL", "publish_consdb", "Send rows to this ConsDB server"),
        CommandOption("publish", "--consdb", "URL", "publish_consdb", "ConsDB's REST server, also for --night"),
    )
    config: ConsDBSettings

    @property
    def is_configured(self) -> bool:
        """Whether a server is named."""
        return bool(self.config.publish_consdb)

    @property
    def token(self) -> str:
        """The bearer token; empty if there is none."""
        return reveal_secret(self.config.publish_consdb_token)

    def find_instrument(self, camera: str, *, field: str) -> str:
        """Return a camera's name in ConsDB. Raise `ConfigurationError` for a field if it has none."""
        from rapid.rubin.rubintv.channels import load_catalogue

        if not (instrument := load_catalogue(camera, self.config.publish_channels).consdb):
            reason = f"ConsDB has no instrument for {camera}; name one in the file RAPID_PUBLISH_CHANNELS"
            raise ConfigurationError(field, reason)
        return instrument

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the server."""
        yield self._open_client(context.camera)

    def resends_nights(self, given: Collection[str]) -> bool:
        """Return whether ``--consdb`` is given. Past rows are not overwritten unasked."""
        return "publish_consdb" in given

    def make_night_senders(self, camera: "Camera", results: "ResultsStore") -> Iterator[NightSender]:
        """Yield the sender of a night's rows."""
        from rapid.publish.delivery import offer_night
        from rapid.publish.outbox import Outbox

        client = self._open_client(camera)
        outbox = Outbox(client, **client.outbox)

        async def offer(day_obs: int) -> set[int]:
            summaries = await offer_night(outbox, client, results, camera=camera.name, day_obs=day_obs)
            return {summary.exposure for summary in summaries}

        yield NightSender(outbox, offer)

    def open_tables(self, url: str, camera: "Camera", *, with_ccds: bool) -> "TableService":
        """Return the tables of a camera."""
        from rapid.rubin.consdb.queries import ConsDBQueries
        from rapid.rubin.consdb.tables import ConsDBTables

        queries = ConsDBQueries(url, self.find_instrument(camera.name, field="camera"), token=self.token)
        return ConsDBTables(queries, camera.name, with_ccds=with_ccds)

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that sends to the recorder's server, also for a camera that ConsDB does not know."""
        from rapid.rubin.rubintv.recording import write_recorded_channels

        channels = write_recorded_channels(self.settings.camera, self.config.publish_channels, recorder.folder)
        return ConsDBAdapter(settings, publish_consdb=f"{recorder.url}/consdb", publish_channels=channels)

    def _open_client(self, camera: "Camera") -> "ResultsDestination":
        from rapid.rubin.consdb.client import ConsDBClient
        from rapid.stores.products.store import open_products

        instrument = self.find_instrument(camera.name, field="publish_consdb")
        products = open_products(self.settings.products)
        return ConsDBClient(self.config.publish_consdb, token=self.token, instrument=instrument, products=products)
