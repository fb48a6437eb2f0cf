"""Serve the display below a path prefix, such as ``/rapid``, behind a reverse proxy."""

from starlette.types import ASGIApp, Receive, Scope, Send

from rapid.display.site import prefix_redirects


class PathPrefix:
    """Accepts requests with and without the prefix, because some proxies remove it and others do not."""

    def __init__(self, app: ASGIApp, prefix: str) -> None:
        self._app = app
        self._prefix = prefix

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request with the prefix as its root path."""
        if scope["type"] != "http" or scope.get("root_path") == self._prefix:
            await self._app(scope, receive, send)
            return
        path = scope["path"]
        if f"{path}/".startswith(f"{self._prefix}/"):
            path = path.removeprefix(self._prefix) or "/"
        inner_scope = {**scope, "root_path": self._prefix, "path": self._prefix + path}
        await self._app(inner_scope, receive, prefix_redirects(send, self._prefix))
