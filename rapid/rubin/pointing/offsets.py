"""Give the observatory's script ``correct_pointing`` the pointing offsets, in its own file and with its own signs.

The script (``maintel/correct_pointing.py`` of lsst-ts/ts_externalscripts, 34c0557) polls one JSON file for each night.
Columns, signs and file are those of ``oneOffProcessing.py`` and ``timedServices.py`` in lsst-so/rubintv_production
(3d256ff2). The file is a destination of its own, so that the script never waits for RubinTV's bucket.
"""

import contextlib
import json
import math
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import structlog

from payloads.astrometry.projections import unproject
from payloads.measured import get_number
from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.runtime.numbers import wrap_to_180_deg
from rapid.base.text.json_text import encode_json
from rapid.errors import StoreError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import OutboxMessage
from rapid.rubin.science_detectors import is_science_summary
from rapid.stores.results.models import DetectorResult, ExposureSummary

log = structlog.get_logger()

FILE_NAME = "dayObs_{day_obs}.json"
COLUMN_BY_OFFSET = {"delta_ra_arcsec": "delta Ra (arcsec)", "delta_dec_arcsec": "delta Dec (arcsec)"}


def compute_pointing_offsets(summary: ExposureSummary) -> dict[str, float]:
    """Return the header's position minus the measured one, by the keys of `COLUMN_BY_OFFSET`; empty if it is unknown.

    Our own metrics have the opposite sign, and are distances on the sky. These offsets are differences of coordinates,
    so the one in right ascension is not multiplied by the cosine of the declination.
    """
    east_arcsec = get_number(summary.metrics, "pointing_offset_ra_arcsec_median")
    north_arcsec = get_number(summary.metrics, "pointing_offset_dec_arcsec_median")
    if east_arcsec is None or north_arcsec is None:
        return {}
    header_ra_deg, header_dec_deg = summary.metadata.ra_deg, summary.metadata.dec_deg
    if header_ra_deg is None or header_dec_deg is None:
        return {}

    offset = np.array([[east_arcsec, north_arcsec]])
    (ra_deg,), (dec_deg,) = unproject(offset, centre_ra_deg=header_ra_deg, centre_dec_deg=header_dec_deg)
    delta_ra_deg = wrap_to_180_deg(header_ra_deg - float(ra_deg))
    delta_dec_deg = header_dec_deg - float(dec_deg)
    return {"delta_ra_arcsec": round(3600.0 * delta_ra_deg, 2), "delta_dec_arcsec": round(3600.0 * delta_dec_deg, 2)}


def read_pointing_offsets(folder: Path, day_obs: int) -> dict[int, dict[str, float]]:
    """Return the offsets in a night's file by sequence number, as `compute_pointing_offsets` does. Nothing is changed.

    Raises
    ------
    StoreError
        Raised if the file is missing or damaged.
    """
    path = folder / FILE_NAME.format(day_obs=day_obs)
    try:
        rows = json.loads(path.read_bytes()).items()
    except OSError as error:
        raise StoreError(f"{path} cannot be read: {error.strerror}") from error
    except (ValueError, AttributeError) as error:
        raise StoreError(f"{path} is not a table in JSON") from error

    offsets: dict[int, dict[str, float]] = {}
    for seq_num, row in rows:
        for name, column in COLUMN_BY_OFFSET.items():
            # The present system writes its numbers as text, and has rows without offsets.
            with contextlib.suppress(KeyError, TypeError, ValueError):
                if math.isfinite(value := float(row[column])):
                    offsets.setdefault(int(seq_num), {})[name] = value
    return offsets


class PointingOffsetFiles(ResultsDestination):
    """The folder with the file ``dayObs_YYYYMMDD.json`` of each night. Whatever else a file holds is kept."""

    name = "pointing"

    def __init__(self, folder: Path, *, on_sent: Callable[[bytes], None] | None = None) -> None:
        self._folder = folder
        self._on_sent = on_sent

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes | None:  # noqa: ARG002 - the summary has the medians
        """Return an exposure's night, number and columns; None if its science detectors have no offsets."""
        offsets = compute_pointing_offsets(summary)
        if not offsets or not is_science_summary(summary):
            return None
        columns = {COLUMN_BY_OFFSET[name]: value for name, value in offsets.items()}
        return encode_json({"day_obs": summary.day_obs, "seq_num": summary.seq_num, "columns": columns})

    def send(self, parcel: OutboxMessage, data: bytes) -> None:  # noqa: ARG002 - the body names the exposure
        """Add an exposure's columns to the file of its night. Raise `StoreError` if that cannot be written."""
        message = json.loads(data)
        path = self._folder / FILE_NAME.format(day_obs=message["day_obs"])
        try:
            table = _read_table(path)
            row = table.setdefault(str(message["seq_num"]), {})
            if not message["columns"].items() <= row.items():
                row.update(message["columns"])
                write_atomically(path, encode_json(table))
        except OSError as error:
            raise StoreError(f"{path} cannot be written: {error.strerror}") from error
        if self._on_sent:
            self._on_sent(data)


def _read_table(path: Path) -> dict[str, dict[str, Any]]:
    """Return the rows of a file by sequence number. A damaged file, which the script cannot read either, is set aside."""
    try:
        return {seq_num: dict(row) for seq_num, row in json.loads(path.read_bytes()).items()}
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError, AttributeError):
        kept_path = path.replace(path.with_suffix(".damaged"))  # It may have another program's columns.
        log.warning("a damaged file of pointing offsets is set aside", path=str(kept_path))
        return {}
