"""Compare the CPU time from a compressed raw to a calibrated image with that of the peers.

    python bench/bench_isr.py

astropy + ccdproc do per-row serial overscan, trim, gain, bias, dark and flat, per amp. fitsio + numpy do the same in
single precision into an assembled image, with saturation, mask and variance. Both are timed without and with crosstalk (a
matrix product) and linearity (scipy's Akima spline), which neither has by itself. `payloads.isr` always masks, makes a
variance plane, assembles, bins and measures per amp; its further steps are named in the output. The images are compared
before anything is timed. Times are CPU times of one thread, so the load does not affect the ratios.
"""

import argparse
import io
import statistics
import sys
import tempfile
import time
import warnings

import ccdproc
import fitsio
import numpy as np
from astropy import units
from astropy.io import fits
from astropy.nddata import CCDData
from bench_decode import make_raw
from scipy.interpolate import Akima1DInterpolator
from sky_raws import CAMERA_NAME

from payloads.isr.payload import Isr, IsrConfig
from payloads.plugin import CalibPlane, Frame, NoCalibs
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType

CAMERA = load_camera(CAMERA_NAME)
DETECTOR = CAMERA.by_id[94]
SIZE = (DETECTOR.height, DETECTOR.width)
MAX_DIFFERENCE_E = 2.0 * 54 / DETECTOR.amps[0].serial_overscan.width
"""Allowed difference from the peers, which do not clip the overscan. An outlier counts more in one that is
narrower than the 54 columns of LSSTCam."""


class Calibs:
    """A bias, a dark and a flat, and optionally other calibs."""

    def __init__(self, *, crosstalk: bool = False, linearity: bool = False, defects: bool = False) -> None:
        rng = np.random.default_rng(2)
        normal = rng.standard_normal(SIZE, dtype=np.float32)
        self.planes = {
            "bias": CalibPlane("bias", normal * np.float32(2)),
            "dark": CalibPlane("dark", np.float32(0.02) + np.float32(0.005) * normal),
            "flat": CalibPlane("flat", np.float32(1) + np.float32(0.01) * normal),
        }
        empty = np.empty((0, 0), np.float32)
        if crosstalk:
            table = {a.name: {b.name: 1e-4 for b in DETECTOR.amps} for a in DETECTOR.amps}
            self.planes["crosstalk"] = CalibPlane("crosstalk", empty, table=table)
        if linearity:
            table = {a.name: {"1e3": 1.0, "3e4": 20.0, "1e5": 150.0} for a in DETECTOR.amps}
            self.planes["linearity"] = CalibPlane("linearity", empty, table=table)
        if defects:
            bad = rng.random(SIZE, dtype=np.float32) < 2e-4
            bad[:, 300 % SIZE[1]] = bad[: SIZE[0] // 2, 3000:3003] = True
            self.planes["defects"] = CalibPlane("defects", bad.astype(np.float32))

    def get(self, kind: str) -> CalibPlane | None:
        return self.planes.get(kind)


def make_frame(raw: bytes, calibs: Calibs) -> Frame:
    info = ExposureInfo(
        camera=CAMERA_NAME, exposure_id=2026112000001, obs_id="MC_O_20261120_000001", controller="O", day_obs=20261120,
        seq_num=1, detector=94, detector_name="R22_S11", image_type=ImageType.SCIENCE, exposure_time_s=30.0,
        dark_time_s=30.0,
    )  # fmt: skip
    return Frame(raw=raw, info=info, header={}, camera=CAMERA, detector=DETECTOR, calibs=calibs)


def correct_electronics(amps: list[np.ndarray]) -> None:
    """Correct crosstalk and non-linearity in place, given each amplifier's pixels in readout order [electron]."""
    signal = np.stack([pixels.ravel() for pixels in amps])
    fractions = np.full((len(amps), len(amps)), 1e-4, dtype=signal.dtype)
    np.fill_diagonal(fractions, 0.0)
    signal -= fractions @ signal
    spline = Akima1DInterpolator([0.0, 1e3, 3e4, 1e5], [0.0, 1.0, 20.0, 150.0])
    for pixels, values in zip(amps, signal, strict=True):
        pixels[...] = (values - spline(np.clip(values, 0.0, 1e5))).reshape(pixels.shape)


def calibrate_amps_with_ccdproc(raw: bytes, calibs: Calibs, *, electronics: bool = False) -> dict[str, np.ndarray]:
    """Return each amp's calibrated pixels, in the order they are read."""
    images = {}
    signals = []
    with fits.open(io.BytesIO(raw), memmap=False) as hdus:
        for amp in DETECTOR.amps:
            ccd = CCDData(np.asarray(hdus[f"Segment{amp.name[1:]}"].data, dtype=np.float32), unit="adu")
            ccd = ccdproc.subtract_overscan(
                ccd,
                overscan=ccd[:, amp.serial_overscan.x0 + 3 : amp.serial_overscan.x1 - 3],
                median=True,
                overscan_axis=1,
            )
            ccd = ccdproc.trim_image(ccd[amp.data.slices])
            signals.append(ccdproc.gain_correct(ccd, amp.gain * units.electron / units.adu))
        if electronics:
            correct_electronics([ccd.data for ccd in signals])
        for amp, signal in zip(DETECTOR.amps, signals, strict=True):
            region = amp.trimmed.slices
            planes = {
                kind: calibs.planes[kind].image[region][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
                for kind in ("bias", "dark", "flat")
            }
            ccd = ccdproc.subtract_bias(signal, CCDData(planes["bias"], unit="electron"))
            ccd = ccdproc.subtract_dark(
                ccd,
                CCDData(planes["dark"], unit="electron"),
                dark_exposure=1 * units.s,
                data_exposure=30 * units.s,
                scale=True,
            )
            ccd = ccdproc.flat_correct(ccd, CCDData(planes["flat"], unit=units.dimensionless_unscaled), norm_value=1.0)
            images[amp.name] = ccd.data
    return images


def calibrate_with_fitsio(
    path: str, calibs: Calibs, planes: dict[str, np.ndarray], *, electronics: bool = False
) -> None:
    """Fill image, mask and variance of one raw with fitsio and numpy."""
    image, mask, variance = planes["image"], planes["mask"], planes["variance"]
    signals = []
    with fitsio.FITS(path) as hdus:
        for amp in DETECTOR.amps:
            counts = hdus[f"Segment{amp.name[1:]}"].read().astype(np.float32)
            overscan = counts[amp.data.y0 : amp.data.y1, amp.serial_overscan.x0 + 3 : amp.serial_overscan.x1 - 3]
            signal = counts[amp.data.slices] - np.median(overscan, axis=1)[:, None]
            saturated = signal >= amp.saturation
            signal *= np.float32(amp.gain)
            flip_slices = (slice(None, None, -1 if amp.flip_y else 1), slice(None, None, -1 if amp.flip_x else 1))
            mask[amp.trimmed.slices] = saturated[flip_slices].astype(np.int32) << 1
            variance[amp.trimmed.slices] = np.float32(amp.read_noise**2)
            if electronics:
                signals.append((amp, signal))
            else:
                image[amp.trimmed.slices] = signal[flip_slices]
    if electronics:
        correct_electronics([signal for _, signal in signals])
    for amp, signal in signals:
        flip_slices = (slice(None, None, -1 if amp.flip_y else 1), slice(None, None, -1 if amp.flip_x else 1))
        image[amp.trimmed.slices] = signal[flip_slices]
    image -= calibs.planes["bias"].image
    image -= calibs.planes["dark"].image * np.float32(30)
    variance += image
    mask[~np.isfinite(image)] |= 1 << 11
    flat = calibs.planes["flat"].image
    image /= flat
    variance /= flat * flat


def measure_cpu_ms(action, n):
    times = []
    for _ in range(n):
        start = time.process_time()
        action()
        times.append(1e3 * (time.process_time() - start))
    return statistics.median(times), min(times), max(times)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=9)
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")
    raw = make_raw(compressed=True)
    calibs = Calibs()
    without_cosmic_rays = {"cosmic_rays": False}
    isr_like_peers = Isr(IsrConfig(parallel_overscan=False, interpolate=False, **without_cosmic_rays))
    start = time.perf_counter()
    isr_like_peers.warm_up()
    print(f"warm-up {time.perf_counter() - start:.1f} s (kernels compiled, or loaded from their cache)")
    frame = make_frame(raw, calibs)
    isr_like_peers.run(frame)
    theirs = calibrate_amps_with_ccdproc(raw, calibs)
    for amp in DETECTOR.amps:
        mine = frame.image[amp.trimmed.slices][:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
        difference = np.abs(mine - theirs[amp.name])
        # Rows with an outlier in the overscan differ, because only we clip it.
        if np.median(difference) > 0.01 or difference.max() > MAX_DIFFERENCE_E:
            sys.exit(
                f"{amp.name}: differs from ccdproc by {np.median(difference):.3f} (median), {difference.max():.3f} electron"
            )
    print("calibrated pixels agree with ccdproc's")

    def run(payload, calib_set):
        payload.run(make_frame(raw, calib_set))

    planes = {
        "image": np.empty(SIZE, np.float32), "mask": np.empty(SIZE, np.int32), "variance": np.empty(SIZE, np.float32)
    }  # fmt: skip
    all_calibs = Calibs(crosstalk=True, linearity=True)
    with tempfile.NamedTemporaryFile(suffix=".fits") as file:
        file.write(raw)
        file.flush()
        calibrate_with_fitsio(file.name, calibs, planes)
        difference = np.abs(planes["image"] - frame.image)
        if np.median(difference) > 0.01 or difference.max() > MAX_DIFFERENCE_E:
            sys.exit(
                f"differs from fitsio + numpy by {np.median(difference):.3f} (median), {difference.max():.3f} electron"
            )
        peers: dict[bool, tuple[float, float]] = {}
        for electronics, label_suffix in ((False, ""), (True, ", crosstalk, linearity")):
            times = []
            for name, action in (
                ("astropy + ccdproc", lambda e=electronics: calibrate_amps_with_ccdproc(raw, calibs, electronics=e)),
                (
                    "fitsio + numpy",
                    lambda e=electronics: calibrate_with_fitsio(file.name, calibs, planes, electronics=e),
                ),
            ):
                median, low, high = measure_cpu_ms(action, min(arguments.repeats, 5))
                print(f"  {name + label_suffix:42} {median:7.1f} ms [{low:.1f}-{high:.1f}]")
                times.append(median)
            peers[electronics] = times[0], times[1]
    for label, payload, calib_set in (
        ("rapid, the same steps", isr_like_peers, calibs),
        ("  and crosstalk, linearity", isr_like_peers, all_calibs),
        ("  and parallel overscan, interpolation", Isr(IsrConfig(**without_cosmic_rays)), all_calibs),
        ("  and cosmic rays: everything", Isr(IsrConfig()), all_calibs),
        ("  and defects, columns among them", Isr(IsrConfig()), Calibs(crosstalk=True, linearity=True, defects=True)),
        ("rapid, no calibs, no cosmic rays", Isr(IsrConfig(**without_cosmic_rays)), NoCalibs()),
    ):
        run(payload, calib_set)
        median, low, high = measure_cpu_ms(
            lambda payload=payload, calib_set=calib_set: run(payload, calib_set), arguments.repeats
        )
        ratios = [f"{peer / median:.1f} x, {other / median:.1f} x" for peer, other in peers.values()]
        speedups = f"{ratios[1]} (of peers without: {ratios[0]})" if calib_set.get("linearity") else ratios[0]
        print(f"  {label:42} {median:7.1f} ms [{low:.1f}-{high:.1f}]  {speedups}")


if __name__ == "__main__":
    main()
