"""The errors of calibrated pixels, gains and star measurements, on raws of a simulated CCD whose truth is known.

The CCD has LSSTCam's electronics and a sixteenth of its pixels. Its master calibs are built from its own raws.
"""

import tempfile
from pathlib import Path

import numpy as np
import pytest

from payloads.combine.payload import BuildConfig, BuildFlat
from payloads.quality.payload import ImageQuality, QualityConfig
from replay.simulated.render import ZERO_POINT
from tests.support.truth.image_quality import SEEN, adaptive_truth, expose, make_catalogue
from tests.support.truth.observatory import FILTER, N_BIAS, N_DARK, Calibs, Observatory, make_observatory

MAX_RESIDUAL_SIGMA = 6.0
"""Residuals beyond this are cosmic rays, and are left out of the mean and the width."""
POINTING_ERROR_ARCSEC = (-17.0, 9.0)


def print_errors(title: str, errors: list[float] | np.ndarray, unit: str) -> None:
    """Print the mean, the root mean square and the maximum of some errors."""
    rms, largest = np.sqrt(np.mean(np.square(errors))), np.abs(errors).max()
    print(f"{title} [{unit}]: mean {np.mean(errors):+.4f}, rms {rms:.4f}, maximum {largest:.4f}, n = {len(errors)}")


def measure_pixels(observatory: Observatory) -> None:
    """Print the errors of an empty field's pixels and of the read noise, for each amplifier."""
    block = {"kind": "science", "n": 1, "physical_filter": FILTER, "sky_e_s": 100.0}
    (exposure,) = observatory.plan(block, stars_per_detector=0)
    frame = observatory.isr(exposure, observatory.calibs)
    residuals = (frame.image - exposure.level_e * observatory.shade().mean()) / np.sqrt(frame.variance)
    is_used = (frame.mask == 0) & (np.abs(residuals) < MAX_RESIDUAL_SIGMA)

    amps = observatory.detector.amps
    by_amp = [residuals[amp.trimmed.slices][is_used[amp.trimmed.slices]] for amp in amps]
    print_errors("Sky pixels", [values.mean() for values in by_amp], "noise")
    print_errors("Their stated noise", [100 * (1 / values.std() - 1) for values in by_amp], "%")

    read_noise = np.array([frame.amps[amp.name]["read_noise_electron"] for amp in amps])
    print_errors("Read noise", 100 * (read_noise / [amp.read_noise for amp in observatory.truth.amps] - 1), "%")


def measure_gains(observatory: Observatory) -> None:
    """Print the errors of the gains from pairs of flats."""
    flats = observatory.calibration_night[N_BIAS + N_DARK :]
    calibs = Calibs(bias=observatory.calibs.get("bias"))
    frame, _ = observatory.frame(flats[-1])
    frame.inputs = [(lambda flat=flat: observatory.frame(flat, calibs)[0]) for flat in flats]
    BuildFlat(BuildConfig()).run(frame)
    gains = np.array([frame.amps[amp.name]["gain_pair_electron_per_adu"] for amp in observatory.detector.amps])
    print_errors("Gain", 100 * (gains / [amp.gain for amp in observatory.truth.amps] - 1), "%")


def measure_stars(observatory: Observatory, folder: Path, n_exposures: int, rng: np.random.Generator) -> None:
    """Print the errors of FWHM, ellipticity, zero point and pointing, for exposures in various conditions."""
    fwhm_errors, shape_errors, zero_point_errors, pointing_errors = [], [], [], []
    for seq_num, seeing_arcsec in enumerate(np.linspace(0.6, 1.8, n_exposures), 100):
        e1, e2 = rng.uniform(-0.1, 0.1, 2)
        transparency = rng.uniform(0.4, 1.0)
        exposure = expose(observatory, seeing_arcsec, e1=e1, e2=e2, seq_num=seq_num, transparency=transparency)
        catalogue = folder / f"catalogue-{seq_num}"
        make_catalogue(observatory, catalogue, exposure, offset_arcsec=POINTING_ERROR_ARCSEC, system="AB")
        run, stars = observatory.run(exposure, calibs=observatory.calibs)
        ImageQuality(QualityConfig(reference_catalogue=catalogue)).run(run.frame)

        metrics = run.frame.metrics
        true_fwhm, true_e1, true_e2 = adaptive_truth(stars)
        true_zero_point = ZERO_POINT + 2.5 * np.log10(SEEN * transparency * observatory.shade().mean())
        offset_arcsec = metrics["pointing_offset_ra_arcsec"], metrics["pointing_offset_dec_arcsec"]
        fwhm_errors.append(100 * (metrics["psf_fwhm_arcsec"] / true_fwhm - 1))
        shape_errors += [metrics["psf_e1"] - true_e1, metrics["psf_e2"] - true_e2]
        zero_point_errors.append(metrics["zero_point_mag"] - true_zero_point)
        pointing_errors += list(np.subtract(offset_arcsec, POINTING_ERROR_ARCSEC))
    print_errors("FWHM", fwhm_errors, "%")
    print_errors("e1 and e2", shape_errors, "1")
    print_errors("Zero point", zero_point_errors, "mag")
    print_errors("Pointing", pointing_errors, "arcsec")


def measure_all(n_exposures: int, seed: int) -> None:
    """Build the CCD of a seed with its calibs, and print all errors."""
    with tempfile.TemporaryDirectory() as name, pytest.MonkeyPatch.context() as environment:
        observatory = Observatory(make_observatory(Path(name), environment).camera, seed)
        measure_pixels(observatory)
        measure_gains(observatory)
        measure_stars(observatory, Path(name), n_exposures, np.random.default_rng(seed))
