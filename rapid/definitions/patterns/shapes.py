"""The geometric shapes of the built-in patterns (named CCD selections), for any camera.

A pattern may have several *phases*: sets of detectors that consecutive exposures use in turn. Each function takes a
`FocalPlaneLayout` and returns a `Cycle` of these sets. Empty phases are left out, so for a camera with one CCD, every shape is
that CCD. For LSSTCam, the sets equal those of the Rubin Observatory's own software, rubintv_production.
"""

from collections.abc import Callable, Iterable
from math import atan2, floor, hypot, tau

from rapid.definitions.patterns.layout import FocalPlaneLayout, Grid

Cycle = tuple[frozenset[int], ...]
"""The detector numbers of each phase, in order."""


def split_into_two_phases(layout: FocalPlaneLayout, is_in_first_phase: Callable[[int], bool]) -> Cycle:
    """Return two phases: the science detectors that pass a test, then the others."""
    first_phase = frozenset(i for i in layout.science if is_in_first_phase(i))
    return tuple(phase for phase in (first_phase, layout.science - first_phase) if phase)


def ccd_checkerboard(layout: FocalPlaneLayout) -> Cycle:
    """Return every other detector, then the rest; phase 0 does not have the lower left one of the grid.

    The formula is ``((x % 2) + (y % 2) + phase) % 2``, as in the camera control of rubintv_production.
    """
    return split_into_two_phases(layout, lambda i: (layout.cell(i).row + layout.cell(i).column) % 2 == 1)


def raft_checkerboard(layout: FocalPlaneLayout) -> Cycle:
    """Return every other raft, then the rest."""
    odd_rafts = {raft for raft, cell in layout.rafts.cells.items() if (cell.row + cell.column) % 2 == 1}
    return split_into_two_phases(layout, lambda i: layout.camera.by_id[i].raft in odd_rafts)


def crosses(layout: FocalPlaneLayout) -> Cycle:
    """Return a cross in each raft, its middle row and column, then the rest of the raft."""

    def in_cross(detector_id: int) -> bool:
        grid = layout.raft_grids[layout.camera.by_id[detector_id].raft]
        cell = grid.cells[detector_id]
        return abs(cell.row_offset) == grid.min_row_offset or abs(cell.column_offset) == grid.min_column_offset

    return split_into_two_phases(layout, in_cross)


def rings(layout: FocalPlaneLayout, n: int) -> Cycle:
    """Return `n` rings around the centre, as wide as the gaps between them, then the gaps.

    The last ring includes the corners.
    """
    ring_width_mm = (layout.max_offset_mm + layout.pitch_mm / 2) / (2 * n)
    return split_into_two_phases(
        layout, lambda i: min(floor(hypot(*layout.offset_from_centre_mm(i)) / ring_width_mm + 1e-9), 2 * n - 1) % 2 == 1
    )


def max_rings(layout: FocalPlaneLayout) -> int:
    """Return the largest number of rings; rings and gaps are one detector wide, from the middle along the longer axis."""
    return max(1, floor((layout.max_offset_mm / layout.pitch_mm + 1) / 2 + 1e-9))


def spiral(layout: FocalPlaneLayout, arms: int, turns: int) -> Cycle:
    """Return the arms of an Archimedean spiral, counter-clockwise outwards, then the gaps between them."""
    max_offset_mm = layout.max_offset_mm or 1.0

    def in_arm(detector_id: int) -> bool:
        x, y = layout.offset_from_centre_mm(detector_id)
        # Rounded, so that rounding errors do not decide about a detector exactly on an edge.
        return round(arms * (atan2(y, x) / tau - turns * hypot(x, y) / max_offset_mm), 9) % 1 < 0.5

    return split_into_two_phases(layout, in_arm)


def _single_phase_cycle(ids: Iterable[int]) -> Cycle:
    return (frozenset(ids),)


def horizontal(layout: FocalPlaneLayout, width: int = 1) -> Cycle:
    """Return the middle rows, as many as `width`; at least one, two if the middle is between rows."""
    max_offset = max(width - 1, layout.detectors.min_row_offset)
    return _single_phase_cycle(i for i in layout.science if abs(layout.cell(i).row_offset) <= max_offset)


def vertical(layout: FocalPlaneLayout, width: int = 1) -> Cycle:
    """Return the middle columns, like `horizontal` for rows."""
    max_offset = max(width - 1, layout.detectors.min_column_offset)
    return _single_phase_cycle(i for i in layout.science if abs(layout.cell(i).column_offset) <= max_offset)


def cross(layout: FocalPlaneLayout, width: int = 1) -> Cycle:
    """Return the middle rows and columns."""
    return _single_phase_cycle(horizontal(layout, width)[0] | vertical(layout, width)[0])


def _along_line(layout: FocalPlaneLayout, slope: int) -> Cycle:
    """Return the detectors within half a pitch of a line through the middle, or else the nearest ones."""
    offsets = {i: layout.offset_from_centre_mm(i) for i in layout.science}
    distances = {i: round(abs(y - slope * x) / layout.pitch_mm, 6) for i, (x, y) in offsets.items()}
    limit = max(0.5, min(distances.values()))
    return _single_phase_cycle(i for i, distance in distances.items() if distance <= limit)


def diagonal(layout: FocalPlaneLayout) -> Cycle:
    """Return the diagonal from the lower left to the upper right."""
    return _along_line(layout, 1)


def diagonal2(layout: FocalPlaneLayout) -> Cycle:
    """Return the diagonal from the upper left to the lower right."""
    return _along_line(layout, -1)


def both_diagonals(layout: FocalPlaneLayout) -> Cycle:
    """Return both diagonals, an X."""
    return _single_phase_cycle(diagonal(layout)[0] | diagonal2(layout)[0])


def star(layout: FocalPlaneLayout) -> Cycle:
    """Return the cross and both diagonals."""
    return _single_phase_cycle(cross(layout)[0] | both_diagonals(layout)[0])


def _five_on_a_die_keys(grid: Grid) -> set[object]:
    """Return the keys of the cells in the middle of a grid and half-way to its four corners."""

    def half_way_offset(n: int) -> int:
        # The smallest offset, in half cells, that is at least half of the outermost one, which is n - 1.
        return next(offset for offset in range((n - 1) % 2, n, 2) if 2 * offset >= n - 1)

    row_offset, column_offset = half_way_offset(grid.n_rows), half_way_offset(grid.n_columns)
    middle = (grid.min_row_offset, grid.min_column_offset)
    return {
        key
        for key, cell in grid.cells.items()
        if (abs(cell.row_offset), abs(cell.column_offset)) in {middle, (row_offset, column_offset)}
    }


def five_on_a_die(layout: FocalPlaneLayout) -> Cycle:
    """Return five rafts as on a die; of a camera with fewer than 3 x 3 rafts, five detectors."""
    if min(layout.rafts.n_rows, layout.rafts.n_columns) >= 3:
        return _single_phase_cycle(layout.in_rafts(_five_on_a_die_keys(layout.rafts)))
    selected = _five_on_a_die_keys(layout.detectors)
    return _single_phase_cycle(i for i in layout.science if i in selected)


def full_focal_plane_guiders(layout: FocalPlaneLayout) -> Cycle:
    """Return the lower left four detectors of each raft, which are the guiders if the whole focal plane guides.

    As in ``setFullFocalPlaneGuidersOn`` of rubintv_production, these are the slots S00, S01, S10 and S11.
    """
    return _single_phase_cycle(
        i for i in layout.science if max(layout.cell_in_raft(i).row, layout.cell_in_raft(i).column) <= 1
    )


def middle_and_next_raft(layout: FocalPlaneLayout) -> Cycle:
    """Return the raft in the middle and the next one up the diagonal."""
    grid = layout.rafts
    middle = (grid.min_row_offset, grid.min_column_offset)
    return _single_phase_cycle(
        layout.in_rafts(
            raft
            for raft, cell in grid.cells.items()
            if (cell.row_offset, cell.column_offset) in {middle, (middle[0] + 2, middle[1] + 2)}
        )
    )


def unvignetted(layout: FocalPlaneLayout, radius_deg: float) -> Cycle:
    """Return the science detectors that lie within a radius with all their corners."""
    return _single_phase_cycle(i for i in layout.science if layout.field_radius_deg[i] <= radius_deg)
