"""Record what the publish role sends for each summary: to ConsDB, the stores of metrics, the telescope and plugins."""

import contextlib
import json
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from payloads.focus.joint_documents import REPORT_PRODUCT, JointReport
from payloads.focus.observatory_frame import find_site_detector
from rapid.base.runtime.plugins import DESTINATIONS, list_entry_points, load_entry
from rapid.definitions.camera.store import load_camera
from rapid.outside.butler.zernike_tables import CONTROLLED_NOLL_INDICES, zernike_table
from rapid.publish.consdb import ConsDBClient
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import OutboxMessage
from rapid.publish.metric_stores.destination import MetricDestination
from rapid.publish.metric_stores.influx import InfluxConfig, InfluxSink
from rapid.publish.metric_stores.sasquatch import SasquatchConfig, SasquatchSink
from rapid.publish.pointing_offsets import PointingOffsetFiles
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.models import OutputTable
from replay.recording.outputs.stand_ins import STAND_IN_URL, StandInServer
from replay.recording.outputs.tables import make_table

Tables = Mapping[str, Mapping[str, Any]]
"""JSON documents by table and row."""

Capture = Callable[[ExposureSummary, list[DetectorResult]], Tables]


def record_destinations(
    summaries: Sequence[ExposureSummary], results: ResultsStore, products: ProductsStore, scratch: Path, instrument: str
) -> Iterator[OutputTable]:
    """Yield what each destination gets, whether the site has configured it or not. ``instrument`` is ConsDB's name."""
    server = StandInServer()
    served = (
        ConsDBClient(STAND_IN_URL, instrument=instrument, products=products, caller=server),
        MetricDestination(SasquatchSink(SasquatchConfig(url=STAND_IN_URL), scratch, caller=server)),
        MetricDestination(InfluxSink(InfluxConfig(url=STAND_IN_URL, database="rapid"), caller=server)),
    )
    captures: dict[str, Capture] = {one.name: partial(_capture_requests, one, server) for one in served}
    captures["active_optics"] = partial(_capture_zernikes, products)
    captures["pointing"] = partial(_capture_body, partial(PointingOffsetFiles, scratch))
    for name in list_entry_points(DESTINATIONS):
        captures[name] = partial(_capture_body, partial(_make_plugin, name))

    for summary in summaries:
        timeless: dict[str, Any] = {"timings": {}, "resources": {}, "finished_at": summary.gathered_at}
        detectors = [result.model_copy(update=timeless) for result in results.results_of(summary)]
        for destination, capture in captures.items():
            try:
                tables = capture(summary, detectors)
            except Exception as error:  # noqa: BLE001 - as in the publish role, one message fails alone
                tables = {"failure": {"": {"error": type(error).__name__}}}
            for name, rows in tables.items():
                yield make_table(destination, f"{name} of {summary.pipeline}", summary.exposure, rows)


def _make_plugin(name: str) -> ResultsDestination:
    destination: ResultsDestination = load_entry(DESTINATIONS, name)()
    return destination


def _capture_requests(
    destination: ResultsDestination, server: StandInServer, summary: ExposureSummary, detectors: list[DetectorResult]
) -> Tables:
    server.tables.clear()
    if body := destination.payload(summary, detectors):
        destination.send(OutboxMessage(str(summary.exposure), lambda: body), body)
    return server.tables


def _capture_body(
    make_destination: Callable[[], ResultsDestination], summary: ExposureSummary, detectors: list[DetectorResult]
) -> Tables:
    """Return the message of a destination that has no stand-in, and that must therefore not send it."""
    with contextlib.closing(make_destination()) as destination:
        body = destination.payload(summary, detectors) if destination.run in {"", summary.run} else None
    if body is None:
        return {}

    try:
        document = json.loads(body.decode())
    except UnicodeDecodeError:
        document = {"checksum": f"{zlib.crc32(body):08x}"}
    except ValueError:
        document = {"text": body.decode()}
    return {"message": {"": document}}


def _capture_zernikes(products: ProductsStore, summary: ExposureSummary, _detectors: list[DetectorResult]) -> Tables:
    """Return the tables for the active optics. Their set point is the telescope's design, which needs no Butler."""
    if REPORT_PRODUCT not in summary.products:
        return {}
    report = JointReport.model_validate_json(products.get(summary.products[REPORT_PRODUCT]))
    report = report.select_terms(CONTROLLED_NOLL_INDICES)

    rows = {}
    for site in report.sites:
        average = zernike_table(report, site, np.zeros(len(report.noll))).as_array()[0]
        detector = find_site_detector(load_camera(summary.camera), site)
        rows[detector.name] = dict(zip(average.dtype.names, average.tolist(), strict=True))
    return {"zernikes": rows}
