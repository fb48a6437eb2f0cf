"""A login with SASL and SCRAM-SHA-512 in front of librdkafka's mock broker, which has none.

It follows Kafka's protocol guide (SaslHandshake 1, SaslAuthenticate 0) and RFC 5802. The client's side is the real one.
It is not Apache Kafka, and it knows no access rules.
"""

import base64
import contextlib
import hashlib
import hmac
import secrets
import socket
import socketserver
import struct
import threading
from collections.abc import Iterator

API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE = 18, 17, 36
UNSUPPORTED_SASL_MECHANISM, SASL_AUTHENTICATION_FAILED = 33, 58
MECHANISM, N_ITERATIONS = b"SCRAM-SHA-512", 4096


def make_login_options(user: str, password: str) -> dict[str, str]:
    """Return librdkafka's options for a login as the summit has it."""
    login = {"sasl.username": user, "sasl.password": password}
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": MECHANISM.decode(), **login}


def pack_string(text: bytes) -> bytes:
    return struct.pack(">h", len(text)) + text


def pack_address(host: str, port: int) -> bytes:
    return host.encode() + struct.pack(">i", port)


def read_frame(stream) -> bytes:
    if len(size := stream.read(4)) < 4:
        raise EOFError
    return stream.read(int.from_bytes(size))


def add_login_apis(response: bytes, version: int) -> bytes:
    """Add the two requests of a login to a response of ApiVersions."""
    if response[4:6] != bytes(2):  # the client will ask again in an older version
        return response
    apis = [struct.pack(">hhh", SASL_HANDSHAKE, 0, 1), struct.pack(">hhh", SASL_AUTHENTICATE, 0, 0)]
    if version >= 3:  # a compact array, with tagged fields
        return response[:6] + bytes([response[6] + 2]) + b"".join(api + b"\0" for api in apis) + response[7:]
    return response[:6] + (int.from_bytes(response[6:10]) + 2).to_bytes(4) + b"".join(apis) + response[10:]


class LoginHandler(socketserver.StreamRequestHandler):
    """Checks one connection's login, and then passes its requests to the broker."""

    def handle(self) -> None:
        with contextlib.suppress(EOFError, OSError), socket.create_connection(self.server.broker) as broker:
            self.broker, self.responses = broker, broker.makefile("rb")
            with self.responses:
                if self.log_in():
                    self.relay()

    def send(self, frame: bytes) -> None:
        self.wfile.write(len(frame).to_bytes(4) + frame)

    def receive(self, expected_api: int) -> tuple[bytes, bytes]:
        """Return the correlation id and the body of the next request other than ApiVersions, which needs no login."""
        while True:
            request = read_frame(self.rfile)
            api, version, _, id_length = struct.unpack(">hhih", request[:10])
            if api == expected_api:
                return request[4:8], request[10 + max(id_length, 0) :]
            if api != API_VERSIONS:
                raise EOFError
            self.broker.sendall(len(request).to_bytes(4) + request)
            self.send(add_login_apis(read_frame(self.responses), version))

    def answer(self, correlation: bytes, token: bytes = b"", refusal: bytes = b"") -> None:
        error = struct.pack(">h", SASL_AUTHENTICATION_FAILED if refusal else 0) + pack_string(refusal)
        self.send(correlation + error + len(token).to_bytes(4) + token)

    def log_in(self) -> bool:
        correlation, body = self.receive(SASL_HANDSHAKE)
        error = 0 if body == pack_string(MECHANISM) else UNSUPPORTED_SASL_MECHANISM
        self.send(correlation + struct.pack(">hi", error, 1) + pack_string(MECHANISM))
        correlation, body = self.receive(SASL_AUTHENTICATE)
        client_first = body[4:].removeprefix(b"n,,")
        fields, salt = dict(field.split(b"=", 1) for field in client_first.split(b",")), secrets.token_bytes(16)
        nonce = fields[b"r"] + secrets.token_hex(8).encode()
        server_first = b"r=%s,s=%s,i=%d" % (nonce, base64.b64encode(salt), N_ITERATIONS)
        self.answer(correlation, server_first)

        correlation, body = self.receive(SASL_AUTHENTICATE)
        client_final, _, proof = body[4:].rpartition(b",p=")
        message = b",".join([client_first, server_first, client_final])
        salted = hashlib.pbkdf2_hmac("sha512", self.server.password, salt, N_ITERATIONS)
        client_key, server_key = (hmac.digest(salted, name, "sha512") for name in (b"Client Key", b"Server Key"))
        signature = hmac.digest(hashlib.sha512(client_key).digest(), message, "sha512")
        expected = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
        if (fields[b"n"], base64.b64decode(proof)) != (self.server.user, expected):
            self.answer(correlation, refusal=self.server.refusal)
            return False
        self.answer(correlation, b"v=" + base64.b64encode(hmac.digest(server_key, message, "sha512")))
        return True

    def relay(self) -> None:
        """Pass frames in both directions. Clients are told our address instead of the broker's."""
        theirs, ours = pack_address(*self.server.broker), pack_address(*self.server.server_address)

        def pass_requests() -> None:
            with contextlib.suppress(OSError, ValueError):
                while data := self.rfile.read1():
                    self.broker.sendall(data)
                self.broker.shutdown(socket.SHUT_RDWR)

        threading.Thread(target=pass_requests, daemon=True).start()
        while True:
            self.send(read_frame(self.responses).replace(theirs, ours))


@contextlib.contextmanager
def serve_login(
    broker: str, user: str, password: str, *, host: str = "127.0.0.1", refusal: str = "invalid credentials"
) -> Iterator[str]:
    """Serve a login for the broker at ``HOST:PORT``, and yield its address. Both hosts' names must be equally long."""
    broker_host, port = broker.split(":")
    assert len(host) == len(broker_host)
    with socketserver.ThreadingTCPServer((host, 0), LoginHandler) as server:
        server.daemon_threads, server.broker = True, (broker_host, int(port))
        server.user, server.password, server.refusal = user.encode(), password.encode(), refusal.encode()
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"{host}:{server.server_address[1]}"
        finally:
            server.shutdown()
