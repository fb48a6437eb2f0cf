"""Results in SQL: SQLite on one machine, PostgreSQL at the summit.

This module only converts between documents and rows. Methods block briefly; an asyncio role calls them through
`asyncio.to_thread`. Several processes may write to one SQLite file: write-ahead log and a busy timeout
make them wait for each other. NaN and infinities are stored as None, because JSON has neither.
"""

from collections.abc import Callable, Collection, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any

import sqlalchemy as sa

from payloads.verdict.verdict import Verdict
from rapid.base.runtime.store_probe import ping_folder
from rapid.definitions.exposure.ids import first_id_of_series
from rapid.definitions.pipeline.code import Code
from rapid.errors import LeaseLostError
from rapid.redaction import remember_url
from rapid.stores.results import schema
from rapid.stores.results.changes_schema import SUMMARY_KEY_COLUMNS, count_change, summary_change
from rapid.stores.results.damaged_rows import IDENTITY_COLUMNS, read_summary
from rapid.stores.results.detector_results import DetectorResultStore, identify_batch
from rapid.stores.results.due import DueStore
from rapid.stores.results.due_jobs import mark_new_summary
from rapid.stores.results.due_schema import DueWork, mark_summary
from rapid.stores.results.engine import open_engine
from rapid.stores.results.failures import FailureStore
from rapid.stores.results.models import IMPORTED_PIPELINE, ExposureSummary, Scalar
from rapid.stores.results.nights import NightCounts, exposures_of_night, night_stamp, without_index
from rapid.stores.results.raw_changes import lock_changes
from rapid.stores.results.registry import CalibRegistry
from rapid.stores.results.schema import BATCH_COLUMNS
from rapid.stores.results.sql import cast_to_text, match_record, match_values, record_to_document, record_to_row, upsert
from rapid.stores.results.written_exposures import mark_written

__all__ = ["ResultsStore", "open_results"]

_FINISHED_WITH_REASON = '"state": "finished", "reason": "'
"""How a stored summary spells the status of a detector that keeps an earlier result. No other finished one has a reason."""

# These statements are built once, because building takes longer than executing them.
_SUPERSEDE_IMPORT = (
    schema.exposure_summary.update()
    .where(
        schema.exposure_summary.c.camera == sa.bindparam("of_camera"),
        schema.exposure_summary.c.exposure == sa.bindparam("of_exposure"),
        schema.exposure_summary.c.pipeline == IMPORTED_PIPELINE,
    )
    .values(newest=False)
)


_SUMMARY = schema.exposure_summary.c
_OF_ANY_VERSION = sa.select(cast_to_text(_SUMMARY.document), *(_SUMMARY[name] for name in IDENTITY_COLUMNS))
_NEWEST_OF_RUN = _OF_ANY_VERSION.where(
    _SUMMARY.newest, _SUMMARY.camera == sa.bindparam("camera"), _SUMMARY.run == sa.bindparam("run")
)
_OF_EXPOSURE = _NEWEST_OF_RUN.where(_SUMMARY.exposure == sa.bindparam("exposure"))
_OF_BATCH = _OF_EXPOSURE.where(_SUMMARY.pipeline == sa.bindparam("pipeline"))
_OF_OTHER_PIPELINES = _OF_EXPOSURE.where(
    _SUMMARY.pipeline != sa.bindparam("pipeline"), _SUMMARY.pipeline != IMPORTED_PIPELINE
).order_by(_SUMMARY.pipeline)
_PREVIOUS = (
    _NEWEST_OF_RUN.where(
        _SUMMARY.pipeline == sa.bindparam("pipeline"),
        _SUMMARY.exposure < sa.bindparam("exposure"),
        _SUMMARY.exposure >= sa.bindparam("first_of_night"),
    )
    .order_by(_SUMMARY.exposure.desc())
    .limit(1)
)
_IS_OF_BATCH = sa.and_(*(_SUMMARY[name] == sa.bindparam(f"of_{name}") for name in BATCH_COLUMNS))
_IS_OF_VERSION = _SUMMARY.version == sa.bindparam("of_version")
_DOCUMENT_OF_VERSION = sa.select(_SUMMARY.document).where(_IS_OF_BATCH, _IS_OF_VERSION)
_NEWEST_VERSION = sa.select(sa.func.max(_SUMMARY.version)).where(_IS_OF_BATCH)
_MARK_NEWEST = schema.exposure_summary.update().where(_IS_OF_BATCH).values(newest=_IS_OF_VERSION)
_IS_MEASURED = _SUMMARY.pipeline != IMPORTED_PIPELINE


class ResultsStore(DetectorResultStore, FailureStore, CalibRegistry):
    """The results store; see `open_results`."""

    def __init__(self, engine: sa.Engine, *, with_imported: bool = False) -> None:
        super().__init__(engine, with_imported=with_imported)
        self._decode_summary: Callable[[Any], ExposureSummary] = read_summary
        self._visible_summaries = () if with_imported else (_IS_MEASURED,)

    def ping(self, *, writes: bool = False) -> None:
        """Return once the database responds and, for a caller that writes, is not locked; raises `StoreError`."""
        file = self.engine.url.database if self.engine.dialect.name == "sqlite" else None
        if file:
            ping_folder(Path(file).parent, writes=writes)
        with self._begin() as connection:
            # These are the locks that a write needs, and they keep no other writer of PostgreSQL waiting.
            lock = "BEGIN IMMEDIATE" if file else "LOCK TABLE detector_result, exposure_summary IN ROW EXCLUSIVE MODE"
            connection.exec_driver_sql(lock if writes else "SELECT 1")

    def put_summary(self, summary: ExposureSummary) -> None:
        """Write one version of a summary and make it the newest if no later version exists.

        A summary with a verdict takes the place of any imported measurements of its exposure.

        Raises
        ------
        LeaseLostError
            Raised if a gather with a higher fencing token has written this version, so this gather has lost its lease,
            or if the pipeline was chosen for a wrong image type.
        """
        table = schema.exposure_summary
        batch = {f"of_{name}": getattr(summary, name) for name in (*BATCH_COLUMNS, "version")}
        with self._begin("cannot write exposure_summary") as connection:
            # Two versions written at the same time must not both become the newest. SQLite has only one writer anyway.
            self._lock(connection, summary.exposure)
            stored_document = connection.scalar(_DOCUMENT_OF_VERSION, batch)
            is_overtaken = stored_document is not None and stored_document.get("token", 0) > summary.token
            is_retired = summary.pipeline in lock_changes(connection, summary.camera, summary.exposure).retired
            if is_overtaken or (is_retired and summary.run == "prompt"):
                description = f"summary {summary.version} of {summary.pipeline} of exposure {summary.exposure}"
                raise LeaseLostError(f"the lease on {description} was given to another process", what=description)
            upsert(connection, table, [record_to_row(table, summary, newest=True)], (*BATCH_COLUMNS, "version"))
            connection.execute(_MARK_NEWEST, batch | {"of_version": connection.scalar(_NEWEST_VERSION, batch)})
            if summary.run == "prompt" and summary.verdict is not None:
                connection.execute(_SUPERSEDE_IMPORT, {"of_camera": summary.camera, "of_exposure": summary.exposure})
            count_change(connection, summary)
            mark_summary(connection, summary, DueWork.VERDICTS)
            mark_new_summary(connection, summary)
            mark_written(connection, summary.camera, [summary.exposure])

    def add_to_summary(
        self,
        summary: ExposureSummary,
        *,
        products: Mapping[str, str] | None = None,
        metrics: Mapping[str, Scalar] | None = None,
        timings: Mapping[str, float] | None = None,
        n_afterburned: int | None = None,
        afterburners: Mapping[str, str] | None = None,
        code: Mapping[str, list[Code]] | None = None,
        verdict: Verdict | None = None,
        removed: Collection[str] = (),
        due: DueWork = DueWork.FEATURES,
    ) -> ExposureSummary | None:
        """Add later products and numbers to one version of a summary, in one transaction; return the changed summary.

        Several processes do so: they add plots, an afterburner's numbers with their provenance, or a new verdict in
        place of the old one. Returns None if there is no such version.

        Parameters
        ----------
        code
            The code of the stages that have made the additions.
        removed
            The names of metrics and products that no longer hold.
        due
            The work that new metrics cause in the summary's night.
        """
        is_same_version = match_record(schema.exposure_summary, summary, (*BATCH_COLUMNS, "version"))
        with self._begin("cannot write exposure_summary") as connection:
            self._lock(connection, summary.exposure)
            row = connection.execute(_OF_ANY_VERSION.where(is_same_version)).one_or_none()
            if row is None:
                return None
            stored = read_summary(row)
            provenance = stored.provenance
            if provenance is not None and afterburners is not None:
                provenance = provenance.model_copy(update={"afterburners": dict(afterburners)})
            if provenance is not None and code:
                provenance = provenance.model_copy(update={"code": {**provenance.code, **code}})
            changed = stored.model_copy(
                update={
                    "provenance": provenance,
                    "verdict": verdict or stored.verdict,
                    "products": {**stored.products, **(products or {})},
                    "metrics": {**stored.metrics, **(metrics or {})},
                    "timings": {**stored.timings, **(timings or {})},
                    "n_afterburned": stored.n_afterburned if n_afterburned is None else n_afterburned,
                }
            )
            for name in removed:
                changed.metrics.pop(name, None)
                changed.products.pop(name, None)
            document = record_to_document(changed)
            connection.execute(schema.exposure_summary.update().where(is_same_version).values(document=document))
            count_change(connection, changed)
            mark_written(connection, changed.camera, [changed.exposure])
            if changed.metrics != stored.metrics:
                mark_summary(connection, changed, due)
            elif changed.verdict != stored.verdict or changed.products.get("mosaic") != stored.products.get("mosaic"):
                mark_summary(connection, changed, DueWork.HINDSIGHT)
        return changed

    def due_nights(self, camera: str) -> list[int]:
        """Return the nights, of any run, whose fits, verdicts or hindsight have yet to be renewed; oldest first."""
        return sorted({due.stage.night.day_obs for due in DueStore(self.engine).list_due(camera)})

    def summaries(
        self,
        camera: str,
        *,
        day_obs: int | None = None,
        limit: int | None = 1000,
        before: int | None = None,
        run: str | None = "prompt",
        image_type: str | None = None,
    ) -> list[ExposureSummary]:
        """Return the newest version of each summary, newest exposure first.

        Parameters
        ----------
        limit
            Maximum number of summaries; None for all of a night. A role uses `iter_summaries` instead, because a night of
            LSSTCam takes hundreds of megabytes.
        before
            Only exposures with a smaller id: for paging.
        """
        columns = schema.exposure_summary.c
        conditions = [
            columns.newest,
            *self._visible_summaries,
            *match_values((columns.camera, camera), (columns.day_obs, day_obs), (columns.run, run)),
            *match_values((columns.image_type, image_type)),
        ]
        exposure = columns.exposure if day_obs is None else without_index(columns.exposure)
        if before is not None:
            conditions.append(exposure < before)
        order = (exposure.desc(), columns.pipeline)
        if day_obs is not None and limit is not None:
            # Select the ids first, without the documents, which can be a thousand times as large as the other columns.
            conditions = [columns.id.in_(sa.select(columns.id).where(*conditions).order_by(*order).limit(limit))]
        statement = _OF_ANY_VERSION.where(*conditions).order_by(*order).limit(limit)
        return [read_summary(row) for row in self._fetch(statement)]

    def list_summary_states(self, camera: str, *, day_obs: int, run: str) -> dict[int, tuple[object, ...]]:
        """Return the row of each of a night's `summaries`, in their order, with values that change with the summary."""
        changes = summary_change.c
        counted = schema.exposure_summary.outerjoin(
            summary_change, sa.and_(*(changes[name] == _SUMMARY[name] for name in SUMMARY_KEY_COLUMNS))
        )
        statement = (
            sa.select(_SUMMARY.id, _SUMMARY.exposure, _SUMMARY.pipeline, _SUMMARY.gathered_at, changes.n)
            .select_from(counted)
            .where(_SUMMARY.newest, _SUMMARY.camera == camera, _SUMMARY.day_obs == day_obs, _SUMMARY.run == run)
            .where(*self._visible_summaries)
            .order_by(without_index(_SUMMARY.exposure).desc(), _SUMMARY.pipeline)
        )
        return {row.id: tuple(row) for row in self._fetch(statement)}

    def read_summary_rows(self, row_ids: Collection[int]) -> dict[int, ExposureSummary]:
        """Return the summaries in some rows of `list_summary_states`."""
        statement = _OF_ANY_VERSION.add_columns(_SUMMARY.id).where(_SUMMARY.id.in_(row_ids))
        return {row.id: read_summary(row) for row in self._fetch(statement)}

    def last_gathered(self, camera: str, *, limit: int) -> list[ExposureSummary]:
        """Return the summaries of the run ``prompt`` that a gather has stored last, regardless of their exposure ids."""
        columns = schema.exposure_summary.c
        last = (
            sa.select(columns.id)
            .where(columns.newest, columns.camera == camera, columns.run == "prompt")
            .where(columns.pipeline != IMPORTED_PIPELINE)
            .order_by(columns.id.desc())
            .limit(limit)
        )
        return [read_summary(row) for row in self._fetch(_OF_ANY_VERSION.where(columns.id.in_(last)))]

    def list_latest_rows(self, camera: str, *, run: str, limit: int) -> set[tuple[int, str, int, object]]:
        """Return exposure, pipeline, version and time of the summaries with the highest ids, and of those stored last."""
        statement = sa.select(_SUMMARY.exposure, _SUMMARY.pipeline, _SUMMARY.version, _SUMMARY.gathered_at)
        statement = statement.filter_by(camera=camera, run=run).where(_SUMMARY.newest).limit(limit)
        highest = statement.where(*self._visible_summaries).order_by(_SUMMARY.exposure.desc())
        last = statement.where(_IS_MEASURED).order_by(_SUMMARY.id.desc())
        return {tuple(row) for query in (highest, last) for row in self._fetch(query)}

    def summary_versions(self, camera: str, exposure: int) -> list[ExposureSummary]:
        """Return every version of every summary of an exposure, newest version first."""
        columns = schema.exposure_summary.c
        statement = _OF_ANY_VERSION.where(
            columns.camera == camera, columns.exposure == exposure, *self._visible_summaries
        ).order_by(columns.run, columns.pipeline, columns.version.desc())
        return [read_summary(row) for row in self._fetch(statement)]

    def earlier_versions(self, summary: ExposureSummary) -> list[ExposureSummary]:
        """Return the versions of a summary before this one, newest first."""
        statement = _OF_ANY_VERSION.filter_by(**identify_batch(summary)).where(_SUMMARY.version < summary.version)
        return [read_summary(row) for row in self._fetch(statement.order_by(_SUMMARY.version.desc()))]

    def regathered_batches(self, camera: str, *, day_obs: int, run: str) -> list[tuple[int, str]]:
        """Return (exposure, pipeline) of every summary of a night that has several versions, oldest first."""
        statement = sa.select(_SUMMARY.exposure, _SUMMARY.pipeline).filter_by(camera=camera, day_obs=day_obs, run=run)
        rows = self._fetch(statement.where(_SUMMARY.newest, _SUMMARY.version > 1))
        return sorted((row.exposure, row.pipeline) for row in rows)

    def summaries_not_redone(self, camera: str, *, day_obs: int, **columns: int | str) -> list[ExposureSummary]:
        """Return a night's newest summaries in which a detector keeps an earlier result. The others are not decoded."""
        may_have_one = (_SUMMARY.version > 1) & sa.cast(_SUMMARY.document, sa.Text).contains(_FINISHED_WITH_REASON)
        statement = _NEWEST_OF_RUN.filter_by(day_obs=day_obs, **columns).where(may_have_one)
        summaries = map(read_summary, self._fetch(statement, {"camera": camera, "run": "prompt"}))
        return [summary for summary in summaries if summary.not_redone]

    def summaries_of_other_pipelines(self, summary: ExposureSummary) -> list[ExposureSummary]:
        """Return the newest summaries that other pipelines of the same run have made of a summary's exposure."""
        return [read_summary(row) for row in self._fetch(_OF_OTHER_PIPELINES, identify_batch(summary))]

    def previous_summary(self, summary: ExposureSummary) -> ExposureSummary | None:
        """Return the newest summary of the same night, run and pipeline with the next lower exposure id, if any."""
        parameters = identify_batch(summary) | {"first_of_night": first_id_of_series(summary.exposure)}
        return next(map(self._decode_summary, self._fetch(_PREVIOUS, parameters)), None)

    def same_summary(self, summary: ExposureSummary) -> ExposureSummary | None:
        """Read the same version of a summary again from the store; None if it does not exist."""
        return self.summary_version(
            summary.camera, summary.exposure, run=summary.run, pipeline=summary.pipeline, version=summary.version
        )

    def summary_version(
        self, camera: str, exposure: int, *, run: str, pipeline: str, version: int
    ) -> ExposureSummary | None:
        """Return one version of one summary; None if it does not exist."""
        statement = _OF_ANY_VERSION.filter_by(
            camera=camera, exposure=exposure, run=run, pipeline=pipeline, version=version
        )
        return next(map(read_summary, self._fetch(statement)), None)

    def latest_summary(
        self, camera: str, exposure: int, *, pipeline: str | None = None, run: str = "prompt"
    ) -> ExposureSummary | None:
        """Return the newest version of an exposure's summary; with several pipelines, the one gathered last."""
        if pipeline is not None:
            batch = {"camera": camera, "exposure": exposure, "run": run, "pipeline": pipeline}
            return next(map(self._decode_summary, self._fetch(_OF_BATCH, batch)), None)
        columns = schema.exposure_summary.c
        conditions = [
            columns.newest,
            *self._visible_summaries,
            *match_values((columns.camera, camera), (columns.exposure, exposure), (columns.run, run)),
        ]
        statement = _OF_ANY_VERSION.where(*conditions).order_by(columns.gathered_at.desc(), columns.id.desc())
        return next(map(read_summary, self._fetch(statement.limit(1))), None)

    def complete_batches(self, camera: str, *, day_obs: int, run: str = "prompt") -> frozenset[tuple[int, str]]:
        """Return (exposure, pipeline) of every summary of a night whose newest version is complete."""
        statement = sa.select(_SUMMARY.exposure, _SUMMARY.pipeline).filter_by(camera=camera, day_obs=day_obs, run=run)
        rows = self._fetch(statement.where(_SUMMARY.newest, _SUMMARY.is_complete, *self._visible_summaries))
        return frozenset((row.exposure, row.pipeline) for row in rows)

    def nights(self, camera: str) -> list[tuple[int, int]]:
        """Return day_obs and number of exposures of every night, newest first."""
        return self._night_counts.of(camera)

    def list_days(self, camera: str) -> list[int]:
        """Return the day_obs of every night, newest first."""
        return [day_obs for day_obs, _ in self.nights(camera)]

    def exposures_of_night(self, camera: str, day_obs: int) -> frozenset[int]:
        """Return the exposures of a night with a summary, in any run."""
        return exposures_of_night(self._fetch, camera, day_obs, *self._visible_summaries)

    def night_stamp(self, camera: str, *, day_obs: int, run: str = "prompt") -> tuple[int, int, int]:
        """Return a tuple of counters that changes whenever a summary of the night changes."""
        return night_stamp(self._fetch, camera, day_obs, run=run)

    @cached_property
    def _night_counts(self) -> NightCounts:
        return NightCounts(self._fetch, *self._visible_summaries)


def open_results(url: str, *, with_imported: bool = False) -> ResultsStore:
    """Open the results store. That of an earlier version is never changed: only ``rapid migrate`` and the roles do so.

    An earlier version's SQLite file of up to 1 GiB is read through a temporary copy, which refuses writes.

    Parameters
    ----------
    url
        ``sqlite:////absolute/path``, ``postgresql://user@host/name``, or the path of an SQLite file.
    with_imported
        Whether to list the measurements of ``rapid import`` too. Whatever alerts, publishes or processes must not.

    Raises
    ------
    ConfigurationError
        Raised if the URL names no database, if newer software has migrated the database, or if it needs
        ``rapid migrate``.
    StoreError
        Raised if the database is unavailable.
    """
    remember_url(url)
    return ResultsStore(open_engine(url), with_imported=with_imported)


def open_results_in(data_folder: Path) -> ResultsStore:
    """Open the SQLite results store of a data folder, as `open_results` does."""
    return open_results(str(data_folder / "results.sqlite"))
