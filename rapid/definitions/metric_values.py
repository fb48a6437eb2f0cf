"""Convert the values that payloads and other plugins give their metrics into those that can be stored as JSON."""

import math
import sys
from collections.abc import Mapping
from datetime import date
from decimal import Decimal
from enum import Enum
from numbers import Real
from pathlib import PurePath
from typing import Any

from rapid.definitions.metrics import find_unit
from rapid.documents import Scalar
from rapid.errors import PayloadError


def convert_metrics(metrics: Mapping[str, Any]) -> dict[str, Scalar]:
    """Return metrics with plain values.

    numpy's numbers become Python's, and masked and non-finite ones become None. A `~astropy.units.Quantity` is
    converted to the metric's unit. Dates, paths and members of enumerations become text.

    Raises
    ------
    PayloadError
        Raised for any other value, such as an array or a list. The message names the metric.

    Examples
    --------
    >>> import astropy.units as u
    >>> convert_metrics({"drift_arcsec": 0.5 * u.arcmin, "n_rings": math.nan})
    {'drift_arcsec': 30.0, 'n_rings': None}
    """
    converted = {}
    for name, value in metrics.items():
        try:
            converted[name] = _convert_value(name, value)
        except (TypeError, ValueError) as error:
            raise PayloadError(f"the metric {name} cannot be stored: {error}", metric=str(name)) from error
    return converted


def _convert_value(name: object, value: Any) -> Scalar:
    if not isinstance(name, str):
        raise TypeError("its name must be text")
    if type(value) is float:  # nearly all are
        return value if math.isfinite(value) else None
    if hasattr(value, "item"):
        value = _extract_element(name, value)

    if value is None or isinstance(value, bool | str):
        return value
    if isinstance(value, int):
        return value if abs(value) <= sys.float_info.max else None
    if isinstance(value, Real | Decimal):
        return float(value) if math.isfinite(value) else None
    if isinstance(value, date | PurePath | Enum) or hasattr(value, "isot"):  # The last is astropy's Time.
        return str(value)
    raise TypeError(f"it is a {type(value).__name__}, but must be one number, text, a boolean or None")


def _extract_element(name: str, array: Any) -> Any:
    """Return the only element of an array or a quantity, in the unit of the metric."""
    if getattr(array, "size", 1) != 1:
        raise ValueError(f"it is an array of {array.size} values, but must be one; put a column into `tables`")
    if getattr(array, "mask", False):
        return None
    if getattr(array, "unit", None) is not None:
        return _convert_quantity(array, find_unit(name))
    return array.item()


def _convert_quantity(array: Any, unit: str) -> float:
    # Astropy takes a second to import, unless the plugin has already done so.
    from astropy.units import Quantity, UnitsError, temperature

    try:
        return float(Quantity(array).to(unit, temperature()).value.item())
    except UnitsError as error:
        expected = f"is in {unit}" if unit else "has no unit"
        raise ValueError(
            f"its value is in {array.unit}, but the metric {expected}; end its name with the unit, or describe it"
        ) from error
