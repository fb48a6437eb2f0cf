"""A disk cache of the full-resolution images that users view. Missing images are made on request.

One child process makes the images for all cameras of a display, one at a time. The least recently used ones are evicted
before a new one is written. Files are memory-mapped only while a request reads them, so memory use does not grow.
"""

import asyncio
import shutil
import tempfile
import uuid
from collections import OrderedDict
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import structlog
from numpy.typing import NDArray
from pydantic import ValidationError

from rapid.base.http.fair_queue import release_slot
from rapid.base.runtime.line_process import ChildProcessFailedError, LineProcess
from rapid.display.images.models import MASK_FILE, PIXELS_FILE, VARIANCE_FILE, ImageResponse, ImageTask, MissingRawError
from rapid.errors import RapidError, StoreError

log = structlog.get_logger()

MAX_PENDING_IMAGES = 24
"""Maximum number of images that are requested but not ready. Further requests get a transient error."""
BYTES_PER_PIXEL = 5
"""A 32-bit float and a byte of mask planes."""


class ImageNotMadeError(RapidError):
    """An image could not be made."""

    code = "develop_failed"


@dataclass(frozen=True)
class CachedImage:
    """A memory-mapped image. Hold it only briefly, because its disk space cannot be freed while it is mapped.

    Attributes
    ----------
    pixels : ndarray of shape (ny, nx), float32
        In the detector's own frame; read-only.
    mask : ndarray of the same shape, uint8
        Bits in the order of `VIEWER_MASK_PLANES`.
    """

    pixels: NDArray[np.float32]
    mask: NDArray[np.uint8]
    metadata: ImageResponse
    variance: NDArray[np.float32] | None = None

    @classmethod
    def open(cls, folder: Path, metadata: ImageResponse) -> "CachedImage":
        """Map the files that the image process has written to a folder."""
        pixels, mask = (np.load(folder / name, mmap_mode="r") for name in (PIXELS_FILE, MASK_FILE))
        variance = np.load(folder / VARIANCE_FILE, mmap_mode="r") if metadata.has_variance else None
        return cls(pixels, mask, metadata, variance)


@dataclass(frozen=True)
class _CacheEntry:
    folder: Path
    n_bytes: int
    metadata: ImageResponse

    def open(self) -> CachedImage:
        return CachedImage.open(self.folder, self.metadata)


class ImageCache:
    """Provides full-resolution images.

    Parameters
    ----------
    max_images
        Maximum number of cached images.
    max_mb
        Maximum disk space in MB, including the image being made. None means a quarter of the free space.
    timeout_s
        Timeout for making an image, in seconds.
    """

    def __init__(self, *, max_images: int = 32, max_mb: float | None = None, timeout_s: float = 60.0) -> None:
        self._max_images = max_images
        self._max_bytes = shutil.disk_usage(tempfile.gettempdir()).free / 4 if max_mb is None else max_mb * 1e6
        self._folder: tempfile.TemporaryDirectory[str] | None = None
        self._entries: OrderedDict[ImageTask, _CacheEntry] = OrderedDict()
        self._pending: dict[ImageTask, asyncio.Task[CachedImage]] = {}
        self._process_lock = asyncio.Lock()
        self._process = LineProcess("rapid.display.images.image_process", timeout_s=timeout_s, has_low_priority=True)

    async def get(self, task: ImageTask) -> CachedImage:
        """Return an image; it is made from its raw unless it is on disk.

        Raises
        ------
        MissingRawError
            Raised if the raw is missing, or has been replaced.
        ImageNotMadeError
            Raised if it cannot be made for another reason.
        StoreError
            Raised if too many images are in progress.
        """
        if task.raw_uri is None:
            raise MissingRawError
        if task in self._entries:
            self._entries.move_to_end(task)
            try:
                return self._entries[task].open()
            except FileNotFoundError:  # The operating system has cleaned its temporary folder.
                del self._entries[task]
        future = self._pending.get(task)
        if future is None:
            if len(self._pending) >= MAX_PENDING_IMAGES:
                raise StoreError(f"{MAX_PENDING_IMAGES} images are being made; try again later")
            future = self._pending[task] = asyncio.create_task(self._make_image(task))
            future.add_done_callback(lambda _: self._pending.pop(task, None))
            # Retrieve the exception, so that asyncio does not log it if all clients that waited have disconnected.
            future.add_done_callback(lambda finished: finished.cancelled() or finished.exception())
        async with release_slot():  # While waiting, do not count towards the server's limit of concurrent requests.
            return await asyncio.shield(future)

    async def start(self) -> None:
        """Start the child process in advance, because its imports take longer than making an image."""
        async with self._process_lock:
            if self._process.pid is None:
                await self._run_task("")  # An empty task only makes the process load its code.

    async def close(self) -> None:
        """Stop the child process and delete the images."""
        for future in list(self._pending.values()):
            future.cancel()
        await asyncio.gather(*self._pending.values(), return_exceptions=True)
        await self._process.end()
        self._entries.clear()
        if self._folder is not None:
            await asyncio.to_thread(self._folder.cleanup)

    async def _make_image(self, task: ImageTask) -> CachedImage:
        n_bytes = task.n_pixels * BYTES_PER_PIXEL
        if n_bytes > self._max_bytes:
            raise ImageNotMadeError(
                f"cannot make the image: it needs {n_bytes / 1e6:.3g} MB of disk, and the setting images_mb allows "
                f"{self._max_bytes / 1e6:.3g}"
            )
        async with self._process_lock:
            await self._evict(n_bytes)
            self._folder = self._folder or tempfile.TemporaryDirectory(prefix="rapid-images-")
            image_folder = Path(self._folder.name) / uuid.uuid4().hex
            response = await self._run_task(task.model_copy(update={"target": image_folder}).model_dump_json())
            if response.error is not None:
                await asyncio.to_thread(shutil.rmtree, image_folder, ignore_errors=True)
                if response.error.get("kind") == "raw":
                    raise MissingRawError
                raise ImageNotMadeError(f"cannot make the image: {response.error.get('message', 'no reason given')}")
            self._entries[task] = _CacheEntry(image_folder, n_bytes, response)
            return self._entries[task].open()

    async def _evict(self, n_bytes: int) -> None:
        cached = self._entries
        while (
            len(cached) >= self._max_images
            or n_bytes + sum(entry.n_bytes for entry in cached.values()) > self._max_bytes
        ):
            _, oldest = cached.popitem(last=False)
            await asyncio.to_thread(shutil.rmtree, oldest.folder, ignore_errors=True)

    async def _run_task(self, task_json: str) -> ImageResponse:
        try:
            return ImageResponse.model_validate_json(await self._process.request(task_json))
        except (ChildProcessFailedError, ValidationError) as error:
            log.error("the image process did not respond", error=str(error))
            await self._process.end()
            return ImageResponse(error={"message": f"{error}; see the display's log"})
