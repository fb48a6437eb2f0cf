"""Plots of a wavefront: its terms, their change over the field, and donuts with models and residuals.

A *site* is a field position at which the wavefront was measured: a corner wavefront sensor or a science detector.
"""

from io import BytesIO
from typing import Any

import numpy as np
from matplotlib.figure import Figure

from payloads.figures import encode_figure
from payloads.focus.joint_documents import JointReport
from payloads.focus.plot import (
    BACKGROUND_COLOUR,
    CURVE_COLOUR,
    FOREGROUND_COLOUR,
    MUTED_COLOUR,
    POINT_COLOUR,
    RESULT_COLOUR,
    style_axes,
)
from rapid.base.text.plurals import pluralize

SITE_COLOURS = (CURVE_COLOUR, POINT_COLOUR, "#e87bb1", "#b39ddb")
"""Colours of up to four sites. More sites share one colour, so that the field's mean stands out."""
ASTIGMATISM_UM_PER_DEG = 0.5
"""Scale of the bars on the map: this many micrometres are as long as one degree."""


def _make_figure(width: float, height: float) -> Figure:
    # Figure without pyplot: no global state.
    return Figure(figsize=(width, height), dpi=120, facecolor=BACKGROUND_COLOUR)


def _to_png(figure: Figure) -> bytes:
    return encode_figure(figure, pil_kwargs={"compress_level": 2})


def plot_wavefront(report: "JointReport", *, title: str = "Wavefront") -> bytes:
    """Draw the Zernikes of every site with errors, and a map of the field.

    Parameters
    ----------
    report
        The report, with at least one site.

    Returns
    -------
    png
        Image file, 1440 x 660 pixels.

    Raises
    ------
    ValueError
        Raised if the report has no site.
    """
    if report.field is None:
        raise ValueError("a wavefront without a site cannot be drawn")
    figure = _make_figure(12.0, 5.5)
    zernike_axes, map_axes = figure.subplots(
        1,
        2,
        width_ratios=(1.7, 1.0),
        gridspec_kw={"left": 0.06, "right": 0.98, "bottom": 0.07, "top": 0.9, "wspace": 0.17},
    )
    style_axes(zernike_axes)
    style_axes(map_axes)
    has_few_sites = len(report.sites) <= len(SITE_COLOURS)
    for index, site in enumerate(report.sites):
        shift = (index - (len(report.sites) - 1) / 2) * (0.6 / max(len(report.sites), 1))
        zernike_axes.errorbar(
            np.array(report.noll) + shift,
            site.zernikes_um,
            yerr=site.errors_um if has_few_sites else None,
            fmt="o",
            ms=5 if has_few_sites else 2,
            color=SITE_COLOURS[index] if has_few_sites else MUTED_COLOUR,
            elinewidth=1.2,
            label=f"{site.name} ({site.n_pairs})" if has_few_sites else None,
        )
    mean, error = np.array(report.field.coefficients_um[0]), np.array(report.field.errors_um[0])
    zernike_axes.bar(
        report.noll,
        mean,
        width=0.85,
        yerr=error,
        color=RESULT_COLOUR,
        ecolor=RESULT_COLOUR,
        alpha=0.35,
        label="mean of the field",
    )
    zernike_axes.axhline(0.0, color=MUTED_COLOUR, lw=1)
    zernike_axes.set_xticks(report.noll, [f"Z{j}" for j in report.noll], fontsize=8)
    zernike_axes.set_ylabel("deviation from the perfect telescope [µm]", color=FOREGROUND_COLOUR)
    zernike_axes.legend(frameon=False, labelcolor=FOREGROUND_COLOUR, fontsize=9, ncols=5, loc="upper right")
    zernike_axes.set_title(title, color=FOREGROUND_COLOUR, loc="left", fontsize=11, pad=24)
    field = report.field
    zernike_axes.text(
        0.0,
        1.015,
        f"aberrations {field.aberration_fwhm_arcsec:.2f}″     focus {field.focus_offset_um:+.1f} ± "
        f"{field.focus_offset_error_um:.1f} µm     {pluralize(report.n_pairs, 'pair')} at {pluralize(report.sites, 'site')}",
        transform=zernike_axes.transAxes,
        color=RESULT_COLOUR,
        fontsize=11,
        weight="bold",
        va="bottom",
    )
    _draw_map(map_axes, report)
    return _to_png(figure)


def _draw_map(axes: Any, report: "JointReport") -> None:
    """Draw Z4 as colour and the astigmatism as bars along the image's long axis on the extra-focal side."""
    x = np.array([site.thx_deg for site in report.sites])
    y = np.array([site.thy_deg for site in report.sites])
    z4, z5, z6 = (np.array([site.zernikes_um[k] for site in report.sites]) for k in range(3))
    limit = max(float(np.abs(z4).max()), 0.05)
    points = axes.scatter(
        x, y, c=z4, cmap="PuOr", vmin=-limit, vmax=limit, s=90, edgecolors=FOREGROUND_COLOUR, lw=0.6, zorder=3
    )
    bar = axes.figure.colorbar(points, ax=axes, shrink=0.8)
    bar.set_label("Z4 [µm]", color=FOREGROUND_COLOUR)
    bar.ax.tick_params(colors=FOREGROUND_COLOUR)
    half = 0.5 * np.hypot(z5, z6) / ASTIGMATISM_UM_PER_DEG
    angle = 0.5 * np.arctan2(z5, z6)
    dx, dy = half * np.cos(angle), half * np.sin(angle)
    axes.plot(np.stack([x - dx, x + dx]), np.stack([y - dy, y + dy]), color=POINT_COLOUR, lw=2, zorder=4)
    if len(report.sites) <= 9:
        for site in report.sites:
            axes.annotate(
                site.name,
                (site.thx_deg, site.thy_deg),
                textcoords="offset points",
                xytext=(9, 7),
                color=FOREGROUND_COLOUR,
                fontsize=9,
            )
    extent = max(float(np.abs(x).max()), float(np.abs(y).max()), 0.2) * 1.35
    axes.set_xlim(-extent, extent)
    axes.set_ylim(-extent, extent)
    axes.set_aspect("equal")
    axes.set_xlabel("field angle x, camera's axes [°]", color=FOREGROUND_COLOUR)
    axes.set_ylabel("y [°]", color=FOREGROUND_COLOUR)
    axes.set_title(
        f"Z4, and astigmatism (bar: {ASTIGMATISM_UM_PER_DEG:g} µm per degree)",
        color=FOREGROUND_COLOUR,
        loc="left",
        fontsize=10,
    )


def plot_donuts(product: bytes, *, title: str = "Donuts") -> bytes:
    """Draw the content of `joint_documents.DONUTS_PRODUCT`.

    Returns
    -------
    png
        One row per pair: extra-focal donut, model, residual in units of the noise, then the intra-focal ones.
    """
    with np.load(BytesIO(product)) as archive:
        pictures = [(label, archive[f"arr_{k}"]) for k, label in enumerate(archive["labels"])]
    # An automatic layout of 24 panels would take longer than drawing them.
    n_rows = len(pictures) // 6
    height = 2.1 * n_rows + 0.5
    figure = _make_figure(12.0, height)
    margins = {"left": 0.005, "right": 0.995, "bottom": 0.05 / height, "top": 1.0 - 0.6 / height}
    panels = figure.subplots(n_rows, 6, squeeze=False, gridspec_kw={**margins, "wspace": 0.04, "hspace": 0.16})
    for k, (axes, (label, image)) in enumerate(zip(panels.flat, pictures, strict=True)):
        colours = "PuOr" if k % 3 == 2 else "viridis"
        axes.imshow(image, origin="lower", cmap=colours, vmin=0, vmax=255, interpolation="nearest")
        axes.set_title(label, color=FOREGROUND_COLOUR, fontsize=9, y=1.0)
        axes.set_axis_off()
    figure.suptitle(title, color=FOREGROUND_COLOUR, fontsize=11, x=0.01, ha="left")
    return _to_png(figure)
