"""Format numbers and names for the sentences of a verdict."""

import math
import re
from collections.abc import Sequence

MAX_NAMES_SHOWN = 3
MAX_DECIMALS = 20

_NUMBERED_AMPLIFIER = re.compile(r"(?P<detector>\S+) (?P<prefix>\D*)(?P<number>\d+)")


def format_size(value: float, unit: str, *, further_digits: int = 0) -> str:
    """Return a size in ``″`` or ``px``, with two or three significant digits.

    Examples
    --------
    >>> format_size(1.623, "″"), format_size(0.934, "″"), format_size(23.4, "px")
    ('1.62″', '0.93″', '23 px')
    """
    decimals = 0 if value >= 9.95 else 1 if value >= 2.995 else 2
    return f"{value:.{decimals + further_digits}f}{unit if unit == '″' else f' {unit}'}"


def count_decimals(value: float | None, limit: float, usual: int) -> int:
    """Return the number of decimals that show a limit exactly, and that tell a value from it.

    Examples
    --------
    >>> count_decimals(591.26, 500.0, 0), count_decimals(500.04, 500.0, 0), count_decimals(None, 2.5e-6, 3)
    (0, 2, 7)
    """
    for decimals in range(usual, MAX_DECIMALS):
        looks_equal = value is not None and value != limit and round(value, decimals) == limit
        if round(limit, decimals) == limit and not looks_equal:
            return decimals
    return MAX_DECIMALS


def format_mag(value: float) -> str:
    """Return a difference in magnitudes.

    Examples
    --------
    >>> format_mag(0.27), format_mag(1.31)
    ('0.27 mag', '1.3 mag')
    """
    return f"{value:.1f} mag" if value >= 0.495 else f"{value:.2f} mag"


def format_percent(fraction: float) -> str:
    """Return a fraction as a percentage.

    Examples
    --------
    >>> format_percent(0.334)
    '33 %'
    """
    return f"{100 * fraction:.0f} %"


def format_ratio(ratio: float) -> str:
    """Return a factor, with one decimal if it is below ten."""
    return f"{ratio:.0f}" if ratio >= 9.95 else f"{ratio:.1f}"


def format_names(names: Sequence[str], *, limit: int | None = MAX_NAMES_SHOWN) -> str:
    """Return the first few names of a list, or all without a ``limit``. Successive amplifiers of a CCD form one range.

    Examples
    --------
    >>> format_names(["A", "B", "C", "D", "E"])
    'A, B, C and 2 more'
    >>> format_names([f"R22_S12 C0{number}" for number in (7, 6, 5, 4, 3, 2, 1, 0)])
    'R22_S12 C00–C07'
    >>> format_names(["S1 C10", "S1 C07", "S1 C11", "S2 C12", "S3 C00", "S3 C01"])
    'S1 C10–C11, S1 C07, S2 C12 and 2 more'
    """
    runs = _find_runs(names)
    shown = runs[:limit]
    text = ", ".join(map(_format_run, shown))

    n_omitted = sum(map(len, runs[len(shown) :]))
    return f"{text} and {n_omitted} more" if n_omitted else text


def _find_runs(names: Sequence[str]) -> list[list[str]]:
    """Return the runs of successive amplifiers, in the order in which they first appear. Any other name is alone."""
    positions = {name: position for position, name in enumerate(names)}
    successors = {name: _name_next_amplifier(name) for name in names}

    runs = []
    for first in successors.keys() - successors.values():
        run = [first]
        while (successor := successors[run[-1]]) in successors:
            run.append(successor)
        runs.append(run)
    return sorted(runs, key=lambda run: min(positions[name] for name in run))


def _name_next_amplifier(name: str) -> str | None:
    match = _NUMBERED_AMPLIFIER.fullmatch(name)
    if match is None:
        return None
    number = str(int(match["number"]) + 1).zfill(len(match["number"]))
    return f"{match['detector']} {match['prefix']}{number}"


def _format_run(run: Sequence[str]) -> str:
    if len(run) == 1:
        return run[0]
    return f"{run[0]}–{run[-1].partition(' ')[2]}"


def axis_ratio(ellipticity: float) -> float:
    """Return a / b for the ellipticity (a² − b²) / (a² + b²).

    Examples
    --------
    >>> axis_ratio(0.6)
    2.0
    """
    ellipticity = min(ellipticity, 0.99)
    return math.sqrt((1.0 + ellipticity) / (1.0 - ellipticity))
