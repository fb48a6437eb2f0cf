"""Serve several cameras on one display, each under its own URL prefix. URLs without one belong to the first camera.

Each camera has a separate application with its own job queue, night and browsers. This module only routes requests to
them.
"""

from collections.abc import Mapping

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from rapid.display.settings import DisplaySettings


def make_other_camera_settings(settings: DisplaySettings) -> list[DisplaySettings]:
    """Return the settings of each additional camera: those of the first camera, with its own data locations."""
    return [
        settings.model_copy(
            update={
                "camera": name,
                "cameras": {},
                "base_path": f"{settings.base_path}/{name}",
                # Each camera has its own raws, so do not use those of the first camera.
                "raws_url": "",
                **locations.model_dump(exclude_none=True),
            }
        )
        for name, locations in settings.cameras.items()
        if name != settings.camera
    ]


class CameraRouter:
    """ASGI middleware that forwards requests under a camera's name to its application. It does not buffer streams."""

    def __init__(self, app: ASGIApp, first_camera: str, other_camera_apps: Mapping[str, ASGIApp]) -> None:
        self._app = app
        self._first_camera = first_camera
        self._other_camera_apps = other_camera_apps

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Forward a request to the application of the camera that its path names."""
        path, root = scope.get("path", ""), scope.get("root_path", "")
        for name, camera_app in self._other_camera_apps.items():
            camera_prefix = f"{root}/{name}"
            if scope["type"] == "http" and (path == camera_prefix or path.startswith(f"{camera_prefix}/")):
                # Add a trailing slash, because the bare prefix is not a route of the camera's application.
                inner_scope = {
                    **scope,
                    "root_path": camera_prefix,
                    "path": f"{camera_prefix}/" if path == camera_prefix else path,
                }
                await camera_app(inner_scope, receive, prefix_redirects(send, camera_prefix))
                return
        first_camera_prefix = f"{root}/{self._first_camera}"
        if scope["type"] == "http" and (path == first_camera_prefix or path.startswith(f"{first_camera_prefix}/")):
            path_after_prefix = path.removeprefix(first_camera_prefix)
            scope = {**scope, "path": root + (path_after_prefix if path_after_prefix.strip("/") else "/now")}
        await self._app(scope, receive, send)


def prefix_redirects(send: Send, prefix: str) -> Send:
    """Wrap an ASGI ``send`` so that it adds a prefix to Location headers, because the routes do not know the prefix."""

    def add_prefix(name: bytes, value: bytes) -> bytes:
        lacks_prefix = (
            name.lower() == b"location" and value.startswith(b"/") and not value.startswith(f"{prefix}/".encode())
        )
        return prefix.encode() + value if lacks_prefix else value

    async def send_with_prefix(message: Message) -> None:
        if message["type"] == "http.response.start":
            headers = [(name, add_prefix(name, value)) for name, value in message.get("headers", [])]
            message = {**message, "headers": headers}
        await send(message)

    return send_with_prefix
