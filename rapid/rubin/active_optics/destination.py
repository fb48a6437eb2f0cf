"""Send our wavefront fits to the chained Butler collection that the observatory's active optics system (MTAOS) polls.

It is separate from the destination `rapid.rubin.butler.destination`, so that the tables are not queued behind large images.

MTAOS waits until it has a table for every corner. So a corner without a wavefront gets a table without values, whether
the other tables come from our fit or from the observatory's ``ts_wep``. The CCDs of a full-array pair get none: MTAOS
counts their tables to decide whether enough of them have a wavefront.
"""

import contextlib
import json
from collections.abc import Collection, Iterable
from datetime import timedelta

import structlog
from astropy.table import QTable

from payloads.focus.exposures import find_focus_side
from payloads.focus.joint_documents import PARTNER_METRIC, REPORT_PRODUCT, JointReport
from payloads.focus.observatory_frame import find_site_detector, physical_rotator_deg
from payloads.focus.optics import z4_um_per_mm
from payloads.focus.pairs import FocusSide
from payloads.lsst_pipeline.output_run import SET_POINT_DATASET_TYPE
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.threads import SerialThread
from rapid.base.text.json_text import encode_json
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.pipeline.models import is_wavefront_pipeline
from rapid.errors import PayloadError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage
from rapid.rubin.active_optics.set_point import SetPoint, UnknownSetPointError
from rapid.rubin.active_optics.zernike_tables import CONTROLLED_NOLL_INDICES, ZernikeTables, zernike_table
from rapid.rubin.butler.lazy_import import close_butler
from rapid.rubin.butler.repository import convert_transient_errors
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import CalibRecord, DetectorResult, DetectorState, ExposureSummary

log = structlog.get_logger()

MAX_WAVEFRONT_AGE = timedelta(hours=1)
"""Maximum age of a wavefront that is sent. Tables of older exposures would hide those that the collection already has."""


def list_corners(camera: Camera) -> dict[int, list[int]]:
    """Return the halves of each corner sensor, by its extra-focal half, under which its table is stored."""
    halves = [detector for detector in camera.detectors if detector.purpose is DetectorPurpose.WAVEFRONT]
    return {extra.id: [half.id for half in halves if half.raft == extra.raft] for extra in halves if extra.z_mm < 0}


def find_ended_corners(summary: ExposureSummary) -> list[int]:
    """Return the corners for which a wavefront pipeline has done all it can, with or without a result."""
    # RubinTV's admin page selects pipelines by names such as aos_tie.
    is_wavefront = is_wavefront_pipeline(summary.pipeline) or REPORT_PRODUCT in summary.products
    if not is_wavefront or summary.is_in_progress:
        return []
    # A postponed job is run when MTAOS asks for it. A raw that is late for the first summary usually still arrives.
    open_states = {DetectorState.SUPERSEDED} | ({DetectorState.WAITING} if summary.version == 1 else set())
    states_by_corner = {
        corner: {summary.detectors[half].state for half in halves if half in summary.detectors}
        for corner, halves in list_corners(load_camera(summary.camera)).items()
    }
    return [corner for corner, states in states_by_corner.items() if states and not states & open_states]


class ActiveOpticsDestination(ResultsDestination):
    """The destination that writes ``zernikes`` tables to a Butler repository, which is opened at its first use.

    Parameters
    ----------
    root
        Root of the observatory's repository.
    chain
        The CHAINED collection that MTAOS has as its ``run_name``.
    set_point
        The collection with the set point of our fit; see `rapid.rubin.active_optics.set_point.SetPoint`.
    """

    name = "active_optics"
    run = ""  # all runs: MTAOS may request an exposure that the prompt run skipped

    def __init__(self, root: str, chain: str, products: ProductsStore, *, set_point: str = "") -> None:
        self.outbox = {"n_parallel": 1, "pause_max_s": 5.0, "max_age_s": MAX_WAVEFRONT_AGE.total_seconds()}
        self._root, self._chain, self._products = root, chain, products
        self._tables: ZernikeTables | None = None
        self._set_point_collection = set_point
        self._set_point: SetPoint | None = None
        self._notes: list[str] = []
        # The Butler is not thread-safe, and an outbox uses several threads.
        self._butler_thread = SerialThread("active-optics")

    @property
    def notes(self) -> list[str]:
        """Why tables of the last fit were withheld, if the observatory's set point was not known."""
        return self._notes

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:  # noqa: ARG002 - required by the interface
        """Return the fit and the ended corners of a recent summary of the night or of a request; None for reprocessing."""
        key, corners = summary.products.get(REPORT_PRODUCT), find_ended_corners(summary)
        if not (key or corners) or not (summary.run == PROMPT or summary.run.startswith("request-")):
            return None
        if summary.gathered_at is None or utc_now() - as_utc(summary.gathered_at) > MAX_WAVEFRONT_AGE:
            return None
        # MTAOS looks for the tables of a pair under its extra-focal exposure.
        is_intra_focal = find_focus_side(summary) is FocusSide.INTRA
        visit = summary.metrics.get(PARTNER_METRIC, summary.exposure) if is_intra_focal else summary.exposure
        document: dict[str, object] = {"camera": summary.camera, "visit": visit, "run": summary.run, "corners": corners}
        if key:
            document["rotator_deg"] = physical_rotator_deg(summary.info, load_camera(summary.camera))
            document["states"] = {half: status.state for half, status in summary.detectors.items()}
        return encode_json({**document, "report": key and json.loads(self._products.get(key))})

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
        self._butler_thread.call(self._put, data)

    def complete(self, camera: str, visit: int, detectors: Iterable[int]) -> None:
        """Give a table without values to each of these corners that has none. Raises as `send` does."""
        self._butler_thread.call(self._complete, camera, visit, detectors)

    def prepare(self, camera: str) -> None:
        """Open the repository before the first exposure, and create the chained collection, which MTAOS needs at once."""
        self._butler_thread.call(self._open)
        # The tables need the optics, whose packages take a second to load. Without them, there is no fit either.
        with contextlib.suppress(PayloadError):
            z4_um_per_mm(camera, "r")

    def close(self) -> None:
        """Close the repository."""
        if self._tables is not None:
            self._butler_thread.call(close_butler, self._tables.butler)
            self._tables = self._set_point = None
        self._butler_thread.shutdown()

    def _open(self) -> ZernikeTables:
        with convert_transient_errors():
            self._tables = self._tables or ZernikeTables(self._root, self._chain)
        return self._tables

    def _put(self, data: bytes) -> None:
        document = json.loads(data)
        camera, visit = load_camera(document["camera"]), document["visit"]
        corners = list_corners(camera)
        finished = {int(half) for half, state in document.get("states", {}).items() if state == DetectorState.FINISHED}
        fitted: set[int] = set()
        if document["report"]:
            report = JointReport.model_validate(document["report"]).select_terms(CONTROLLED_NOLL_INDICES)
            fitted = {find_site_detector(camera, site).id for site in report.sites} & corners.keys()
            with convert_transient_errors():
                store = self._open_with_visit(camera.name, visit)
                tables = self._make_tables(report, camera, visit, document.get("rotator_deg"))
                if tables:
                    store.put(camera.name, visit, tables, keep_existing=document["run"] != PROMPT)
        searched = {corner for corner, halves in corners.items() if finished.issuperset(halves)}
        self._complete(camera.name, visit, {*document["corners"], *fitted}, searched - fitted)

    def _make_tables(
        self, report: JointReport, camera: Camera, visit: int, rotator_deg: float | None
    ) -> dict[int, QTable]:
        """Return the tables by detector. A site whose set point is unknown gets none, because it would mislead MTAOS."""
        self._set_point = self._set_point or SetPoint(self._open().butler, self._set_point_collection)
        corners, tables, notes = list_corners(camera), {}, []
        for site in report.sites:
            detector = find_site_detector(camera, site).id
            data_ids = [
                {"instrument": camera.name, "visit": visit, "detector": half}
                for half in corners.get(detector, [detector])
            ]
            try:
                departure_um = self._set_point.find_departure_um(report, site, data_ids, rotator_deg)
            except UnknownSetPointError as error:
                notes.append(f"{site.name} has no values, because its {SET_POINT_DATASET_TYPE} is unusable: {error}.")
                log.warning("the set point is unknown", exposure_id=visit, site=site.name, reason=str(error))
            else:
                tables[detector] = zernike_table(report, site, departure_um)
        self._notes = notes[:4]
        return tables

    def _complete(self, camera: str, visit: int, corners: Iterable[int], without_donuts: Collection[int] = ()) -> None:
        with convert_transient_errors():
            if missing := self._open_with_visit(camera, visit).complete(camera, visit, corners, without_donuts):
                log.warning("no wavefront for the active optics", exposure_id=visit, detectors=missing)

    def _open_with_visit(self, camera: str, visit: int) -> ZernikeTables:
        store = self._open()
        if not store.has_visit(camera, visit):
            raise DeferredError(f"the repository does not have the visit {visit} yet")
        return store
