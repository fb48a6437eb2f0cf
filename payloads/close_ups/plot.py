"""Draw the brightest star of an image."""

from collections.abc import Mapping
from typing import Any

import numpy as np
from matplotlib.colors import PowerNorm
from matplotlib.figure import Figure

from payloads.close_ups.cutouts import Cutout
from payloads.figures import encode_figure


def plot_brightest_star(star: Cutout, metrics: Mapping[str, Any], *, pixel_arcsec: float, title: str) -> bytes:
    """Return a PNG with the star's picture, its radial profile, and cuts through its centre."""
    x, y, peak_e = (metrics[f"brightest_{name}"] for name in ("x_px", "y_px", "peak_e"))
    dx = star.x0 + np.arange(star.pixels.shape[1]) - x
    dy = star.y0 + np.arange(star.pixels.shape[0]) - y
    distances = np.hypot(dx, dy[:, None]).ravel()
    _, rings, counts = np.unique(np.rint(distances), return_inverse=True, return_counts=True)
    radii_arcsec = pixel_arcsec * np.bincount(rings, distances) / counts
    profile = np.bincount(rings, star.pixels.ravel()) / counts

    # The outermost crossing also gives the diameter of a donut.
    last = int(np.flatnonzero(profile >= profile.max() / 2).max(initial=0))
    half_width = np.interp(-profile.max() / 2, -profile[last : last + 2], radii_arcsec[last : last + 2])

    figure = Figure(figsize=(11, 6), layout="constrained")
    panels = figure.subplot_mosaic([["star", "profile"], ["star", "cuts"]])
    numbers = f"Centre ({x:.1f}, {y:.1f}) px   Peak {peak_e:,.0f} e⁻   Width at half maximum {2 * half_width:.2f}″"
    if metrics.get("n_brightest_saturated_px"):
        numbers += "   Saturated"
    figure.suptitle(f"{title}\n{numbers}", parse_math=False)

    panels["star"].imshow(star.pixels.clip(0), origin="lower", extent=star.extent, cmap="gray", norm=PowerNorm(0.5))
    panels["star"].plot(x, y, "+", color="C3")
    panels["star"].set(xlabel="x [px]", ylabel="y [px]")

    panels["profile"].plot(radii_arcsec, profile, ".-")
    panels["profile"].set(xlabel="radius [″]", ylabel="electrons")

    panels["cuts"].plot(dx, star.pixels[np.abs(dy).argmin()], label="along x")
    panels["cuts"].plot(dy, star.pixels[:, np.abs(dx).argmin()], label="along y")
    panels["cuts"].set(xlabel="offset [px]", ylabel="electrons")
    panels["cuts"].legend()
    return encode_figure(figure, dpi=100)
