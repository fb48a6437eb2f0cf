"""Draw a camera's detectors: all with their names, those of one CCD selection (a *pattern*), or all patterns on a sheet."""

from collections import Counter
from collections.abc import Callable, Collection
from math import ceil
from textwrap import fill
from typing import TYPE_CHECKING, Any

from payloads.figures import encode_figure
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.geometry import corners_mm, extent_mm
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.patterns.layout import get_layout
from rapid.definitions.patterns.listing import list_patterns
from rapid.definitions.patterns.pattern import parse_pattern

if TYPE_CHECKING:
    from matplotlib.axes import Axes
    from matplotlib.figure import Figure

_BACKGROUND_COLOUR = "#0e1117"
_TEXT_COLOUR = "#e6e8ee"
_FAINT_TEXT_COLOUR = "#626a78"
_UNSELECTED_COLOUR = "#1a1f29"
_EDGE_COLOUR = "#3a4150"
_SELECTED_COLOURS = {
    DetectorPurpose.SCIENCE: "#f0a63c",
    DetectorPurpose.GUIDER: "#41b883",
    DetectorPurpose.WAVEFRONT: "#b47ae0",
}
"""Amber, green and violet differ in lightness too, and an unselected detector is dark, so colour vision is not needed."""

_VENDOR_COLOURS = {"E2V": "#2f5f8f", "ITL": "#8a5a2b"}
_PURPOSE_COLOURS = {DetectorPurpose.GUIDER: "#2e7d5b", DetectorPurpose.WAVEFRONT: "#7a4594"}
_OTHER_VENDOR_COLOUR = "#555b66"

FORMATS = ("png", "svg", "pdf")
MAX_TITLE_LENGTH = 240
"""Maximum number of characters in a title, which is three lines."""


def plot_camera(camera: Camera, *, dpi: int = 150) -> bytes:
    """Return a PNG of the focal plane, every detector with its name and number.

    Parameters
    ----------
    dpi
        Dots per inch of a picture 14 inches wide.
    """
    from matplotlib.patches import Patch

    figure = _make_figure(14, 13.4, dpi)
    axes = figure.add_subplot(facecolor=_BACKGROUND_COLOUR)
    legend_entries = {detector.id: _legend_entry(detector) for detector in camera.detectors}
    _draw_detectors(axes, camera, lambda detector: legend_entries[detector.id][1], edge=_TEXT_COLOUR)
    points_per_mm = 12.6 * 72 / _width_mm(camera)
    for detector in camera.detectors:
        width_mm, height_mm = detector.focal_plane_size_mm
        # Seven letters of 0.62 em each and a margin must fit the longer side, three lines the shorter.
        font_size = points_per_mm * min(max(width_mm, height_mm) / 5.5, min(width_mm, height_mm) / 3.0)
        rotation = 90 if height_mm > 1.5 * width_mm else 0
        _label_detector(
            axes,
            detector,
            f"{detector.name}\n{detector.id}",
            min(font_size, 26.0),
            color=_TEXT_COLOUR,
            rotation=rotation,
        )
    axes.set_xlabel("focal plane x [mm]", color=_TEXT_COLOUR, fontsize=12)
    axes.set_ylabel("focal plane y [mm]", color=_TEXT_COLOUR, fontsize=12)
    axes.tick_params(colors=_TEXT_COLOUR, labelsize=11)
    axes.spines[:].set_color(_EDGE_COLOUR)
    axes.set_title(f"{camera.name}: {pluralize(camera.detectors, 'detector')}", color=_TEXT_COLOUR, fontsize=16)
    figure.legend(
        handles=[
            Patch(facecolor=face, label=f"{label}: {n}")
            for (label, face), n in Counter(legend_entries.values()).items()
        ],
        loc="outside lower center",
        ncols=4,
        facecolor=_BACKGROUND_COLOUR,
        edgecolor=_EDGE_COLOUR,
        labelcolor=_TEXT_COLOUR,
        fontsize=12,
    )
    return encode_figure(figure, "png")


def _legend_entry(detector: Detector) -> tuple[str, str]:
    """Return legend text and colour of a detector."""
    vendor = detector.vendor or detector.physical_type
    if detector.purpose in _PURPOSE_COLOURS:
        return f"{detector.purpose.value.lower()} {vendor}", _PURPOSE_COLOURS[detector.purpose]
    return f"science {vendor}", _VENDOR_COLOURS.get(vendor, _OTHER_VENDOR_COLOUR)


def plot_pattern(camera: Camera, ids: Collection[int], title: str, *, format: str = "png", dpi: int = 120) -> bytes:  # noqa: A002 - matplotlib's name
    """Draw the focal plane with the selected detectors in colour, all with their numbers.

    Parameters
    ----------
    format
        One of `FORMATS`.
    dpi
        Dots per inch of a picture 11 inches wide.
    """
    figure = _make_figure(11, 11.4, dpi)
    axes = figure.add_subplot(facecolor=_BACKGROUND_COLOUR)
    _draw_selected(axes, camera, ids)
    points_per_mm = 9.6 * 72 / _width_mm(camera)
    for detector in camera.detectors:
        # Three digits of 0.6 em each, and a margin.
        font_size = points_per_mm * min(
            min(detector.focal_plane_size_mm) / 2.2, max(detector.focal_plane_size_mm) / 2.6
        )
        style = {"color": "#14161b", "fontweight": "bold"} if detector.id in ids else {"color": _FAINT_TEXT_COLOUR}
        _label_detector(axes, detector, str(detector.id), min(font_size, 22.0), **style)
    shortened_title = title if len(title) <= MAX_TITLE_LENGTH else f"{title[:MAX_TITLE_LENGTH]}..."
    axes.set_title(fill(shortened_title, 80), color=_TEXT_COLOUR, fontsize=15, pad=14, parse_math=False)
    axes.set_xlabel(_format_selection_counts(camera, ids), color=_TEXT_COLOUR, fontsize=12, labelpad=10)
    return encode_figure(figure, format)


def plot_sheet(
    camera: Camera,
    *,
    format: str = "png",  # noqa: A002 - matplotlib's name
    dpi: int = 110,
) -> bytes:
    """Draw all built-in CCD selection patterns on one sheet.

    A pattern that cycles through several selections on successive exposures gets one panel for each selection (phase).
    """
    names = [pattern.name for pattern in list_patterns(camera) if not pattern.needs_arguments]
    panels = []
    for name in names:
        cycle = parse_pattern(name).cycle(camera)
        for phase, ids in enumerate(cycle):
            panels.append((f"{name}[{phase}]" if len(cycle) > 1 else name, ids))
    n_columns = min(6, len(panels))
    n_rows = ceil(len(panels) / n_columns)
    figure = _make_figure(2.7 * n_columns, 3.1 * n_rows, dpi)
    grid = figure.subplots(n_rows, n_columns, squeeze=False)
    for axes in grid.flat:
        axes.set_axis_off()
    for axes, (name, ids) in zip(grid.flat, panels, strict=False):
        _draw_selected(axes, camera, ids)
        axes.set_title(f"{name}\n{len(ids)}", color=_TEXT_COLOUR, fontsize=10, parse_math=False)
    return encode_figure(figure, format)


def draw_text_map(camera: Camera, ids: Collection[int]) -> str:
    """Return a text map of the science detectors, top row first: ``#`` is selected and ``.`` is not.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> print(draw_text_map(load_camera("LSSTComCam"), {0, 4, 8}))
    . . #
    . # .
    # . .
    """
    layout = get_layout(camera)
    grid = layout.detectors
    cells = [["  "] * grid.n_columns for _ in range(grid.n_rows)]
    raft_start_rows: set[int] = set()
    raft_start_columns: set[int] = set()
    for detector_id, position in ((i, layout.cell(i)) for i in sorted(layout.science)):
        cells[position.row][position.column] = "# " if detector_id in ids else ". "
        cell_in_raft = layout.cell_in_raft(detector_id)
        raft_start_rows |= {position.row} if cell_in_raft.row == 0 else set()
        raft_start_columns |= {position.column} if cell_in_raft.column == 0 else set()
    lines = []
    for row in reversed(range(grid.n_rows)):
        # A blank before each raft but the first, unless every raft has one detector.
        separates_rafts = len(raft_start_columns) < grid.n_columns
        lines.append(
            "".join((" " if separates_rafts and column and column in raft_start_columns else "") + cells[row][column]
                    for column in range(grid.n_columns)).rstrip()
        )  # fmt: skip
        if row and row in raft_start_rows and len(raft_start_rows) < grid.n_rows:
            lines.append("")
    return "\n".join(lines)


def _make_figure(width: float, height: float, dpi: int) -> "Figure":
    # Figure without pyplot: no global state, no display, safe in any thread.
    from matplotlib.figure import Figure
    from matplotlib.layout_engine import ConstrainedLayoutEngine

    engine = ConstrainedLayoutEngine(w_pad=0.08, h_pad=0.1)  # margin around each panel [inches]
    return Figure(figsize=(width, height), dpi=dpi, facecolor=_BACKGROUND_COLOUR, layout=engine)


def _width_mm(camera: Camera) -> float:
    x_min, x_max, y_min, y_max = extent_mm(camera)
    return 1.04 * max(x_max - x_min, y_max - y_min)


def _draw_detectors(axes: "Axes", camera: Camera, get_colour: Callable[[Detector], str], *, edge: str) -> None:
    """Draw all detectors at their focal-plane positions."""
    from matplotlib.patches import Polygon

    for detector in camera.detectors:
        corners = corners_mm(detector).tolist()
        axes.add_patch(Polygon(corners, facecolor=get_colour(detector), edgecolor=edge, linewidth=0.6))
    x_min, x_max, y_min, y_max = extent_mm(camera)
    half = _width_mm(camera) / 2
    axes.set_xlim((x_min + x_max) / 2 - half, (x_min + x_max) / 2 + half)
    axes.set_ylim((y_min + y_max) / 2 - half, (y_min + y_max) / 2 + half)
    axes.set_aspect("equal")


def _draw_selected(axes: "Axes", camera: Camera, ids: Collection[int]) -> None:
    """Draw the selected detectors in colour and the others dark, without axes."""
    _draw_detectors(
        axes,
        camera,
        lambda detector: _SELECTED_COLOURS[detector.purpose] if detector.id in ids else _UNSELECTED_COLOUR,
        edge=_EDGE_COLOUR,
    )
    axes.set_xticks([])
    axes.set_yticks([])
    axes.spines[:].set_visible(False)


def _label_detector(axes: "Axes", detector: Detector, text: str, size: float, **style: Any) -> None:
    """Write a text into the middle of a detector."""
    axes.text(detector.x_mm, detector.y_mm, text, fontsize=size, ha="center", va="center", **style)


def _format_selection_counts(camera: Camera, ids: Collection[int]) -> str:
    """Return the number of selected detectors by purpose."""
    parts = []
    for purpose in DetectorPurpose:
        members = [detector.id for detector in camera.detectors if detector.purpose is purpose]
        n_selected = sum(detector_id in ids for detector_id in members)
        if n_selected or (members and purpose is DetectorPurpose.SCIENCE):
            parts.append(f"{n_selected} of {len(members)} {purpose.value.lower()}")
    return f"{camera.name}: {', '.join(parts)}"
