"""Arrange a camera's science detectors on a grid of rows and columns.

Patterns (named CCD selections) are defined by grid cells instead of detector lists, so they work for any camera. The cells
are computed from the camera's definition. Rows are counted from the bottom of the focal plane, and columns from its left.
"""

import threading
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from math import floor
from statistics import median

from rapid.base.runtime.iterables import group_by
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose

PITCH_TOLERANCE = 0.05
"""Relative difference below which the row pitch and the column pitch count as equal."""


@dataclass(frozen=True)
class GridCell:
    """One cell of a grid.

    Attributes
    ----------
    row, column
        From the lower left, from 0.
    row_offset, column_offset
        The offset from the centre of the grid in half cells, so that it is an integer for even and odd grids.
    """

    row: int
    column: int
    row_offset: int
    column_offset: int


@dataclass(frozen=True)
class Grid:
    """The grid cells of detectors or rafts, by their number or name, and the pitch of the rows and columns [mm]."""

    cells: Mapping[object, GridCell]
    n_rows: int
    n_columns: int
    row_pitch_mm: float
    column_pitch_mm: float

    @property
    def min_row_offset(self) -> int:
        """The smallest absolute value of `GridCell.row_offset`; 0 if a row is in the middle."""
        return min(abs(cell.row_offset) for cell in self.cells.values())

    @property
    def min_column_offset(self) -> int:
        """The smallest absolute value of `GridCell.column_offset`."""
        return min(abs(cell.column_offset) for cell in self.cells.values())


@dataclass(frozen=True)
class FocalPlaneLayout:
    """The geometry and the detector groups of a camera that patterns need.

    Attributes
    ----------
    science
        Numbers of the science detectors; all detectors if the camera has no science detector.
    detectors
        The grid of the science detectors, by number.
    rafts
        The grid of the rafts that hold science detectors, by name.
    raft_grids
        The grid of each raft, by name.
    ids_by_raft, ids_by_slot, ids_by_vendor
        Detectors by raft, slot and vendor, names in upper case. Vendors count science detectors only.
    id_by_name
        Detectors by name in upper case.
    """

    camera: Camera
    science: frozenset[int]
    detectors: Grid
    rafts: Grid
    raft_grids: Mapping[str, Grid]
    ids_by_raft: Mapping[str, frozenset[int]]
    ids_by_slot: Mapping[str, frozenset[int]]
    ids_by_vendor: Mapping[str, frozenset[int]]
    id_by_name: Mapping[str, int]

    def with_purpose(self, purpose: DetectorPurpose) -> frozenset[int]:
        """Return the detectors of a purpose."""
        return frozenset(d.id for d in self.camera.detectors if d.purpose is purpose)

    def cell(self, detector_id: int) -> GridCell:
        """Return the grid cell of a science detector in the focal plane."""
        return self.detectors.cells[detector_id]

    def cell_in_raft(self, detector_id: int) -> GridCell:
        """Return the grid cell of a science detector within its raft."""
        return self.raft_grids[self.camera.by_id[detector_id].raft].cells[detector_id]

    def in_rafts(self, names: Iterable[object]) -> frozenset[int]:
        """Return the science detectors of some rafts."""
        raft_names = set(names)
        return frozenset(i for i in self.science if self.camera.by_id[i].raft in raft_names)

    def offset_from_centre_mm(self, detector_id: int) -> tuple[float, float]:
        """Return x and y from the middle of the science detectors [mm].

        Uses the cells, so that shifts of a few micrometres do not make a pattern asymmetric.
        """
        cell = self.cell(detector_id)
        return (
            cell.column_offset / 2 * self.detectors.column_pitch_mm,
            cell.row_offset / 2 * self.detectors.row_pitch_mm,
        )

    @cached_property
    def field_radius_deg(self) -> Mapping[int, float]:
        """Field angle of the outermost corner of each detector, by number [deg]."""
        import numpy as np  # imported late: the head loads this module, and needs numpy only for patterns by radius

        from rapid.definitions.camera.geometry import corners_mm, focal_plane_to_field_angle

        corners = np.stack([corners_mm(detector) for detector in self.camera.detectors])
        x_deg, y_deg = focal_plane_to_field_angle(self.camera, corners[..., 0], corners[..., 1])
        radii = np.hypot(x_deg, y_deg).max(axis=1)
        return {detector.id: float(radius) for detector, radius in zip(self.camera.detectors, radii, strict=True)}

    @property
    def pitch_mm(self) -> float:
        """The longer distance between neighbouring detectors, along rows or columns [mm]."""
        return max(self.detectors.row_pitch_mm, self.detectors.column_pitch_mm)

    @property
    def max_offset_mm(self) -> float:
        """Distance from the middle of the focal plane to the middle of the last detector on its longer axis [mm]."""
        return max(abs(distance) for i in self.science for distance in self.offset_from_centre_mm(i))


def _group_into_rows(points: Mapping[object, tuple[float, float]], height_mm: float) -> list[list[object]]:
    """Group the keys of points with about the same y into rows, from the bottom, each sorted from left to right."""
    rows: list[list[object]] = []
    previous_y_mm = -float("inf")
    for key in sorted(points, key=lambda k: points[k][1]):
        if points[key][1] - previous_y_mm > height_mm / 2:
            rows.append([])
        rows[-1].append(key)
        previous_y_mm = points[key][1]
    return [sorted(row, key=lambda k: points[k][0]) for row in rows]


def _to_grid_indices(values: Sequence[float], pitch: float) -> list[int]:
    """Return the indices of ascending values on a grid of about this pitch, from 0, without duplicates."""
    indices = [0]
    for previous_value, value in pairwise(values):
        indices.append(indices[-1] + max(1, round((value - previous_value) / pitch)))
    return indices


def _list_column_spacings(points: Mapping[object, tuple[float, float]], width_mm: float) -> list[float]:
    columns: list[float] = []
    for x in sorted(x for x, _ in points.values()):
        if not columns or x - columns[-1] > width_mm / 4:
            columns.append(x)
    return [b - a for a, b in pairwise(columns)]


def _are_shifted(points: Mapping[object, tuple[float, float]], width_mm: float) -> bool:
    """Return whether the rows are shifted against each other, so that the columns overlap."""
    return min(_list_column_spacings(points, width_mm), default=width_mm) < 0.9 * width_mm


def _column_pitch(
    points: Mapping[object, tuple[float, float]], rows: Sequence[Sequence[object]], width_mm: float
) -> float:
    """Return the median distance between columns; it is measured within rows if they are shifted against each other."""
    spacings = _list_column_spacings(points, width_mm)
    if _are_shifted(points, width_mm):
        spacings = [points[b][0] - points[a][0] for row in rows for a, b in pairwise(row)]
    return max(median(spacings or [width_mm]), 1e-6)


def make_grid(points: Mapping[object, tuple[float, float]], *, width_mm: float, height_mm: float) -> Grid:
    """Sort points into rows and columns.

    Parameters
    ----------
    points
        x and y by key [mm]; at least one.
    width_mm, height_mm
        Usual size of the detectors or rafts at the points. Points less than half of it apart are in the same row.

    Notes
    -----
    Columns are counted within each row from the common left edge, so that patterns also alternate in rows that are
    shifted against each other. Shifted columns are treated as the rows of the transposed points.
    """
    rows = _group_into_rows(points, height_mm)
    transposed = {key: (y, x) for key, (x, y) in points.items()}
    if _are_shifted(transposed, height_mm) and not _are_shifted(points, width_mm):
        grid = make_grid(transposed, width_mm=height_mm, height_mm=width_mm)
        swapped = {key: GridCell(c.column, c.row, c.column_offset, c.row_offset) for key, c in grid.cells.items()}
        return Grid(swapped, grid.n_columns, grid.n_rows, grid.column_pitch_mm, grid.row_pitch_mm)

    row_y_mm = [median(points[key][1] for key in row) for row in rows]
    row_pitch = median([b - a for a, b in pairwise(row_y_mm)] or [height_mm])
    column_pitch = _column_pitch(points, rows, width_mm)
    if abs(row_pitch - column_pitch) < PITCH_TOLERANCE * row_pitch:
        row_pitch = column_pitch = (row_pitch + column_pitch) / 2
    left = min(x for x, _ in points.values())
    indices: dict[object, tuple[int, int]] = {}
    for row_index, row in zip(_to_grid_indices(row_y_mm, row_pitch), rows, strict=True):
        xs = [points[key][0] for key in row]
        first_column = floor((xs[0] - left) / column_pitch + 0.5)
        indices |= {
            key: (row_index, first_column + step)
            for key, step in zip(row, _to_grid_indices(xs, column_pitch), strict=True)
        }
    n_rows = 1 + max(row for row, _ in indices.values())
    n_columns = 1 + max(column for _, column in indices.values())
    offsets = {key: 2 * column - n_columns + 1 for key, (_, column) in indices.items()}
    if _are_shifted(points, width_mm):
        middle_mm = (left + max(x for x, _ in points.values())) / 2
        offsets = {key: round(2 * (x - middle_mm) / column_pitch) for key, (x, _) in points.items()}
    cells = {key: GridCell(row, column, 2 * row - n_rows + 1, offsets[key]) for key, (row, column) in indices.items()}
    return Grid(cells, n_rows, n_columns, row_pitch, column_pitch)


def _detector_grid(detectors: Sequence[Detector]) -> Grid:
    sizes = [detector.focal_plane_size_mm for detector in detectors]
    return make_grid(
        {d.id: (d.x_mm, d.y_mm) for d in detectors},
        width_mm=median(width for width, _ in sizes),
        height_mm=median(height for _, height in sizes),
    )


def _raft_grid(rafts: Mapping[str, Sequence[Detector]]) -> Grid:
    x_extents = {raft: _extent(detectors, axis=0) for raft, detectors in rafts.items()}
    y_extents = {raft: _extent(detectors, axis=1) for raft, detectors in rafts.items()}
    return make_grid(
        {raft: (sum(x_extents[raft]) / 2, sum(y_extents[raft]) / 2) for raft in rafts},
        width_mm=median(end - begin for begin, end in x_extents.values()),
        height_mm=median(end - begin for begin, end in y_extents.values()),
    )


def _extent(detectors: Sequence[Detector], *, axis: int) -> tuple[float, float]:
    """Return the ends of a group of detectors along x (axis 0) or y (axis 1), from the middle and size of each."""
    intervals = (((d.x_mm, d.y_mm)[axis], d.focal_plane_size_mm[axis]) for d in detectors)
    edges = [(middle - size / 2, middle + size / 2) for middle, size in intervals]
    return min(begin for begin, _ in edges), max(end for _, end in edges)


def _group_by_name(pairs: Iterable[tuple[str, int]]) -> dict[str, frozenset[int]]:
    groups: dict[str, set[int]] = {}
    for name, detector_id in pairs:
        groups.setdefault(name.upper(), set()).add(detector_id)
    return {name: frozenset(ids) for name, ids in groups.items()}


def _make_layout(camera: Camera) -> FocalPlaneLayout:
    detectors = camera.detectors
    science = [d for d in detectors if d.purpose is DetectorPurpose.SCIENCE] or list(detectors)
    rafts = group_by(science, lambda detector: detector.raft)
    return FocalPlaneLayout(
        camera=camera,
        science=frozenset(d.id for d in science),
        detectors=_detector_grid(science),
        rafts=_raft_grid(rafts),
        raft_grids={raft: _detector_grid(raft_detectors) for raft, raft_detectors in rafts.items()},
        ids_by_raft=_group_by_name((d.raft, d.id) for d in detectors),
        ids_by_slot=_group_by_name((d.slot, d.id) for d in detectors),
        ids_by_vendor=_group_by_name((d.vendor or d.physical_type, d.id) for d in science),
        id_by_name={d.name.upper(): d.id for d in detectors},
    )


_layouts: LruCache[int, FocalPlaneLayout] = LruCache(16)
"""Layouts by the identity of their camera, whose model is not hashable. A layout keeps its camera alive."""
_lock = threading.Lock()


def get_layout(camera: Camera) -> FocalPlaneLayout:
    """Return the layout of a camera; the last few are cached."""
    with _lock:
        return _layouts.fetch(id(camera), lambda: _make_layout(camera))
