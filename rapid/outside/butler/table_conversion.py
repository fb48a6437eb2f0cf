"""Convert our products to astropy tables, so that they can be read from a Butler repository without this package.

An image is a column whose cells are the rows of pixels.
"""

import contextlib
import io
import json
from collections.abc import Callable
from typing import Any

import numpy as np
from astropy.io import fits
from astropy.table import MaskedColumn, Table
from numpy.typing import NDArray

from payloads.keep.calibrated import PLANE_NAMES, read_calibrated


def _read_image(data: bytes) -> Table:
    with fits.open(io.BytesIO(data), memmap=False) as hdus:
        image = next(hdu for hdu in hdus if hdu.data is not None)
        return Table({"image": _to_native_byte_order(image.data)}, meta=_header_to_meta(image.header))


def _read_calibrated(data: bytes) -> Table:
    image = read_calibrated(data)
    meta = {**_header_to_meta(image.header), "mask_planes": dict(image.mask_planes)}
    return Table({name: _to_native_byte_order(getattr(image, name)) for name in PLANE_NAMES}, meta=meta)


def _read_as_byte_column(data: bytes) -> Table:
    return Table({"content": np.frombuffer(data, np.uint8)})


def _to_native_byte_order(pixels: NDArray[Any]) -> NDArray[Any]:
    return pixels.astype(pixels.dtype.newbyteorder("="), copy=False)


def _read_plain_table(data: bytes) -> Table:
    """Return a table whose cells are numbers and texts; other cells become JSON."""
    table = read_table(data)
    for name in table.colnames:
        if table[name].dtype.kind == "O":
            table[name] = [json.dumps(None if cell is np.ma.masked else cell) for cell in table[name]]
    return table


def _header_to_meta(header: fits.Header) -> dict[str, Any]:
    return {key: value for key, value in header.items() if isinstance(value, str | int | float) and key.strip()}


def read_table(data: bytes) -> Table:
    """Return one of our tables (JSON by column) as an astropy table; cells without a value are masked.

    Any other JSON document becomes a table of one row, with a column for each of its fields.

    Examples
    --------
    >>> table = read_table(b'{"name": "map", "x": [1, 2], "y": [3]}')
    >>> len(table), table["x"][0]
    (1, [1, 2])
    """
    document = json.loads(data)
    fields = document if isinstance(document, dict) else {"document": document}
    with contextlib.suppress(ValueError):  # the columns or their cells have different lengths
        return Table({name: _make_column(values) for name, values in fields.items()})
    return Table({name: _single_cell(value) for name, value in fields.items()})


def _single_cell(value: Any) -> NDArray[Any]:
    if isinstance(value, str | int | float):
        return np.array([value])
    column = np.empty(1, object)
    column[0] = value
    return column


def _make_column(values: Any) -> Any:
    if not isinstance(values, list):
        values = [values]
    if None not in values:
        return values
    present_values = [value for value in values if value is not None]
    filler = present_values[0] if present_values else 0.0
    return MaskedColumn(
        [filler if value is None else value for value in values], mask=[value is None for value in values]
    )


READERS: dict[str, Callable[[bytes], Table]] = {
    "table": _read_plain_table,
    "image": _read_image,
    "calibrated": _read_calibrated,
    "file": _read_as_byte_column,
}
"""Functions that convert the bytes of a product to a table, by the kind of product."""


def to_parquet(table: Table) -> bytes:
    """Return a table as the Butler's Parquet file."""
    from lsst.daf.butler.formatters.parquet import astropy_to_arrow
    from pyarrow import parquet

    arrow_table = astropy_to_arrow(table)
    # The Butler's readers drop the metadata of a table that has their own "lsst::" keys.
    metadata = {key: value for key, value in arrow_table.schema.metadata.items() if not key.startswith(b"lsst::")}
    buffer = io.BytesIO()
    parquet.write_table(arrow_table.replace_schema_metadata(metadata), buffer)
    return buffer.getvalue()
