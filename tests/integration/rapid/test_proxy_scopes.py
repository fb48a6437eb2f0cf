"""Behind Gafaelfawr, viewing and steering need different scopes. Its mock follows lsst-sqre/gafaelfawr (9084e408)."""

import json

import httpx
import pytest

from rapid.display.app import create_app
from rapid.display.settings import DisplaySettings
from rapid.errors import ConfigurationError
from rapid.job_queue.valkey import free_port
from tests.support.alerts.services import serve_web

TOKENS = {
    "Bearer gt-ann.secret": {"username": "ann", "token_type": "internal", "scopes": ["exec:admin"]},
    "Bearer gt-bob.secret": {"username": "bob", "token_type": "internal", "scopes": []},
}


def describe_token(request) -> tuple[int, str]:
    info = TOKENS.get(request.headers["Authorization"])
    return (200, json.dumps(info)) if info else (401, '{"detail": [{"type": "invalid_token"}]}')


def open_display(folder, scope: dict[str, str]) -> httpx.AsyncClient:
    """Return a client at the proxy's address. The display has no Redis, which is needed only after the access check."""
    settings = DisplaySettings(
        camera="LATISS", redis_url=f"redis://127.0.0.1:{free_port()}/0", results_url=str(folder / "results.sqlite"),
        products_url=str(folder / "products"), token="a-script-token", proxy_header="X-Auth-Request-User",
        trusted_proxies="127.0.0.1", proxy_scope=scope,
    )  # fmt: skip
    return httpx.AsyncClient(transport=httpx.ASGITransport(create_app(settings)), base_url="http://127.0.0.1")


async def post_invalid_request(client: httpx.AsyncClient, headers: dict[str, str]) -> int:
    """Return the status of a change, which is 422 if the client may make it."""
    return (await client.post("/api/requests", json={"select": "nothing"}, headers=headers)).status_code


async def test_only_users_with_the_scope_may_make_changes(tmp_path):
    ann = {"X-Auth-Request-User": "ann", "X-Auth-Request-Token": "gt-ann.secret"}
    viewers = [
        {"X-Auth-Request-User": "bob", "X-Auth-Request-Token": "gt-bob.secret"},
        {"X-Auth-Request-User": "bob", "X-Auth-Request-Token": "gt-ann.secret"},
        {"X-Auth-Request-User": "ann", "X-Auth-Request-Token": "gt-revoked.secret"},
        {"X-Auth-Request-User": "ann"},
    ]
    answers = [describe_token]
    with serve_web(lambda request: answers[-1](request)) as gafaelfawr:
        client = open_display(tmp_path, {"scope": "exec:admin", "url": gafaelfawr.url})
        assert (await client.get("/api/access", headers=ann)).json()["may_change"]
        assert await post_invalid_request(client, ann) == 422
        for viewer in viewers:
            assert not (await client.get("/api/access", headers=viewer)).json()["may_change"]
            assert await post_invalid_request(client, viewer) == 403
        answers.append(lambda _: (502, "Bad Gateway"))
        assert await post_invalid_request(client, ann) == 503
        assert (await client.get("/openapi.json", headers=viewers[0])).status_code == 200
        assert await post_invalid_request(client, {"Authorization": "Bearer a-script-token"}) == 422


def test_a_scope_without_a_url_is_refused(tmp_path):
    with pytest.raises(ConfigurationError, match=r"proxy_scope\.url"):
        open_display(tmp_path, {"scope": "exec:admin"})
