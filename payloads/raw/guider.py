"""Measure the background level, peak and centroid of each postage-stamp image in a guider file.

A guider file holds a time series of small images, the stamps. They are its image HDUs in chronological order, and most
are named ``IMAGE``. A second image of each stamp (``RAWSTAMP``) is ignored.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.plugin import Frame
from payloads.quantiles import robust_scatter
from payloads.raw.pixels import read_pixels
from payloads.raw.rice_hdu import padded_file_buffer
from rapid.errors import CorruptRawError
from rapid.image_files.fits_header import FitsStructure

MAX_STAMPS = 20_000


def measure_centroid(stamp: NDArray[np.float32], *, threshold_sigma: float = 5.0) -> tuple[float, float] | None:
    """Return the flux-weighted centroid of the pixels above a stamp's background; None if there are none.

    Parameters
    ----------
    stamp : ndarray of shape (ny, nx), float32, ADU
    threshold_sigma
        Minimum height of a pixel above the background, in robust standard deviations.

    Returns
    -------
    x, y : float, px
        Origin at the centre of the first pixel. None without a pixel above the threshold.
    """
    background_adu = float(np.median(stamp))
    scatter = robust_scatter(stamp, background_adu)
    signal = np.where(stamp > background_adu + threshold_sigma * max(scatter, 1e-6), stamp - background_adu, 0.0)
    total = float(signal.sum())
    if total <= 0 or int((signal > 0).sum()) < 3:
        return None
    ys, xs = np.indices(stamp.shape)
    return float((xs * signal).sum() / total), float((ys * signal).sum() / total)


@dataclass(frozen=True)
class GuiderStamp:
    """One stamp of a guider file.

    Attributes
    ----------
    image : ndarray of shape (ny, nx), float32, ADU
    time
        Time from its header: MJD [TAI], or an ISO time; None if the header has none.
    """

    image: NDArray[np.float32]
    time: float | str | None


def read_stamps(structure: FitsStructure) -> Iterator[GuiderStamp]:
    """Yield the stamps of a guider file in the order taken.

    Raises
    ------
    CorruptRawError
        Raised if the file holds no stamps, or they cannot be decoded.
    """
    indices = [hdu.index for hdu in structure.hdus if hdu.is_image and hdu.name.upper() != "RAWSTAMP"][:MAX_STAMPS]
    if not indices:
        raise CorruptRawError("the guider file has no stamps")
    data_end_offset = max(structure.hdus[index].data_offset + structure.hdus[index].data_length for index in indices)
    buffer = padded_file_buffer(structure, data_end_offset)
    for index in indices:
        hdu = structure.hdus[index]
        image = read_pixels(structure, hdu, buffer).astype(np.float32)
        yield GuiderStamp(image, hdu.header.get("STMPTMJD") or hdu.header.get("STMPTIME"))


def measure_stamps(structure: FitsStructure, frame: Frame) -> None:
    """Fill ``frame.tables["stamps"]`` and the guider metrics.

    Raises
    ------
    CorruptRawError
        Raised if the file holds no stamps, or they cannot be decoded.
    """
    table: dict[str, list[Any]] = {
        name: [] for name in ("stamp", "time", "mean_adu", "median_adu", "peak_adu", "x_px", "y_px", "flux_adu")
    }
    for index, timed_stamp in enumerate(read_stamps(structure)):
        stamp = timed_stamp.image
        centre = measure_centroid(stamp)
        background_adu = float(np.median(stamp))
        table["stamp"].append(index)
        table["time"].append(timed_stamp.time)
        table["mean_adu"].append(float(stamp.mean()))
        table["median_adu"].append(background_adu)
        table["peak_adu"].append(float(stamp.max()))
        table["x_px"].append(centre[0] if centre else None)
        table["y_px"].append(centre[1] if centre else None)
        table["flux_adu"].append(float((stamp - background_adu).sum()) if centre else None)
    frame.tables["stamps"] = table
    frame.applied.append("measure_stamps")
    xs = np.array([x for x in table["x_px"] if x is not None])
    ys = np.array([y for y in table["y_px"] if y is not None])
    frame.metrics.update(
        n_stamps=len(table["stamp"]),
        n_stamps_with_star=len(xs),
        stamp_median_adu=float(np.median(table["median_adu"])),
        stamp_peak_adu=float(np.max(table["peak_adu"])),
        centroid_x_scatter_px=float(xs.std()) if len(xs) > 1 else None,
        centroid_y_scatter_px=float(ys.std()) if len(ys) > 1 else None,
    )
