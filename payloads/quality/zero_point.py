"""Measure the zero point and the transparency.

The zero point is the magnitude of a star that gives one electron per second in this image. The transparency is the
measured light relative to that under a clear sky at the same airmass. The clear-sky values, each valid from a date, are
read from `zero_points.yaml` or from a site's own file of the same form.
"""

import math
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Annotated

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.quantiles import median, robust_scatter
from rapid.base.text.validation_errors import read_model
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.exposure.site_fields import ONE_OR_MANY, BandName, CameraName, Day
from rapid.documents import FrozenModel

PACKAGED_VALUES_PATH = Path(__file__).parent / "data" / "zero_points.yaml"
MIN_STARS = 3
"""Minimum number of matched stars for a zero point."""
MIN_SCATTER_MAG = 0.01
"""Minimum error of a star [mag], from flat field, aperture and catalogue."""
CLIP_SIGMA = 3.0


class BandValues(FrozenModel):
    """Values of one band under a clear sky."""

    zero_point_mag: float = Field(gt=0, lt=40, description="Magnitude of one electron per second at airmass 1.")
    extinction_mag: float = Field(ge=0, lt=5, description="Extinction coefficient [mag per airmass].")


class InstrumentValues(FrozenModel):
    """Clear-sky values of some cameras, valid from a date."""

    cameras: Annotated[tuple[CameraName, ...], ONE_OR_MANY] = Field(min_length=1)
    valid_from: Day
    source: str = Field(min_length=1, description="Where the values come from.")
    bands: dict[BandName, BandValues] = Field(min_length=1)


class ReferenceValues(FrozenModel):
    """All clear-sky values."""

    entries: tuple[InstrumentValues, ...]

    def lookup(self, camera: str, band: str | None, day_obs: int) -> BandValues | None:
        """Return the values valid on an observing day; None if there are none."""
        day = day_obs_to_date(day_obs)
        valid_entries = [
            entry
            for entry in self.entries
            if camera.lower() in {name.lower() for name in entry.cameras} and entry.valid_from <= day
        ]
        return max(valid_entries, key=lambda entry: entry.valid_from).bands.get(band or "") if valid_entries else None


@lru_cache(maxsize=8)
def load_reference_values(path: Path = PACKAGED_VALUES_PATH) -> ReferenceValues:
    """Read clear-sky values.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a file that cannot be read or has another format.
    """
    return read_model(path.expanduser(), ReferenceValues, field="reference_values")


@dataclass(frozen=True)
class ZeroPoint:
    """A zero point and its error [mag], and the number of stars."""

    zero_point_mag: float
    error_mag: float
    n_stars: int


def fit_zero_point(
    catalogue_mag: NDArray[np.float64], instrument_mag: NDArray[np.float64], error_mag: NDArray[np.float64]
) -> ZeroPoint | None:
    """Return the weighted mean of catalogue minus instrument magnitudes, with outliers clipped.

    Parameters
    ----------
    catalogue_mag, instrument_mag, error_mag : ndarray of shape (n,), mag
        Values of the same stars; the error is that of the difference. Stars with a value that is not finite are left
        out.

    Returns
    -------
    zero_point
        None if fewer than three stars remain.

    Notes
    -----
    There is no colour term: for the mix of stars in a field it is about 0.01 mag and the same in every image. The error
    of the mean comes from the stars' scatter, because this includes outliers and the flat field.
    """
    good = np.isfinite(catalogue_mag) & np.isfinite(instrument_mag) & np.isfinite(error_mag)
    difference = (catalogue_mag - instrument_mag)[good]
    error = np.hypot(error_mag[good], MIN_SCATTER_MAG)
    if len(difference) < MIN_STARS:
        return None
    centre = median(difference)
    keep = np.ones(len(difference), dtype=bool)
    for _ in range(5):
        # Clip at each star's formal error or at the scatter of all stars, whichever is larger.
        spread = robust_scatter(difference[keep], centre)
        is_within_limits = np.abs(difference - centre) <= CLIP_SIGMA * np.maximum(error, spread)
        if np.count_nonzero(is_within_limits) < MIN_STARS:
            return None
        weight = 1.0 / error[is_within_limits] ** 2
        centre = float(np.sum(weight * difference[is_within_limits]) / weight.sum())
        if (is_within_limits == keep).all():
            break
        keep = is_within_limits
    kept_differences, weight = difference[keep], 1.0 / error[keep] ** 2
    n = len(kept_differences)
    chi2 = float(np.sum(weight * (kept_differences - centre) ** 2)) / max(n - 1, 1)
    mean_error = math.sqrt(max(chi2, 1.0) / float(weight.sum()))
    return ZeroPoint(centre, mean_error, n)


def compute_transparency(zero_point_mag: float, *, clear_mag: float, extinction_mag: float, airmass: float) -> float:
    """Return the transparency, which is 1 under a clear sky.

    Examples
    --------
    >>> compute_transparency(28.0, clear_mag=28.0, extinction_mag=0.1, airmass=1.0)
    1.0
    >>> round(compute_transparency(27.15, clear_mag=28.0, extinction_mag=0.1, airmass=2.0), 3)
    0.501
    """
    return float(10.0 ** (0.4 * (zero_point_mag - (clear_mag - extinction_mag * (airmass - 1.0)))))


def magnitude_limit(
    zero_point_mag: float, *, sky_noise_e: float, n_effective_px: float, exposure_time_s: float, snr: float = 5.0
) -> float:
    """Return the magnitude of a star with a given signal-to-noise ratio.

    Parameters
    ----------
    sky_noise_e
        Noise of one sky pixel, including read noise [electron].
    n_effective_px
        Noise-equivalent area of the PSF; 4 pi sigma^2 for a Gaussian.

    Notes
    -----
    C^2 / (C + n noise^2) = snr^2 solved for the counts C, as in the summary statistics of the LSST pipelines.
    """
    counts = 0.5 * snr**2 + math.sqrt(0.25 * snr**4 + snr**2 * n_effective_px * sky_noise_e**2)
    return zero_point_mag - 2.5 * math.log10(counts / exposure_time_s)
