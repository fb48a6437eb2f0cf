"""Every call to another system ends with an error if its server accepts connections and never answers.

The timeouts are shortened, but none is added: a call without one would hang here. Redis and a PostgreSQL that freezes
later have tests of their own, as do the buckets of the raws.
"""

import asyncio
import json
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path

import pytest
import urllib3
from kubernetes import client

from payloads.astrometry import butler_catalogue
from payloads.astrometry.butler_catalogue import ButlerCatalogue, ButlerCatalogueConfig
from rapid.alerts.receivers import read_receiver
from rapid.alerts.rules import AlertRule
from rapid.base.http.scopes import ScopeCheck
from rapid.base.runtime.tasks import background_tasks
from rapid.base.runtime.threads import SerialThread, start_in_thread
from rapid.definitions.camera.store import load_camera
from rapid.definitions.telemetry import SeriesStatistic
from rapid.errors import StoreError
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.head.alerts.external_values import ExternalValueReader
from rapid.ingest.files import FileRule, FoundFile, post_to_webhook
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import EventKind
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.outside.gaia.cache import GaiaCache
from rapid.outside.kafka.models import KafkaConfig
from rapid.outside.kafka.subscription import Subscription
from rapid.outside.kafka.values import ValueDecoder
from rapid.outside.telemetry.influx import TelemetryError
from rapid.outside.telemetry.reader import open_telemetry
from rapid.publish import delivery
from rapid.publish.alerts import compose
from rapid.publish.alerts.channels import mail
from rapid.publish.alerts.trial import try_receiver
from rapid.publish.messages import OutboxMessage
from rapid.publish.metric_stores.destination import MetricDestination
from rapid.publish.metric_stores.influx import InfluxConfig, InfluxSink
from rapid.rubin.active_optics.destination import ActiveOpticsDestination
from rapid.rubin.butler.repository import RepositorySettings, open_reader, open_repository
from rapid.rubin.consdb.client import ConsDBClient
from rapid.rubin.consdb.queries import ConsDBQueries
from rapid.rubin.exposure_log.messages import ExposureLog
from rapid.rubin.rubintv.bucket import list_objects
from rapid.rubin.sasquatch.sink import SasquatchConfig, SasquatchSink
from rapid.stores.products import s3
from rapid.stores.products.store import open_products
from rapid.stores.results.connection_timeouts import LIBPQ_TIMEOUTS
from rapid.stores.results.store import open_results
from rapid.system.cluster.api import Cluster
from rapid.system.publish import run_publish
from rapid.system.settings import make_settings
from tests.support.records import make_result, make_summary
from tests.support.waiting import TIMEOUT_S, wait_until

SERIES = {"measurement": "mount", "field": "speed"}


@dataclass(frozen=True)
class SilentServer:
    """A socket whose connections the kernel accepts, and a folder for what a client needs."""

    listener: socket.socket
    folder: Path

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.listener.getsockname()[1]}"

    @property
    def url(self) -> str:
        return f"http://{self.address}"

    @property
    def bucket(self) -> str:
        return f"s3://bucket?endpoint_url={self.url}"

    def make_repository(self, driver: str = "psycopg") -> str:
        """Return the root of a Butler repository whose database is this server."""
        registry = {"db": f"postgresql+{driver}://rapid@{self.address}/butler"}
        (self.folder / "butler.yaml").write_text(json.dumps({"registry": registry}))
        return str(self.folder)


@pytest.fixture
def server(tmp_path, monkeypatch) -> Iterator[SilentServer]:
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
        monkeypatch.setenv(name, "test")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(TIMEOUT_S)
        yield SilentServer(listener, tmp_path)


@pytest.fixture
def short_timeouts(monkeypatch) -> None:
    class ShortTimeout(urllib3.Timeout):
        def __init__(self, *, read: float, **_) -> None:
            super().__init__(connect=TIMEOUT_S, read=min(read, 0.1))

    monkeypatch.setattr("requests.adapters.TimeoutSauce", ShortTimeout)
    monkeypatch.setitem(LIBPQ_TIMEOUTS, "connect_timeout", 2)
    monkeypatch.setattr(s3, "READ_TIMEOUT_S", 0.1)
    monkeypatch.setattr(mail, "TIMEOUT_S", 0.1)
    monkeypatch.setattr(butler_catalogue, "READ_TIMEOUT_S", 0.1)


def deliver(destination: delivery.ResultsDestination) -> None:
    destination.send(OutboxMessage("x", lambda: None), destination.payload(make_summary(), [make_result()]))


def send_alert(**receiver: str) -> None:
    has_arrived, lines = try_receiver(read_receiver(receiver), camera="LSSTCam", display_url="", by="test")
    if not has_arrived:
        raise StoreError(lines[0])


def open_catalogue(server: SilentServer) -> ButlerCatalogue:
    place = {"repository": server.make_repository(), "collections": ["refcats"], "dataset_type": "monster"}
    return ButlerCatalogue(ButlerCatalogueConfig(**place, flux_columns={"r": "r_flux"}))


def prepare_active_optics(server: SilentServer) -> None:
    products = open_products(str(server.folder / "products"))
    with closing(ActiveOpticsDestination(server.make_repository(), "chain", products)) as destination:
        destination.prepare("LSSTCam")


def read_kafka(server: SilentServer) -> None:
    config = KafkaConfig(
        servers=server.address, notifications=["raws"], options={"api.version.request.timeout.ms": 100}
    )
    with closing(Subscription(config, ["raws"], group="test")) as subscription:
        wait_until(lambda: subscription.take(1, timeout_s=0.1))


def list_pods(server: SilentServer) -> None:
    with client.ApiClient(client.Configuration(host=server.url, retries=False)) as api:
        Cluster("rapid", api, request_s=0.1, attempts=2).pods()


def read_seeing(server: SilentServer) -> None:
    monitor = SeeingMonitor(server.url)
    monitor.read()
    if monitor.at(datetime.now(UTC)) is None:
        raise StoreError("there is no seeing")


def post_file(server: SilentServer) -> None:
    post_to_webhook(FoundFile("/movie.mp4", 1, FileRule(pattern="mp4", handler="webhook", url=server.url)))


CALLS: dict[str, Callable[[SilentServer], object]] = {
    "results store": lambda server: open_results(f"postgresql://rapid@{server.address}/results"),
    "Butler, reading calibs or raws": lambda server: open_reader(server.make_repository()),
    "Butler, by psycopg2": lambda server: open_reader(server.make_repository("psycopg2")),
    "Butler, writing results or raws": lambda server: open_repository(
        RepositorySettings(root=server.make_repository()), load_camera("LSSTCam")
    ),
    "Butler, writing wavefronts": prepare_active_optics,
    "Butler, reference catalogue": lambda server: open_catalogue(server).stars_around(30.0, -30.0, 0.2, "r"),
    "S3, reading a product": lambda server: open_products(server.bucket).get("mosaic.jpg"),
    "S3, writing a product or RubinTV's table": lambda server: open_products(server.bucket).put("table.json", b"{}"),
    "S3, listing RubinTV's bucket": lambda server: list_objects(open_products(server.bucket), "lsstcam/"),
    "ConsDB, writing": lambda server: deliver(ConsDBClient(server.url, instrument="lsstcam")),
    "ConsDB, comparing": lambda server: ConsDBQueries(server.url, "lsstcam").read_schema("visit1_quicklook"),
    "InfluxDB, metrics": lambda server: deliver(
        MetricDestination(InfluxSink(InfluxConfig(url=server.url, database="rapid")))
    ),
    "InfluxDB, telemetry": lambda server: open_telemetry({"url": server.url, "database": "efd"}).statistics(
        SeriesStatistic(**SERIES), [datetime.now(UTC)]
    ),
    "Sasquatch": lambda server: deliver(
        MetricDestination(SasquatchSink(SasquatchConfig(url=server.url, namespace="lsst.rapid"), server.folder))
    ),
    "Kafka, broker": read_kafka,
    "Kafka, schema registry": lambda server: ValueDecoder(server.url).decode(b"\0\0\0\0\1record"),
    "exposure log": lambda server: ExposureLog(server.url, None, camera="LSSTCam").update(20261120, 1),
    "Gaia": lambda server: GaiaCache(server.folder, server.url).fetch(10, 0, today=date(2026, 11, 20)),
    "seeing monitor": read_seeing,
    "Gafaelfawr": lambda server: ScopeCheck({"scope": "write", "url": server.url}).is_granted("ann", "token"),
    "Kubernetes": list_pods,
    "webhook for other files": post_file,
    "alerts, webhook": lambda server: send_alert(webhook=server.url),
    "alerts, Slack": lambda server: send_alert(slack=server.url),
    "alerts, Alertmanager": lambda server: send_alert(alertmanager=server.url),
    "alerts, PagerDuty": lambda server: send_alert(pagerduty="key", url=server.url),
    "alerts, Squadcast": lambda server: send_alert(squadcast=server.url),
    "alerts, Watcher": lambda server: send_alert(watcher=server.url),
    "alerts, mail": lambda server: send_alert(email="ann@example.org", smtp=f"smtp://{server.address}"),
    "alerts, Apprise": lambda server: send_alert(apprise=f"json://{server.address}?rto=0.1"),
}


@pytest.mark.parametrize("name", CALLS)
@pytest.mark.usefixtures("short_timeouts")
def test_a_call_to_a_silent_server_ends_as_an_outage(server, name):
    with pytest.raises((StoreError, TelemetryError)):
        start_in_thread(CALLS[name], server).result(TIMEOUT_S)
    server.listener.accept()[0].close()  # the call has reached the server


def test_ccds_do_not_wait_for_a_catalogue_that_still_hangs_and_its_late_answer_ends_the_outage(server, monkeypatch):
    catalogue, may_answer, n_reads = open_catalogue(server), threading.Event(), []

    def read(*_):
        n_reads.append(1)
        may_answer.wait(TIMEOUT_S)
        return [[[30.0], [-30.0], [15.0]]]

    monkeypatch.setattr(catalogue, "_read_around", read)
    with monkeypatch.context() as impatient:
        impatient.setattr(butler_catalogue, "READ_TIMEOUT_S", 0.0)
        for _ in range(2):
            with pytest.raises(StoreError, match="does not respond"):
                catalogue.stars_around(30.0, -30.0, 0.2, "r")
    may_answer.set()
    wait_until(catalogue._last_read.done)
    assert (len(catalogue.stars_around(30.0, -30.0, 0.2, "r")), len(n_reads)) == (1, 2)


def test_an_alert_goes_out_without_a_picture_that_hangs(server, monkeypatch):
    monkeypatch.setattr(compose, "PICTURE_TIMEOUT_S", 0.1)
    monkeypatch.setattr(s3, "READ_TIMEOUT_S", 10 * TIMEOUT_S)
    with closing(open_results(str(server.folder / "results.sqlite"))) as results:
        composer = compose.AlertMessageComposer("", results, lambda: open_products(server.bucket))
        assert start_in_thread(composer._read_picture, "mosaic.jpg", make_summary()).result(TIMEOUT_S) is None


async def test_a_stop_abandons_a_destination_that_is_stuck(monkeypatch):
    monkeypatch.setattr(delivery, "CLOSE_TIMEOUT_S", 0.1)
    destination, is_over = delivery.ResultsDestination(), threading.Event()
    destination.name, thread = "butler", SerialThread("butler")
    destination.close = lambda: thread.submit(is_over.wait).result()
    async with asyncio.timeout(TIMEOUT_S):
        await delivery.close_destination(destination)
    is_over.set()
    thread.shutdown()


async def test_silent_telemetry_takes_none_of_the_threads_with_which_the_head_reaches_its_stores(server):
    rules = [AlertRule(name=f"wind_{n}", telemetry=SERIES, when={"min": 10}) for n in range(33)]
    telemetry = {"url": server.url, "database": "efd", "timeout_s": 60}
    reader = ExternalValueReader("LSSTCam", rules, None, telemetry=telemetry, kafka=None)
    async with background_tasks(*reader.readers()):
        connections = [(await asyncio.to_thread(server.listener.accept))[0] for _ in rules]
        assert not reader.errors_by_rule, "all queries are still waiting"
    for connection in connections:
        connection.close()


async def test_pointing_offsets_are_written_while_rubintvs_bucket_is_silent(server, tmp_path, monkeypatch):
    monkeypatch.setattr(s3, "READ_TIMEOUT_S", 10 * TIMEOUT_S)
    monkeypatch.setitem(delivery.Delivery.__init__.__kwdefaults__, "look_s", 10 * TIMEOUT_S)  # only events wake it
    offsets = {"pointing_offset_ra_arcsec_median": 1.0, "pointing_offset_dec_arcsec_median": 1.0}
    path, stop = tmp_path / "dayObs_20261120.json", asyncio.Event()
    with EmbeddedValkey(tmp_path / "valkey") as valkey:
        places = {"redis_url": valkey.url, "publish_rubintv": server.bucket, "publish_pointing": tmp_path}
        settings = make_settings(camera="LSSTCam", data=tmp_path, **places)
        with closing(open_results(settings.results)) as results:

            def store(seq_num: int) -> None:
                results.put_summary(make_summary(seq_num, metrics=offsets, info={"ra_deg": 0.0, "dec_deg": 0.0}))

            store(1)
            role = asyncio.create_task(run_publish(settings, stop))
            await asyncio.to_thread(wait_until, path.exists)
            store(2)
            async with AsyncJobQueue(valkey.url, "LSSTCam") as job_queue:
                await job_queue.publish(EventKind.SUMMARY_READY)
            await asyncio.to_thread(wait_until, lambda: "2" in json.loads(path.read_text()))
            stop.set()
            await role
