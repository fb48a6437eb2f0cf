"""Motion of the mount from its encoders."""

import numpy as np
import pytest

from payloads.mount.kernels import AxisMotion, axis_motion, mount_motion

TIME = np.arange(0.0, 30.0, 0.05)


def make_tracking_angles(rate_deg_s: float = 0.004, start_deg: float = 120.0):
    return start_deg + rate_deg_s * TIME + 2e-6 * TIME**2


def make_oscillation(amplitude_arcsec: float, period_s: float = 1.5):
    return amplitude_arcsec / 3600 * np.sin(2 * np.pi * TIME / period_s)


@pytest.mark.parametrize("has_demand", [True, False], ids=["against what was wanted", "against a smooth path"])
def test_a_shake_is_measured(has_demand):
    motion = axis_motion(
        TIME, make_tracking_angles() + make_oscillation(0.5), make_tracking_angles() if has_demand else None
    )
    assert motion.rms_arcsec == pytest.approx(0.5 / np.sqrt(2), rel=0.02)
    assert motion.peak_arcsec == pytest.approx(0.5, rel=0.15)
    assert motion.n_samples == len(TIME)


@pytest.mark.parametrize("has_demand", [True, False])
def test_tracking_through_north_and_a_constant_offset_are_no_motion(has_demand):
    demand = make_tracking_angles(start_deg=359.95)
    motion = axis_motion(TIME, (demand + 0.01) % 360, demand % 360 if has_demand else None)
    assert motion.rms_arcsec < 1e-3


def test_a_slow_drift_is_seen_only_against_the_demand():
    drift = 1.0 / 3600 * TIME / 30.0
    assert axis_motion(TIME, make_tracking_angles() + drift, make_tracking_angles()).rms_arcsec == pytest.approx(
        1 / np.sqrt(12), rel=0.01
    )
    assert axis_motion(TIME, make_tracking_angles() + drift).rms_arcsec < 1e-3


def test_azimuth_counts_by_the_cosine_and_rotation_by_the_field():
    moving_axis, still_axis = AxisMotion(1.0, 2.0, 100), AxisMotion(0.0, 0.0, 100)
    assert mount_motion(moving_axis, still_axis, None, elevation_deg=60.0).image_rms_arcsec == pytest.approx(0.5)
    turned = mount_motion(still_axis, still_axis, moving_axis, elevation_deg=60.0, field_radius_deg=1.75)
    # A star at radius r moves by r times the angle; over a round field the mean of r squared is half the radius squared.
    rng = np.random.default_rng(1)
    r = np.deg2rad(1.75) * np.sqrt(rng.random(200_000))
    assert turned.image_rms_arcsec == pytest.approx(np.sqrt((r**2).mean()), rel=0.01)
    both = mount_motion(moving_axis, moving_axis, still_axis, elevation_deg=0.0)
    assert both.image_rms_arcsec == pytest.approx(np.sqrt(2))
    assert both.fwhm_arcsec == pytest.approx(2.3548, rel=1e-4)


@pytest.mark.parametrize(
    ("time_s", "actual"),
    [(TIME[:4], make_tracking_angles()[:4]), (TIME, np.full(len(TIME), np.nan))],
    ids=["too few", "not numbers"],
)
def test_unusable_samples_are_refused(time_s, actual):
    with pytest.raises(ValueError, match=r"too few|not finite"):
        axis_motion(time_s, actual, actual)
