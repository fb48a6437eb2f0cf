import numpy as np
import pytest

from payloads.combine.payload import BuildBias, BuildConfig, BuildDark, BuildFlat, FlatConfig
from payloads.mask import NO_DATA
from payloads.plugin import CalibPlane
from rapid.definitions.calib_kinds import CALIB_KINDS, CalibKind
from rapid.definitions.pipeline.store import find_payload
from rapid.errors import PayloadError
from rapid.worker.registry import payload_names
from tests.support.pixels.amp_raws import DictCalibs, detector, expose, make_raw_frame, raw_bytes

DETECTOR = detector()
SIZE = (DETECTOR.height, DETECTOR.width)
RNG = np.random.default_rng(21)
BIAS = RNG.normal(0, 8, SIZE)
DARK = RNG.uniform(0.5, 1.5, SIZE)
FLAT = (1.0 - 0.2 * np.linspace(-1, 1, DETECTOR.width) ** 2)[None, :] * RNG.normal(1, 0.01, SIZE)


def make_input_frame(electrons, rng, *, seq_num=1, calibs=None, gain_error=None, **info_fields):
    stack = expose(DETECTOR, electrons, rng=rng)
    if gain_error:
        for place, amp in enumerate(DETECTOR.amps):
            if amp.name in gain_error:
                level = np.int64(23000 + 10 * place)
                stack[place] = level + np.rint((stack[place] - level) / gain_error[amp.name])
    info_fields = {"exposure_id": 2026112000000 + seq_num, "seq_num": seq_num, **info_fields}
    return lambda: make_raw_frame(raw_bytes(DETECTOR, stack), calibs=calibs, **info_fields)


def build_master(payload, inputs, **config):
    frame = make_raw_frame(None)
    frame.inputs = inputs
    payload(BuildConfig(parallel_overscan=False, **config)).run(frame)
    return frame


def test_bias_is_recovered_and_cosmic_rays_are_rejected():
    rng = np.random.default_rng(22)
    images = [BIAS.copy() for _ in range(8)]
    for image in images:
        image[rng.random(SIZE) < 2e-3] += 3000
    frame = build_master(BuildBias, [make_input_frame(image, rng, seq_num=i) for i, image in enumerate(images, 1)])
    residual = frame.image - BIAS
    noise = np.median([amp.read_noise for amp in DETECTOR.amps])
    assert np.abs(residual).max() < 40
    # eight reads, and the level of each row from six overscan pixels
    assert residual.std() < noise * np.sqrt((1 + np.pi / 2 / 6) / 8) * 1.15
    assert frame.metrics["n_inputs"] == 8
    assert frame.unit == "electron"
    assert frame.tables["inputs"]["exposure"] == [2026112000000 + i for i in range(1, 9)]
    scatter = frame.metrics["input_scatter_electron"]
    assert abs(scatter / (noise * np.sqrt(1 + np.pi / 2 / 6)) - 1) < 0.15
    pulls = residual / np.sqrt(frame.variance)
    assert 0.8 < pulls.std() < 1.3


def test_dark_is_per_second_and_bias_subtracted():
    rng = np.random.default_rng(23)
    calibs = DictCalibs(bias=CalibPlane("bias-1", BIAS.astype(np.float32)))
    inputs = [
        make_input_frame(BIAS + rng.poisson(DARK * t), rng, seq_num=t, calibs=calibs, dark_time_s=float(t))
        for t in (100, 100, 200, 200, 400)
    ]
    frame = build_master(BuildDark, inputs)
    assert abs((frame.image - DARK).mean()) < 0.02
    assert (frame.image - DARK).std() < 0.1
    assert frame.unit == "electron/s"
    assert frame.calib_ids == {"bias": "bias-1"}
    assert abs(frame.metrics["calib_mean_electron_per_s"] - 1.0) < 0.05


def test_a_new_kind_needs_only_its_entry_and_is_the_mean_of_inputs_corrected_by_its_needs(monkeypatch):
    kind = CalibKind("fringe", "Combine fringes.", image_types=("science",), needs=("bias",))
    monkeypatch.setitem(CALIB_KINDS, "fringe", kind)
    rng = np.random.default_rng(25)
    fringes = 50.0 * np.sin(np.arange(DETECTOR.width) / 5.0) + 200.0
    calibs = DictCalibs(
        bias=CalibPlane("bias-1", BIAS.astype(np.float32)), dark=CalibPlane("dark-1", DARK.astype(np.float32))
    )
    inputs = [make_input_frame(BIAS + fringes, rng, seq_num=number, calibs=calibs) for number in range(1, 9)]
    frame = build_master(find_payload("build_fringe"), inputs)
    assert "build_fringe" in payload_names()
    assert frame.calib_ids == {"bias": "bias-1"}
    assert (frame.image - fringes).std() < 0.6 * BIAS.std()
    assert abs((frame.image - fringes).mean()) < 1.0


def test_flat_has_unit_mean_regardless_of_lamp_level():
    rng = np.random.default_rng(24)
    calibs = DictCalibs(
        bias=CalibPlane("bias-1", BIAS.astype(np.float32)), dark=CalibPlane("dark-1", DARK.astype(np.float32))
    )
    inputs = [
        make_input_frame(BIAS + rng.poisson(level * FLAT + 30 * DARK), rng, seq_num=i, calibs=calibs)
        for i, level in enumerate((30_000, 30_300, 25_000, 25_100, 40_000, 40_100), 1)
    ]
    frame = build_master(BuildFlat, inputs)
    truth = FLAT / FLAT.mean()
    assert abs(frame.image.mean() - 1) < 2e-3
    assert (frame.image / truth).std() < 1.3 / np.sqrt(6 * 30_000)
    assert frame.metrics["calib_mean_ratio"] == pytest.approx(1.0, abs=1e-3)
    for amp in DETECTOR.amps:
        assert abs(frame.amps[amp.name]["gain_pair_ratio"] - 1) < 0.2


def test_pairs_reveal_a_wrong_gain():
    rng = np.random.default_rng(25)
    wrong = {"C03": 1.5, "C12": 0.7}
    inputs = [
        make_input_frame(rng.poisson(np.full(SIZE, 20_000.0)).astype(float), rng, seq_num=i, gain_error=wrong)
        for i in range(1, 9)
    ]
    frame = build_master(BuildFlat, inputs)
    assert frame.amps["C03"]["gain_pair_ratio"] == pytest.approx(1.5, rel=0.1)
    assert frame.amps["C12"]["gain_pair_ratio"] == pytest.approx(0.7, rel=0.1)
    assert frame.amps["C05"]["gain_pair_electron_per_adu"] == pytest.approx(DETECTOR.amp_by_name["C05"].gain, rel=0.1)


def test_gains_only_mode_uses_nominal_gains_even_with_a_certified_ptc():
    rng = np.random.default_rng(25)
    calibs = DictCalibs(
        ptc=CalibPlane("ptc-1", np.empty((0, 0), np.float32), table={"C05": {"gain": 9.0, "read_noise": 5.0}})
    )
    flats = [rng.poisson(np.full(SIZE, 20_000.0)).astype(float) for _ in range(4)]
    frame = make_raw_frame(None)
    frame.inputs = [make_input_frame(flat, rng, seq_num=i, calibs=calibs) for i, flat in enumerate(flats, 1)]
    BuildFlat(FlatConfig(parallel_overscan=False, gains_only=True)).run(frame)
    for amp in DETECTOR.amps:
        assert frame.amps[amp.name]["gain_pair_electron_per_adu"] == pytest.approx(amp.gain, rel=0.2)
    assert frame.image is None
    assert frame.metrics["n_inputs"] == 4


def test_an_unmeasured_pixel_gets_a_neutral_value():
    rng = np.random.default_rng(26)
    image = np.zeros(SIZE)
    image[40:42, 50:52] = 1e6  # saturated in every exposure
    frame = build_master(BuildBias, [make_input_frame(image, rng, seq_num=i) for i in (1, 2, 3)])
    assert (frame.image[40:42, 50:52] == 0).all()
    assert (frame.mask[40:42, 50:52] & NO_DATA).all()
    assert np.isfinite(frame.image).all()
    assert frame.metrics["n_pixels_without_input"] == 4


@pytest.mark.parametrize(
    ("payload", "info_fields", "message"),
    [
        (BuildDark, {"dark_time_s": None, "exposure_time_s": None}, "no dark time"),
        (BuildDark, {"dark_time_s": 0.0, "exposure_time_s": 0.0}, "no dark time"),
        (BuildFlat, {"physical_filter": "i_39"}, "filter i_39"),
        (BuildFlat, {}, "no light"),
        (BuildBias, {"detector_name": "R22_S12", "detector": 95}, "R22_S12"),
    ],
    ids=["dark without time", "dark of zero seconds", "flat in another filter", "flat without light", "other detector"],
)
def test_mismatched_inputs_are_refused(payload, info_fields, message):
    rng = np.random.default_rng(27)
    inputs = [make_input_frame(np.full(SIZE, -50.0), rng, seq_num=i, **info_fields) for i in (1, 2)]
    with pytest.raises(PayloadError, match=message):
        build_master(payload, inputs)


@pytest.mark.parametrize("n", [0, 1])
def test_too_few_inputs(n):
    with pytest.raises(PayloadError, match="are needed"):
        build_master(BuildBias, [make_input_frame(BIAS, np.random.default_rng(1))] * n)


def test_differently_calibrated_inputs_are_refused():
    rng = np.random.default_rng(28)
    calibs = DictCalibs(bias=CalibPlane("bias-1", BIAS.astype(np.float32)))
    inputs = [make_input_frame(BIAS + 100, rng, seq_num=1, calibs=calibs), make_input_frame(BIAS + 100, rng, seq_num=2)]
    with pytest.raises(PayloadError, match="unlike the others"):
        build_master(BuildDark, inputs)


READ_NOISE = float(np.median([amp.read_noise for amp in DETECTOR.amps]))


def build_bias_with_levels(levels):
    rng = np.random.default_rng(31)
    inputs = [make_input_frame(BIAS + level, rng, seq_num=number) for number, level in enumerate(levels, 1)]
    return build_master(BuildBias, inputs)


def test_a_glow_that_fades_through_the_first_biases_is_left_out():
    glow = READ_NOISE * np.exp(-np.arange(10) / 3)  # No single exposure is unlike the others.
    frame = build_bias_with_levels(glow)
    assert [exposure % 100 for exposure in sorted(frame.skipped_inputs)][:2] == [1, 2]
    assert all("fading" in reason for reason in frame.skipped_inputs.values())
    assert np.mean(frame.image - BIAS) < 0.7 * glow.mean()


@pytest.mark.parametrize(
    "levels",
    [0.2 * np.exp(-np.arange(10) / 3), [0.7, -0.6, 0.5, 0.1, -0.7, 0.6, -0.5, 0.7, -0.2, -0.6], np.zeros(3)],
    ids=["a harmless glow", "a wandering offset", "three equal ones"],
)
def test_biases_are_kept_if_their_number_helps_more_than_their_level_harms(levels):
    assert build_bias_with_levels(READ_NOISE * np.array(levels)).skipped_inputs == {}


def test_an_odd_bias_goes_before_a_fading_one_if_only_one_can_be_spared():
    levels = READ_NOISE * np.exp(-np.arange(10) / 3)
    levels[7] = 20 * READ_NOISE
    rng = np.random.default_rng(32)
    inputs = [make_input_frame(BIAS + level, rng, seq_num=number) for number, level in enumerate(levels)]
    assert list(build_master(BuildBias, inputs, min_inputs=9).skipped_inputs) == [2026112000007]
