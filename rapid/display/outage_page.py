"""The page of a display that starts while its results store is unavailable. It keeps the address and the probes alive."""

import html

from fastapi import FastAPI
from fastapi.responses import HTMLResponse

from rapid.base.runtime.progress import list_reports
from rapid.coordination.health.findings import list_findings

PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="refresh" content="5">
<meta name="color-scheme" content="dark">
<title>The display is waiting</title>
<h1>The display is waiting for its results store</h1>
<p role="alert">{reason}</p>
<p>This page reloads by itself.</p>
</html>
"""


def make_outage_app() -> FastAPI:
    """Return an application that is alive, and answers all else with the findings of this process."""
    app = FastAPI(docs_url=None, redoc_url=None, openapi_url=None)

    @app.get("/{path:path}")
    async def explain(path: str) -> HTMLResponse:
        reason = " ".join(finding.text for finding in list_findings(None, list_reports()))
        status_code = 200 if path.endswith("healthz") else 503
        return HTMLResponse(PAGE.format(reason=html.escape(reason)), status_code, headers={"Retry-After": "5"})

    return app
