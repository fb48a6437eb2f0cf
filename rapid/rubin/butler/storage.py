"""How results are stored as Butler datasets: with our own storage classes, or in a form that any Butler can read.

Repositories that Rapid Analysis creates have our storage classes in their configuration. The readers of any other
repository have neither these classes nor this package, so there only the Butler's standard types and formatters are used.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

RAPID_STORAGE_CLASSES: dict[str, dict[str, Any]] = {
    "RapidRaw": {
        "pytype": "astropy.io.fits.HDUList",
        "derivedComponents": {"header": "RapidHeader"},
        "delegate": "lsst.daf.butler.StorageClassDelegate",
    },
    "RapidHeader": {"pytype": "astropy.io.fits.Header"},
    "RapidFile": {"pytype": "bytes"},
    "RapidImage": {"pytype": "astropy.io.fits.HDUList", "derivedComponents": {"header": "RapidHeader"}},
    "RapidTable": {"pytype": "astropy.table.Table"},
    "RapidCalibrated": {
        "pytype": "payloads.keep.calibrated.CalibratedImage",
        "derivedComponents": {
            "image": "NumpyArray",
            "mask": "NumpyArray",
            "variance": "NumpyArray",
            "header": "RapidHeader",
        },
        "delegate": "lsst.daf.butler.StorageClassDelegate",
    },
}
FORMATTERS = {
    "RapidRaw": "rapid.butler.formatters.RawFormatter",
    "RapidHeader": "rapid.butler.formatters.RawFormatter",
    "RapidFile": "rapid.butler.formatters.FileFormatter",
    "RapidImage": "rapid.butler.formatters.RawFormatter",
    "RapidTable": "rapid.butler.formatters.TableFormatter",
    "RapidCalibrated": "rapid.butler.formatters.CalibratedFormatter",
}


@dataclass(frozen=True)
class StorageFormat:
    """How one kind of content is stored.

    Attributes
    ----------
    storage_class, formatter
        Names of the Butler storage class and of the formatter class.
    extension
        Extension of the file; None keeps that of the product.
    convert
        Converts the bytes of a product to the bytes that are stored.
    """

    storage_class: str
    formatter: str
    extension: str | None = None
    convert: Callable[[bytes], bytes] = bytes


def _parquet_storage(kind: str) -> StorageFormat:
    """Return a storage that converts a product to a Parquet table. ``kind`` is a key of ``table_conversion.READERS``."""

    def convert(data: bytes) -> bytes:
        from rapid.outside.butler.table_conversion import (  # slow to import, and not every process needs it
            READERS,
            to_parquet,
        )

        return to_parquet(READERS[kind](data))

    return StorageFormat("ArrowAstropy", "lsst.daf.butler.formatters.parquet.ParquetFormatter", ".parq", convert)


_JSON_STORAGE = StorageFormat("StructuredDataDict", "lsst.daf.butler.formatters.json.JsonFormatter")
RAPID_STORAGE: Mapping[str, StorageFormat] = {
    **{name: StorageFormat(name, formatter) for name, formatter in FORMATTERS.items()},
    "StructuredDataDict": _JSON_STORAGE,
}
"""How each of our storage classes is stored in the repositories that we create."""

PORTABLE_STORAGE: Mapping[str, StorageFormat] = {
    "StructuredDataDict": _JSON_STORAGE,
    "RapidTable": _parquet_storage("table"),
    "RapidImage": _parquet_storage("image"),
    "RapidCalibrated": _parquet_storage("calibrated"),
    # The Butler has no storage class for an image file such as a PNG, and cannot read its own plot datasets back.
    "RapidFile": _parquet_storage("file"),
}
"""How each of our storage classes is stored in other repositories.

Images become tables, because writing the Butler's ``Exposure`` class needs the LSST Science Pipelines.
"""
