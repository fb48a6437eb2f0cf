"""Servers on loopback that receive notifications: a real SMTP server, and mocks of web services."""

import contextlib
import email
import email.policy
import ipaddress
import json
import ssl
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from aiosmtpd.controller import Controller
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from rapid.job_queue.valkey import free_port
from tests.support.waiting import TIMEOUT_S


@dataclass
class Request:
    path: str
    headers: dict[str, str]
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


@dataclass
class MockWebServer:
    """A server's address, the requests that it has received, and its next responses. After those it responds ``ok``."""

    url: str = ""
    requests: list[Request] = field(default_factory=list)
    answers: list[tuple] = field(default_factory=list)
    """Each has a status, a text, and optionally headers."""

    @property
    def documents(self) -> list:
        return [request.json for request in self.requests]


@contextlib.contextmanager
def serve_web(answer: Callable | None = None, tls: ssl.SSLContext | None = None) -> Iterator[MockWebServer]:
    web = MockWebServer()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = Request(self.path, dict(self.headers), self.rfile.read(int(self.headers["Content-Length"] or 0)))
            web.requests.append(request)
            status, text, *headers = answer(request) if answer else web.answers.pop(0) if web.answers else (200, "ok")
            self.send_response(status)
            for name, value in dict(*headers).items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(text.encode())

        do_GET = do_POST  # noqa: N815 - the name that the base class calls

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        web.url = f"http{'s' * bool(tls)}://127.0.0.1:{server.server_port}/"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield web
        finally:
            server.shutdown()


class PagerDuty:
    """The Events API v2, by its reference: required fields, allowed values, and incidents by ``dedup_key``."""

    def __init__(self) -> None:
        self.incidents: dict[str, str] = {}
        self.pages: list[str] = []

    @property
    def open(self) -> list[str]:
        return [key for key, state in self.incidents.items() if state == "trigger"]

    def __call__(self, request: Request) -> tuple[int, str]:
        event = request.json
        action, key, payload = event.get("event_action"), event.get("dedup_key", ""), event.get("payload", {})
        is_valid = len(event.get("routing_key", "")) == 32 and 0 < len(key) <= 255
        if action == "trigger":
            is_valid &= 0 < len(payload.get("summary", "")) <= 1024 and bool(payload.get("source"))
            is_valid &= payload.get("severity") in {"critical", "error", "warning", "info"}
            is_valid &= all(image["src"].startswith("https://") for image in event.get("images", ()))
        if not is_valid or action not in {"trigger", "acknowledge", "resolve"}:
            return 400, '{"status": "invalid event"}'
        if self.incidents.get(key, "resolve") != "resolve":  # a trigger is only added to the log of an open incident
            self.incidents[key] = self.incidents[key] if action == "trigger" else action
        elif action == "trigger":
            self.incidents[key] = action
            self.pages.append(payload["severity"])
        return 202, json.dumps({"status": "success", "dedup_key": key})


class Squadcast:
    """The Incident Webhook, by its manual and the Watcher's notes: each trigger opens an incident; at most 30 kB."""

    def __init__(self) -> None:
        self.open: list[str] = []
        self.pages: list[str] = []

    def __call__(self, request: Request) -> tuple[int, str]:
        event = request.json
        if len(request.body) > 30_000:
            return 413, ""
        if event.get("status") == "resolve":
            self.open = [event_id for event_id in self.open if event_id != event["event_id"]]
        elif event.get("status") == "trigger" and event.get("message") and event.get("description"):
            self.open.append(event["event_id"])
            self.pages.append(event["priority"])
        else:
            return 400, ""
        return 202, ""


class Mailbox:
    """The handler of an SMTP server. ``refusals`` has the reply for some recipients, for ``DATA``, or for ``image/jpeg``."""

    def __init__(self) -> None:
        self.address = ""
        self.refusals: dict[str, str] = {}
        self.envelopes: list = []

    async def handle_RCPT(self, _server, _session, envelope, address, _options) -> str:  # noqa: N802 - aiosmtpd's name
        if address not in self.refusals:
            envelope.rcpt_tos.append(address)
        return self.refusals.get(address, "250 OK")

    async def handle_DATA(self, _server, _session, envelope) -> str:  # noqa: N802 - aiosmtpd's name
        if "image/jpeg" in self.refusals and b"image/jpeg" in envelope.content:
            return self.refusals["image/jpeg"]
        if "DATA" not in self.refusals:
            self.envelopes.append(envelope)
        return self.refusals.get("DATA", "250 OK")

    def read(self, recipient: str) -> list:
        own = (envelope for envelope in self.envelopes if recipient in envelope.rcpt_tos)
        return [email.message_from_bytes(envelope.content, policy=email.policy.default) for envelope in own]


@contextlib.contextmanager
def serve_mail(**options) -> Iterator[Mailbox]:
    mailbox = Mailbox()
    server = Controller(mailbox, hostname="127.0.0.1", port=free_port(), ready_timeout=TIMEOUT_S, **options)
    mailbox.address = f"127.0.0.1:{server.port}"
    server.start()
    try:
        yield mailbox
    finally:
        server.stop()


def make_certificate(folder: Path) -> tuple[Path, ssl.SSLContext]:
    """Return the file of a self-signed certificate for 127.0.0.1, and a server's context with it."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "observatory")])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - timedelta(days=1), now + timedelta(days=1))
    hosts = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    certificate = builder.add_extension(hosts, critical=False).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    (folder / "ca.pem").write_bytes(certificate.public_bytes(pem))
    (folder / "key.pem").write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "ca.pem", folder / "key.pem")
    return folder / "ca.pem", context
