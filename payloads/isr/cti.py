"""Correct serial charge transfer inefficiency (CTI): charge left behind in the serial register or the output.

There are two effects, with parameters for each amp, after Snyder et al. (2021, JATIS 7, 048002). They are simplified so
that one pass along a row inverts them exactly:

* transfer: at each of its n shifts, a pixel leaves the fraction ``cti`` behind, which arrives with the next pixel. So
pixel x keeps ``1 - n cti`` of its charge and gets ``(n - 1) cti`` of its predecessor's. (Charge that falls back twice
is ignored: it is of the order (n cti)^2, 1e-5 for the worst amps of LSSTCam.)
* output: the amplifier remembers the brightest recent pixel, at most ``offset_max_electron`` of it, as an offset of
  ``offset_scale`` times its charge that decays over ``offset_decay_px``, and adds it to the pixels that follow.
"""

from collections.abc import Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from payloads.kernel import kernel
from rapid.definitions.camera.models import Box
from rapid.errors import PayloadError

PARAMETERS = ("cti", "offset_scale", "offset_decay_px", "offset_max_electron")
"""Parameters of an amp, in the order of the columns."""


def cti_parameters(table: Mapping[str, Mapping[str, float]], names: Sequence[str]) -> NDArray[np.float64]:
    """Return the amps' parameters from a calib's table ``{amp: {parameter: value}}``; missing ones have no effect.

    Returns
    -------
    parameters : ndarray of shape (n_amps, 4), float64
        Columns as `PARAMETERS`.

    Raises
    ------
    PayloadError
        Raised, naming amp and parameter, for an impossible value.

    Examples
    --------
    >>> cti_parameters({"C00": {"cti": 1e-6}}, ["C00", "C01"])[:, 0].tolist()
    [1e-06, 0.0]
    """
    parameters = np.zeros((len(names), len(PARAMETERS)))
    parameters[:, 2] = 1.0
    for index, name in enumerate(names):
        for column, key in enumerate(PARAMETERS):
            if key in table.get(name, {}):
                parameters[index, column] = float(table[name][key])
        cti, offset_scale, decay_px, offset_max_electron = parameters[index]
        for key, value, is_valid in (
            ("cti", cti, 0.0 <= cti < 1e-3),
            ("offset_scale", offset_scale, 0.0 <= offset_scale < 0.1),
            ("offset_decay_px", decay_px, 0.0 < decay_px < np.inf),
            ("offset_max_electron", offset_max_electron, 0.0 <= offset_max_electron < np.inf),
        ):
            if not is_valid:
                raise PayloadError(f"serial CTI of amp {name}: {key} is {value}", amp=name, parameter=key)
    return parameters


@kernel
def _correct_row(
    row: NDArray[np.float32],
    n_first_shifts: float,
    cti: float,
    offset_scale: float,
    decay_factor: float,
    offset_max_electron: float,
) -> None:
    """Undo both effects along one row, in readout order. The first pixel is shifted ``n_first_shifts`` times."""
    offset = 0.0
    previous_charge = 0.0
    for x in range(row.shape[0]):
        charge = row[x] - offset
        if offset_scale > 0.0:
            offset = max(offset_scale * min(max(charge, 0.0), offset_max_electron), offset * decay_factor)
        n_shifts = n_first_shifts + x
        previous_charge = (charge - (n_shifts - 1) * cti * previous_charge) / (1.0 - n_shifts * cti)
        row[x] = np.float32(previous_charge)


@kernel
def _correct_amps(
    image: NDArray[np.float32],
    placements: NDArray[np.int64],
    width: int,
    height: int,
    n_first_shifts: float,
    parameters: NDArray[np.float64],
) -> None:
    for amp in range(placements.shape[0]):
        cti, offset_scale, decay_px, offset_max_electron = parameters[amp]
        if cti == 0.0 and offset_scale == 0.0:
            continue
        decay_factor = np.exp(-1.0 / decay_px)
        x0, y0, flip_x = placements[amp, 0], placements[amp, 1], placements[amp, 2]
        for y in range(y0, y0 + height):
            row = image[y, x0 : x0 + width]
            if flip_x:
                _correct_row(row[::-1], n_first_shifts, cti, offset_scale, decay_factor, offset_max_electron)
            else:
                _correct_row(row, n_first_shifts, cti, offset_scale, decay_factor, offset_max_electron)


def correct_serial_cti(
    image: NDArray[np.float32], placements: NDArray[np.int64], data: Box, parameters: NDArray[np.float64]
) -> None:
    """Correct the deferred charge of every row, in place.

    Parameters
    ----------
    image : ndarray of shape (detector height, detector width), float32, electron
        Assembled image with the charge as read out: with dark and sky, not flat-fielded. Overwritten.
    placements : ndarray of shape (n_amps, 4), int64
        x0, y0, flip_x and flip_y of each amp, as in `payloads.isr.inputs.AmpLayout`.
    data
        Imaging pixels of an amp in its segment. The columns before them lie between the amplifier and the image.
    parameters : ndarray of shape (n_amps, 4)
        As from `cti_parameters`.
    """
    _correct_amps(image, placements, data.width, data.height, float(data.x0 + 1), parameters)
