"""Serve the small files of this package, such as scripts and style sheets, without worker threads."""

import contextlib
import stat
from pathlib import Path

from starlette.datastructures import Headers
from starlette.responses import FileResponse, Response
from starlette.staticfiles import StaticFiles
from starlette.types import Scope


class SmallFiles(StaticFiles):
    """Static files that are read in the event loop.

    `StaticFiles` passes each request to a thread four times, which costs more than reading a few kilobytes, and a page
    loads sixty such files. Do not use this class for large files, or for a disk that may stop responding.
    """

    async def get_response(self, path: str, scope: Scope) -> Response:
        """Answer a plain request for an existing file, and leave all other requests to `StaticFiles`."""
        if scope["method"] == "GET" and "range" not in Headers(scope=scope):
            with contextlib.suppress(OSError, ValueError):
                full_path, status = self.lookup_path(path)
                if status is not None and stat.S_ISREG(status.st_mode):
                    response = self.file_response(full_path, status, scope)
                    if not isinstance(response, FileResponse):  # The client's copy is up to date.
                        return response
                    content = Path(full_path).read_bytes()  # noqa: ASYNC240 - see the class's docstring
                    return Response(content, headers=response.headers)
        return await super().get_response(path, scope)
