"""Correct the non-linearity of amps with one Akima spline per amp.

A *piece* is the cubic polynomial between two knots. Neighbouring pixels nearly always fall on the same piece or on the
next one. So the pixels of a vector are evaluated on the piece of the lowest pixel, and then on each higher piece that one
of them reaches. Pieces are looked up pixel by pixel only where one pixel is far below the others. `correct` is the numpy
version, and `correct_row` the compiled one.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from payloads.vectors import N_LANES, is_any, load, maximum, store, where
from rapid.errors import PayloadError

N_BINS = 1024
"""Number of bins in the table that gives the approximate knot of a signal."""
CHUNK_PX = 128
"""Number of pixels in a chunk. A row that cannot be corrected at once is corrected chunk by chunk."""
INFINITY_BITS = 0x7F800000
"""Bits of infinity in single precision, as an integer; those of a positive NaN are larger."""
MAX_PIECES = 4
"""Maximum number of spline pieces evaluated for each pixel of a chunk. If more are needed, as with a dead pixel in a
flat, each pixel's piece is searched individually.
"""


@dataclass(frozen=True)
class Linearity:
    """Splines of all amps, as pieces ``c0 + d (c1 + d (c2 + d c3))`` with d the signal above the piece's knot.

    Attributes
    ----------
    knots : ndarray of shape (n_amps, n_pieces), float32
        Start of each piece, the first at 0; infinite for unused pieces. Below 0 nothing is subtracted; the last piece
        is constant.
    pieces : ndarray of shape (n_amps, n_pieces, 4), float32
        c0 to c3.
    piece_lookup : ndarray of shape (n_amps, N_BINS), int32
        For each of the equal bins of signal, the index of the piece at which the search for a signal's piece starts.
    bins_per_unit : ndarray of shape (n_amps,), float32
        Factor that converts a signal to its bin in ``piece_lookup``.
    """

    knots: NDArray[np.float32]
    pieces: NDArray[np.float32]
    piece_lookup: NDArray[np.int32]
    bins_per_unit: NDArray[np.float32]


def _read_nodes(table: Mapping[str, Mapping[str, float]], name: str) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return an amp's signal levels above 0 in ascending order, and the correction at each."""
    try:
        nodes = {float(level): float(value) for level, value in table.get(name, {}).items()}
    except (TypeError, ValueError) as error:
        raise PayloadError(f"linearity of {name}: {error}", amp=name) from error
    levels = np.array(sorted(level for level in nodes if level > 0), dtype=np.float64)
    values = np.array([nodes[level] for level in levels], dtype=np.float64)
    if not (np.isfinite(levels).all() and np.isfinite(values).all()):
        raise PayloadError(f"linearity of {name}: a level or correction is not finite", amp=name)
    return levels, values


def make_linearity_splines(table: Mapping[str, Mapping[str, float]], names: tuple[str, ...]) -> Linearity:
    """Return the splines of a calib's ``{amp: {level [electron]: correction [electron]}}``.

    The Akima spline goes through the nodes and zero, and is constant beyond the last node. Fewer than three points give
    straight lines. An amp without nodes is not corrected.

    Raises
    ------
    PayloadError
        Raised, naming the amp, for a level or correction that is not finite.
    """
    from scipy.interpolate import Akima1DInterpolator

    nodes = [_read_nodes(table, name) for name in names]
    n_pieces = 1 + max((len(levels) for levels, _ in nodes), default=0)
    knots = np.full((len(names), n_pieces), np.inf, dtype=np.float32)
    pieces = np.zeros((len(names), n_pieces, 4), dtype=np.float32)
    piece_lookup = np.zeros((len(names), N_BINS), dtype=np.int32)
    bins_per_unit = np.zeros(len(names), dtype=np.float32)
    knots[:, 0] = 0.0
    for amp, (node_levels, corrections) in enumerate(nodes):
        n = len(node_levels)
        if n == 0:
            continue
        levels, values = np.append(0.0, node_levels), np.append(0.0, corrections)
        knots[amp, : n + 1] = levels
        pieces[amp, n, 0] = values[-1]
        if n > 1:
            pieces[amp, :n] = Akima1DInterpolator(levels, values).c[::-1].T
        else:
            pieces[amp, 0, 1] = values[1] / levels[1]
        bin_width = levels[-1] / N_BINS
        bins_per_unit[amp] = 1.0 / bin_width
        # Start one bin earlier, because of rounding in single precision.
        bin_starts = (np.arange(N_BINS) - 1) * bin_width
        piece_lookup[amp] = np.maximum(np.searchsorted(knots[amp, : n + 1], bin_starts, side="right") - 1, 0)
    return Linearity(knots, pieces, piece_lookup, bins_per_unit)


def correct(signal: NDArray[np.float32], linearity: Linearity) -> NDArray[np.float32]:
    """Subtract each amp's spline.

    Parameters
    ----------
    signal : ndarray of shape (n_amps, height, width), float32
    """
    out = np.empty_like(signal)
    for amp, pixels in enumerate(signal):
        clipped = np.where(pixels > 0, pixels, np.float32(0))
        piece = np.searchsorted(linearity.knots[amp], clipped, side="right") - 1
        above_knot = clipped - linearity.knots[amp][piece]
        coefficients = linearity.pieces[amp][piece]
        # Infinity uses the last piece, where it is multiplied by zeros.
        with np.errstate(invalid="ignore"):
            correction = (
                (coefficients[..., 3] * above_knot + coefficients[..., 2]) * above_knot + coefficients[..., 1]
            ) * above_knot + coefficients[..., 0]
            out[amp] = pixels - correction
    return out


@kernel(allocates=False)
def _find_piece(
    value: np.float32, knots: NDArray[np.float32], piece_lookup: NDArray[np.int32], bins_per_unit: np.float32
) -> Any:
    index = min(value * bins_per_unit, np.float32(N_BINS - 1))
    piece = np.int64(piece_lookup[np.int64(index)])
    while piece + 1 < knots.shape[0] and value >= knots[piece + 1]:
        piece += 1
    return piece


@kernel(allocates=False)
def _find_minimum(bits: NDArray[np.int32]) -> Any:
    """Return the minimum of floats given as bits; negative ones count as 0.

    The bits of non-negative floats have the same order as the floats, and their minimum needs no special case for NaN.
    """
    minimum = np.int32(INFINITY_BITS)
    for x in range(bits.shape[0]):
        minimum = min(minimum, max(bits[x], np.int32(0)))
    return minimum


@kernel(allocates=False, forceinline=True)
def _read_piece(knots: NDArray[np.float32], pieces: NDArray[np.float32], index: int) -> tuple[Any, ...]:
    """Return the knot and the coefficients of a piece."""
    return knots[index], pieces[index, 0], pieces[index, 1], pieces[index, 2], pieces[index, 3]


@kernel(allocates=False, forceinline=True, fastmath={"contract"})
def _evaluate_piece(values: Any, piece: tuple[Any, ...]) -> Any:
    knot, c0, c1, c2, c3 = piece
    above_knot = values - knot
    return ((c3 * above_knot + c2) * above_knot + c1) * above_knot + c0


@kernel(allocates=False, forceinline=True)
def _correct_vector(
    pixels: Any, knots: NDArray[np.float32], pieces: NDArray[np.float32], first: int, first_piece: tuple[Any, ...]
) -> Any:
    """Return a vector of pixels minus the spline. ``first_piece`` is the result of `_read_piece` for ``first``."""
    values = maximum(pixels, 0.0)  # NaN, too, becomes 0
    correction = _evaluate_piece(values, first_piece)
    index = first + 1
    while index < knots.shape[0] and is_any(values >= knots[index]):  # Most pixels are sky, and on the first piece.
        correction = where(
            values >= knots[index], _evaluate_piece(values, _read_piece(knots, pieces, index)), correction
        )
        index += 1
    return pixels - correction


@kernel(allocates=False)
def _subtract_pieces(
    signal: NDArray[np.float32], knots: NDArray[np.float32], pieces: NDArray[np.float32], first: int
) -> None:
    """Subtract a spline from at least `N_LANES` pixels, of which none is before the piece ``first``."""
    first_piece, last = _read_piece(knots, pieces, first), signal.shape[0] - N_LANES
    # The last vector may overlap the previous one, so it is read before that is corrected.
    last_pixels = load(signal, last)
    for x in range(0, last, N_LANES):
        store(signal, x, _correct_vector(load(signal, x), knots, pieces, first, first_piece))
    store(signal, last, _correct_vector(last_pixels, knots, pieces, first, first_piece))


@kernel(allocates=False)
def _correct_pixels(
    signal: NDArray[np.float32],
    knots: NDArray[np.float32],
    pieces: NDArray[np.float32],
    piece_lookup: NDArray[np.int32],
    bins_per_unit: np.float32,
) -> None:
    """Correct the pixels one by one, looking up the spline piece of each."""
    zero = np.float32(0)
    for x in range(signal.shape[0]):
        value = signal[x] if signal[x] > zero else zero  # NaN, too, becomes 0
        piece = _find_piece(value, knots, piece_lookup, bins_per_unit)
        above_knot = value - knots[piece]
        coefficients = pieces[piece]
        signal[x] -= (
            (coefficients[3] * above_knot + coefficients[2]) * above_knot + coefficients[1]
        ) * above_knot + coefficients[0]


@kernel(allocates=False)
def _correct_vectorised(
    signal: NDArray[np.float32],
    knots: NDArray[np.float32],
    pieces: NDArray[np.float32],
    piece_lookup: NDArray[np.int32],
    bins_per_unit: np.float32,
    scratch: NDArray[np.float32],
) -> Any:
    """Correct neighbouring pixels together, unless they are too few or the minimum is many pieces below the middle
    pixel; return whether they were corrected.
    """
    if signal.shape[0] < N_LANES:
        return False
    bits = scratch.view(np.int32)
    bits[0] = _find_minimum(signal.view(np.int32))
    minimum = scratch[0]
    first = _find_piece(minimum, knots, piece_lookup, bins_per_unit)
    middle_value = max(minimum, signal[signal.shape[0] // 2])  # in this order, NaN is left out
    middle_piece = _find_piece(middle_value, knots, piece_lookup, bins_per_unit)
    if middle_piece - first >= MAX_PIECES:
        return False
    _subtract_pieces(signal, knots, pieces, first)
    return True


@kernel(allocates=False)
def correct_row(
    signal: NDArray[np.float32],
    knots: NDArray[np.float32],
    pieces: NDArray[np.float32],
    piece_lookup: NDArray[np.int32],
    bins_per_unit: np.float32,
    scratch: NDArray[np.float32],
) -> None:
    """Subtract one amp's spline from a row, in place.

    Parameters
    ----------
    signal : ndarray of shape (n,), float32
    knots, pieces, piece_lookup, bins_per_unit
        Those of the amp, as in `Linearity`.
    scratch : ndarray of shape (1,), float32
        Scratch space.
    """
    if _correct_vectorised(signal, knots, pieces, piece_lookup, bins_per_unit, scratch):
        return
    for begin in range(0, signal.shape[0], CHUNK_PX):
        chunk = signal[begin : begin + CHUNK_PX]
        if not _correct_vectorised(chunk, knots, pieces, piece_lookup, bins_per_unit, scratch):
            _correct_pixels(chunk, knots, pieces, piece_lookup, bins_per_unit)
