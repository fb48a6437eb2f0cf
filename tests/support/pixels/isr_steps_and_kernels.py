"""Counts with faults, and inputs of the ISR with all corrections."""

import numpy as np

from payloads.isr.inputs import IsrInputs, make_amp_layout
from payloads.isr.linearity import make_linearity_splines
from tests.support.pixels.amp_raws import expose


def make_inputs_with_all_corrections(det, rng):
    """Every correction, with some impossible values among the calibs."""
    n = len(det.amps)
    layout = make_amp_layout(det.amps, height=det.height, width=det.width)
    size = (det.height, det.width)
    crosstalk = rng.normal(0, 2e-4, (n, n)).astype(np.float32)
    np.fill_diagonal(crosstalk, 0)
    curves = make_linearity_splines(
        {amp.name: {"1000": 1.0, "50000": 30.0, "100000": 100.0} for amp in det.amps}, layout.names
    )
    flat = rng.normal(1, 0.01, size).astype(np.float32)
    flat[5, 5], flat[6, 6], flat[7, 7] = 0.0, np.nan, -1.0
    bias = rng.normal(0, 1, size).astype(np.float32)
    bias[9, 9] = np.nan
    defects = (rng.random(size) < 1e-3).astype(np.uint8)
    defects[:, 33] = 1
    defects[:, 0] = 1
    border = det.amps[0].data.width
    defects[: det.height // 3, border - 2 : border + 2] = 1  # in two amps
    per_amp = {
        "gain": [amp.gain for amp in det.amps],
        "electrons_per_unit": np.ones(n),
        "noise_variance": [amp.read_noise**2 for amp in det.amps],
        "saturation": [amp.saturation for amp in det.amps],
        "suspect": [0.9 * amp.saturation for amp in det.amps],
    }
    return IsrInputs(
        layout=layout,
        **{name: np.array(values, dtype=np.float32) for name, values in per_amp.items()},
        crosstalk=crosstalk,
        quadratic_crosstalk=(1e-4 * crosstalk[::-1, ::-1]).copy(),
        linearity=curves,
        bias=bias,
        dark=rng.normal(0.02, 0.01, size).astype(np.float32),
        dark_scale=30.0,
        flat=flat,
        defects=defects,
    )


def make_faulty_counts(det, rng):
    """Return raw counts that contain many kinds of fault."""
    stack = expose(det, rng.poisson(800, (det.height, det.width)).astype(float), rng=rng)
    box, overscan = det.amps[0].data, det.amps[0].serial_overscan
    stack[2, 10:20, box.x0 + 5 : box.x0 + 12] = 262143  # a bright star
    stack[3] = 262143  # a railed amp
    stack[4, 20 : box.y1, box.x0 + 20] = 200_000  # a bleed trail into the parallel overscan
    stack[5, 30, :] += 5000  # a row that jumped
    stack[6, 40:60, overscan.x0 :] += 3000  # overscan rows that are no overscan
    stack[0, :, overscan.x0 + 5] += 500  # a hot overscan column
    stack[1, box.y1 :, box.x0 + 7] += 400  # a hot column in the parallel overscan
    return stack
