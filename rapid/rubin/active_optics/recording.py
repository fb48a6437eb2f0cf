"""Give a replay's recorder the tables that the active optics would get."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from rapid.definitions.camera.store import load_camera
from rapid.rubin.active_optics.adapter import ActiveOpticsAdapter
from rapid.rubin.active_optics.destination import ActiveOpticsDestination
from rapid.rubin.active_optics.set_point import DESIGN
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.system.adapters import PublishContext, Recorder
from rapid.system.role_settings import RoleSettings


class _ZernikeRecorder:
    """Takes the place of `rapid.rubin.active_optics.zernike_tables.ZernikeTables`."""

    butler = None

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    def has_visit(self, *_: object) -> bool:
        return True

    def put(self, instrument: str, visit: int, tables: Mapping[int, Any], **_: object) -> None:
        for detector, table in tables.items():
            average = table.as_array()[0]
            row = dict(zip(average.dtype.names, average.tolist(), strict=True), visit=visit)
            self._recorder.add_rows(
                ActiveOpticsDestination.name, [("zernikes", load_camera(instrument).by_id[detector].name, row)]
            )

    def complete(self, *_: object) -> list[int]:
        return []  # Which corners get a placeholder depends on the speed of the night.


class _RecordedDestination(ActiveOpticsDestination):
    """The destination of wavefronts, with a recorder as its repository."""

    repository: _ZernikeRecorder

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        # A night may be recorded long after it was observed.
        return super().payload(summary.model_copy(update={"gathered_at": datetime.now(UTC)}), results)

    def _open(self) -> Any:
        return self.repository


class RecordedActiveOptics(ActiveOpticsAdapter):
    """The adapter of a replay."""

    def __init__(self, settings: RoleSettings, recorder: Recorder) -> None:
        super().__init__(settings, publish_aos=str(recorder.folder))
        self._recorder = recorder

    def open_destination(self, camera: str) -> ActiveOpticsDestination:
        """Return a destination whose repository is the recorder."""
        products = open_products(self.settings.products)
        destination = _RecordedDestination(self.config.publish_aos, self.name_chain(camera), products, set_point=DESIGN)
        destination.repository = _ZernikeRecorder(self._recorder)
        return destination

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Answer no overdue requests, because these depend on the speed of the night."""
