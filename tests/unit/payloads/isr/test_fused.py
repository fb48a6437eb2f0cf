"""Straight from the file, without a plane of counts, and without new planes for every image."""

import tracemalloc
from dataclasses import replace

import numpy as np
import pytest

from payloads.aligned import CACHE_LINE
from payloads.array_pool import ArrayPool
from payloads.isr.fused import PlanePool, calibrate_stack, run_kernels
from payloads.isr.inputs import make_amp_layout
from payloads.isr.payload import Isr, IsrConfig
from payloads.isr.readout import read_float_segments, read_segments, read_stack
from payloads.isr.steps import run_steps
from payloads.plugin import CalibPlane
from payloads.raw.segments import UndecodedSegments
from rapid.definitions.camera.store import load_camera
from rapid.errors import CorruptRawError, PayloadError
from rapid.image_files.fits_header import scan
from tests.support.pixels.amp_raws import DictCalibs, detector, expose, make_raw_frame, raw_bytes
from tests.support.pixels.isr_steps_and_kernels import make_faulty_counts, make_inputs_with_all_corrections

PLANES = ("image", "mask", "variance", "binned", "serial_levels", "overscan_noise", "parallel_levels", "flag_counts")


@pytest.mark.parametrize("compressed", [True, False], ids=["Rice", "plain"])
@pytest.mark.parametrize("detector_id", [0, 94, 204], ids=["ITL", "E2V", "half-size wavefront"])
def test_reading_from_the_file_matches_decoded_counts(detector_id, compressed):
    rng = np.random.default_rng(detector_id)
    det = detector(detector_id=detector_id)
    stack, inputs = make_faulty_counts(det, rng), make_inputs_with_all_corrections(det, rng)
    undecoded = UndecodedSegments(scan(raw_bytes(det, stack, compressed=compressed)), det)
    planes, readout = PlanePool().acquire(inputs.layout, *undecoded.shape)
    assert read_segments(undecoded, inputs.layout, readout, ArrayPool())
    run_kernels(readout, inputs, planes)
    decoded = calibrate_stack(stack, inputs)
    for name in PLANES:
        np.testing.assert_array_equal(getattr(planes, name), getattr(decoded, name), err_msg=name)


@pytest.mark.parametrize("dtype", [np.uint8, np.int16, np.uint16])
def test_short_integers_are_read_with_their_sign_and_offset(dtype):
    det, limits = detector(), np.iinfo(dtype)
    layout = make_amp_layout(det.amps, height=det.height, width=det.width)
    shape = len(det.amps), det.amps[0].raw_height, det.amps[0].raw_width
    stack = np.random.default_rng(2).integers(limits.min, limits.max, shape, dtype, endpoint=True)
    (_, readout), (_, expected) = (PlanePool().acquire(layout, *shape[1:]) for _ in range(2))
    assert read_segments(UndecodedSegments(scan(raw_bytes(det, stack)), det), layout, readout, ArrayPool())
    read_stack(stack.astype(np.int32), layout, expected)
    np.testing.assert_array_equal(readout.counts, expected.counts)
    np.testing.assert_array_equal(readout.parallel, expected.parallel)


def test_floats_without_overscans_are_calibrated_as_by_the_steps():
    rng, det = np.random.default_rng(3), detector()
    stack, inputs = make_faulty_counts(det, rng).astype(np.float32) + 0.25, make_inputs_with_all_corrections(det, rng)
    stack[7, 12, inputs.layout.data.x0 + 3 :][:8:2] = np.nan, np.inf, -np.inf, -1e4
    undecoded = UndecodedSegments(scan(raw_bytes(det, stack)), det)
    assert not read_float_segments(undecoded, inputs.layout, PlanePool().acquire(inputs.layout, *undecoded.shape)[1])
    layout = replace(inputs.layout, serial_columns=None, parallel_rows=None)
    inputs = replace(inputs, layout=layout, crosstalk=None, quadratic_crosstalk=None, linearity=None)
    planes, readout = PlanePool().acquire(layout, *undecoded.shape)
    assert read_float_segments(undecoded, layout, readout)
    run_kernels(readout, inputs, planes)
    expected = run_steps(stack, inputs)
    for name in PLANES:
        tolerance = 0 if name in {"mask", "flag_counts"} else 2e-5
        np.testing.assert_allclose(getattr(planes, name), getattr(expected, name), rtol=tolerance, err_msg=name)


def test_damaged_row_is_named():
    det = detector()
    stack = expose(det, np.full((det.height, det.width), 500.0), rng=np.random.default_rng(1))
    raw = bytearray(raw_bytes(det, stack, compressed=True))
    hdu = next(hdu for hdu in scan(bytes(raw)).hdus if hdu.name.upper() == "SEGMENT13")
    raw[hdu.data_offset + 8 * 7 : hdu.data_offset + 8 * 7 + 8] = b"\x7f" * 8
    with pytest.raises(CorruptRawError, match=r"(?i)segment13: row 7 points outside its heap"):
        Isr(IsrConfig()).run(make_raw_frame(bytes(raw)))


def test_bands_that_share_rows_agree():
    rng = np.random.default_rng(4)
    det = detector()
    amps = tuple(
        amp.model_copy(update={"flip_y": buffer_address % 2 == 1}) for buffer_address, amp in enumerate(det.amps)
    )
    mixed = det.model_copy(update={"amps": amps})
    stack, inputs = make_faulty_counts(mixed, rng), make_inputs_with_all_corrections(mixed, rng)
    assert not inputs.layout.bands_are_disjoint
    fast, slow = calibrate_stack(stack, inputs), run_steps(stack, inputs)
    np.testing.assert_array_equal(fast.mask, slow.mask)
    np.testing.assert_allclose(fast.image, slow.image, rtol=2e-5, atol=1e-2)
    np.testing.assert_allclose(fast.binned, slow.binned, rtol=2e-5, atol=1e-2)


def test_amps_that_fill_the_same_pixels_are_refused():
    det = detector()
    twice = det.amps[1].model_copy(update={"trimmed": det.amps[0].trimmed})
    with pytest.raises(PayloadError, match="same pixels"):
        make_amp_layout((det.amps[0], twice, *det.amps[2:]), height=det.height, width=det.width)


def test_memory_is_reused_only_when_no_view_of_it_remains():
    pool = PlanePool()
    plane = pool.array("image", (5, 7), np.float32)
    buffer_address, rows = plane.ctypes.data, plane[1:3]
    del plane
    other = pool.array("image", (5, 7), np.float32)
    assert other.ctypes.data != buffer_address
    buffer_address = other.ctypes.data
    assert buffer_address % CACHE_LINE == 0
    del other, rows
    assert pool.array("image", (5, 7), np.float32).ctypes.data == buffer_address


@pytest.mark.slow("processes large images")
def test_no_plane_is_allocated_for_the_next_image():
    camera = load_camera("LSSTCam")
    det = camera.by_id[94]
    rng = np.random.default_rng(5)
    stack = np.full((16, det.amps[0].raw_height, det.amps[0].raw_width), 23_000, dtype=np.int32)
    stack[:, ::7] += rng.integers(0, 50, stack[:, ::7].shape, dtype=np.int32)
    raw = raw_bytes(det, stack, compressed=True)
    del stack
    flat = np.ones((det.height, det.width), dtype=np.float32)
    empty = np.empty((0, 0), dtype=np.float32)
    calibs = DictCalibs(
        flat=CalibPlane("flat", flat),
        defects=CalibPlane("defects", np.zeros_like(flat)),
        crosstalk=CalibPlane("x", empty, table={a.name: {b.name: 1e-4 for b in det.amps} for a in det.amps}),
        linearity=CalibPlane("l", empty, table={a.name: {"1e3": 1.0, "1e5": 100.0} for a in det.amps}),
    )
    payload = Isr(IsrConfig())
    payload.run(make_raw_frame(raw, camera="LSSTCam", calibs=calibs))
    tracemalloc.start()
    try:
        payload.run(make_raw_frame(raw, camera="LSSTCam", calibs=calibs))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    # One float32 plane has 66 MB. All temporary arrays of a run together may use a quarter of that.
    assert peak < 0.25 * flat.nbytes, f"{peak / 1e6:.0f} MB"


def test_the_ccds_of_both_vendors_share_their_planes():
    pool = PlanePool()
    itl, e2v = (4000, 4072), (4004, 4096)
    buffer_address = pool.array("image", itl, np.float32).ctypes.data
    held = pool._buffers["image"][0]  # so that new memory cannot have the same address
    assert [pool.array("image", shape, np.float32).ctypes.data for shape in (e2v, itl)] == [
        buffer_address,
        buffer_address,
    ]
    pool.array("image", (100, 100), np.float32)
    assert pool._buffers["image"][0] is not held, "a small image does not keep a large buffer"
