"""Authentication and authorization of changes over HTTP."""

from typing import Any

import httpx
import pytest
from fastapi import FastAPI

from rapid.base.http.access import Access, AccessSettings
from rapid.errors import ConfigurationError
from tests.support.base.access import make_app

TOKEN = "a-long-enough-token"
PROXY_SETTINGS = {"proxy_header": "X-Forwarded-User", "trusted_proxies": "10.0.3.7, fd00::/8"}


async def send_request(
    app: FastAPI, *, peer: str = "10.9.9.9", method: str = "POST", path: str = "/change", **given: Any
):
    transport = httpx.ASGITransport(app, client=(peer, 4000))
    async with httpx.AsyncClient(transport=transport, base_url="http://rapid.example") as client:
        return await client.request(method, path, **given)


def make_bearer_headers(token: str, **more: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {token}"} | more


async def test_without_a_token_configured_every_change_is_refused():
    answer = await send_request(make_app(), headers=make_bearer_headers("anything"))
    assert answer.status_code == 403
    assert "RAPID_TOKEN" in answer.json()["error"]["message"]


@pytest.mark.parametrize(
    "headers",
    [{}, make_bearer_headers("wrong"), make_bearer_headers(""), make_bearer_headers(TOKEN[:-1]), make_bearer_headers(TOKEN + "x"), {"Authorization": TOKEN},
     {"Authorization": f"Basic {TOKEN}"}, {"authorization": "Bearer"}, {"X-Forwarded-User": "eve"}],
)  # fmt: skip
async def test_a_missing_or_wrong_token_is_refused(headers):
    answer = await send_request(make_app(token=TOKEN), headers=headers)
    assert answer.status_code == 401
    assert answer.json()["error"]["code"] == "unauthorized"
    assert TOKEN not in answer.text


async def test_the_right_token_may_change_and_identifies_its_holder():
    app = make_app(token=TOKEN)
    assert (await send_request(app, headers=make_bearer_headers(TOKEN))).json() == {"who": "token", "how": "token"}
    named = await send_request(app, headers=make_bearer_headers(TOKEN, **{"X-Rapid-User": "night\tobserver\x1b"}))
    assert named.json()["who"] == "nightobserver (token)"


@pytest.mark.parametrize(
    ("sent", "name"),
    [
        ("UTF-8''Jos%C3%A9%20Mu%C3%B1oz", "José Muñoz"),
        ("UTF-8''%CE%91%CE%BD%CE%BD%CE%B1", "Αννα"),
        ("UTF-8''ann%0A%1B%5B31m%E2%80%AE%E2%80%A8", "ann[31m"),
        ("UTF-8''%C3%A9" + "%C3%A9" * 99, "é" * 64),
        ("100%25 ann", "100%25 ann"),
        ("UTF-8''100%25%20ann", "100% ann"),
    ],
)
async def test_a_name_arrives_whole_and_without_control_characters(sent, name):
    answer = await send_request(make_app(token=TOKEN), headers=make_bearer_headers(TOKEN, **{"X-Rapid-User": sent}))
    assert answer.json()["who"] == f"{name} (token)"


async def test_several_named_tokens_identify_their_holders():
    app = make_app(token=f"# who has one\nscript {TOKEN}\n\nobserver another-long-token\n")
    assert (await send_request(app, headers=make_bearer_headers(TOKEN))).json()["who"] == "script"
    assert (await send_request(app, headers=make_bearer_headers("another-long-token"))).json()["who"] == "observer"
    assert (await send_request(app, headers=make_bearer_headers("script"))).status_code == 401


@pytest.mark.parametrize(
    ("peer", "headers", "status"),
    [
        ("10.0.3.7", {"X-Forwarded-User": "ann"}, 200),
        ("fd00::17", {"X-Forwarded-User": "ann"}, 200),
        ("::ffff:10.0.3.7", {"X-Forwarded-User": "ann"}, 200),
        ("10.0.3.8", {"X-Forwarded-User": "ann"}, 401),
        ("10.0.3.8", {"X-Forwarded-User": "ann", "X-Forwarded-For": "10.0.3.7"}, 401),
        ("10.0.3.7", {}, 401),
        ("10.0.3.7", {"X-Forwarded-User": " "}, 401),
        ("10.0.3.7", [("X-Forwarded-User", "ann"), ("X-Forwarded-User", "eve")], 401),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Authorization": "Bearer of-the-proxy"}, 200),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Sec-Fetch-Site": "cross-site"}, 403),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Sec-Fetch-Site": "same-origin"}, 200),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Origin": "https://elsewhere.example"}, 403),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Origin": "http://rapid.example"}, 200),
        ("10.0.3.7", {"X-Forwarded-User": "ann", "Origin": "http://["}, 403),
        (
            "10.0.3.7",
            {"X-Forwarded-User": "ann", "Origin": "https://summit.example", "X-Forwarded-Host": "summit.example"},
            200,
        ),
    ],
)
async def test_a_proxy_header_counts_only_from_the_proxy_and_for_same_origin_pages(peer, headers, status):
    answer = await send_request(make_app(**PROXY_SETTINGS), peer=peer, headers=headers)
    assert answer.status_code == status, answer.text
    if status == 200:
        assert answer.json() == {"who": "ann", "how": "proxy"}


@pytest.mark.parametrize(
    ("host", "status"), [("summit.example", 200), ("Summit.example:8080", 200), ("other.example:8080", 403)]
)
async def test_dns_rebinding_does_not_make_a_page_same_origin(host, status):
    headers = {"X-Forwarded-User": "ann", "Host": host, "Origin": f"http://{host}", "Sec-Fetch-Site": "same-origin"}
    answer = await send_request(
        make_app(**PROXY_SETTINGS, hosts="summit.example, rapid"), peer="10.0.3.7", headers=headers
    )
    assert answer.status_code == status


async def test_a_client_can_query_its_permissions():
    app = make_app(token=TOKEN)
    anonymous = await send_request(app, method="GET", path="/api/access")
    assert anonymous.json() == {"principal": "anonymous", "may_change": False, "ways": ["token"]}
    known = await send_request(app, method="GET", path="/api/access", headers=make_bearer_headers(TOKEN))
    assert known.json() == {"principal": "token", "may_change": True, "ways": ["token"]}
    assert (
        await send_request(app, method="GET", path="/api/access", headers=make_bearer_headers("wrong-token"))
    ).status_code == 401


async def test_no_response_allows_other_origins():
    for method in ("POST", "OPTIONS"):
        headers = make_bearer_headers(
            TOKEN, Origin="https://elsewhere.example", **{"Access-Control-Request-Method": "POST"}
        )
        answer = await send_request(make_app(token=TOKEN), method=method, headers=headers)
        assert not [name for name in answer.headers if name.startswith("access-control")]


async def test_a_body_that_is_too_large_is_refused_with_or_without_content_length():
    app = make_app(token=TOKEN)
    headers = make_bearer_headers(TOKEN, **{"Content-Type": "application/json"})
    small = await send_request(app, headers=headers, content=b'"' + b"x" * 900 + b'"')
    assert small.status_code == 200
    declared = await send_request(app, headers=headers, content=b'"' + b"x" * 1100 + b'"')
    assert declared.status_code == 413

    async def pieces():
        for _ in range(20):
            yield b"x" * 100

    streamed = await send_request(app, headers=headers, content=pieces())
    assert streamed.status_code == 413
    assert "1000 bytes" in streamed.text


@pytest.mark.parametrize(
    ("settings", "field"),
    [
        ({"token": "short"}, "token"),
        ({"token": " \n"}, "token"),
        ({"token": "one two three-long-enough"}, "token"),
        ({"proxy_header": "X User", "trusted_proxies": "10.0.0.1"}, "proxy_header"),
        ({"proxy_header": "X-User"}, "trusted_proxies"),
        ({"proxy_header": "X-User", "trusted_proxies": "10.0.0"}, "trusted_proxies"),
    ],
)
def test_an_insecure_setting_is_refused(settings, field):
    with pytest.raises(ConfigurationError) as refused:
        Access(AccessSettings(**settings))
    assert refused.value.field == field


@pytest.mark.parametrize(
    ("page", "status"), [("other.example:8080", 403), ("localhost:8080", 200), ("summit.example", 200)]
)
async def test_without_a_list_of_hosts_a_foreign_page_cannot_bypass_a_proxy_on_this_machine(page, status):
    app = make_app(proxy_header="X-Forwarded-User", trusted_proxies="127.0.0.1")
    headers = {"X-Forwarded-User": "ann", "Host": page, "Origin": f"http://{page}", "Sec-Fetch-Site": "same-origin"}
    answer = await send_request(app, peer="127.0.0.1", path="http://127.0.0.1:8080/change", headers=headers)
    assert answer.status_code == status
