"""Let the details of old sky results expire: the values of their amplifiers, and their areas.

The cleanup treats the details of one pipeline on one exposure as one file. Everything else in a result stays, and the
row is marked, so that no verdict is made again from what is left.

Without a catalogue, later exposures are compared with the stars of an earlier one. The deepest expired exposure of each
photometric system therefore keeps its areas, which list these stars, and its gains.
"""

import threading
from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa

from payloads.verdict.features.depth import UNMATCHED_MMAG
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.times import as_utc
from rapid.stores.products.naming import StoredFile
from rapid.stores.results import schema
from rapid.stores.results.feature_schema import exposure_features
from rapid.stores.results.models import IMPORTED_PIPELINE
from rapid.stores.results.observer_input import read_observer_input
from rapid.stores.results.sql import JsonText, SqlStore, cast_to_text, to_naive_utc
from rapid.stores.results.trend_schema import TRENDED_IMAGE_TYPES
from rapid.stores.retention.models import FileCategory, RetentionPolicy, Survey
from rapid.stores.retention.night import parse_document
from rapid.stores.retention.stored_sizes import DETAILS_FRACTION, count_stored_bytes

_RESULT, _FEATURES = schema.detector_result.c, exposure_features.c
_HAS_EXPIRED = _RESULT.has_expired_details.is_(True)
_CAN_EXPIRE = sa.and_(
    _RESULT.image_type.not_in(TRENDED_IMAGE_TYPES),
    _RESULT.pipeline != IMPORTED_PIPELINE,
    sa.or_(~_HAS_EXPIRED, _RESULT.areas.is_not(None)),
)
_REFERENCE = "reference"
"""The revision of the details of a photometric reference."""
_GAIN = "gain_electron_per_adu"

Batch = tuple[str, str, int]
"""The run, the pipeline and the exposure of some results."""


class ResultDetails(SqlStore):
    """The details of one camera's results, as a store from which the cleanup deletes."""

    def __init__(self, engine: sa.Engine, camera: Camera) -> None:
        super().__init__(engine)
        self._camera = camera.name
        self._day_obs_at = camera.day_obs_at
        self._deletion_lock = threading.Lock()

    def locate(self, key: str) -> str:
        """Return the name under which the history lists some details."""
        return f"results:{self._camera}/{key}"

    def survey(self, day_obs: int, policy: RetentionPolicy, *, now: datetime) -> Survey:
        """Return the details of an expired night that can be deleted."""
        survey = Survey(self, day_obs)
        period = timedelta(days=policy.days[FileCategory.DETAILS])
        references = self._find_references(day_obs, first_kept_night=self._day_obs_at(now - period))

        for row in self._list_batches(day_obs):
            is_reference = (row.run, row.pipeline, row.exposure) in references
            if is_reference and not row.n_whole:
                continue
            details = StoredFile(
                key=f"{row.run}/{row.pipeline}/{row.exposure}",
                size_bytes=round(DETAILS_FRACTION * int(row.size_bytes)),
                modified_at=as_utc(row.finished_at or now - policy.min_age),
                revision=_REFERENCE if is_reference else "",
            )
            min_age = policy.min_age if row.run == "prompt" else max(policy.min_age, period)
            is_recent = row.finished_at is not None and now - details.modified_at < min_age
            survey.expire(details, FileCategory.DETAILS, is_recent=is_recent)
        return survey

    def _list_batches(self, day_obs: int) -> list[Any]:
        batch = _RESULT.exposure, _RESULT.run, _RESULT.pipeline
        size_bytes = count_stored_bytes(self.engine, _RESULT.document, _RESULT.areas)
        statement = sa.select(
            *batch,
            sa.func.max(_RESULT.finished_at).label("finished_at"),
            sa.func.sum(size_bytes).label("size_bytes"),
            sa.func.sum(sa.case((_HAS_EXPIRED, 0), else_=1)).label("n_whole"),
        )
        statement = statement.where(_RESULT.camera == self._camera, _RESULT.day_obs == day_obs, _CAN_EXPIRE)
        return sorted(self._fetch(statement.group_by(*batch)))

    def _find_references(self, day_obs: int, *, first_kept_night: int) -> set[Batch]:
        """Return the deepest expired exposure of each photometric system that a night has, unless it is unfit."""
        has_system = sa.and_(_FEATURES.camera == self._camera, _FEATURES.system != CATALOGUE_SYSTEM)
        systems = sa.select(_FEATURES.system).where(has_system, _FEATURES.day_obs == day_obs)
        statement = sa.select(_FEATURES.run, _FEATURES.pipeline, _FEATURES.system, _FEATURES.exposure)
        statement = statement.where(has_system, _FEATURES.system.in_(systems), _FEATURES.day_obs < first_kept_night)

        # Within its own system, the flux of the first exposure counts like any other.
        depth_in_system = _FEATURES.depth_mmag - sa.case(
            (_FEATURES.system == _FEATURES.exposure, UNMATCHED_MMAG), else_=0
        )
        unfit = read_observer_input(self.engine, self._camera).unfit
        deepest = {
            (row.run, row.pipeline, row.system): row.exposure
            for row in self._fetch(statement.order_by(depth_in_system, _FEATURES.exposure))
            if row.exposure not in unfit
        }
        return {(run, pipeline, exposure) for (run, pipeline, _), exposure in deepest.items()}

    def delete_file(self, file: StoredFile) -> bool:
        """Remove the details of a batch, except from damaged rows and from results that were stored since the survey."""
        run, pipeline, exposure = file.key.split("/")
        statement = sa.select(_RESULT.id, cast_to_text(_RESULT.document)).filter_by(
            camera=self._camera, exposure=int(exposure), run=run, pipeline=pipeline
        )
        is_surveyed = sa.or_(_RESULT.finished_at.is_(None), _RESULT.finished_at <= to_naive_utc(file.modified_at))
        is_reference = file.revision == _REFERENCE

        with self._deletion_lock:  # One at a time, so that other writers get their turn in between.
            changes = [
                {"row_id": row.id, "old": row.document, "new": _remove_amps(document, keeps_gains=is_reference)}
                for row in self._fetch(statement.where(_CAN_EXPIRE, is_surveyed))
                if (document := parse_document(row.document))
            ]
            if changes:
                self._replace_documents(changes, keeps_areas=is_reference)
        return bool(changes)

    def _replace_documents(self, changes: list[dict[str, Any]], *, keeps_areas: bool) -> None:
        is_unchanged = sa.cast(_RESULT.document, sa.Text) == sa.bindparam("old")
        statement = schema.detector_result.update().where(_RESULT.id == sa.bindparam("row_id"), is_unchanged)
        statement = statement.values(document=sa.bindparam("new"), has_expired_details=True)
        if not keeps_areas:
            statement = statement.values(areas=sa.null())
        with self._begin("cannot write detector_result") as connection:
            connection.execute(statement, changes)


def _remove_amps(document: dict[str, Any], *, keeps_gains: bool) -> JsonText:
    amps = document.get("amps", {}) if keeps_gains else {}
    gains = {name: {_GAIN: values.get(_GAIN)} for name, values in amps.items()}
    return JsonText.of(document | {"amps": gains})
