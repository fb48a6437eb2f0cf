"""Write the Butler's dimension records (its metadata tables) for Rubin instruments with ``obs_lsst``, if installed.

``butler ingest-raws`` compares every field of an existing exposure record with the raw, and refuses the raw if one differs.
Only the observatory's header translators produce identical records, so we never write these records ourselves.
"""

import inspect
from collections.abc import Sequence
from typing import Any

import structlog

from rapid.errors import RapidError, Retry
from rapid.rubin.butler.uris import to_butler

log = structlog.get_logger()

MAX_REMEMBERED_EXPOSURES = 1000
"""Number of exposures for which we remember that their visit is defined, so that it is not defined for every raw."""


class MissingRecordError(RapidError):
    """A repository lacks a record that only the observatory's own software may write."""

    code = "butler_record_missing"
    retry = Retry.WAIT


def find_instrument(camera: str, class_name: str = "") -> Any:
    """Return the ``lsst.obs.base.Instrument`` subclass for a camera; None if it is not installed.

    Parameters
    ----------
    class_name
        Its name, e.g. ``lsst.obs.lsst.LsstCam``. If empty, the classes of ``lsst.obs.lsst`` are searched.
    """
    try:
        if class_name:
            from lsst.utils import doImportType

            return doImportType(class_name)
        import lsst.obs.lsst
        from lsst.obs.base import Instrument
    except (ImportError, TypeError):
        return None
    classes: list[Any] = [candidate for candidate in vars(lsst.obs.lsst).values() if inspect.isclass(candidate)]
    instrument_classes = [
        candidate for candidate in classes if issubclass(candidate, Instrument) and not inspect.isabstract(candidate)
    ]
    return next((candidate for candidate in instrument_classes if candidate.getName() == camera), None)


class ObservatorySoftware:
    """Writes into one repository with ``obs_lsst``, as ``butler register-instrument`` and ``butler ingest-raws`` do.

    Parameters
    ----------
    instrument
        Class of the instrument, from `find_instrument`.
    """

    def __init__(self, butler: Any, instrument: Any) -> None:
        self._butler = butler
        self._instrument = instrument
        self._ingest_tasks: dict[str, Any] = {}
        self._exposures_with_visit: set[int] = set()

    def register_instrument(self) -> None:
        """Register the instrument with its detectors and filters."""
        self._instrument().register(self._butler.registry)

    def ingest(self, uris: Sequence[str], *, run: str, transfer: str) -> None:
        """Ingest raws, register their exposures, and define visits for the on-sky exposures.

        Raises
        ------
        Exception
            Raised by the software at the first raw that it refuses.
        """
        refs = self._get_ingest_task(transfer).ingestFiles(
            self._to_resource_paths(uris), run=run, skip_existing_exposures=True
        )[0]
        new_data_ids = {
            ref.dataId["exposure"]: ref.dataId
            for ref in refs
            if ref.dataId["exposure"] not in self._exposures_with_visit
        }
        if new_data_ids:
            self._define_visits(list(new_data_ids.values()))
            self._exposures_with_visit = {*list(self._exposures_with_visit)[-MAX_REMEMBERED_EXPOSURES:], *new_data_ids}

    def _define_visits(self, data_ids: Sequence[Any]) -> None:
        from lsst.obs.base import DefineVisitsConfig, DefineVisitsTask

        config = DefineVisitsConfig()
        self._instrument().applyConfigOverrides("defineVisits", config)
        try:
            DefineVisitsTask(config=config, butler=self._butler).run(data_ids, incremental=True)
        except Exception as error:  # noqa: BLE001 - the raws are ingested; `butler define-visits` can be run at any time
            log.warning("visits are not defined", error=f"{type(error).__name__}: {error}"[:500])

    def ingest_guiders(self, uris: Sequence[str], *, run: str, transfer: str) -> None:
        """Ingest guider files of known exposures; raises like `ingest`, and `MissingRecordError` for unknown ones."""
        from lsst.obs.lsst import ingest_guider

        unknown_obs_ids: list[str] = []
        try:
            ingest_guider(
                self._butler, self._to_resource_paths(uris), run=run, transfer=transfer, register_dataset_type=True,
                on_undefined_exposure=lambda _path, obs_id: unknown_obs_ids.append(obs_id), fail_fast=True,
            )  # fmt: skip
        except RuntimeError as error:
            if unknown_obs_ids:
                raise MissingRecordError(
                    f"the exposure {unknown_obs_ids[0]} has no raw other than guider files yet"
                ) from error
            raise

    def register_exposure(self, uri: str) -> None:
        """Register the exposure of a raw without ingesting the raw; raises like `ingest`."""
        task, registry = self._get_ingest_task("direct"), self._butler.registry
        for exposure in task.groupByExposure([task.extractMetadata(path) for path in self._to_resource_paths([uri])]):
            for name, record in (*exposure.dependencyRecords.items(), ("exposure", exposure.record)):
                registry.syncDimensionData(name, record)

    def _get_ingest_task(self, transfer: str) -> Any:
        if transfer not in self._ingest_tasks:
            from lsst.obs.base import RawIngestConfig, RawIngestTask

            config = RawIngestConfig()
            config.transfer = transfer
            config.failFast = True
            self._ingest_tasks[transfer] = RawIngestTask(config, butler=self._butler)
        return self._ingest_tasks[transfer]

    def _to_resource_paths(self, uris: Sequence[str]) -> list[Any]:
        from lsst.resources import ResourcePath

        return [ResourcePath(to_butler(uri)) for uri in uris]
