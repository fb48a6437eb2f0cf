"""Find the checkouts of other projects that call this one, and serve our routes to them.

``NAME_CHECKOUT`` names a checkout, ``NAME_PYTHON`` a Python with its requirements. tests/README.md lists the names.
"""

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator

import pytest

from rapid.base.http.http_server import HttpServer
from tests.support.waiting import TIMEOUT_S


def needs(*variables: str) -> pytest.MarkDecorator:
    """Return a mark that skips a test unless these variables are set."""
    unset = [name for name in variables if not os.environ.get(name)]
    return pytest.mark.skipif(bool(unset), reason=f"needs {', '.join(unset)}: see tests/README.md")


@contextlib.asynccontextmanager
async def serve_app(app) -> AsyncIterator[str]:
    """Serve an application on loopback; yield ``HOST:PORT``."""
    ready = asyncio.Event()
    server = HttpServer(app, ready=ready.set, host="127.0.0.1", port=0, log_config=None)
    serving = asyncio.create_task(server.serve())
    try:
        await asyncio.wait_for(ready.wait(), TIMEOUT_S)
        yield f"127.0.0.1:{server.servers[0].sockets[0].getsockname()[1]}"
    finally:
        server.should_exit = True
        await serving
