"""Predict how much the moon and the sun brighten the sky, and how much the clear atmosphere dims stars."""

import math

import numpy as np

from rapid.base.runtime.numbers import clamp

TWILIGHT_SUN_DEG = -18.0
TWILIGHT_MAG_PER_DEG = 1.0
"""Growth of twilight with the sun's altitude. At `TWILIGHT_SUN_DEG` it adds at most as much as a dark sky."""
EXTINCTION_V_MAG, DARK_SKY_V_NL = 0.17, 79.0
"""Extinction in V [mag per airmass], and the brightness of a dark sky in V [nanolambert]."""
MOON_COLOUR = {"u": 2.5, "g": 1.6, "r": 0.6, "i": 0.35, "z": 0.2, "y": 0.1}
"""Moonlight relative to the dark sky, in units of that ratio in V. Moonlight is blue, and the dark sky is red."""
EXTINCTION_MAG = {365.0: 0.5, 440.0: 0.27, 480.0: 0.2, 550.0: 0.15, 620.0: 0.12, 750.0: 0.08, 870.0: 0.07}
"""Typical extinction of a clear sky [mag per airmass], by wavelength [nm]."""
EXTINCTION_ERROR = 0.5
"""Relative scatter of that extinction between sites and nights."""


def predict_extinction_mag(wavelength_nm: float | None) -> float:
    """Return the typical extinction of a clear sky per airmass; that of V for an unknown filter."""
    return float(np.interp(wavelength_nm or 550.0, list(EXTINCTION_MAG), list(EXTINCTION_MAG.values())))


def predict_moon_ratio(
    *, illuminated_fraction: float, separation_deg: float, altitude_deg: float | None, band: str | None
) -> float:
    """Return the sky background with the moon, relative to a dark sky.

    Notes
    -----
    The model is that of Krisciunas & Schaefer (1991), PASP 103, 1033, for V at the zenith, scaled to the band. An unknown
    altitude of the moon is taken as 45 degrees.
    """
    if altitude_deg is not None and altitude_deg <= 0:
        return 1.0
    phase = math.degrees(math.acos(clamp(2.0 * illuminated_fraction - 1.0, -1.0, 1.0)))
    moon = 10.0 ** (-0.4 * (3.84 + 0.026 * phase + 4e-9 * phase**4))
    scattering = 10.0**5.36 * (1.06 + math.cos(math.radians(separation_deg)) ** 2)
    scattering += 10.0 ** (6.15 - separation_deg / 40.0)
    airmass = 1.0 / math.sqrt(1.0 - 0.96 * math.cos(math.radians(altitude_deg or 45.0)) ** 2)
    light = scattering * moon * 10.0 ** (-0.4 * EXTINCTION_V_MAG * airmass) * (1.0 - 10.0 ** (-0.4 * EXTINCTION_V_MAG))
    return float(1.0 + MOON_COLOUR.get(band or "", 1.0) * light / DARK_SKY_V_NL)


def predict_twilight_ratio(sun_altitude_deg: float | None) -> float:
    """Return the maximum light that twilight adds, relative to a dark sky; 0 at night or if the sun is unknown."""
    if sun_altitude_deg is None or sun_altitude_deg <= TWILIGHT_SUN_DEG:
        return 0.0
    return math.pow(10.0, 0.4 * TWILIGHT_MAG_PER_DEG * (sun_altitude_deg - TWILIGHT_SUN_DEG))
