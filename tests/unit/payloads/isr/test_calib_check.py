"""The rows on which calibs are checked are those of the image, however its amplifiers are read."""

import numpy as np
import pytest

from payloads.isr.inputs import IsrInputs, make_amp_layout
from payloads.isr.pixel_sample import SampledCalibs, SampleGrid, read_counts
from payloads.isr.steps import place_amps, run_steps
from rapid.definitions.camera.models import Amp, Box


@pytest.mark.parametrize("is_in_readout_order", [False, True])
def test_the_sample_equals_the_image_without_calibs(is_in_readout_order):
    amps = tuple(
        Amp(
            name=f"C{x}{y}", hdu=1, raw_width=60, raw_height=56, data=Box(x0=3, y0=0, width=40, height=40),
            serial_overscan=Box(x0=43, y0=0, width=17, height=40), parallel_overscan=Box(x0=3, y0=40, width=40, height=16),
            flip_x=bool(x), flip_y=bool(y), trimmed=Box(x0=40 * x, y0=40 * y, width=40, height=40), gain=1.0,
            read_noise=5.0, saturation=1e5,
        )
        for x in (0, 1)
        for y in (0, 1)
    )  # fmt: skip
    layout, ones = make_amp_layout(amps, height=80, width=80), np.ones(4, dtype=np.float32)
    inputs = IsrInputs(layout, np.float32([1, 2, 3, 4]), ones, 1e4 * ones, 1e5 * ones, 1e5 * ones)
    stack = np.random.default_rng(0).integers(1000, 1020, (4, 56, 60), dtype=np.int32)
    stack += 7 * np.arange(56, dtype=np.int32)[:, None]
    planes, counts = run_steps(stack, inputs), np.empty((80, 80))
    place_amps(stack[:, *layout.data.slices], layout, counts)
    if is_in_readout_order:
        counts[:, 40:] = counts[:, :39:-1]
    grid = SampleGrid.of(layout, max_cells=9)
    sample = read_counts(grid, counts, inputs, planes, is_in_readout_order=is_in_readout_order)
    image = SampledCalibs.of(grid, inputs, faulty_amps=frozenset()).calibrate(sample)
    np.testing.assert_allclose(image, planes.image[grid.rows][:, grid.columns], atol=1e-3)
