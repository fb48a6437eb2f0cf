"""The form in which the tables of a frame are stored."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pydantic_core


def write_table_json(table: Mapping[str, Sequence[Any]]) -> bytes:
    """Return a table as JSON, by columns; numbers that are not finite become null.

    Raises
    ------
    pydantic_core.PydanticSerializationError
        Raised for a value that JSON cannot express.

    Examples
    --------
    >>> write_table_json({"x": [1.5, float("nan")], "n": np.arange(2)})
    b'{"x":[1.5,null],"n":[0,1]}'
    """

    def python_value(value: Any) -> Any:
        if isinstance(value, np.ndarray | np.generic):
            return value.tolist()
        raise TypeError(f"{type(value).__name__} cannot be stored in a table")

    return pydantic_core.to_json(table, inf_nan_mode="null", fallback=python_value)
