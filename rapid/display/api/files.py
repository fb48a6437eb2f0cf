"""Serve files from the products store, read-only. Browsers may cache the files whose contents never change."""

import asyncio
import hashlib
import json
import re
from pathlib import PurePosixPath

from fastapi import APIRouter, Request
from starlette.responses import Response

from payloads.astrometry.mirrored_tables import correct_positions
from rapid.definitions.camera.store import load_camera
from rapid.errors import NotFoundError, RapidError
from rapid.reports.thumbnails import thumbnail
from rapid.stores.products.naming import is_safe_key
from rapid.stores.products.store import ProductsStore

CONTENT_TYPES = {
    ".jpg": "image/jpeg",
    ".jpeg": "image/jpeg",
    ".png": "image/png",
    ".webp": "image/webp",
    ".json": "application/json",
    ".csv": "text/csv; charset=utf-8",
    ".ecsv": "text/plain; charset=utf-8",
    ".txt": "text/plain; charset=utf-8",
    ".fits": "application/fits",
    ".fz": "application/fits",
    ".gz": "application/gzip",
    ".mp4": "video/mp4",
    ".zip": "application/zip",
}
"""File types shown in the browser. All others are downloads, so that a script in a product cannot run in a page."""

PRODUCTS_WITH_SKY_COORDINATES = {"stars.json", "difference_sources.json"}
"""Suffixes of the keys of products that contain sky coordinates."""

_RANGE_HEADER_REGEX = re.compile(r"bytes=(\d{0,18})-(\d{0,18})")
_VERSIONED_KEY_REGEX = re.compile(r"\.v\d+\.[A-Za-z0-9]+$")


def products_routes(store: ProductsStore) -> APIRouter:
    """Return the route ``/products/{key}`` over a store."""
    router = APIRouter()

    @router.get(
        "/products/{key:path}",
        tags=["products"],
        summary="Download a product",
        response_class=Response,
        responses={200: {"content": {"application/octet-stream": {}}}, 304: {"description": "Not changed"}},
    )
    async def product(key: str, request: Request) -> Response:
        """Return a product file by its key, as listed in an exposure's ``products``."""
        if not is_safe_key(key):
            raise NotFoundError("product", key[:200])
        data = await asyncio.to_thread(_read_product, store, key)
        etag = f'"{hashlib.sha256(data).hexdigest()[:32]}"'
        is_versioned = _VERSIONED_KEY_REGEX.search(key) is not None
        headers = {
            "ETag": etag,
            # A file with a version number in its name (".v2.jpg") never changes. Reprocessing may overwrite others.
            "Cache-Control": "public, max-age=31536000, immutable" if is_versioned else "no-cache",
            "Content-Security-Policy": "default-src 'none'; sandbox",
        }
        if etag in [part.strip() for part in request.headers.get("if-none-match", "").split(",")]:
            return Response(status_code=304, headers=headers)
        media_type = CONTENT_TYPES.get(PurePosixPath(key).suffix.lower())
        if media_type is None:
            media_type = "application/octet-stream"
            headers["Content-Disposition"] = f'attachment; filename="{PurePosixPath(key).name}"'
        if media_type.startswith("video/"):
            return _respond_to_range(data, request.headers.get("range", ""), media_type, headers)
        return Response(data, media_type=media_type, headers=headers)

    @router.get(
        "/thumbnails/{key:path}", tags=["products"], summary="A thumbnail of an image product", response_class=Response
    )
    async def get_thumbnail(key: str) -> Response:
        """Return a JPEG thumbnail, at most 160 pixels wide, of an image product."""
        if not is_safe_key(key):
            raise NotFoundError("picture", key[:200])
        data = await asyncio.to_thread(thumbnail, store, key)
        cache_control = "public, max-age=31536000, immutable" if _VERSIONED_KEY_REGEX.search(key) else "no-cache"
        return Response(data, media_type="image/jpeg", headers={"Cache-Control": cache_control})

    return router


def _read_product(store: ProductsStore, key: str) -> bytes:
    """Read a product. In source catalogues whose WCS was mirrored, correct the sky coordinates."""
    data = store.get(key)
    camera, _, key_after_camera = key.partition("/")
    detector, _, product_name = key_after_camera.rpartition("/")[2].partition(".")
    if product_name not in PRODUCTS_WITH_SKY_COORDINATES:
        return data
    try:
        camera_definition = load_camera(camera)
        table = json.loads(data)
        corrected = correct_positions(table, camera_definition, camera_definition.by_name[detector])
    except (RapidError, ValueError, TypeError, KeyError):
        return data  # It is not a table, or its camera or detector is no longer defined.
    return data if corrected is table else json.dumps(corrected).encode()


def _respond_to_range(data: bytes, range_header: str, media_type: str, headers: dict[str, str]) -> Response:
    """Respond to an HTTP range request, which browsers need for seeking in a movie."""
    headers |= {"Accept-Ranges": "bytes", "Content-Encoding": "identity"}
    match = _RANGE_HEADER_REGEX.fullmatch(range_header.strip())
    if match is None or not any(match.groups()):
        return Response(data, media_type=media_type, headers=headers)
    first, last = match.groups()
    begin = int(first) if first else max(len(data) - int(last), 0)
    end = min(int(last), len(data) - 1) if first and last else len(data) - 1
    if begin > end:
        return Response(status_code=416, headers={"Content-Range": f"bytes */{len(data)}"})
    headers["Content-Range"] = f"bytes {begin}-{end}/{len(data)}"
    return Response(data[begin : end + 1], status_code=206, media_type=media_type, headers=headers)
