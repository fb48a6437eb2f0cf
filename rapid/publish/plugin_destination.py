"""Call the destination of another package through a guard."""

from rapid.base.runtime.guard import Guard
from rapid.base.runtime.plugins import DESTINATIONS, load_entry, report_unusable
from rapid.errors import PayloadError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import OutboxMessage
from rapid.stores.results.models import CalibRecord, DetectorResult, ExposureSummary


class PluginDestination(ResultsDestination):
    """Passes each call on to a plugin. Raises `ConfigurationError` if that cannot be imported or made.

    Parameters
    ----------
    made
        The plugin, if an adapter has made it. Otherwise it is the one that is registered under ``name``.
    """

    def __init__(self, name: str, made: ResultsDestination | None = None) -> None:
        make_plugin = load_entry(DESTINATIONS, name) if made is None else lambda: made
        self._guard = Guard(f"destination {name}", made or make_plugin)
        try:
            self._plugin: ResultsDestination = self._guard.call(make_plugin)
            if not hasattr(self._plugin, "name"):
                self._plugin.name = name
            self.name, self.run, self.outbox = self._plugin.name, self._plugin.run, self._plugin.outbox
        except Exception as error:
            raise report_unusable(DESTINATIONS, name, f"it cannot be made: {error}") from error

    @property
    def place(self) -> str:
        """The plugin's name in the delivery ledger."""
        return self._plugin.place

    @property
    def notes(self) -> list[str]:
        """The plugin's messages for the status."""
        return self._plugin.notes

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        """Return the plugin's message body for a summary."""
        with self._guard.progress.attempt():
            return self._check_body(self._guard.call(self._plugin.payload, summary, results))

    def calib_payload(self, records: list[CalibRecord]) -> bytes | None:
        """Return the plugin's message body for calibs."""
        return self._check_body(self._guard.call(self._plugin.calib_payload, records))

    def _check_body(self, body: object) -> bytes | None:
        if body is None or isinstance(body, bytes | bytearray | memoryview):
            return None if body is None else bytes(body)
        raise PayloadError(f"the {self._guard.title} must return bytes or None, not {type(body).__name__}")

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Let the plugin deliver a message."""
        self._guard.call(self._plugin.send, parcel, data)

    def remove(self, key: str) -> None:
        """Let the plugin remove a message."""
        self._guard.call(self._plugin.remove, key)

    def prepare(self, camera: str) -> None:
        """Let the plugin prepare for sending."""
        self._guard.call(self._plugin.prepare, camera)

    def close(self) -> None:
        """Let the plugin close its connections."""
        self._guard.call(self._plugin.close)
