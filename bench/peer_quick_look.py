"""The quick look of one CCD with astropy, ccdproc, sep and galsim, for comparison in the benchmarks."""

from collections.abc import Mapping
from pathlib import Path

import ccdproc
import galsim
import numpy as np
import sep
from astropy import units
from astropy.io import fits
from astropy.nddata import CCDData

from payloads.isr.inputs import OVERSCAN_SKIP_PX
from rapid.definitions.camera.models import Detector

N_MOMENTS = 200
"""Number of stars whose adaptive moments are measured, as in our quick look."""


def calibrate_with_ccdproc(
    raw: Path, calibs: Mapping[str, Path], detector: Detector, dark_time_s: float
) -> tuple[np.ndarray, np.ndarray]:
    """Return a calibrated image [electron] and its mask, from the files of a raw and its calibs.

    The steps are both overscans, saturation, gain, assembly, bias, dark, flat, defects and interpolation.
    """
    image = np.empty((detector.height, detector.width), dtype=np.float32)
    mask = fits.getdata(calibs["defects"]) != 0
    with fits.open(raw, memmap=False) as hdus:
        for amp in detector.amps:
            ccd = CCDData(np.asarray(hdus[f"Segment{amp.name[1:]}"].data, dtype=np.float32), unit="adu")
            serial = ccd[:, amp.serial_overscan.x0 + OVERSCAN_SKIP_PX : amp.serial_overscan.x1 - OVERSCAN_SKIP_PX]
            ccd = ccdproc.subtract_overscan(ccd, overscan=serial, median=True, overscan_axis=1)
            parallel = ccd[amp.parallel_overscan.y0 + OVERSCAN_SKIP_PX : amp.parallel_overscan.y1 - OVERSCAN_SKIP_PX, :]
            ccd = ccdproc.subtract_overscan(ccd, overscan=parallel, median=True, overscan_axis=0)
            ccd = ccdproc.trim_image(ccd[amp.data.slices])
            flips = slice(None, None, -1 if amp.flip_y else 1), slice(None, None, -1 if amp.flip_x else 1)
            mask[amp.trimmed.slices] |= ccd.data[flips] >= amp.saturation
            image[amp.trimmed.slices] = ccdproc.gain_correct(ccd, amp.gain * units.electron / units.adu).data[flips]
    bias, dark = (CCDData(fits.getdata(calibs[kind]), unit="electron") for kind in ("bias", "dark"))
    ccd = ccdproc.subtract_bias(CCDData(image, unit="electron"), bias)
    ccd = ccdproc.subtract_dark(ccd, dark, dark_exposure=1 * units.s, data_exposure=dark_time_s * units.s, scale=True)
    flat = CCDData(fits.getdata(calibs["flat"]), unit=units.dimensionless_unscaled)
    image = ccdproc.flat_correct(ccd, flat, norm_value=1.0).data
    for y in np.flatnonzero(mask.any(axis=1)):
        bad = np.flatnonzero(mask[y])
        neighbours = np.setdiff1d(np.concatenate((bad - 1, bad + 1)).clip(0, detector.width - 1), bad)
        if len(neighbours):
            image[y, bad] = np.interp(bad, neighbours, image[y, neighbours])
    return image, mask


def measure_with_peers(image: np.ndarray, mask: np.ndarray | None = None) -> tuple[float, float, int]:
    """Bin an image; return its sky level, the median sigma of its stars' moments [px] and the number of sources."""
    rows, columns = image.shape[0] // 8, image.shape[1] // 8
    image[: 8 * rows, : 8 * columns].reshape(rows, 8, columns, 8).mean(axis=(1, 3))
    image = np.ascontiguousarray(image, dtype=np.float32)
    background = sep.Background(image, mask=mask, bw=128, bh=128)
    image -= background.back(dtype=np.float32)
    sources = sep.extract(image, 5.0, err=background.globalrms, deblend_cont=1.0, filter_kernel=None)
    sources = sources[np.argsort(-sources["flux"])]
    sep.sum_circle(image, sources["x"], sources["y"], 10.0)
    sigmas = []
    for star in sources:
        x, y = round(float(star["x"])), round(float(star["y"]))
        if not (16 <= x < image.shape[1] - 16 and 16 <= y < image.shape[0] - 16):
            continue
        stamp = galsim.Image(image[y - 16 : y + 17, x - 16 : x + 17])
        sigmas.append(galsim.hsm.FindAdaptiveMom(stamp, guess_sig=2.0, strict=False).moments_sigma)
        if len(sigmas) == N_MOMENTS:
            break
    return background.globalback, float(np.median(sigmas)), len(sources)
