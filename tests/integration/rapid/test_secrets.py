"""No secret of a receiver, destination or store is in any error, status, metric or log, however a call to it fails.

Every secret contains `MARKER`, and the servers quote all that they receive. The display's pages and API show the statuses
and errors that are searched here.
"""

import asyncio
import base64
import contextlib
import html
import json
import logging
import os
import re
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator
from datetime import UTC, date, datetime
from functools import partial
from urllib.parse import quote

import pytest
import structlog
from prometheus_client import generate_latest
from typer.testing import CliRunner

from rapid.base.runtime.store_probe import StoreProbe
from rapid.cli.alerts import alerts_app
from rapid.definitions.telemetry import SeriesName
from rapid.errors import RapidError
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.ingest.files import FileRule, FoundFile, post_to_webhook
from rapid.job_queue.client import JobQueue
from rapid.job_queue.valkey import free_port
from rapid.outside.gaia.cache import GaiaCache
from rapid.outside.kafka.models import parse_kafka
from rapid.outside.kafka.subscription import Subscription
from rapid.outside.kafka.values import ValueDecoder
from rapid.outside.telemetry.reader import open_telemetry
from rapid.publish.messages import OutboxMessage
from rapid.rubin.consdb.client import ConsDBClient
from rapid.rubin.sasquatch.adapter import SasquatchAdapter
from rapid.stores.alerts.models import AlertCondition
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products import s3
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from rapid.system.adapters.influx import InfluxAdapter
from rapid.system.alerts import make_alert_senders
from rapid.system.logs import configure_logs
from rapid.system.settings import make_settings
from tests.support.kafka_login import make_login_options, serve_login
from tests.support.outside.kafka import Broker
from tests.support.publish.influx import make_document
from tests.support.waiting import async_wait_until, wait_until

MARKER = "zqxjkv"
LOGIN = f"{MARKER}user:{MARKER}p%2Fword"
ADDRESS = f"{LOGIN}@{{server}}/{MARKER}path/b{MARKER}"
"""An address without its scheme. Some of its secrets have no digit, and one has a character that must be encoded."""

ENCODINGS = (str, partial(quote, safe=""), json.dumps, html.escape, str.upper, lambda text: f"{'x' * 280} {text[4:]}")
"""The ways in which a server may quote a request. In the last, it is where an excerpt is cut off."""


def respond(status: int, body: str = "", headers: str = "") -> str:
    return (
        f"HTTP/1.1 {status} Failed\r\nConnection: close\r\n{headers}Content-Length: {len(body.encode())}\r\n\r\n{body}"
    )


def get_path(request: str) -> str:
    return request.split()[1]


def quote_as_json(request: str) -> str:
    """Return the errors of InfluxDB, Sasquatch and ConsDB in one document."""
    return json.dumps({"error_code": 42205, "message": request, "error": request}).replace("/", "\\/")


HTTP_FAILURES: dict[str, Callable[[str], str] | None] = {
    "nothing listens": None,
    "no response": lambda _: "",
    "a timeout": str,
    "not HTTP": lambda request: f"{request}\r\n",
    "a malformed header": lambda request: respond(500, headers=f"{request}\r\n"),
    "a broken body": lambda request: f"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{request}\r\n",
    "a redirect": lambda request: respond(301, headers=f"Location: {get_path(request)}\r\n"),
    "a redirect to a new secret": lambda _: respond(307, headers="Location: ftp://127.0.0.1:1/vkjxqz\r\n"),
    "a login page": lambda request: respond(200, f"<html>{html.escape(request)}"),
    "400 in JSON": lambda request: respond(400, quote_as_json(request)),
    "401 with the headers": lambda request: respond(401, request.partition(" HTTP/1.1")[2]),
    "403 of S3": lambda request: respond(
        403, f"<Error><Code>Bad</Code><Message>{html.escape(request)}</Message></Error>"
    ),
    "404 with the body": lambda request: respond(404, request.partition(" BODY ")[2]),
    **{
        f"500, quoted in way {index}": lambda request, encode=encode: respond(500, encode(request))
        for index, encode in enumerate(ENCODINGS)
    },
}


class QuotingHandler(socketserver.StreamRequestHandler):
    """Fails as its server's ``fail`` says, which gets the request on one line, with its logins decoded."""

    def handle(self) -> None:
        lines = [self.rfile.readline()]
        while lines[-1].strip():
            lines.append(self.rfile.readline())
        head = b" ".join(lines).decode()
        body = self.rfile.read(int(next(iter(re.findall(r"(?i)content-length: (\d+)", head)), 0))).decode("latin-1")
        logins = [base64.b64decode(login).decode() for login in re.findall(r"Basic (\S+)", head)]
        first_line, _, headers = head.partition("\r\n")
        with contextlib.suppress(OSError):
            self.wfile.write(
                self.server.fail(" ".join([first_line, *logins, *headers.split(), "BODY", body[:200]])).encode()
            )


class SilentHandler(socketserver.StreamRequestHandler):
    """Says nothing until the client gives up."""

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            self.rfile.read()


def shorten_timeouts(monkeypatch) -> None:
    """Make every socket that has a timeout give up soon."""
    set_timeout = socket.socket.settimeout
    monkeypatch.setattr(socket.socket, "settimeout", lambda self, limit_s: set_timeout(self, limit_s and 0.05))


@contextlib.contextmanager
def serve(handler: type, **attributes) -> Iterator[str]:
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) as server:
        server.daemon_threads = True
        vars(server).update(attributes)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


class Outputs:
    """Collects what users could read."""

    def __init__(self) -> None:
        self.texts: dict[str, str] = {}

    def record(self, name: str, call: Callable[[], object]) -> None:
        """Make a call, and keep its result or its error."""
        try:
            self.texts[name] = repr(call())
        except RapidError as error:
            self.texts[name] = json.dumps(error.to_dict(), default=str)
            structlog.get_logger().exception("call failed", call=name)


@pytest.fixture
def outputs(capfd, monkeypatch) -> Iterator[Outputs]:
    """Yield a collection of outputs, and search it and the log afterwards."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.setattr(logging.root, "handlers", [])
    configure_logs()
    collected = Outputs()
    yield collected
    texts = collected.texts | {"log": "".join(capfd.readouterr()), "metrics": generate_latest().decode()}
    encoded_login = base64.b64encode(MARKER.encode()).decode()
    secret = re.compile(f"{MARKER[:4]}|{MARKER[::-1]}|{encoded_login}", re.IGNORECASE)
    found = {
        name: text[max(match.start() - 150, 0) : match.end() + 30]
        for name, text in texts.items()
        if (match := secret.search(text))
    }
    assert not found


async def send_alerts(outputs: Outputs, receivers: list[dict], folder) -> None:
    """Run `rapid alerts test`, and send a real alert until each receiver has failed."""
    (folder / "alerts.yaml").write_text(json.dumps({"receivers": receivers}))
    for command in ("check", "test"):
        result = CliRunner().invoke(
            alerts_app, [command, "--rules", str(folder / "alerts.yaml")], catch_exceptions=False
        )
        outputs.texts[f"rapid alerts {command}"] = result.output
    assert "NOT sent" in result.output
    settings = make_settings(data=folder, alerts=folder / "alerts.yaml")
    with contextlib.closing(open_results(settings.results)) as results:
        problem = AlertCondition(key="disk", severity="critical", text="The disk is full.")
        AlertStore(results.engine).reconcile("LSSTCam", [problem], now=datetime.now(UTC))
        senders, stop = make_alert_senders(settings, results, camera="LSSTCam", may_send=lambda: True), asyncio.Event()
        for sender in senders:
            await sender.offer_due()
        sending = asyncio.gather(*(sender.run(stop) for sender in senders))
        await async_wait_until(lambda: all(sender.status.error or sender.status.n_sent for sender in senders))
        stop.set()
        await sending
    outputs.texts |= {sender.name: sender.status.model_dump_json() for sender in senders}


def call_destinations(outputs: Outputs, url: str, folder) -> None:
    """Call every other HTTP service that a site can configure."""
    token, login = f"{MARKER}token", {"user": f"{MARKER}name", "password": f"{MARKER}pass"}
    settings = make_settings(
        data=folder,
        publish_consdb=url,
        publish_consdb_token=token,
        publish_influx={"url": url, "database": "rapid", **login},
        publish_sasquatch={"url": url, "token": token},
        telemetry={"url": url, **login},
        gaia_url=url,
        seeing_monitor=f"{url}?key={MARKER}query",
        kafka={"servers": "127.0.0.1:1", "schemas": url},
    )
    influx_2 = make_settings(data=folder, publish_influx={"url": url, "org": "o", "bucket": "b", "token": token})
    rows = json.dumps({"day_obs": 20261120, "seq_num": 1, "version": 1, "tables": {"visit1_quicklook": {"": {"a": 1}}}})
    consdb, now = ConsDBClient(url, token=token, instrument="lsstcam"), datetime.now(UTC)
    rule = FileRule(pattern="", handler="webhook", url=settings.seeing_monitor)
    series = SeriesName(measurement="wind", field="speed")
    calls = {
        "ConsDB": lambda: consdb.send(OutboxMessage("key", bytes), rows.encode()),
        "telemetry": lambda: open_telemetry(settings.telemetry).list_sensors(series, now, now),
        "Gaia": lambda: GaiaCache(folder, url).fetch(0, 0, today=date(2026, 11, 20)),
        "seeing monitor": SeeingMonitor(settings.seeing_monitor).read,
        "schema registry": lambda: ValueDecoder(url).decode(bytes(6)),
        "webhook of the ingest role": lambda: post_to_webhook(FoundFile("file", 1, rule)),
    }
    adapters = InfluxAdapter(settings), SasquatchAdapter(settings), InfluxAdapter(influx_2)
    for index, sink in enumerate(adapter.open_sink() for adapter in adapters):
        calls[f"{sink.name} {index}"] = partial(sink.send, [make_document()])
    for name, call in calls.items():
        outputs.record(name, call)


@pytest.mark.parametrize(
    ("failure", "has_proxy"), [*((name, False) for name in HTTP_FAILURES), ("401 with the headers", True)]
)
async def test_no_secret_is_shown_when_a_web_service_fails(outputs, tmp_path, monkeypatch, failure, has_proxy):
    if is_silent := failure == "a timeout":
        shorten_timeouts(monkeypatch)
    with serve(SilentHandler if is_silent else QuotingHandler, fail=HTTP_FAILURES[failure]) as server:
        server = server if HTTP_FAILURES[failure] else f"127.0.0.1:{free_port()}"
        if has_proxy:
            monkeypatch.setenv("http_proxy", f"http://{MARKER}proxy:{MARKER}key@{server}")
        address = ADDRESS.format(server=server)
        url = f"http://{address}?key={MARKER}query"
        options = {"headers": {"X-Key": f"{MARKER}header"}}
        receivers = [
            *({kind: url, **options} for kind in ("slack", "squadcast", "watcher")),
            {"webhook": url, "template": {"key": f"{MARKER}body"}, "headers": {"Authorization": f"Bearer {MARKER}"}},
            {"alertmanager": f"http://{address}", **options},
            {"pagerduty": f"{MARKER}key", "url": url},
            {"apprise": f"ntfy://{LOGIN}@{server}/{MARKER}topic?redirect=no"},
        ]
        await send_alerts(outputs, receivers, tmp_path)
        call_destinations(outputs, f"http://{address}", tmp_path)


class QuotingMailServer(socketserver.StreamRequestHandler):
    """Refuses one command of SMTP, and quotes the login in its reply."""

    def handle(self) -> None:
        refusal = f"{self.server.code} not for {MARKER}user@example.org\r\n".encode()
        self.wfile.write(refusal if self.server.command == "CONNECT" else b"220 ready\r\n")
        for line in self.rfile:
            is_refused = line.upper().startswith(self.server.command.encode())
            self.wfile.write(refusal if is_refused else b"250-hello\r\n250 STARTTLS\r\n")


@pytest.mark.parametrize(("command", "code"), [("CONNECT", 554), ("STARTTLS", 454)])
async def test_no_secret_is_shown_when_a_mail_server_fails(outputs, tmp_path, command, code):
    with serve(QuotingMailServer, command=command, code=code) as server:
        receiver = {"email": "ann@example.org", "smtp": f"smtp://{MARKER}user%40example.org:{MARKER}pass@{server}"}
        await send_alerts(outputs, [receiver], tmp_path)


class QuotingStore(socketserver.BaseRequestHandler):
    """Refuses a login in the words of PostgreSQL, or of a Redis that does not know the command."""

    def handle(self) -> None:
        request = self.request.recv(1 << 16)
        while len(request) == 8:  # PostgreSQL's client asks for encryption
            self.request.sendall(b"N")
            request = self.request.recv(1 << 16)
        if request.startswith(b"*"):
            arguments = b" ".join(b"'%s'" % word for word in request.split(b"\r\n")[2::2])
            self.request.sendall(b"-ERR unknown command, with args beginning with: %s\r\n" % arguments)
        elif user := re.search(rb"user\0(.*?)\0", request):
            fields = b'SFATAL\0C28P01\0Mpassword authentication failed for user "%s"\0\0' % user[1]
            self.request.sendall(b"E" + (len(fields) + 4).to_bytes(4) + fields)


@pytest.mark.parametrize("is_listening", [True, False])
@pytest.mark.parametrize(
    "url",
    [
        f"postgresql://{LOGIN}@{{server}}/rapid",
        f"postgresql://{{server}}/rapid?user={MARKER}&password={MARKER}p",
        f"postgresql://{MARKER}:{MARKER}p/w#d@{{server}}/rapid",
        f"postgres://{LOGIN}@{{server}}/rapid",
        f"redis://{LOGIN}@{{server}}/0",
        f"redis://{{server}}/0?password={MARKER}",
        f"redis+sentinel://{LOGIN}@{{server}}/queue?sentinel_password={MARKER}s",
        f"s3://{LOGIN}@bucket?endpoint_url=http://{{server}}",
        f"https://{LOGIN}@{{server}}/products?token={MARKER}",
    ],
)
def test_no_secret_is_shown_when_a_store_fails(outputs, url, is_listening):
    with serve(QuotingStore) as server:
        url = url.format(server=server if is_listening else f"127.0.0.1:{free_port()}")
        if url.startswith("postgres"):
            outputs.record("results store", lambda: open_results(url))
        elif url.startswith("redis"):
            with JobQueue(url, "LSSTCam", outage_s=0.0) as job_queue:
                outputs.record("job queue", job_queue.ping)
        else:
            outputs.record("products store", lambda: open_products(make_settings(products_url=url).products))
    assert '"message"' in "".join(outputs.texts.values())


async def test_no_key_is_shown_when_a_bucket_fails(outputs, monkeypatch, request):
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"):
        monkeypatch.setenv(name, f"{MARKER}{name.replace('_', '')}")
    request.addfinalizer(s3._client.cache_clear)  # a later server on the same port must not get these keys
    with serve(QuotingHandler, fail=HTTP_FAILURES["403 of S3"]) as server:
        products = open_products(make_settings(products_url=f"s3://bucket?endpoint_url=http://{server}").products)
        outputs.record("products store", lambda: products.get("key"))
        outputs.texts["probe"] = str(await StoreProbe("bucket", lambda: products.get("key")).check(wait_s=60))
    assert "Credential=.../" in outputs.texts["products store"]


@pytest.mark.parametrize(
    ("failure", "reason"),
    [
        ("a refusal", "authentication"),
        ("a timeout", "down"),
        ("nothing listens", "refused"),
        ("a typo", "sasl.pasword"),
    ],
)
def test_no_secret_is_shown_when_the_login_to_kafka_fails(outputs, failure, reason):
    user, password, broker = f"{MARKER}user", f"{MARKER}p/w#d", Broker()
    options = make_login_options(user, password) | {"api.version.request.timeout.ms": 200}
    if failure == "a typo":
        options["sasl.pasword"] = options.pop("sasl.password")
    with (
        serve_login(broker.servers, user, "another", refusal=f'no login for user "{user}" with {password}') as refusing,
        serve(SilentHandler) as silent,
    ):
        servers = {"a refusal": refusing, "a timeout": silent}.get(failure, f"127.0.0.1:{free_port()}")
        config = parse_kafka(make_settings(kafka={"servers": servers, "options": options}).kafka)

        def read() -> None:
            with contextlib.closing(Subscription(config, ["raws"], group="test")) as subscription:
                wait_until(lambda: subscription.take(1, timeout_s=0.1))

        outputs.record("Kafka", read)
    assert reason in outputs.texts["Kafka"].lower()
