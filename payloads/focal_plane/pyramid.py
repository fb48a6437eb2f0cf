"""A mosaic as a pyramid of tiles, in one product: a zip archive without compression.

One object is stored per mosaic, because a night of a thousand exposures would otherwise make half a million small ones.
It holds ``info.json`` (a `PyramidInfo`) and ``{scale}/{column}_{row}.jpg``, where ``scale`` is the binning factor
relative to detector pixels: 8, 16, 32 ... Tiles without a detector are omitted. Scales finer than that of the overview
picture are omitted too, because they would take three quarters of the time. The display draws them on request.
"""

import io
import zipfile
from dataclasses import dataclass
from datetime import datetime

import numpy as np
from numpy.typing import NDArray
from pydantic import ConfigDict, Field, ValidationError

from payloads.focal_plane.mosaic import BINNING, MAX_UNTILED_SIDE_PX, downsample_by_two, to_jpeg
from payloads.focal_plane.stretch import BACKGROUND_GREY, Stretch
from rapid.definitions.camera.geometry import extent_mm
from rapid.definitions.camera.models import Camera
from rapid.documents import Model
from rapid.errors import NotFoundError, StoreError

TILE_PX = 512
"""Side of a tile. A screen needs a dozen tiles, each with one request of 50 kB."""
TILE_JPEG_QUALITY = 82
INFO_FILE = "info.json"


class PyramidLevel(Model):
    """One scale of a pyramid."""

    model_config = ConfigDict(frozen=True)

    scale: int = Field(ge=1, description="Binning factor relative to detector pixels.")
    width: int
    height: int
    columns: int
    rows: int

    @classmethod
    def from_shape(cls, scale: int, shape: tuple[int, ...]) -> "PyramidLevel":
        """Return the level of a picture with this height and width."""
        height, width = shape
        return cls(scale=scale, width=width, height=height, columns=-(-width // TILE_PX), rows=-(-height // TILE_PX))


class PyramidInfo(Model):
    """The metadata of a pyramid, for a viewer."""

    model_config = ConfigDict(frozen=True)

    tile_px: int
    pixel_mm: float = Field(description="Side of a detector's pixel [mm].")
    extent_mm: tuple[float, float, float, float] = Field(description="x_min, x_max, y_min, y_max of the picture [mm].")
    levels: tuple[PyramidLevel, ...] = Field(description="Finest first.")
    stretch: Stretch
    unit: str = ""
    factors: dict[int, float] = Field(default_factory=dict, description="Scale that was applied to each detector.")


@dataclass(frozen=True)
class RenderedMosaic:
    """The stored forms of a mosaic: an overview JPEG of the whole focal plane, and the archive of tiles."""

    picture: bytes
    tiles: bytes


def draw_pyramid(
    camera: Camera,
    mosaic: NDArray[np.uint8],
    stretch: Stretch,
    *,
    unit: str = "",
    factors: dict[int, float] | None = None,
    binning: int = BINNING,
) -> RenderedMosaic:
    """Cut a mosaic at the binned scale into tiles of every scale.

    Parameters
    ----------
    mosaic : ndarray of shape (ny, nx), uint8
        As from `payloads.focal_plane.mosaic.draw_mosaic`.
    stretch, binning
        The stretch and binning factor with which the mosaic was drawn.
    """
    buffer = io.BytesIO()
    levels: list[PyramidLevel] = []
    picture = None
    scale = binning
    image = mosaic
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_STORED) as archive:
        while True:
            levels.append(level := PyramidLevel.from_shape(scale, image.shape))
            for row in range(level.rows):
                for column in range(level.columns):
                    tile = image[row * TILE_PX : (row + 1) * TILE_PX, column * TILE_PX : (column + 1) * TILE_PX]
                    if (tile != BACKGROUND_GREY).any():
                        _write(archive, tile_name(scale, column, row), to_jpeg(tile, quality=TILE_JPEG_QUALITY))
            if picture is None and max(image.shape) <= MAX_UNTILED_SIDE_PX:
                picture = to_jpeg(image)
            if max(image.shape) <= TILE_PX:
                break
            image, scale = downsample_by_two(image), scale * 2
        info = PyramidInfo(
            tile_px=TILE_PX,
            pixel_mm=camera.detectors[0].pixel_mm,
            extent_mm=extent_mm(camera),
            levels=tuple(levels),
            stretch=stretch,
            unit=unit,
            factors=factors or {},
        )
        _write(archive, INFO_FILE, info.model_dump_json().encode())
    return RenderedMosaic(picture=picture if picture is not None else to_jpeg(image), tiles=buffer.getvalue())


def _write(archive: zipfile.ZipFile, name: str, data: bytes) -> None:
    # Use a fixed date, so that processing the same pixels again gives identical bytes.
    archive.writestr(zipfile.ZipInfo(name, datetime(1980, 1, 1).timetuple()[:6]), data)  # noqa: DTZ001 - zip has no zone


def tile_name(scale: int, column: int, row: int) -> str:
    """Return a tile's name in the archive."""
    return f"{scale}/{column}_{row}.jpg"


class Pyramid:
    """A stored pyramid.

    Parameters
    ----------
    data
        The archive.

    Raises
    ------
    StoreError
        Raised if the data are not a pyramid, or damaged.
    """

    def __init__(self, data: bytes) -> None:
        try:
            self._archive = zipfile.ZipFile(io.BytesIO(data))
            self.info = PyramidInfo.model_validate_json(self._archive.read(INFO_FILE))
        except (zipfile.BadZipFile, KeyError, ValidationError, EOFError) as error:
            raise StoreError(f"not a tile pyramid: {error}") from error
        self._names = frozenset(self._archive.namelist())

    def tile(self, scale: int, column: int, row: int) -> bytes | None:
        """Return a tile; None for a tile without a detector.

        Raises
        ------
        NotFoundError
            Raised for a tile outside the pyramid.
        """
        level = next((level for level in self.info.levels if level.scale == scale), None)
        name = tile_name(scale, column, row)
        if level is None or not (0 <= column < level.columns and 0 <= row < level.rows):
            raise NotFoundError("tile", name)
        if name not in self._names:
            return None
        try:
            return self._archive.read(name)
        except zipfile.BadZipFile as error:
            raise StoreError(f"damaged tile {name}: {error}") from error
