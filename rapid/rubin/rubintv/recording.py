"""Give a replay's recorder the tables and texts that RubinTV would get."""

from collections.abc import Iterable
from pathlib import Path

import yaml

from rapid.publish.destinations import Mirror, RowSink
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.adapter import RubinTVAdapter
from rapid.rubin.rubintv.assembly import make_mirrors
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.system.adapters import PublishContext


class _DocumentOutbox(Outbox):
    """An outbox that drops pictures before they are drawn."""

    def enqueue(self, message: OutboxMessage) -> bool:
        return message.content_type == "application/json" and super().enqueue(message)


class RecordedRubinTV(RubinTVAdapter):
    """The adapter of a replay."""

    def make_mirrors(self, context: PublishContext) -> Iterable[Mirror | RowSink]:
        """Return a bucket that reads the stored nights only at its start. A second reading would hide lost events."""
        return make_mirrors(self.settings, self.config, context, outbox_class=_DocumentOutbox, settle_s=None)


def write_recorded_channels(camera: str, site_file: Path | None, folder: Path) -> Path:
    """Write the site's channels and columns to a folder, such that no row or cell depends on whether a plot was drawn."""
    catalogue = load_catalogue(camera, site_file).model_dump(mode="json", exclude_defaults=True)
    cameras = [page | {"rows": "all", "channels": {}} for page in catalogue["cameras"]]
    entry = {"cameras": cameras, "consdb": catalogue.get("consdb") or camera.lower()}
    path = folder / "channels.yaml"
    path.write_text(yaml.safe_dump({"columns": catalogue["columns"], "cameras": {camera: entry}}))
    return path
