"""The imperfections of healthy CCDs, none of which should fail a calibration.

The dim edges and the wandering bias follow SITCOMTN-148, with an assumed profile of the edges. The rate and the shapes of
the particle hits imitate the library ``cosmic_rays_itl_2017`` of LSSTDESC/imSim, with several times as many heavy hits.
The hot columns are assumed.
"""

import numpy as np
from numpy.typing import NDArray

from rapid.definitions.camera.models import Detector
from replay.simulated.truth import make_rng

EDGE_RESPONSE = (1.0 - 0.5 * np.exp(-np.arange(9) / 2.0)).astype(np.float32)
"""Response from the outermost pixel inwards. Two pixels are below 80 %, and the effect ends within nine."""

HITS_PER_S_CM2 = 1.2 / 16.0
READOUT_S = 1.5
"""Mean time for which a pixel collects hits during the readout."""
ROUND_HIT_FRACTION = 0.4
HIT_CHARGE_E, HIT_CHARGE_SCATTER = 8000.0, 1.5
"""Median charge of a round hit, and the standard deviation of its logarithm."""
HIT_RADIUS_PX = 5

HOT_COLUMN_E, N_HOT_COLUMNS = 20_000.0, 3
HOT_COLUMN_CCD_FRACTION = 0.3

BIAS_DRIFT_E = 0.3
"""Scatter between exposures of an amplifier's level above its overscan."""
BIAS_WANDER_E, WANDERING_AMP_FRACTION = 6.0, 51 / 1872
"""Largest offset of the e2v amplifiers whose bias wanders, and their fraction."""


def dim_edges(signal: NDArray[np.float32]) -> None:
    """Lower the response along the edges of a CCD, in place."""
    n = len(EDGE_RESPONSE)
    for view in (signal, signal[::-1], signal.T, signal.T[::-1]):
        view[:n] *= EDGE_RESPONSE[: len(view), None]


def add_stray_charge(
    signal: NDArray[np.float32], detector: Detector, *, dark_time_s: float, seed: int, exposure_id: int
) -> None:
    """Add round particle hits and the CCD's steady hot columns, in place."""
    height, width = signal.shape
    rng = make_rng(seed, exposure_id, detector.id, 21)
    area_cm2 = height * width * (detector.pixel_mm / 10) ** 2
    y, x = np.mgrid[-HIT_RADIUS_PX : HIT_RADIUS_PX + 1, -HIT_RADIUS_PX : HIT_RADIUS_PX + 1]
    for _ in range(rng.poisson(ROUND_HIT_FRACTION * HITS_PER_S_CM2 * area_cm2 * (dark_time_s + READOUT_S))):
        charge_e = HIT_CHARGE_E * rng.lognormal(0.0, HIT_CHARGE_SCATTER)
        sigma_px = 0.55 * max(charge_e / HIT_CHARGE_E, 1.0) ** 0.3  # A dense cloud of charge spreads.
        profile = np.exp(-(x**2 + y**2) / (2 * sigma_px**2))
        row, column = rng.integers(height - len(y)), rng.integers(width - len(y))
        signal[row : row + len(y), column : column + len(y)] += charge_e * profile / profile.sum()

    steady = make_rng(seed, detector.id, 22)
    if steady.random() < HOT_COLUMN_CCD_FRACTION:
        signal[height // 4 : height // 2, steady.integers(width, size=N_HOT_COLUMNS)] += np.float32(HOT_COLUMN_E)


def draw_bias_offsets_e(detector: Detector, *, seed: int, exposure_id: int) -> NDArray[np.float64]:
    """Return the offset of each amplifier's image area that its overscans do not show."""
    n_amps = len(detector.amps)
    rng = make_rng(seed, exposure_id, detector.id, 23)
    offsets_e = rng.normal(0.0, BIAS_DRIFT_E, n_amps)
    if detector.physical_type.startswith("E2V"):
        is_wandering = make_rng(seed, detector.id, 24).random(n_amps) < WANDERING_AMP_FRACTION
        offsets_e += is_wandering * rng.uniform(0.0, BIAS_WANDER_E, n_amps)
    return offsets_e
