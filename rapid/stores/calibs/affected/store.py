"""Find the results that used a calib or an exposure, in the index `rapid.stores.results.calib_uses`."""

import glob
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from fnmatch import fnmatchcase
from itertools import chain
from typing import Any

import sqlalchemy as sa

from rapid.definitions.calib_admission import Standing
from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.stores.calibs.affected.decide import compute_stages
from rapid.stores.calibs.affected.models import AffectedBatch, AffectedCalib, AffectedCalibsAndResults, AffectedError
from rapid.stores.results import schema
from rapid.stores.results.registry import LOST_CALIBS, STANDING
from rapid.stores.results.sql import SqlStore

MAX_VALUES_PER_STATEMENT = 500
"""Maximum number of values in a statement. Some builds of SQLite allow only 999."""

MAX_CALIBS = 5000
"""Maximum number of calibs in a search: one for each detector for 25 nights."""


class ProvenanceStore(SqlStore):
    """Queries the index of the calibs and exposures that each result used."""

    def matching_calibs(self, camera: str, pattern: str) -> list[str]:
        """Return the calibs of a camera with this id; ``*`` stands for any text.

        Raises
        ------
        AffectedError
            Raised if there are none, or too many.
        """
        id_column = schema.calib_name.c.calib_id
        if "*" not in pattern:
            condition: Any = id_column == pattern
        else:
            like_pattern = pattern.replace("!", "!!").replace("%", "!%").replace("_", "!_").replace("*", "%")
            condition = id_column.like(like_pattern, escape="!")
        of_other_camera = sa.select(schema.calib.c.calib_id).where(
            schema.calib.c.calib_id == id_column, schema.calib.c.camera != camera
        )
        rows = self._fetch(
            sa.select(id_column).where(condition, ~of_other_camera.exists()).order_by(id_column).limit(MAX_CALIBS + 1)
        )
        # SQLite's LIKE ignores the case of letters.
        calib_ids = [row.calib_id for row in rows if "*" not in pattern or _matches_pattern(row.calib_id, pattern)]
        if not calib_ids:
            raise AffectedError("calib", f"{camera} has no calib {pattern[:200]!r}, and no result used one")
        if len(calib_ids) > MAX_CALIBS:
            raise AffectedError("calib", f"{pattern[:200]!r} matches more than {MAX_CALIBS} calibs")
        return calib_ids

    def affected(
        self,
        camera: str,
        *,
        calib: str | None = None,
        exposure: int | None = None,
        detectors: Collection[int] | None = None,
    ) -> AffectedCalibsAndResults:
        """Return the results and calibs that used a calib or an exposure, directly or through other calibs.

        Parameters
        ----------
        calib
            A calib id; ``*`` stands for any text: ``LSSTCam-*-flat-r_57-20261120T200100-v1`` is the flat of every detector.
        exposure
            An exposure that calibs were built from.
        detectors
            Only these detectors of the exposure; all if left out.

        Raises
        ------
        AffectedError
            Raised if neither or both are given, or for an unknown calib.
        """
        if (calib is None) == (exposure is None):
            raise AffectedError("calib", "give a calib or an exposure")
        # Calibs are identified by their row numbers in the table `calib_name`.
        calib_ids_by_number: dict[int, str] = {}
        bad_exposure_by_calib: dict[int, tuple[str, ...]] = {}
        build_result_ids: set[int] = set()
        if calib is not None:
            ids = self.matching_calibs(camera, calib)
            calib_ids_by_number = self._read_calib_ids(schema.calib_name.c.calib_id, ids)
            root_calibs = set(calib_ids_by_number)
        else:
            inputs = schema.calib_input.c
            name_columns, calib_columns = schema.calib_name.c, schema.calib.c
            joined = schema.calib_input.join(schema.calib_name, name_columns.id == inputs.calib).join(
                schema.calib, calib_columns.calib_id == name_columns.calib_id
            )
            calib_rows = self._fetch(
                sa.select(inputs.calib, calib_columns.detector)
                .select_from(joined)
                .where(inputs.exposure == exposure, calib_columns.camera == camera)
            )
            built_from_exposure = {row.calib for row in calib_rows if detectors is None or row.detector in detectors}
            bad_exposure_by_calib = {calib_number: (str(exposure),) for calib_number in built_from_exposure}
            uses, result_columns = schema.result_input.c, schema.detector_result.c
            dependent_results = self._fetch(
                sa.select(uses.result, result_columns.detector)
                .select_from(schema.result_input.join(schema.detector_result, uses.result == result_columns.id))
                .where(uses.exposure == exposure, result_columns.camera == camera)
            )
            build_result_ids = {
                row.result for row in dependent_results if detectors is None or row.detector in detectors
            }
            root_calibs = built_from_exposure
            if not root_calibs and not build_result_ids:
                self._check_exposure(camera, exposure)
        children = self._find_descendants(root_calibs)
        stages = compute_stages(root_calibs, children)
        if exposure is not None:
            stages = {
                calib_number: stage + 1 for calib_number, stage in stages.items()
            }  # the exposure itself is stage 0
        calib_ids_by_number |= self._read_calib_ids(schema.calib_name.c.id, set(stages) - set(calib_ids_by_number))
        parents: dict[int, list[str]] = defaultdict(list)
        for parent, descendants in children.items():
            for child in descendants:
                parents[child].append(calib_ids_by_number[parent])
        states = self._read_states(camera, [calib_ids_by_number[calib_number] for calib_number in stages])
        affected_calibs = [
            AffectedCalib(
                calib_id=calib_ids_by_number[calib_number],
                stage=stage,
                because_of=(*bad_exposure_by_calib.get(calib_number, ()), *sorted(parents[calib_number])),
                **states.get(calib_ids_by_number[calib_number], {}),
            )
            for calib_number, stage in stages.items()
            if stage > 0
        ]
        return AffectedCalibsAndResults(
            camera=camera,
            calibs=tuple(sorted(calib_ids_by_number[calib_number] for calib_number in root_calibs))
            if calib is not None
            else (),
            exposures=(exposure,) if exposure is not None else (),
            built=tuple(sorted(affected_calibs, key=lambda built_calib: (built_calib.stage, built_calib.calib_id))),
            batches=tuple(self._find_batches(camera, stages, build_result_ids)),
        )

    def list_outdated_batches(self, camera: str) -> list[AffectedBatch]:
        """Return the prompt results that still rest on a master which was withdrawn because its series has changed."""
        names, lost = schema.calib_name.c, LOST_CALIBS.filter_by(camera=camera)
        stages = {row.id: 0 for row in self._fetch(sa.select(names.id).where(names.calib_id.in_(lost)))}
        return [batch for batch in self._find_batches(camera, stages, set()) if batch.run == "prompt"]

    def _check_exposure(self, camera: str, exposure: int | None) -> None:
        """Raise `AffectedError` for an exposure without results, because its id may be mistyped."""
        columns = schema.detector_result.c
        if not self._fetch(
            sa.select(columns.id).where(columns.camera == camera, columns.exposure == exposure).limit(1)
        ):
            raise AffectedError("exposure", f"{camera} has no results of exposure {exposure}")

    def _find_descendants(self, root_calibs: Iterable[int]) -> dict[int, list[int]]:
        """Return the calibs that were built with each affected calib."""
        children: dict[int, list[int]] = defaultdict(list)
        seen, frontier = set(root_calibs), sorted(root_calibs)
        columns = schema.calib_parent.c
        while frontier:
            links = self._fetch_in(sa.select(columns.parent, columns.child), columns.parent, frontier)
            child_calibs = set()
            for row in links:
                children[row.parent].append(row.child)
                child_calibs.add(row.child)
            frontier = sorted(child_calibs - seen)
            seen |= child_calibs
        return children

    def _find_batches(self, camera: str, stages: dict[int, int], build_result_ids: set[int]) -> list[AffectedBatch]:
        """Return the results that used a calib in ``stages`` or are in ``build_result_ids``, in batches."""
        uses, result_columns = schema.result_calib.c, schema.detector_result.c
        names = ("id", "camera", "run", "exposure", "day_obs", "pipeline", "image_type", "detector")
        columns = [result_columns[name] for name in names]
        joined = schema.result_calib.join(schema.detector_result, uses.result == result_columns.id)
        # Rows are filtered by camera below, in Python. With that condition in the query, SQLite would first read all
        # results of the camera.
        by_calib = self._fetch_in(sa.select(uses.calib, *columns).select_from(joined), uses.calib, stages)
        by_input = self._fetch_in(
            sa.select(sa.literal(0).label("calib"), *columns), result_columns.id, build_result_ids
        )
        rows_by_id: dict[int, tuple[Any, int]] = {}
        for row in chain(by_calib, by_input):
            if row.camera != camera:
                continue
            stage = stages.get(row.calib, 0)
            rows_by_id[row.id] = (row, max(stage, rows_by_id[row.id][1] if row.id in rows_by_id else 0))
        grouped: dict[tuple[str, int, str], list[tuple[Any, int]]] = defaultdict(list)
        for row, stage in rows_by_id.values():
            grouped[row.run, row.exposure, row.pipeline].append((row, stage))
        final_stage = max((stage for _, stage in rows_by_id.values()), default=0) + 1
        batches = []
        for (run, exposure, pipeline), rows_and_stages in grouped.items():
            stage = max(stage for _, stage in rows_and_stages) if is_calib_build_pipeline(pipeline) else final_stage
            batches.append(
                AffectedBatch(
                    run=run,
                    exposure=exposure,
                    day_obs=rows_and_stages[0][0].day_obs,
                    pipeline=pipeline,
                    image_type=rows_and_stages[0][0].image_type,
                    detectors=tuple(sorted(row.detector for row, _ in rows_and_stages)),
                    stage=stage,
                )
            )
        return sorted(batches, key=lambda batch: (batch.stage, -batch.exposure, batch.run, batch.pipeline))

    def _read_calib_ids(self, column: Any, values: Iterable[Any]) -> dict[int, str]:
        columns = schema.calib_name.c
        return {row.id: row.calib_id for row in self._fetch_in(sa.select(columns.id, columns.calib_id), column, values)}

    def _read_states(self, camera: str, calib_ids: Iterable[str]) -> dict[str, dict[str, str]]:
        """Return the fields ``state`` and ``status`` of each calib."""
        columns = schema.calib.c
        statement = sa.select(columns.calib_id, columns.state, STANDING).where(columns.camera == camera)
        return {
            row.calib_id: {"state": row.state, "status": Standing(row.standing).describe(row.state)}
            for row in self._fetch_in(statement, columns.calib_id, calib_ids)
        }

    def _fetch_in(self, statement: sa.Select[Any], column: Any, values: Iterable[Any]) -> Iterator[Any]:
        """Read the rows whose column has one of many values, in several statements."""
        ordered = sorted(values)
        for start in range(0, len(ordered), MAX_VALUES_PER_STATEMENT):
            yield from self._fetch(statement.where(column.in_(ordered[start : start + MAX_VALUES_PER_STATEMENT])))


def _matches_pattern(calib_id: str, pattern: str) -> bool:
    """Return whether an id matches a pattern in which only ``*`` is special."""
    return fnmatchcase(calib_id, "*".join(map(glob.escape, pattern.split("*"))))
