"""The readable and the fast implementation do the same."""

import dataclasses

import numpy as np
import pytest

from payloads.calib_pixels import CalibPixels
from payloads.isr.fused import PlanePool, calibrate_stack, run_kernels
from payloads.isr.inputs import make_amp_layout, overscan_range
from payloads.isr.linearity import Linearity
from payloads.isr.readout import read_stack
from payloads.isr.steps import INVALID_PIXEL_PLANES, run_steps
from payloads.mask import BAD, INTRP, NO_DATA, SAT, UNMASKEDNAN
from payloads.small_blocks import BLOCK_SIDE_PX
from tests.support.pixels.amp_raws import detector, expose
from tests.support.pixels.isr_steps_and_kernels import make_faulty_counts, make_inputs_with_all_corrections


def compare_kernel_with_steps(stack, inputs):
    fast, readout = PlanePool().acquire(inputs.layout, *stack.shape[1:])
    for name in ("image", "variance", "serial_levels", "parallel_levels", "overscan_noise"):
        getattr(fast, name)[...] = np.nan  # whatever a reused buffer holds must not matter
    fast.mask[...] = -1
    read_stack(stack, inputs.layout, readout)
    run_kernels(readout, inputs, fast)
    slow = run_steps(stack, inputs)
    np.testing.assert_array_equal(fast.mask, slow.mask)
    np.testing.assert_array_equal(fast.flag_counts, slow.flag_counts)
    np.testing.assert_array_equal(fast.serial_levels, slow.serial_levels)
    np.testing.assert_allclose(fast.overscan_noise, slow.overscan_noise, rtol=1e-9)
    np.testing.assert_allclose(fast.parallel_levels, slow.parallel_levels, rtol=2e-5, atol=1e-2)
    np.testing.assert_allclose(fast.image, slow.image, rtol=2e-5, atol=1e-2)
    np.testing.assert_allclose(fast.variance, slow.variance, rtol=2e-5, atol=1e-2)
    np.testing.assert_allclose(fast.binned, slow.binned, rtol=2e-5, atol=1e-2)
    height, width = fast.block_means.flagged.shape
    without = (slow.mask[: BLOCK_SIDE_PX * height, : BLOCK_SIDE_PX * width] & INVALID_PIXEL_PLANES) != 0
    blocks = without.reshape(height, BLOCK_SIDE_PX, width, BLOCK_SIDE_PX).any(axis=(1, 3))
    np.testing.assert_array_equal(fast.block_means.flagged != 0, blocks)
    assert np.isfinite(fast.image).all()
    assert np.isfinite(fast.variance).all()
    return fast


CORRECTION_VARIANTS = {
    "everything": {},
    "no calibs": {
        "crosstalk": None, "quadratic_crosstalk": None, "linearity": None, "bias": None, "dark": None, "flat": None,
        "defects": None,
    },
    "linear crosstalk only": {"quadratic_crosstalk": None},
    "quadratic crosstalk only": {"crosstalk": None},
    "no overscan": {"serial_overscan": False, "parallel_overscan": False},
    "no interpolation": {"interpolate": False},
    "flat only": {
        "crosstalk": None, "quadratic_crosstalk": None, "linearity": None, "bias": None, "dark": None, "defects": None,
    },
    "serial only": {"parallel_overscan": False},
}  # fmt: skip


@pytest.mark.parametrize("switches", CORRECTION_VARIANTS.values(), ids=CORRECTION_VARIANTS.keys())
@pytest.mark.parametrize("detector_id", [0, 94, 204], ids=["ITL", "E2V", "half-size wavefront"])
def test_both_implementations_agree(detector_id, switches):
    rng = np.random.default_rng(detector_id)
    det = detector(detector_id=detector_id)
    compare_kernel_with_steps(
        make_faulty_counts(det, rng), dataclasses.replace(make_inputs_with_all_corrections(det, rng), **switches)
    )


def test_a_saturated_pixel_is_interpolated_at_every_column():
    """Rows are searched in stretches: a star at the end of one flags a pixel of the next."""
    rng = np.random.default_rng(5)
    det = detector()
    stack = expose(det, rng.poisson(800, (det.height, det.width)).astype(float), rng=rng)
    box = det.amps[0].data
    for row in range(box.height):
        stack[row % 2 :: 2, box.y0 + row, box.x0 + row * 7 % box.width] = 262143
    planes = compare_kernel_with_steps(
        stack, dataclasses.replace(make_inputs_with_all_corrections(det, rng), defects=None)
    )
    columns = np.flatnonzero((planes.mask & SAT).any(axis=0))
    assert {63, 64, 127, 128} <= set(columns.tolist())


def test_an_amp_whose_level_is_unknown_does_not_spoil_the_others():
    """Twenty rows have an invalid overscan, which the crosstalk correction would spread to all amplifiers."""
    rng = np.random.default_rng(3)
    det = detector()
    stack = expose(det, rng.poisson(800, (det.height, det.width)).astype(float), rng=rng)
    inputs = make_inputs_with_all_corrections(det, rng)
    expected = run_steps(stack, inputs)
    stack[6, 40:60, det.amps[0].serial_overscan.x0 :] += 3000
    stack[6, -6:, det.amps[0].serial_overscan.x0 :] += 3000  # in the parallel overscan, too
    planes = compare_kernel_with_steps(stack, inputs)
    for pixel, amp in enumerate(det.amps):
        unknown = (planes.mask[amp.trimmed.slices] & UNMASKEDNAN) != 0
        was_unknown = (expected.mask[amp.trimmed.slices] & UNMASKEDNAN) != 0
        # Five rows at either end have levels from their neighbours'.
        assert np.count_nonzero(unknown & ~was_unknown) == (10 * amp.data.width if pixel == 6 else 0)
        assert np.abs(planes.parallel_levels[pixel] - expected.parallel_levels[pixel]).max() < 1.0 or pixel == 6
    assert np.isnan(planes.serial_levels[6, 45:55]).all()


@pytest.mark.parametrize("value", [0, 262143, -5], ids=["blank", "railed", "negative"])
def test_constant_raw(value):
    rng = np.random.default_rng(2)
    det = detector()
    stack = np.full((16, det.amps[0].raw_height, det.amps[0].raw_width), value, dtype=np.int32)
    planes = compare_kernel_with_steps(stack, make_inputs_with_all_corrections(det, rng))
    if value == 262143:
        assert (planes.mask & SAT).all()


def test_amps_that_leave_a_gap():
    rng = np.random.default_rng(5)
    det = detector()
    stack = make_faulty_counts(det, rng)
    inputs = make_inputs_with_all_corrections(det, rng)
    layout = make_amp_layout(det.amps[:-2], height=det.height, width=det.width)
    parts = {
        name: getattr(inputs, name)[:-2]
        for name in ("gain", "electrons_per_unit", "noise_variance", "saturation", "suspect")
    }
    parts |= {name: getattr(inputs, name)[:-2, :-2].copy() for name in ("crosstalk", "quadratic_crosstalk")}
    parts["linearity"] = Linearity(
        *(getattr(inputs.linearity, name)[:-2] for name in ("knots", "pieces", "piece_lookup", "bins_per_unit"))
    )
    planes = compare_kernel_with_steps(stack[:-2], dataclasses.replace(inputs, layout=layout, **parts))
    assert (planes.mask[det.amps[-1].trimmed.slices] & NO_DATA).all()


def test_bad_calib_values_are_masked_and_interpolated():
    rng = np.random.default_rng(6)
    det = detector()
    planes = compare_kernel_with_steps(
        expose(det, np.full((det.height, det.width), 500.0), rng=rng), make_inputs_with_all_corrections(det, rng)
    )
    for pixel in ((5, 5), (6, 6), (7, 7), (9, 9)):
        assert planes.mask[pixel] & UNMASKEDNAN
        assert planes.mask[pixel] & INTRP
        assert 300 < planes.image[pixel] < 700
    assert (planes.mask[:, 33] & BAD).all()
    assert abs(planes.image[:, 33].mean() - planes.image[:, 36].mean()) < 30


def test_float_raw_with_nan_overscan_has_a_value_everywhere():
    rng = np.random.default_rng(7)
    det = detector()
    stack = expose(det, np.full((det.height, det.width), 500.0), rng=rng).astype(np.float32)
    stack[0, :, det.amps[0].serial_overscan.x0 :] = np.nan
    planes = run_steps(
        stack, dataclasses.replace(make_inputs_with_all_corrections(det, rng), linearity=None, crosstalk=None)
    )
    box = det.amps[0].trimmed.slices
    assert (planes.mask[box] & UNMASKEDNAN).all()
    assert np.isnan(planes.overscan_noise[0])
    assert np.isfinite(planes.image).all()
    assert np.isfinite(planes.overscan_noise[1:]).all()


@pytest.mark.parametrize(("size", "used"), [(64, 58), (12, 6), (9, 5), (5, 5), (4, 4), (1, 1)])
def test_narrow_overscans_skip_less(size, used):
    first, last = overscan_range(100, size)
    assert last - first == used
    assert first >= 100


def test_an_amp_with_a_different_overscan_is_refused():
    det = detector()
    odd = det.amps[3].model_copy(update={"serial_overscan": None})
    from rapid.errors import PayloadError

    with pytest.raises(PayloadError, match="read differently"):
        make_amp_layout((*det.amps[:3], odd, *det.amps[4:]), height=det.height, width=det.width)


@pytest.mark.slow("writes a raw for each format and width")
@pytest.mark.parametrize("first_format", range(4))
@pytest.mark.parametrize("amp_width", [15, 16, 37])
def test_every_stored_format_gives_the_same_pixels_for_any_width_of_an_amplifier(amp_width, first_format):
    rng, det = np.random.default_rng(amp_width), detector()
    wide = det.amps[0].data.width
    amps = tuple(
        amp.model_copy(
            update={
                "data": amp.data.model_copy(update={"width": amp_width}),
                "trimmed": amp.trimmed.model_copy(
                    update={"x0": amp.trimmed.x0 // wide * amp_width, "width": amp_width}
                ),
            }
        )
        for amp in det.amps
    )
    det = det.model_copy(update={"amps": amps, "width": det.width // wide * amp_width})
    stack, inputs = make_faulty_counts(det, rng), make_inputs_with_all_corrections(det, rng)
    formats = np.roll(["u1", ">i2", ">f4", "<f4"], first_format)
    calibs = {
        kind: CalibPixels(rng.integers(0, 256, inputs.flat.shape).astype(dtype), step=2.0**-10, offset=offset)
        for (kind, offset), dtype in zip({"bias": -3.0, "dark": 0.0, "flat": 0.875}.items(), formats, strict=False)
    }
    inputs = dataclasses.replace(inputs, linearity=None, **{kind: pixels[:, :] for kind, pixels in calibs.items()})
    expected = compare_kernel_with_steps(stack, inputs)
    planes = calibrate_stack(
        stack, dataclasses.replace(inputs, defect_bits=np.packbits(inputs.defects, axis=1), **calibs)
    )
    for name in ("image", "variance", "mask"):
        np.testing.assert_array_equal(getattr(planes, name), getattr(expected, name), err_msg=name)
