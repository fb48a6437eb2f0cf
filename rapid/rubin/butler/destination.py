"""Write results to a Butler repository, with one message per exposure and one per detector and kind of calib.

Datasets with the same content are left unchanged, so sending a message is idempotent.
"""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import structlog

from rapid.base.runtime.threads import SerialThread
from rapid.base.text.checksums import sha256_hex
from rapid.errors import NotFoundError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import OutboxMessage
from rapid.rubin.butler.calibs import CalibDatasets
from rapid.rubin.butler.output import ResultDatasets, list_output_datasets
from rapid.rubin.butler.repository import Repository
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.changes import DeliveryLedger
from rapid.stores.results.models import CalibRecord, CalibState, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

MAX_LEDGER_NAME_LENGTH = 200


def make_ledger_name(root: str) -> str:
    """Return a repository's name in the delivery ledger, the table that records which results it has received."""
    name = f"butler {root}"
    return name if len(name) <= MAX_LEDGER_NAME_LENGTH else f"butler {sha256_hex(root)}"


class ButlerDestination(ResultsDestination):
    """A Butler repository as a destination. It is opened at its first use.

    Parameters
    ----------
    open_repository
        Opens the repository. Raises `StoreError` for transient errors.
    calibs
        Folder of certified calibs.
    root
        The repository's root, or any unique name.
    """

    name = "butler"
    run = ""

    def __init__(
        self,
        open_repository: Callable[[], Repository],
        results: ResultsStore,
        products: ProductsStore,
        calibs: Path,
        *,
        root: str = "",
    ) -> None:
        self._open_repository = open_repository
        self._results = results
        self._products = products
        self._calibs_folder = calibs
        self._ledger = DeliveryLedger(results.engine)
        self._ledger_name = make_ledger_name(root)
        self._result_datasets: ResultDatasets | None = None
        self._calib_datasets: CalibDatasets | None = None
        self._repository: Repository | None = None
        # The Butler is not thread-safe, and an outbox uses several threads.
        self._butler_thread = SerialThread("butler")
        self._published_calibs: set[str] = set()

    @property
    def place(self) -> str:
        """The name of this repository in the delivery ledger."""
        return self._ledger_name

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:
        """Return a summary and its detector results as JSON; None if no detector has finished."""
        if not summary.n_finished:
            return None
        document = {
            "summary": summary.model_dump(mode="json"),
            "results": [result.model_dump(mode="json") for result in results],
        }
        return json.dumps(document, sort_keys=True).encode()

    def calib_payload(self, records: list[CalibRecord]) -> bytes | None:
        """Return the certified calibs of a detector and kind as JSON.

        The key ``line`` holds one calib in any state, which identifies the detector and kind even if none is certified.
        """
        accepted = [record for record in records if record.state in {CalibState.CERTIFIED, CalibState.WITHDRAWN}]
        if not accepted:
            return None  # Rejected and unconfirmed calibs were never published.
        certified = [record.model_dump(mode="json") for record in accepted if record.state is CalibState.CERTIFIED]
        return json.dumps({"line": accepted[0].model_dump(mode="json"), "records": certified}, sort_keys=True).encode()

    def send(self, parcel: OutboxMessage, data: bytes) -> None:  # noqa: ARG002 - the exposure is given in `data`
        """Put an exposure's datasets, or certify calibs."""
        # The Butler's errors do not show whether they are transient, so the outbox retries a limited number of times.
        self._butler_thread.call(self._put, json.loads(data))

    def prepare(self, camera: str) -> None:
        """Open the repository. If it is new, reset its entries in the delivery ledger.

        Raises
        ------
        StoreError
            Raised if the repository is unavailable.
        """
        self._butler_thread.call(self._open, camera)

    def close(self) -> None:
        """Close the repository."""
        if self._repository is not None:
            self._butler_thread.call(self._repository.close)
        self._butler_thread.shutdown()

    def _open(self, camera: str) -> tuple[ResultDatasets, CalibDatasets]:
        if self._result_datasets is None or self._calib_datasets is None:
            self._repository = self._open_repository()
            if self._repository.is_new:
                self._ledger.forget(self._ledger_name, camera)
                self._repository.is_new = False
            self._result_datasets = ResultDatasets(self._repository)
            self._calib_datasets = CalibDatasets(self._result_datasets, self._load_calib)
        return self._result_datasets, self._calib_datasets

    def _put(self, document: dict[str, Any]) -> None:
        if "line" in document:
            self._certify_calibs(document)
            return
        summary = ExposureSummary.model_validate(document["summary"])
        result_datasets, calibs = self._open(summary.camera)
        results = [DetectorResult.model_validate(fields) for fields in document["results"]]
        result_datasets.register(summary, [result.provenance.raw for result in results])
        n_new = result_datasets.put_exposure(summary, list_output_datasets(summary, results, self._products.get))
        for result in results:
            for calib_id in (*result.provenance.calibs.values(), *_get_built_calibs(result)):
                self._put_calib(calibs, summary.camera, calib_id)
        log.info("exposure put into the Butler", exposure_id=summary.exposure, pipeline=summary.pipeline, n_new=n_new)

    def _put_calib(self, calibs: CalibDatasets, camera: str, calib_id: str) -> None:
        """Store a calib that a result used, and update the calibration collection from our calib registry."""
        if calib_id in self._published_calibs:
            return
        try:
            record = self._results.calib(camera, calib_id)
        except NotFoundError as error:
            log.warning("unknown calib is skipped", calib_id=calib_id, error=error.message)
            return
        if calibs.put(record) is None:
            return
        versions = self._results.calibs(
            camera, kind=record.kind, detector=record.detector, physical_filter=record.physical_filter or ""
        )
        calibs.certify(versions, record)
        self._published_calibs.add(calib_id)

    def _certify_calibs(self, document: dict[str, Any]) -> None:
        identifying_record = CalibRecord.model_validate(document["line"])
        _, calibs = self._open(identifying_record.camera)
        records = [CalibRecord.model_validate(record) for record in document["records"]]
        if calibs.certify(records, identifying_record):
            log.info(
                "calibs certified in the Butler",
                kind=identifying_record.kind,
                detector=identifying_record.detector,
                n_calibs=len(records),
            )

    def _load_calib(self, record: CalibRecord) -> bytes:
        try:
            return (self._calibs_folder / record.path).read_bytes()
        except FileNotFoundError as error:
            raise NotFoundError("calib file", record.path) from error


def _get_built_calibs(result: DetectorResult) -> tuple[str, ...]:
    """Return the calib that a job built, if it was certified. Rejected calibs are not published."""
    calib_id = result.metrics.get("calib_id")
    is_certified = result.metrics.get("calib_state") == CalibState.CERTIFIED.value
    return (calib_id,) if isinstance(calib_id, str) and is_certified else ()
