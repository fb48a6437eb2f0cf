"""Record all outputs of a night."""

import tempfile
from collections.abc import Iterable
from dataclasses import fields
from datetime import UTC, datetime
from pathlib import Path

from structlog.testing import capture_logs

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.publish.rubintv.channels import load_catalogue
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorStatus, ExposureSummary, GatherReason
from rapid.stores.results.store import ResultsStore
from rapid.system.alerts import read_alerts
from rapid.system.settings import RoleSettings
from replay.recording.models import OutputTable
from replay.recording.outputs.alerts import record_alerts
from replay.recording.outputs.destinations import record_destinations
from replay.recording.outputs.rubintv import record_rubintv
from replay.recording.outputs.selection import record_selections


def remove_timing(summary: ExposureSummary) -> ExposureSummary:
    """Return a summary without whatever depends on when, where and how fast it was made."""
    stamp_fields = {field.name for field in fields(ArrivalStamp)}
    detectors = {number: DetectorStatus(state=status.state) for number, status in summary.detectors.items()}

    return summary.model_copy(
        update={
            "info": {name: value for name, value in summary.info.items() if name not in stamp_fields},
            "detectors": detectors,
            "version": 1,
            "token": 0,
            "reason": GatherReason.COMPLETE,
            "timings": {},
            "gathered_at": datetime.strptime(str(summary.day_obs), "%Y%m%d").replace(tzinfo=UTC),
        }
    )


def record_outputs(
    summaries: Iterable[ExposureSummary], camera: Camera, results: ResultsStore, settings: RoleSettings
) -> list[OutputTable]:
    """Return what leaves the system for a night's prompt summaries, which come from `remove_timing`. Nothing is sent."""
    ordered = sorted(summaries, key=lambda one: (one.exposure, one.is_build, one.pipeline))
    catalogue = load_catalogue(camera.name, None, settings.publish_channels)
    instrument = catalogue.consdb or camera.name.lower()

    # The log is held back, because it would report the night's alerts as if they were firing now.
    with tempfile.TemporaryDirectory(prefix="rapid-outputs-") as folder, capture_logs():
        scratch = Path(folder)
        return [
            *record_alerts(ordered, camera, read_alerts(settings).alerts, scratch),
            *record_selections(ordered, results, camera),
            *record_rubintv(ordered, results, catalogue, scratch),
            *record_destinations(ordered, results, open_products(settings.products), scratch, instrument),
        ]
