"""Draw maps of the FWHM and the zero point, and whiskers of the PSF.

Matplotlib is slow, so `rapid.gather.plot_process` calls this module in a separate process after the summary is
published. Colour maps are perceptually uniform, as on the web display, and every plot has a colour bar.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection, PatchCollection
from matplotlib.figure import Figure
from matplotlib.patches import Rectangle

from payloads.figures import encode_figure
from payloads.focal_plane.sky_angles import altaz_axes
from payloads.focal_plane.whiskers import PsfMap
from rapid.definitions.camera.models import Camera

TEXT_COLOUR, BACKGROUND_COLOUR, PANEL_COLOUR, LABEL_COLOUR = "#e8edf2", "#0e1116", "#161b22", "#9ba8b5"
REFERENCE_WHISKER_LENGTH = 0.05
"""Length of the reference whisker, as a fraction of the focal plane's width."""
REFERENCE_ELLIPTICITIES = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5)
"""Possible ellipticities of the reference whisker: the smallest one above most whiskers is used."""


def plot_map(camera: Camera, values: Mapping[int, float], *, title: str, label: str) -> bytes:
    """Return a map of one number per detector as a PNG.

    Parameters
    ----------
    values
        By detector number; detectors without one are outlined.
    label
        Quantity and unit, for the scale.
    """
    figure, axes = _make_figure(camera, title)
    boxes, box_values, boxes_without_value = [], [], []
    for detector in camera.detectors:
        w, h = detector.focal_plane_size_mm
        box = Rectangle((detector.x_mm - w / 2, detector.y_mm - h / 2), w, h)
        if detector.id in values:
            boxes.append(box)
            box_values.append(values[detector.id])
        else:
            boxes_without_value.append(box)
    axes.add_collection(PatchCollection(boxes_without_value, facecolor="none", edgecolor="#39424e", linewidth=0.4))
    if boxes:
        collection = PatchCollection(boxes, cmap="viridis", edgecolor=BACKGROUND_COLOUR, linewidth=0.4)
        collection.set_array(np.array(box_values))
        low, high = np.percentile(box_values, (1, 99)) if len(box_values) >= 30 else (min(box_values), max(box_values))
        collection.set_clim(float(low), float(high) if high > low else float(low) + max(abs(float(low)) * 0.01, 1e-6))
        axes.add_collection(collection)
        _add_colour_bar(figure, axes, collection, label)
        _label_extremes(camera, axes, values)
    return _encode_png(figure)


def _label_extremes(camera: Camera, axes: Axes, values: Mapping[int, float]) -> None:
    """Label the detectors with the lowest and the highest value."""
    for detector_id in {min(values, key=lambda n: values[n]), max(values, key=lambda n: values[n])}:
        detector = camera.by_id[detector_id]
        axes.annotate(
            detector.name, (detector.x_mm, detector.y_mm), color="#ffffff", fontsize=7, ha="center", va="center",
            bbox={"facecolor": BACKGROUND_COLOUR, "alpha": 0.65, "pad": 1.2, "edgecolor": "none"},
        )  # fmt: skip


def plot_whiskers(camera: Camera, psf_map: PsfMap, *, title: str, is_altaz: bool) -> bytes:
    """Return a PNG of a PSF map. Each whisker is a line with the direction and size of the ellipticity, coloured by FWHM.

    Parameters
    ----------
    is_altaz
        Azimuth to the right and altitude up, as on the sky; otherwise the focal plane's x and y.

    Raises
    ------
    ValueError
        Raised for an alt-az plot of a map without the zenith's direction.
    """
    if is_altaz and psf_map.zenith_deg is None:
        raise ValueError("the direction of the zenith is not known")
    transform = altaz_axes(psf_map.zenith_deg or 0.0, camera.parity) if is_altaz else np.eye(2)
    # The plot must be up to sqrt(2) wider to hold a rotated square. The focal plane is treated as a square, because it
    # may have detectors in its corners.
    extent = float(np.abs(transform).sum(axis=1).max())
    figure, axes = _make_figure(camera, title, extent=extent, names=("azimuth", "altitude") if is_altaz else ("x", "y"))
    outlines = []
    for detector in camera.detectors:
        w, h = detector.focal_plane_size_mm
        corners = np.array([[-w, -h], [w, -h], [w, h], [-w, h], [-w, -h]]) / 2 + (detector.x_mm, detector.y_mm)
        outlines.append(corners @ transform.T)
    axes.add_collection(LineCollection(outlines, colors="#39424e", linewidth=0.4))
    if psf_map.whiskers:
        positions = np.array([(w.x_mm, w.y_mm) for w in psf_map.whiskers]) @ transform.T
        e1_e2 = np.array(
            [(w.e1_altaz or 0.0, w.e2_altaz or 0.0) if is_altaz else (w.e1, w.e2) for w in psf_map.whiskers]
        )
        ellipticity, angle = np.hypot(*e1_e2.T), 0.5 * np.arctan2(e1_e2[:, 1], e1_e2[:, 0])
        percentile_90 = float(np.percentile(ellipticity, 90))
        reference = next(
            (candidate for candidate in REFERENCE_ELLIPTICITIES if candidate >= percentile_90),
            REFERENCE_ELLIPTICITIES[-1],
        )
        mm_per_ellipticity = REFERENCE_WHISKER_LENGTH * _width_mm(camera) / reference
        half_whiskers = (
            0.5 * mm_per_ellipticity * ellipticity[:, None] * np.column_stack((np.cos(angle), np.sin(angle)))
        )
        fwhm = np.array([w.fwhm_arcsec for w in psf_map.whiskers])
        lines = LineCollection(
            list(np.stack((positions - half_whiskers, positions + half_whiskers), axis=1)),
            cmap="viridis",
            linewidth=1.1,
        )
        lines.set_array(fwhm)
        axes.add_collection(lines)
        _add_colour_bar(figure, axes, lines, "FWHM [arcsec]")
        _draw_reference_whisker(axes, mm_per_ellipticity, reference)
    return _encode_png(figure)


def _draw_reference_whisker(axes: Axes, mm_per_ellipticity: float, reference: float) -> None:
    (x0, x1), (y0, y1) = axes.get_xlim(), axes.get_ylim()
    x, y = x0 + 0.03 * (x1 - x0), y0 + 0.035 * (y1 - y0)
    axes.plot([x, x + reference * mm_per_ellipticity], [y, y], color=TEXT_COLOUR, linewidth=1.5)
    axes.text(x, y + 0.012 * (y1 - y0), f"e = {reference:g}", color=TEXT_COLOUR, fontsize=8)


def _width_mm(camera: Camera) -> float:
    offsets = [abs(value) for d in camera.detectors for value in (d.x_mm, d.y_mm)]
    w, h = camera.detectors[0].focal_plane_size_mm
    return 2 * max(offsets) + max(w, h)


def _make_figure(
    camera: Camera, title: str, *, extent: float = 1.0, names: tuple[str, str] = ("x", "y")
) -> tuple[Figure, Axes]:
    figure = Figure(figsize=(8, 7.6), dpi=125, facecolor=BACKGROUND_COLOUR)
    axes = figure.add_axes((0.085, 0.08, 0.77, 0.84), facecolor=PANEL_COLOUR)
    half = _width_mm(camera) / 2 * (1.03 * extent)
    axes.set_xlim(-half, half)
    axes.set_ylim(-half, half)
    axes.set_aspect("equal")
    # Without a fixed height, Matplotlib measures all tick labels to place the title.
    axes.set_title(title, color=TEXT_COLOUR, fontsize=11, loc="left", y=1.0)
    axes.set_xlabel(f"{names[0]} [mm]", color=LABEL_COLOUR)
    axes.set_ylabel(f"{names[1]} [mm]", color=LABEL_COLOUR)
    axes.tick_params(colors=LABEL_COLOUR, labelsize=8)
    axes.spines[:].set_color("#2c343f")
    return figure, axes


def _add_colour_bar(figure: Figure, axes: Axes, collection: Any, label: str) -> None:
    box = axes.get_position()
    bar = figure.colorbar(collection, cax=figure.add_axes((box.x1 + 0.015, box.y0, 0.022, box.height)))
    bar.set_label(label, color=LABEL_COLOUR)
    bar.ax.tick_params(colors=LABEL_COLOUR, labelsize=8)
    bar.outline.set_edgecolor("#2c343f")


def _encode_png(figure: Figure) -> bytes:
    return encode_figure(figure, facecolor=figure.get_facecolor(), metadata={"Software": None})
