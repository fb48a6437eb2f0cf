"""`SmallFiles` answers every request as Starlette's own static files do."""

import httpx
import pytest
from starlette.applications import Starlette
from starlette.routing import Mount
from starlette.staticfiles import StaticFiles

from rapid.base.http.small_files import SmallFiles


@pytest.mark.parametrize(
    ("method", "path", "headers", "status"),
    [
        pytest.param("GET", "js/page.js", {}, 200, id="a file"),
        pytest.param("HEAD", "js/page.js", {}, 200, id="its headers"),
        pytest.param("GET", "js/page.js", {"Range": "bytes=0-2"}, 206, id="a part of it"),
        pytest.param("GET", "js/page.js", {"If-Modified-Since": "Fri, 01 Jan 2100 00:00:00 GMT"}, 304, id="unchanged"),
        pytest.param("POST", "js/page.js", {}, 405, id="a change"),
        pytest.param("GET", "js", {}, 404, id="a folder"),
        pytest.param("GET", "js/missing.js", {}, 404, id="a missing file"),
        pytest.param("GET", "%2e%2e/outside.txt", {}, 404, id="a file outside the folder"),
        pytest.param("GET", "x" * 300, {}, 404, id="a name that is too long"),
    ],
)
async def test_the_response_is_that_of_starlette(tmp_path, method, path, headers, status):
    (tmp_path / "static/js").mkdir(parents=True)
    (tmp_path / "static/js/page.js").write_text("export const one = 1;\n")
    (tmp_path / "outside.txt").write_text("not served")
    responses = []
    for files in (SmallFiles, StaticFiles):
        app = Starlette(routes=[Mount("/static", files(directory=tmp_path / "static"))])
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://rapid") as client:
            response = await client.request(method, f"/static/{path}", headers=headers)
        responses.append((response.status_code, dict(response.headers), response.content))
    assert responses[0] == responses[1]
    assert responses[0][0] == status
