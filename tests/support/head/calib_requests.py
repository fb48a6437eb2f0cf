"""Add calibration exposures for requests."""

from datetime import UTC, datetime

from rapid.stores.results.models import CalibRecord


def add(stage, calib_id: str, **changes) -> CalibRecord:
    record = CalibRecord(
        calib_id=calib_id, camera=stage.camera.name, detector=stage.camera.detectors[0].id, kind="bias",
        valid_from=datetime(2026, 11, 20, 20), version=1, path=f"{calib_id}.fits", sha256=calib_id,  # noqa: DTZ001 - TAI
        created_at=datetime.now(UTC), **changes,
    )  # fmt: skip
    return stage.results.add_calib(lambda version: record.model_copy(update={"version": version}))
