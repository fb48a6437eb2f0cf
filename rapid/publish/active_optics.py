"""Send our wavefront fits to the chained Butler collection that the observatory's active optics system (MTAOS) polls.

It is separate from the destination `rapid.publish.butler`, so that the tables are not queued behind large images.
"""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

from payloads.focus.exposures import find_focus_side
from payloads.focus.joint_documents import PARTNER_METRIC, REPORT_PRODUCT, JointReport
from payloads.focus.observatory_frame import find_site_detector
from payloads.focus.pairs import FocusSide
from rapid.board.requests.models import PROMPT
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.times import as_utc
from rapid.outside.butler.lazy_import import close_butler
from rapid.outside.butler.repository import convert_transient_errors
from rapid.outside.butler.zernike_tables import ZernikeTables, zernike_table
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import CalibRecord, DetectorResult, ExposureSummary

MAX_WAVEFRONT_AGE = timedelta(hours=1)
"""Maximum age of a wavefront that is sent. Tables of older exposures would hide those that the collection already has."""


class ActiveOptics(ResultsDestination):
    """The destination that writes ``zernikes`` tables to a Butler repository, which is opened at its first use.

    Parameters
    ----------
    root
        Root of the observatory's repository.
    chain
        The CHAINED collection that MTAOS has as its ``run_name``.
    """

    name = "active_optics"
    run = ""  # all runs: MTAOS may request an exposure that the prompt run skipped

    def __init__(self, root: str, chain: str, products: ProductsStore) -> None:
        self.outbox = {"n_parallel": 1, "pause_max_s": 5.0, "max_age_s": MAX_WAVEFRONT_AGE.total_seconds()}
        self._root, self._chain, self._products = root, chain, products
        self._tables: ZernikeTables | None = None
        # The Butler is not thread-safe, and an outbox uses several threads.
        self._butler_thread = ThreadPoolExecutor(1, thread_name_prefix="active-optics")

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:  # noqa: ARG002 - required by the interface
        """Return the wavefront fit of a recent summary of the night's processing or of a request; None for reprocessing."""
        key = summary.products.get(REPORT_PRODUCT)
        if key is None or not (summary.run == PROMPT or summary.run.startswith("request-")):
            return None
        if summary.gathered_at is None or datetime.now(UTC) - as_utc(summary.gathered_at) > MAX_WAVEFRONT_AGE:
            return None
        # MTAOS looks for the tables of a pair under its extra-focal exposure.
        is_intra_focal = find_focus_side(summary) is FocusSide.INTRA
        visit = summary.metrics.get(PARTNER_METRIC, summary.exposure) if is_intra_focal else summary.exposure
        document = {"camera": summary.camera, "visit": visit, "run": summary.run}
        return json.dumps({**document, "report": json.loads(self._products.get(key))}).encode()

    def calib_payload(self, records: list[CalibRecord]) -> None:
        """Return nothing, because MTAOS gets no calibs."""

    def send(self, parcel: OutboxMessage, data: bytes) -> None:  # noqa: ARG002 - the visit is given in `data`
        """Store the tables of one visit. Those of a request do not replace existing ones.

        Raises
        ------
        DeferredError
            Raised if the repository does not have the visit yet.
        StoreError
            Raised if the repository is unavailable.
        """
        self._butler_thread.submit(self._put, data).result()

    def prepare(self, camera: str) -> None:  # noqa: ARG002 - the repository has all cameras
        """Open the repository before the first exposure, and create the chained collection, which MTAOS needs at once."""
        self._butler_thread.submit(self._open).result()

    def close(self) -> None:
        """Close the repository."""
        if self._tables is not None:
            self._butler_thread.submit(close_butler, self._tables.butler).result()
            self._tables = None
        self._butler_thread.shutdown()

    def _open(self) -> ZernikeTables:
        with convert_transient_errors():
            self._tables = self._tables or ZernikeTables(self._root, self._chain)
        return self._tables

    def _put(self, data: bytes) -> None:
        document, store = json.loads(data), self._open()
        camera, visit = load_camera(document["camera"]), document["visit"]
        report = JointReport.model_validate(document["report"])
        with convert_transient_errors():
            if not store.has_visit(camera.name, visit):
                raise DeferredError(f"the repository does not have the visit {visit} yet")
            tables = {find_site_detector(camera, site).id: zernike_table(report, site) for site in report.sites}
            store.put(camera.name, visit, tables, keep_existing=document["run"] != PROMPT)
