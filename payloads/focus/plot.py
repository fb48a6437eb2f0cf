"""Plot a focus sweep."""

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from numpy.typing import ArrayLike

from payloads.figures import encode_figure
from payloads.focus.sweep import FocusFit

BACKGROUND_COLOUR = "#0e1116"
FOREGROUND_COLOUR = "#d7dde5"
MUTED_COLOUR = "#5b6675"
CURVE_COLOUR = "#5ec8e5"
POINT_COLOUR = "#f2b84b"
RESULT_COLOUR = "#7bd88f"
"""Light colours on dark, for a control room. Colour-blind users can tell blue, amber and green by their brightness."""


def plot_focus_sweep(
    z_mm: ArrayLike,
    fwhm_arcsec: ArrayLike,
    fit: FocusFit,
    *,
    title: str = "Focus sweep",
) -> bytes:
    """Draw the points, the curve and best focus.

    Parameters
    ----------
    z_mm, fwhm_arcsec
        The arguments of `payloads.focus.sweep.fit_focus_sweep`.

    Returns
    -------
    png
        Image file, 1200 x 750 pixels.
    """
    z, fwhm = np.asarray(z_mm, dtype=np.float64), np.asarray(fwhm_arcsec, dtype=np.float64)
    # Figure without pyplot has no global state, so it is safe in any thread.
    figure = Figure(figsize=(8.0, 5.0), dpi=150, facecolor=BACKGROUND_COLOUR, layout="constrained")
    axes = figure.add_subplot()
    is_finite = np.isfinite(z) & np.isfinite(fwhm)
    low, high = float(z[is_finite].min()), float(z[is_finite].max())
    margin = 0.06 * (high - low)
    is_best_focus_shown = low - 3 * margin <= fit.best_focus_mm <= high + 3 * margin
    left = min(low, fit.best_focus_mm) if is_best_focus_shown else low
    right = max(high, fit.best_focus_mm) if is_best_focus_shown else high
    grid = np.linspace(left - margin, right + margin, 300)
    axes.plot(grid * 1000.0, fit.fwhm_at(grid), color=CURVE_COLOUR, lw=2, zorder=2)
    used = fit.used & is_finite
    axes.plot(z[used] * 1000.0, fwhm[used], "o", color=POINT_COLOUR, ms=7, zorder=2.1)
    is_outlier = is_finite & ~fit.used
    if is_outlier.any():
        axes.plot(z[is_outlier] * 1000.0, fwhm[is_outlier], "x", color=MUTED_COLOUR, ms=9, mew=2, label="outlier")
        axes.legend(frameon=False, labelcolor=FOREGROUND_COLOUR, loc="lower left")
    if is_best_focus_shown:
        best_um, error_um = fit.best_focus_mm * 1000.0, fit.total_error_mm * 1000.0
        axes.axvline(best_um, color=RESULT_COLOUR, lw=1.5, zorder=1)
        axes.axvspan(best_um - error_um, best_um + error_um, color=RESULT_COLOUR, alpha=0.25, lw=0, zorder=0)
    axes.set_ylim(bottom=0.0)
    axes.set_xlabel("focus position [µm]", color=FOREGROUND_COLOUR)
    axes.set_ylabel("FWHM [″]", color=FOREGROUND_COLOUR)
    result = f"best focus {fit.best_focus_mm * 1000.0:+.1f} ± {fit.total_error_mm * 1000.0:.1f} µm"
    if fit.best_fwhm_arcsec is not None:
        result += f"     {fit.best_fwhm_arcsec:.2f}″"
    if not fit.is_bracketed:
        result += "     NOT BRACKETED"
    axes.set_title(title, color=FOREGROUND_COLOUR, loc="left", fontsize=11, pad=26)
    axes.text(0.0, 1.02, result, transform=axes.transAxes, color=RESULT_COLOUR, fontsize=12, weight="bold", va="bottom")
    style_axes(axes)
    return encode_figure(figure)


def style_axes(axes: Axes) -> None:
    """Give axes the colours of the display, and a frame only on the left and at the bottom."""
    axes.set_facecolor(BACKGROUND_COLOUR)
    axes.tick_params(colors=FOREGROUND_COLOUR)
    axes.grid(color=MUTED_COLOUR, alpha=0.25, lw=0.8)
    for side, spine in axes.spines.items():
        spine.set_visible(side in {"left", "bottom"})
        spine.set_color(MUTED_COLOUR)
