"""Outgoing HTTP uses the site's proxy and certificate authorities, and the login in a URL."""

import contextlib
import os
import select
import socket
import socketserver
import threading

import pytest

from rapid.base.http.http_client import MAX_REDIRECTS, HttpClient
from rapid.base.http.site_network import CA_VARIABLES
from tests.support.alerts.services import make_certificate, serve_web
from tests.support.waiting import TIMEOUT_S

LOGIN = "Basic bWU6cC93"
"""The header for ``me:p%2Fw``."""


def get(url: str) -> str:
    return HttpClient().request("GET", url).text


@pytest.fixture(autouse=True)
def _no_proxies(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


class SocksProxy(socketserver.BaseRequestHandler):
    """A proxy by RFC 1928 that demands a login by RFC 1929, and connects to IPv4 addresses."""

    def read(self, size: int) -> bytes:
        return self.request.recv(size, socket.MSG_WAITALL)

    def handle(self) -> None:
        self.read(self.read(2)[1])  # the methods that the client offers
        self.request.sendall(b"\5\2")
        self.server.logins.append((self.read(self.read(2)[1]), self.read(self.read(1)[0])))
        self.request.sendall(b"\1\0")
        request = self.read(10)
        with socket.create_connection((socket.inet_ntoa(request[4:8]), int.from_bytes(request[8:]))) as server:
            self.request.sendall(b"\5\0\0\1" + bytes(6))
            other_end = {server: self.request, self.request: server}
            with contextlib.suppress(OSError):
                while data := (source := select.select(other_end, [], [], TIMEOUT_S)[0][0]).recv(1 << 16):
                    other_end[source].sendall(data)


@pytest.mark.parametrize("scheme", ["socks", "socks5", "socks5h"])
@pytest.mark.parametrize("receiver", ["slack: 'http://{}'", "apprise: 'json://{}'"])
def test_alerts_go_through_a_socks_proxy(web, send_test, monkeypatch, scheme, receiver):
    with socketserver.TCPServer(("127.0.0.1", 0), SocksProxy) as proxy:
        proxy.logins = []
        threading.Thread(target=proxy.handle_request, daemon=True).start()
        monkeypatch.setenv("all_proxy", f"{scheme}://me:p%2Fw@127.0.0.1:{proxy.server_address[1]}")
        status, output = send_test(f"{{{receiver.format(web.url.removeprefix('http://'))}}}")
    assert (status, proxy.logins, len(web.requests)) == (0, [(b"me", b"p/w")], 1), output


def test_a_login_in_netrc_is_not_sent(web, monkeypatch, tmp_path):
    (tmp_path / "netrc").write_text("default login me password secret\n")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    HttpClient().post(web.url, b"", {})
    HttpClient().post(web.url, b"", {"Authorization": "Bearer ours"})
    assert [request.headers.get("Authorization") for request in web.requests] == [None, "Bearer ours"]


@pytest.mark.parametrize(("status", "body"), [(302, b"query"), (303, b""), (307, b"query")])
@pytest.mark.parametrize("is_same_server", [True, False])
def test_a_query_follows_a_redirect_and_takes_its_login_to_no_other_server(web, status, body, is_same_server):
    with serve_web() as other:
        target = web if is_same_server else other
        web.answers.append((status, "", {"Location": "/result" if is_same_server else f"{other.url}result"}))
        response = HttpClient(follows_redirects=True).post(web.url.replace("://", "://me:p%2Fw@"), b"query", {})
    last = target.requests[-1]
    assert (response.text, last.path, last.body) == ("ok", "/result", body)
    assert last.headers.get("Authorization") == (LOGIN if is_same_server else None)


def test_redirects_are_not_followed_for_ever():
    with serve_web(lambda _: (302, "", {"Location": "/"})) as web:
        assert HttpClient(follows_redirects=True).request("GET", web.url).status == 302
    assert len(web.requests) == MAX_REDIRECTS + 1


@pytest.mark.parametrize(("no_proxy", "is_direct"), [("a.example", False), ("127.0.0.1", True), ("127.0.0.0/8", True)])
def test_the_proxy_and_the_server_each_get_their_login(web, monkeypatch, no_proxy, is_direct):
    with serve_web() as proxy:
        monkeypatch.setenv("HTTP_PROXY", proxy.url.replace("://", "://me:p%2Fw@"))
        monkeypatch.setenv("no_proxy", no_proxy)
        assert get(web.url.replace("://", "://me:p%2Fw@")) == "ok"
    (request,) = (web if is_direct else proxy).requests
    assert (request.path, request.headers["Authorization"]) == ("/" if is_direct else web.url, LOGIN)
    assert request.headers.get("Proxy-Authorization") == (None if is_direct else LOGIN)


@pytest.mark.parametrize("variable", CA_VARIABLES)
def test_a_server_with_the_sites_own_authority_is_trusted_once_that_is_named(tmp_path, monkeypatch, variable):
    authority, context = make_certificate(tmp_path)
    with serve_web(tls=context) as web:
        assert "CERTIFICATE_VERIFY_FAILED" in get(web.url)
        monkeypatch.setenv(variable, str(authority))
        assert get(web.url) == "ok"
