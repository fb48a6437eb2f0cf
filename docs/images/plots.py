"""Draw the plots of the manual. ``make screenshots`` runs this module."""

from datetime import date
from pathlib import Path

import numpy as np
from matplotlib.figure import Figure
from scipy.optimize import curve_fit

from docs.images.gallery import run_rapid
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.store import open_results
from replay.injection.scene import moffat
from replay.simulated.trends import METRICS, list_channels, load_arrays, simulate

N_DAYS, STEP_DAY, STEP_FACTOR = 120, 80, 1.15


def draw_widths(target: Path) -> None:
    """Draw a star's profile with the three measures of its width."""
    radius = np.linspace(0.001, 20.0, 20_000)
    profile = moffat(radius, 1.0)

    def gaussian(radius: np.ndarray, peak: float, fwhm: float) -> np.ndarray:
        return peak * 0.5 ** ((2.0 * radius / fwhm) ** 2)

    # Adaptive moments equal a least-squares fit over the pixels, whose number grows with the radius.
    (peak, fwhm), _ = curve_fit(gaussian, radius, profile, p0=(1.0, 1.0), sigma=radius**-0.5)
    enclosed = np.cumsum(profile * radius)
    hfr = float(np.interp(0.5 * enclosed[-1], enclosed, radius))
    x = np.linspace(-2.0, 2.0, 401)
    figure = Figure(figsize=(8, 3), layout="constrained")
    axes = figure.subplots()
    axes.plot(x, moffat(x, 1.0), color="black", label="a star (Moffat profile)")
    axes.plot(x, gaussian(x, peak, fwhm), "--", color="C0", label="the Gaussian that fits best")
    axes.hlines(0.5, -0.5, 0.5, color="black", linewidth=3, label="direct FWHM: 1")
    axes.hlines(peak / 2, -fwhm / 2, fwhm / 2, color="C0", linewidth=3, label=f"FWHM of the Gaussian: {fwhm:.2f}")
    axes.fill_between(
        x, moffat(x, 1.0), where=abs(x) <= hfr, color="C1", alpha=0.2, label=f"half-flux radius: {hfr:.2f}"
    )
    axes.set(xlabel="Distance from the centre [direct FWHM]", ylabel="Brightness", xlim=(-1.6, 2.0), ylim=(0.0, 1.05))
    axes.legend(frameon=False, loc="upper right")
    figure.savefig(target, dpi=100)


def draw_trend(folder: Path, target: Path) -> None:
    """Draw the trend of a read noise with a step. ``folder`` takes the results store."""
    metric = next(metric for metric in METRICS if metric.name == "read_noise_e")
    channels = list_channels(load_camera("LSSTCam"), rafts=["R22"])
    values = simulate(metric, N_DAYS, len(channels), np.random.default_rng(1))
    values[STEP_DAY:, 0] *= STEP_FACTOR
    results = open_results(str(folder / "results.sqlite"))
    load_arrays(results.engine, "LSSTCam", channels, [metric], lambda _: values, date(2026, 7, 1))
    results.close()
    amp = ("--detector", channels.rows[0].detector_name, "--amp", "C00")
    run_rapid("calib", "trend", metric.name, *amp, "--camera", "LSSTCam", "--data", folder, "--plot", target, "--force")


def draw_plots(folder: Path, into: Path) -> None:
    """Draw all plots."""
    run_rapid("patterns", "--camera", "LSSTCam", "--plot", into / "patterns.png", "--force")
    draw_widths(into / "widths.png")
    draw_trend(folder, into / "trend.png")
