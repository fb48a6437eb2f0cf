"""Write the images, tables and files of a detector's result to the products store."""

import json
from typing import Any

import numpy as np

from rapid.image_files.fits_cards import BLOCK_BYTES
from rapid.image_files.fits_cards import header as write_header
from rapid.stores.products.naming import detector_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.products.tables import write_table_json
from rapid.stores.results.headers import add_provenance
from rapid.stores.retention.ledger import FileLedger
from rapid.worker.run import PipelineRun


class ProductWriter:
    """Writes the products of one worker's jobs.

    Parameters
    ----------
    ledger
        Records the files for the cleanup; None for a temporary store, whose files need no provenance either.
    """

    def __init__(self, products: ProductsStore, ledger: FileLedger | None) -> None:
        self._products = products
        self._ledger = ledger

    def write(self, run: PipelineRun, *, provenance_kind: str = "provenance") -> None:
        """Store the products of a run, and enter their keys in its result."""
        frame, result = run.frame, run.result
        written: dict[str, bytes] = {}

        def put(kind: str, extension: str, data: bytes, content_type: str) -> None:
            key = detector_key(result, kind=kind, extension=extension)
            self._products.put(key, data, content_type=content_type)
            result.products[kind] = key
            written[key] = data

        if frame.binned is not None:
            put("binned", "fits", write_binned_fits(run), "application/fits")
        for name, table in frame.tables.items():
            put(name, "json", write_table_json(table), "application/json")
        for name, file in frame.files.items():
            put(name, file.extension, file.data, file.content_type)

        if self._ledger is None:
            return
        if frame.tables or frame.files:  # These have no header for the provenance.
            document = {**result.provenance.model_dump(mode="json"), "products": dict(result.products)}
            put(provenance_kind, "json", json.dumps(document, sort_keys=True).encode(), "application/json")
        self._ledger.record_contents(written)


def write_binned_fits(run: PipelineRun) -> bytes:
    """Return the binned image as a small FITS file with its provenance, as bytes."""
    frame, result = run.frame, run.result
    image = np.asarray(frame.binned, dtype=">f4")
    header: dict[str, Any] = {
        "SIMPLE": (True, "conforms to FITS standard"),
        "BITPIX": (-32, "array data type"),
        "NAXIS": (image.ndim, "number of array dimensions"),
        **{f"NAXIS{axis}": size for axis, size in enumerate(reversed(image.shape), start=1)},
        "EXTEND": True,
    }
    header["INSTRUME"] = result.camera
    header["EXPID"] = (result.exposure, "exposure id")
    header["DETECTOR"] = result.detector
    header["DETNAME"] = result.detector_name
    header["IMGTYPE"] = result.image_type
    header["BUNIT"] = frame.unit
    header["BINNING"] = 8
    add_provenance(header, result.provenance)
    cards = ((key, *value) if isinstance(value, tuple) else (key, value, "") for key, value in header.items())
    return b"".join((write_header(cards), image.tobytes(), bytes(-image.nbytes % BLOCK_BYTES)))
