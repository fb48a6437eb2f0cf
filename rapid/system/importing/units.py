"""Read the units and time scales that a table declares for its columns."""

import re

from rapid.definitions.exposure.times import is_time_scale

_SPELLINGS = {
    "arcsec": r"\"|\u2033|''|arc[ _-]?sec(ond)?s?|asec",
    "arcmin": r"'|\u2032|arc[ _-]?min(ute)?s?",
    "deg": r"\u00b0|deg(ree)?s?",
    "pix": r"px|pix(el)?s?",
    "s": r"s|sec(ond)?s?",
    "min": r"min(ute)?s?",
    "h": r"hr?|hours?",
    "electron": r"e-?|electrons?",
    "adu": r"adu|dn|counts?",
    "mag": r"mag(nitude)?s?|abmag|mag\(ab\)",
}
"""What people write for astropy's units."""
_COUNTED_UNITS = {"pix", "ct", "electron", "adu"}
"""Units that tables write or omit at will, as in arcsec / pix."""
_UTC_OFFSET = re.compile(r"(?:UTC?|GMT)\s*([-+\u2212])\s*(\d\d?)(?::?(\d\d))?", re.IGNORECASE)


def spell_unit(unit: str) -> str:
    """Return a unit as astropy spells it.

    Examples
    --------
    >>> spell_unit('"/px'), spell_unit("Seconds")
    ('arcsec/pix', 's')
    """
    parts = [part.strip() for part in unit.split("/")]
    return "/".join(
        next((name for name, pattern in _SPELLINGS.items() if re.fullmatch(pattern, part, re.IGNORECASE)), part)
        for part in parts
    )


def find_factor(declared: str, unit: str) -> float | None:
    """Return the factor from a declared unit to ours; None if the declaration is no unit.

    Raises
    ------
    ValueError
        Raised for the unit of another kind of quantity.

    Examples
    --------
    >>> find_factor("ms", "s"), find_factor("%", ""), find_factor("hours", "deg"), find_factor("J2000.0", "deg")
    (0.001, 0.01, 15.0, None)
    """
    if (declared := spell_unit(declared)) == unit:
        return 1.0
    from astropy.units import Unit

    try:
        ratio = (Unit("hourangle" if (declared, unit) == ("h", "deg") else declared) / Unit(unit)).decompose()
        bases = set(map(str, ratio.bases))
    except (ValueError, TypeError, AttributeError, ArithmeticError):
        return None
    if not bases <= _COUNTED_UNITS or re.match(r"[\d.]+$", declared):
        raise ValueError(f"cannot be converted to {unit or 'a plain number'}")
    return float(f"{ratio.scale:.14g}")


def find_time_scale(declared: str) -> tuple[str, float] | None:
    """Return a time scale, and by how many seconds the table's clock is ahead of it; None for another text.

    Examples
    --------
    >>> find_time_scale("tt"), find_time_scale("UTC+5:30"), find_time_scale("local")
    (('TT', 0.0), ('UTC', 19800.0), None)
    """
    if match := _UTC_OFFSET.fullmatch(declared):
        return "UTC", (3600.0 * int(match[2]) + 60.0 * int(match[3] or 0)) * (1 if match[1] == "+" else -1)
    return (declared.upper(), 0.0) if declared.isalnum() and is_time_scale(declared) else None
