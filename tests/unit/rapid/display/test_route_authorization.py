"""Properties that every HTTP route of the display must have: bounded inputs, and a token for changes."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from pydantic import SecretStr

from rapid.display.app import create_app
from rapid.display.settings import DisplaySettings
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.slow("builds the whole display and its OpenAPI document")

TOKEN = "a-token-of-some-length"
READ_ONLY_POST_ROUTES = {("post", "/api/exclusion-rules/preview")}
"""Routes that take a body but change nothing."""


@pytest.fixture(scope="module")
def app(tmp_path_factory: pytest.TempPathFactory) -> Any:
    folder: Path = tmp_path_factory.mktemp("display")
    return create_app(
        DisplaySettings(
            camera="LSSTCam",
            redis_url="redis://127.0.0.1:1",
            results_url=str(folder / "results.sqlite"),
            products_url=str(folder / "products"),
            token=SecretStr(TOKEN),
        )
    )


def operations(app: Any) -> Iterator[tuple[str, str, dict[str, Any]]]:
    for path, methods in app.openapi()["paths"].items():
        for method, operation in methods.items():
            yield method, path, operation


def list_changing_operations(app: Any) -> list[tuple[str, str, dict[str, Any]]]:
    return [item for item in operations(app) if item[0] != "get" and item[:2] not in READ_ONLY_POST_ROUTES]


def test_every_integer_parameter_has_lower_and_upper_bounds(app: Any) -> None:
    unbounded = []
    for method, path, operation in operations(app):
        for parameter in operation.get("parameters", []):
            for kind in parameter["schema"].get("anyOf", [parameter["schema"]]):
                has_least = {"minimum", "exclusiveMinimum"} & kind.keys()
                has_most = {"maximum", "exclusiveMaximum"} & kind.keys()
                if kind.get("type") == "integer" and not (has_least and has_most):
                    unbounded.append(f"{method} {path} {parameter['name']}")
    assert unbounded == []


def test_every_change_documents_its_token_and_limits_its_body(app: Any) -> None:
    actual = list_changing_operations(app)
    assert len(actual) > 15
    assert [f"{method} {path}" for method, path, operation in actual if "security" not in operation] == []
    assert [f"{m} {p}" for m, p, item in actual if not {"401", "403", "413", "422"} <= item["responses"].keys()] == []


async def test_every_change_is_refused_without_a_token(app: Any) -> None:
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://rapid", timeout=TIMEOUT_S) as api:
        for method, path, operation in list_changing_operations(app):
            position = path
            for parameter in operation.get("parameters", []):
                position = position.replace("{" + parameter["name"] + "}", "1")
            response = await api.request(method.upper(), position, json={})
            assert response.status_code in {401, 422}, (method, path, response.text)
            if response.status_code == 422:  # The path is validated before the token.
                assert response.json()["error"]["field"], (method, path)


@pytest.mark.parametrize("exposure_id", [2**63, 10**30, 0, -1])
async def test_an_impossible_exposure_is_rejected_with_its_field_name(app: Any, exposure_id: int) -> None:
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://rapid", timeout=TIMEOUT_S) as api:
        response = await api.get(f"/api/exposures/{exposure_id}")
    assert response.status_code == 422
    assert "exposure_id" in response.json()["error"]["field"]


async def test_an_unknown_detector_is_rejected_with_its_field_name_in_the_body(app: Any) -> None:
    body = {"exposures": [2026112000001], "detectors": [999], "reason": "light leak"}
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://rapid", timeout=TIMEOUT_S) as api:
        response = await api.post("/api/exposure-exclusions", json=body, headers={"Authorization": f"Bearer {TOKEN}"})
    assert response.status_code == 422
    assert response.json()["error"]["field"] == "detectors"
