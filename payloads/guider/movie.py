"""Make movies from the stamps of guiders, which are the small images that they read out during an exposure."""

import io
import itertools
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.movie import encode
from payloads.quantiles import robust_scatter

HEIGHT_PX = 400
"""Approximate height of a movie. Stamps are enlarged by an integer factor, so that all pixels have the same size."""
FRAMES_PER_S = 10
MAX_FRAMES = 600
"""Maximum number of frames, which is one minute. Longer series skip some stamps."""
CUTOUT_PX = 20
"""Side of the cutout around a star [px], which is four arcseconds."""
TILE_PX, LABEL_PX = 300, 24
"""Size of each guider in the combined movie, and of its name above it [px]."""


@dataclass(frozen=True)
class MoviePanel:
    """One guider's movie and its position in the combined movie: rows from the top, columns from the left."""

    name: str
    row: int
    column: int
    movie: bytes


def stretch_stamps(stamps: NDArray[np.float32]) -> NDArray[np.uint8]:
    """Return stamps as grey levels, with the same scale for all, so that changes of brightness are visible.

    Parameters
    ----------
    stamps : ndarray of shape (n, ny, nx), float32, ADU

    Returns
    -------
    grey : ndarray of shape (n, ny, nx), uint8
    """
    low = float(np.median(stamps))
    scatter = robust_scatter(stamps, low)
    low -= 2.0 * scatter
    high = max(float(stamps.max()), low + max(10.0 * scatter, 1.0))
    stretched = np.arcsinh(np.clip((stamps - low) / (high - low), 0.0, 1.0) * 20.0) / np.arcsinh(20.0)
    return np.asarray(np.round(255.0 * stretched), dtype=np.uint8)


def make_movie(stamps: NDArray[np.float32], centroids: NDArray[np.float64] | None = None) -> bytes:
    """Return the stamps as a movie: H.264 in an MP4, which can play while it loads.

    Parameters
    ----------
    stamps : ndarray of shape (n, ny, nx), float32, ADU
        At least one.
    centroids : ndarray of shape (n, 2), float64, px
        Centroid of the star in each stamp, to be marked; NaN without a star.
    """
    step = -(-len(stamps) // MAX_FRAMES)
    grey = stretch_stamps(stamps[::step])
    marks = centroids[::step] if centroids is not None else np.full((len(grey), 2), np.nan)
    zoom = max(1, HEIGHT_PX // max(grey.shape[1:]))
    height, width = (2 * ((zoom * size + 1) // 2) for size in grey.shape[1:])

    def iter_frames() -> Iterator[NDArray[np.uint8]]:
        for stamp, mark in zip(grey, marks, strict=True):
            picture = np.zeros((height, width), dtype=np.uint8)
            # Flip the rows, because y increases upwards in a stamp and downwards in a movie.
            enlarged = np.kron(stamp[::-1], np.ones((zoom, zoom), dtype=np.uint8))
            picture[: enlarged.shape[0], : enlarged.shape[1]] = enlarged
            if np.isfinite(mark).all():
                centre = (round((mark[0] + 0.5) * zoom), round((grey.shape[1] - 0.5 - mark[1]) * zoom))
                cv2.drawMarker(picture, centre, 255, cv2.MARKER_CROSS, 20, 1)
            yield picture

    return encode(iter_frames(), height=height, width=width, frames_per_s=FRAMES_PER_S)


def cut_out_star(
    stamps: NDArray[np.float32], centroids: NDArray[np.float64], *, size_px: int = CUTOUT_PX
) -> tuple[NDArray[np.float32], NDArray[np.float64]] | None:
    """Return a cutout around the star in all stamps, and the star's centroids in it; None if there is no star.

    Parameters
    ----------
    stamps, centroids
        As for `make_movie`.
    """
    positions = centroids[np.isfinite(centroids).all(axis=1)]
    if not len(positions):
        return None
    corner = [
        int(np.clip(round(float(centre)) - size_px // 2, 0, max(length - size_px, 0)))
        for centre, length in zip(np.median(positions, axis=0), stamps.shape[:0:-1], strict=True)
    ]
    x, y = corner
    return stamps[:, y : y + size_px, x : x + size_px], centroids - np.array(corner, dtype=np.float64)


def tile_movies(movies: Sequence[MoviePanel]) -> bytes:
    """Combine movies side by side, frame by frame. A shorter movie stays at its last frame.

    Raises
    ------
    ValueError
        Raised without movies.
    """
    if not movies:
        raise ValueError("there is nothing to show")
    n_rows, n_columns = (1 + max(getattr(tile, axis) for tile in movies) for axis in ("row", "column"))
    height, width = n_rows * (TILE_PX + LABEL_PX), n_columns * TILE_PX

    def iter_frames() -> Iterator[NDArray[np.uint8]]:
        picture = np.zeros((height, width), dtype=np.uint8)
        for tile in movies:
            label_position = (tile.column * TILE_PX + 6, tile.row * (TILE_PX + LABEL_PX) + LABEL_PX - 7)
            cv2.putText(picture, tile.name, label_position, cv2.FONT_HERSHEY_SIMPLEX, 0.5, 225, 1, cv2.LINE_AA)
        for frames in itertools.zip_longest(*(decode(tile.movie) for tile in movies)):
            for tile, frame in zip(movies, frames, strict=True):
                if frame is None:
                    continue
                scale = (TILE_PX - 4) / max(frame.shape)
                small = cv2.resize(frame, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
                top = tile.row * (TILE_PX + LABEL_PX) + LABEL_PX + (TILE_PX - small.shape[0]) // 2
                left = tile.column * TILE_PX + (TILE_PX - small.shape[1]) // 2
                picture[top : top + small.shape[0], left : left + small.shape[1]] = small
            yield picture

    return encode(iter_frames(), height=height, width=width, frames_per_s=FRAMES_PER_S)


def decode(movie: bytes) -> Iterator[NDArray[np.uint8]]:
    """Yield the frames of a movie as grey levels."""
    import av

    with av.open(io.BytesIO(movie), "r") as container:
        for frame in container.decode(video=0):
            yield np.asarray(frame.to_ndarray(format="gray"), dtype=np.uint8)
