"""Store our certified calibration products ("calibs") in the Butler, the Rubin Observatory's data repository.

Each is certified in the Butler's sense: added to a calibration collection with its validity range.

``CAMERA/calib/rapid`` mirrors our calib registry: a withdrawn calib is removed from it, a later calib ends the validity of
an earlier one, and a recertified calib is added again. The datasets always stay in their RUN collection, because existing
results were made with them.
"""

import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import structlog

from rapid.errors import NotFoundError
from rapid.rubin.butler.lazy_import import daf_butler
from rapid.rubin.butler.output import ResultDatasets
from rapid.rubin.butler.repository import convert_transient_errors
from rapid.rubin.butler.storage import StorageFormat
from rapid.rubin.butler.validity import choose_spans
from rapid.stores.results.models import CalibRecord

log = structlog.get_logger()


class CalibDatasets:
    """Puts calibs into a repository. Called from one thread.

    Parameters
    ----------
    stored_datasets
        The writer of result datasets. It also creates the dataset references and collection chains for the calibs.
    load
        Returns the bytes of a calib's file; raises `NotFoundError` if it is gone.
    """

    def __init__(self, stored_datasets: ResultDatasets, load: Callable[[CalibRecord], bytes]) -> None:
        self._result_datasets = stored_datasets
        self._repository = stored_datasets.repository
        self._butler = stored_datasets.repository.butler
        self._load = load

    def put(self, record: CalibRecord) -> Any:
        """Store a calib, certified or not. Return its dataset reference, or None if its file is gone.

        Raises
        ------
        StoreError
            Raised if the repository is unavailable.
        Exception
            Raised by the Butler if it refuses the dataset.
        """
        butler_package = daf_butler()
        with convert_transient_errors():
            ref = self._make_ref(record)
            storage = self._get_storage(record)
            if self._butler._datastore.knows(ref):
                return ref
            try:
                data = self._load(record)
            except NotFoundError as error:
                log.warning("a calib's file is missing and is skipped", calib_id=record.calib_id, error=error.message)
                return None
            with tempfile.TemporaryDirectory(prefix="rapid-butler-") as folder:
                path = Path(folder) / f"calib{storage.extension or '.fits'}"
                path.write_bytes(storage.convert(data))
                dataset = butler_package.FileDataset(path=str(path), refs=[ref], formatter=storage.formatter)
                self._butler.ingest(dataset, transfer="move")
        return ref

    def _make_ref(self, record: CalibRecord) -> Any:
        dimensions: tuple[str, ...] = ("instrument", "detector")
        data_id: dict[str, Any] = {"instrument": record.camera, "detector": record.detector}
        if record.physical_filter is not None:
            self._repository.register_filter(record.physical_filter)
            dimensions += ("physical_filter",)
            data_id["physical_filter"] = record.physical_filter
        run = f"{record.camera}/calib/rapid/{record.valid_from:%Y%m%dT%H%M%S}/v{record.version}"
        self._repository.register_run(run)
        storage_class = self._get_storage(record).storage_class
        return self._result_datasets.make_ref(
            f"rapid_{record.kind}", dimensions, storage_class, data_id, run, is_calib=True
        )

    def _get_storage(self, record: CalibRecord) -> StorageFormat:
        return self._repository.choose_storage(f"rapid_{record.kind}", "RapidImage")

    def certify(self, records: Sequence[CalibRecord], series_member: CalibRecord) -> bool:
        """Update the calibration collection to match our registry, for one kind, detector and filter.

        Parameters
        ----------
        records
            All certified calibs, in any order; if empty, all calibs leave the collection.
        series_member
            Any calib of that kind, detector and filter, in any state. It is needed because ``records`` may be empty.

        Returns
        -------
        changed
            Whether the collection was different before.

        Raises
        ------
        StoreError
            Raised if the repository is unavailable.
        Exception
            Raised by the Butler if it refuses the dataset.
        """
        butler_package = daf_butler()
        by_id = {record.calib_id: record for record in records}
        collection = f"{series_member.camera}/calib/rapid"
        expected_certifications = []
        for span in choose_spans(records):
            ref = self.put(by_id[span.calib_id])
            if ref is not None:
                expected_certifications.append(
                    (ref, butler_package.Timespan(_to_tai(span.begin), None if span.end is None else _to_tai(span.end)))
                )
        with convert_transient_errors():
            series_ref = self._make_ref(series_member)
            self._butler.collections.register(collection, butler_package.CollectionType.CALIBRATION)
            registry = self._butler.registry
            # This query cannot select by detector, so filter here; a year has only some thousands of calibs.
            existing_certifications = {
                (association.ref.id, association.timespan)
                for association in registry.queryDatasetAssociations(
                    series_ref.datasetType,
                    collections=collection,
                    collectionTypes={butler_package.CollectionType.CALIBRATION},
                )
                if association.ref.dataId == series_ref.dataId
            }
            is_changed = existing_certifications != {(ref.id, span) for ref, span in expected_certifications}
            if is_changed:
                with self._butler.transaction():
                    if existing_certifications:
                        all_time = butler_package.Timespan(None, None)
                        registry.decertify(
                            collection, series_ref.datasetType.name, all_time, dataIds=[series_ref.dataId]
                        )
                    for ref, span in expected_certifications:
                        registry.certify(collection, [ref], span)
            self._result_datasets.chain(f"{series_member.camera}/rapid/defaults", collection, last=True)
        return is_changed


def _to_tai(moment: Any) -> Any:
    from astropy.time import Time

    return Time(moment, scale="tai")
