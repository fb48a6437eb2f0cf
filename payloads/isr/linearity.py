"""Correct the non-linearity of amps with one Akima spline per amp.

A *piece* is the cubic polynomial between two knots. Neighbouring pixels nearly always fall on the same piece or on the
next one. So eight pixels at a time are evaluated on the piece of the lowest pixel, and then on each higher piece that one
of them reaches. Pieces are looked up pixel by pixel only where one pixel is far below the others. `correct` is the numpy
version, and `correct_row` the compiled one.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
from llvmlite import ir
from numba import types
from numba.core import cgutils
from numba.extending import intrinsic
from numpy.typing import NDArray

from payloads.kernel import kernel
from rapid.errors import PayloadError

N_BINS = 1024
"""Number of bins in the table that gives the approximate knot of a signal."""
CHUNK_PX = 128
"""Number of pixels in a chunk. A row that cannot be corrected at once is corrected chunk by chunk."""
VECTOR_WIDTH = 8
"""Number of pixels in a vector register of the processor."""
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
def _find_piece(value, knots, piece_lookup, bins_per_unit):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    index = min(value * bins_per_unit, np.float32(N_BINS - 1))
    piece = np.int64(piece_lookup[np.int64(index)])
    while piece + 1 < knots.shape[0] and value >= knots[piece + 1]:
        piece += 1
    return piece


@kernel(allocates=False)
def _find_minimum(bits):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Return the minimum of floats given as bits; negative ones count as 0.

    The bits of non-negative floats have the same order as the floats, and their minimum needs no special case for NaN.
    """
    minimum = np.int32(INFINITY_BITS)
    for x in range(bits.shape[0]):
        minimum = min(minimum, max(bits[x], np.int32(0)))
    return minimum


@intrinsic
def _subtract_pieces(typingctx, signal, n, knots, pieces, first):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202, ARG001
    """Subtract a spline from the first n pixels, a multiple of `VECTOR_WIDTH`; none is before piece ``first``."""
    signature = types.void(signal, types.int64, knots, pieces, types.int64)

    def codegen(context, builder, signature, arguments):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
        signal, knots, pieces = (
            context.make_array(signature.args[index])(context, builder, value=arguments[index]) for index in (0, 2, 3)
        )
        n, first = arguments[1], arguments[4]
        int64_type, vector_type = ir.IntType(64), ir.VectorType(ir.FloatType(), VECTOR_WIDTH)
        last = builder.sub(cgutils.unpack_tuple(builder, knots.shape)[0], int64_type(1))

        def broadcast(start: Any, index: Any) -> Any:
            """Return a vector with one number of an array in all lanes."""
            number = builder.load(builder.gep(start, [index]))
            lane = builder.insert_element(
                ir.Constant(vector_type, ir.Undefined), number, ir.Constant(ir.IntType(32), 0)
            )
            return builder.shuffle_vector(
                lane, lane, ir.Constant(ir.VectorType(ir.IntType(32), VECTOR_WIDTH), [0] * VECTOR_WIDTH)
            )

        def load_piece(piece: Any) -> list[Any]:
            start = builder.mul(piece, int64_type(4))
            return [
                broadcast(knots.data, piece),
                *(broadcast(pieces.data, builder.add(start, int64_type(n))) for n in (3, 2, 1, 0)),
            ]

        def evaluate_piece(value: Any, knot_and_coefficients: list[Any]) -> Any:
            knot, total, *others = knot_and_coefficients
            above_knot = builder.fsub(value, knot)
            for other in others:
                total = builder.fadd(builder.fmul(total, above_knot, flags=("contract",)), other, flags=("contract",))
            return total

        correction = cgutils.alloca_once(builder, vector_type)
        first_piece = load_piece(first)
        with cgutils.for_range(builder, builder.sdiv(n, int64_type(VECTOR_WIDTH)), intp=int64_type) as loop:
            index = builder.mul(loop.index, int64_type(VECTOR_WIDTH))
            target = builder.bitcast(builder.gep(signal.data, [index]), vector_type.as_pointer())
            pixels = builder.load(target)
            pixels.align = 4
            zero = ir.Constant(vector_type, [0.0] * VECTOR_WIDTH)
            value = builder.select(builder.fcmp_ordered(">", pixels, zero), pixels, zero)  # NaN, too, becomes 0
            builder.store(evaluate_piece(value, first_piece), correction)
            with cgutils.for_range(builder, builder.sub(last, first), intp=int64_type) as others:
                piece = builder.add(builder.add(first, int64_type(1)), others.index)
                is_beyond = builder.fcmp_ordered(">=", value, broadcast(knots.data, piece))
                are_beyond = builder.bitcast(is_beyond, ir.IntType(VECTOR_WIDTH))
                with builder.if_then(builder.icmp_unsigned("==", are_beyond, are_beyond.type(0)), likely=True):
                    others.do_break()  # most pixels are sky, and on the first piece
                piece_correction = evaluate_piece(value, load_piece(piece))
                builder.store(builder.select(is_beyond, piece_correction, builder.load(correction)), correction)
            builder.store(builder.fsub(pixels, builder.load(correction)), target).align = 4
        return context.get_dummy_value()

    return signature, codegen


@kernel(allocates=False)
def _correct_pixels(signal, knots, pieces, piece_lookup, bins_per_unit):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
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
def _correct_vectorised(signal, knots, pieces, piece_lookup, bins_per_unit, scratch):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN202
    """Correct neighbouring pixels together, unless the minimum is many pieces below the middle pixel; return whether
    they were corrected.
    """
    bits = scratch.view(np.int32)
    bits[0] = _find_minimum(signal.view(np.int32))
    minimum = scratch[0]
    first = _find_piece(minimum, knots, piece_lookup, bins_per_unit)
    middle_value = max(minimum, signal[signal.shape[0] // 2])  # in this order, NaN is left out
    middle_piece = _find_piece(middle_value, knots, piece_lookup, bins_per_unit)
    if middle_piece - first >= MAX_PIECES:
        return False
    n = signal.shape[0] // VECTOR_WIDTH * VECTOR_WIDTH
    _subtract_pieces(signal, n, knots, pieces, first)  # type: ignore[call-arg] # numba supplies the typing context
    if n < signal.shape[0]:
        _correct_pixels(signal[n:], knots, pieces, piece_lookup, bins_per_unit)
    return True


@kernel(allocates=False)
def correct_row(signal, knots, pieces, piece_lookup, bins_per_unit, scratch):  # type: ignore[no-untyped-def] # noqa: ANN001, ANN201
    """Subtract one amp's spline from a row, in place.

    Parameters
    ----------
    signal : ndarray of shape (n,), float32
    knots, pieces, nearby, bins_per_unit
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
