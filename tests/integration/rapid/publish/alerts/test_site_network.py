"""Outgoing HTTP uses the site's proxy and certificate authorities, and the login in a URL."""

import os

import pytest

from rapid.base.http.http_client import HttpClient
from rapid.base.http.site_network import CA_VARIABLES, open_url
from tests.integration.rapid.publish.alerts.services import make_certificate, serve_web
from tests.support.waiting import TIMEOUT_S

LOGIN = "Basic bWU6cC93"
"""The header for ``me:p%2Fw``."""


def get_with_client(url: str) -> str:
    return HttpClient().request("GET", url).text


def get_with_opener(url: str) -> str:
    try:
        with open_url(url, {}, timeout_s=TIMEOUT_S) as response:
            return response.read().decode()
    except OSError as error:
        return str(error)


@pytest.fixture(params=[get_with_client, get_with_opener])
def get(request, monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    return request.param


@pytest.mark.parametrize(("no_proxy", "is_direct"), [("a.example", False), ("127.0.0.1", True), ("127.0.0.0/8", True)])
def test_the_proxy_and_the_server_each_get_their_login(get, web, monkeypatch, no_proxy, is_direct):
    with serve_web() as proxy:
        monkeypatch.setenv("HTTP_PROXY", proxy.url.replace("://", "://me:p%2Fw@"))
        monkeypatch.setenv("no_proxy", no_proxy)
        assert get(web.url.replace("://", "://me:p%2Fw@")) == "ok"
    (request,) = (web if is_direct else proxy).requests
    assert (request.path, request.headers["Authorization"]) == ("/" if is_direct else web.url, LOGIN)
    assert request.headers.get("Proxy-Authorization") == (None if is_direct else LOGIN)


@pytest.mark.parametrize("variable", CA_VARIABLES)
def test_a_server_with_the_sites_own_authority_is_trusted_once_that_is_named(get, tmp_path, monkeypatch, variable):
    authority, context = make_certificate(tmp_path)
    with serve_web(tls=context) as web:
        assert "CERTIFICATE_VERIFY_FAILED" in get(web.url)
        monkeypatch.setenv(variable, str(authority))
        assert get(web.url) == "ok"
