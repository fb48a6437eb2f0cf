"""Metrics of an exposure from the motion of its mount."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

import numpy as np
from numpy.typing import NDArray

from payloads.measured import MeasuredExposure, Metric, get_number
from payloads.mount.kernels import axis_motion, mount_motion
from rapid.definitions.exposure.models import is_on_sky

IMAGE_MOTION_METRIC = "mount_motion_image_degradation_arcsec"
"""Name of the metric for the RMS motion of a star's image that the mount causes [arcsec]."""

TIMEBASE_METRIC = "mount_timebase_error_s"
MIN_TIMED_SAMPLES = 12
"""Number of samples that a motion needs after a timebase error. The fit of the track takes five."""

FWHM_METRIC = "psf_fwhm_arcsec_median"


@dataclass(frozen=True)
class AxisSamples:
    """The measured positions of an axis in order of time, and the commanded (demand) positions if they are known."""

    time_s: NDArray[np.float64]
    actual_deg: NDArray[np.float64]
    demand_deg: NDArray[np.float64] | None
    timebase_error_s: float = 0.0
    """The largest error of the interval between rows of packed samples; 0 if their times are right."""

    def between(self, first_s: float, last_s: float) -> "AxisSamples":
        """Return the samples from one time up to another."""
        window = slice(*np.searchsorted(self.time_s, [first_s, last_s]))
        demand = None if self.demand_deg is None else self.demand_deg[window]
        return AxisSamples(self.time_s[window], self.actual_deg[window], demand, self.timebase_error_s)


@dataclass(frozen=True)
class HexapodSamples:
    """The image displacements that a hexapod's position errors cause, in order of time.

    Attributes
    ----------
    shifts_arcsec : ndarray of shape (4, n), float64
        One row each for the decentres x and y and the tilts u and v.
    """

    time_s: NDArray[np.float64]
    shifts_arcsec: NDArray[np.float64]

    def between(self, first_s: float, last_s: float) -> "HexapodSamples":
        """Return the samples from one time up to another."""
        window = slice(*np.searchsorted(self.time_s, [first_s, last_s]))
        return HexapodSamples(self.time_s[window], self.shifts_arcsec[:, window])

    @property
    def rms_arcsec(self) -> float | None:
        """RMS image motion about the mean, with the four errors taken as independent; None without enough samples."""
        return float(np.sqrt(self.shifts_arcsec.var(axis=1).sum())) if len(self.time_s) > 1 else None


def get_time_span(summary: MeasuredExposure) -> tuple[datetime, datetime] | None:
    """Return start and end of an exposure [TAI]; None if it does not show the sky or has no times."""
    if not is_on_sky(summary.image_type, summary.info):
        return None
    begin, end = (moment and moment.replace(tzinfo=None) for moment in (summary.metadata.begin, summary.metadata.end))
    return (begin, end) if begin is not None and end is not None and end > begin else None


def mount_metrics(
    axes: Mapping[str, AxisSamples], *, field_radius_deg: float, hexapods: Mapping[str, HexapodSamples] | None = None
) -> dict[str, Metric]:
    """Return the metrics of the mount during an exposure.

    Parameters
    ----------
    axes
        The samples of azimuth, elevation and, if the camera turns, rotator.
    hexapods
        The samples of each hexapod. For a hexapod without samples, the metric is None and nothing is added to the total.

    Raises
    ------
    ValueError
        Raised if the samples of an axis are too few or not finite.
    """
    timebase_error_s = max(axis.timebase_error_s for axis in axes.values())
    if timebase_error_s and min(len(axis.time_s) for axis in axes.values()) < MIN_TIMED_SAMPLES:
        return {IMAGE_MOTION_METRIC: None, TIMEBASE_METRIC: timebase_error_s}

    motions = {name: axis_motion(axis.time_s, axis.actual_deg, axis.demand_deg) for name, axis in axes.items()}
    hexapod_rms = {f"mount_{name}_rms_arcsec": samples.rms_arcsec for name, samples in (hexapods or {}).items()}
    combined = mount_motion(
        motions["azimuth"],
        motions["elevation"],
        motions.get("rotator"),
        elevation_deg=float(np.mean(axes["elevation"].actual_deg)),
        field_radius_deg=field_radius_deg,
        hexapods_arcsec=math.hypot(*(rms or 0.0 for rms in hexapod_rms.values())),
    )
    metrics: dict[str, Metric] = {
        IMAGE_MOTION_METRIC: combined.image_rms_arcsec,
        "mount_motion_fwhm_arcsec": combined.fwhm_arcsec,
    }
    if timebase_error_s:  # Such a motion is shown with its flag, but no verdict rests on it.
        metrics |= {TIMEBASE_METRIC: timebase_error_s, "mount_motion_fwhm_arcsec": None}
    for name, motion in motions.items():
        metrics[f"mount_{name}_rms_arcsec"] = motion.rms_arcsec
        metrics[f"mount_{name}_peak_arcsec"] = motion.peak_arcsec
    metrics["mount_azimuth_image_arcsec"] = combined.azimuth_image_arcsec
    metrics["mount_elevation_image_arcsec"] = combined.elevation.rms_arcsec
    if combined.rotator is not None:
        metrics["mount_rotator_image_arcsec"] = combined.rotator_image_arcsec
    return {**metrics, **hexapod_rms}


def hexapod_travel_metrics(
    name: str, shifts_arcsec: NDArray[np.float64], focus_um: NDArray[np.float64]
) -> dict[str, Metric]:
    """Return how far a hexapod moved the image and the focus during an exposure; None without enough samples.

    A hexapod follows a commanded move with small position errors, so only its positions show such a move.

    Parameters
    ----------
    shifts_arcsec : ndarray of shape (4, n), float64
        The image displacements from its positions, as in `HexapodSamples`.
    focus_um : ndarray of shape (n,), float64
        Its positions along the optical axis.
    """
    is_measured = len(focus_um) > 1
    return {
        f"mount_{name}_travel_arcsec": float(np.linalg.norm(np.ptp(shifts_arcsec, axis=1))) if is_measured else None,
        f"mount_{name}_focus_travel_um": float(np.ptp(focus_um)) if is_measured else None,
    }


def add_fwhm_share(metrics: dict[str, Metric], summary: MeasuredExposure) -> dict[str, Metric]:
    """Add the mount's percentage of the squared FWHM to the metrics, if the FWHM is known."""
    psf_fwhm = get_number(summary.metrics, FWHM_METRIC)
    motion_fwhm = get_number(metrics, "mount_motion_fwhm_arcsec")
    if psf_fwhm is None or motion_fwhm is None or psf_fwhm <= 0:
        return metrics
    return {**metrics, "mount_motion_share_percent": 100.0 * min((motion_fwhm / psf_fwhm) ** 2, 1.0)}
