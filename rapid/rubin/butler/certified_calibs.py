"""Read the biases, darks, flats and defects that the observatory has certified in a Butler repository.

The files are those of ``cp_pipe``, the calibration package of the LSST Science Pipelines: an ``ExposureF`` in FITS, which
astropy can read. The header keys are those that ``IsrTask`` and ``IsrTaskLSST`` of lsst/ip_isr write. Defects are a
table of boxes, as its ``Defects.toTable`` makes it.
"""

import io
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

import numpy as np
from astropy.io import fits
from numpy.typing import NDArray

from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import ConfigurationError
from rapid.rubin.butler.lazy_import import daf_butler

KINDS = ("bias", "dark", "flat", "defects")
"""The dataset types that can be imported; the kinds of our calibs have the same names."""

DEFAULT_VALID_FROM = datetime(1970, 1, 1)  # noqa: DTZ001 - TAI has no zone
"""The start time used for a validity range that has none."""

MAX_NORMALISED_LEVEL = 3.0
"""Highest median of a flat that was normalised. A flat in counts says nothing about the other detectors."""

DEFECT_COLUMNS = ("x0", "y0", "width", "height")
IMPORTED_DEFECT = 8
"""The bit of an imported defect. Its kind is unknown, so it counts as a pixel without a value."""


@dataclass(frozen=True)
class CertifiedCalib:
    """A dataset of a calibration collection, and its validity [TAI]."""

    ref: Any
    detector: Detector
    valid_from: datetime
    valid_to: datetime | None

    @property
    def kind(self) -> str:
        """One of `KINDS`."""
        return str(self.ref.datasetType.name)

    @property
    def physical_filter(self) -> str | None:
        """The filter of a flat."""
        name: str | None = self.ref.dataId.get("physical_filter")
        return name

    @property
    def series(self) -> tuple[str, int, str]:
        """Its kind, detector and filter, of which an exposure gets one calib."""
        return self.kind, self.detector.id, self.physical_filter or ""

    def is_valid_at(self, moment: datetime) -> bool:
        """Return whether its validity includes a time [TAI]."""
        return self.valid_from <= moment and (self.valid_to is None or moment < self.valid_to)


def find_certified(
    butler: Any, collection: str, camera: Camera, *, kinds: Collection[str], at: datetime
) -> list[CertifiedCalib]:
    """Return the calibs that a pipeline would get at a time [TAI]."""
    return select_certified(list_certified(butler, collection, camera, kinds=kinds), at)


def select_certified(calibs: Collection[CertifiedCalib], at: datetime) -> list[CertifiedCalib]:
    """Return the first calib of each series that is valid at a time [TAI], as the Butler does in a chained collection.

    Each has the validity that `merge_validities` gives it.
    """
    selected: dict[tuple[str, int, str], CertifiedCalib] = {}
    for calib in calibs:
        if calib.is_valid_at(at):
            selected.setdefault(calib.series, calib)

    merged = {calib.ref.id: calib for calib in merge_validities(calibs) if calib.is_valid_at(at)}
    return [merged[selected[series].ref.id] for series in sorted(selected)]


def merge_validities(calibs: Iterable[CertifiedCalib]) -> list[CertifiedCalib]:
    """Join the validities of a dataset that overlap or touch, as they may if several collections have certified it."""
    spans_by_dataset: dict[Any, list[CertifiedCalib]] = {}
    for calib in sorted(calibs, key=lambda calib: calib.valid_from):
        spans = spans_by_dataset.setdefault(calib.ref.id, [calib])
        end = spans[-1].valid_to
        if end is None:
            continue
        if end < calib.valid_from:
            spans.append(calib)
        elif calib.is_valid_at(end):
            spans[-1] = replace(spans[-1], valid_to=calib.valid_to)
    return [span for spans in spans_by_dataset.values() for span in spans]


def list_certified(butler: Any, collection: str, camera: Camera, *, kinds: Collection[str]) -> list[CertifiedCalib]:
    """Return the calibs of all times, in the order of a chained collection."""
    butler_package = daf_butler()
    collection_types = {butler_package.CollectionType.CALIBRATION}
    registered_types = {dataset_type.name for dataset_type in butler.registry.queryDatasetTypes()}
    calibs = []
    validities: dict[Any, list[datetime | None]] = {}
    for child_collection in butler.collections.query(
        collection, collection_types=collection_types, flatten_chains=True
    ):
        for kind in sorted(registered_types.intersection(kinds)):
            for association in butler.registry.queryDatasetAssociations(
                kind, collections=[child_collection], collectionTypes=collection_types
            ):
                data_id, span = association.ref.dataId, association.timespan
                detector = camera.by_id.get(data_id["detector"])
                if data_id["instrument"] == camera.name and detector is not None and not span.isEmpty():
                    if span not in validities:  # All detectors share a few, and converting a time is slow.
                        validities[span] = [bound and bound.tai.to_datetime() for bound in (span.begin, span.end)]
                    begin, end = validities[span]
                    calibs.append(CertifiedCalib(association.ref, detector, begin or DEFAULT_VALID_FROM, end))
    return calibs


def read_image(butler: Any, calib: CertifiedCalib, camera: Camera) -> NDArray[np.float32]:
    """Return a calib in our units: a bias in electrons, a dark in electrons per second, and defects as a mask.

    Values are rescaled to the gains of our camera definition, which our ISR applies together with such a flat. A flat
    keeps its level, because ``cp_pipe`` normalises the whole focal plane.

    Raises
    ------
    ConfigurationError
        Raised if the file is not a trimmed image of the detector, or no table of defects.
    """
    with fits.open(io.BytesIO(butler.getURI(calib.ref).read()), memmap=False) as hdus:
        if calib.kind == "defects":
            return _draw_defects(hdus, calib.detector)
        header = hdus[0].header
        planes = (hdu.data for hdu in hdus if hdu.is_image and hdu.data is not None)
        image = np.array(next(planes, np.empty(0)), np.float32)
    if image.shape != (shape := (calib.detector.height, calib.detector.width)):
        raise ConfigurationError("calib", f"the image has the shape {image.shape}, not {shape}")
    is_in_electrons = str(header.get("LSST ISR UNITS", "adu")).lower() == "electron"
    for amp in calib.detector.amps:
        applied_gain = float(header.get(f"LSST ISR GAIN {amp.name}") or amp.gain) if is_in_electrons else 1.0
        image[amp.trimmed.slices] *= amp.gain / applied_gain
    is_valid = np.isfinite(image)
    if not is_valid.any():
        raise ConfigurationError("calib", "the image has no finite pixel")
    if calib.kind == "dark":
        image /= float(header.get("DARKTIME") or 1.0)
    elif calib.kind == "flat":
        level = float(np.median(image[is_valid]))
        if level <= 0.0:
            raise ConfigurationError("calib", f"the flat has a median of {level:g}")
        nominal_gain = float(np.median([amp.gain for detector in camera.detectors for amp in detector.amps]))
        unit = 1.0 if is_in_electrons else nominal_gain
        image /= level if level > MAX_NORMALISED_LEVEL * unit else unit
    image[~is_valid] = 0.0  # ISR masks the pixels where a flat is 0
    return image


def _draw_defects(hdus: fits.HDUList, detector: Detector) -> NDArray[np.float32]:
    table = next((hdu for hdu in hdus if isinstance(hdu, fits.BinTableHDU)), None)
    if table is None or not set(DEFECT_COLUMNS) <= set(table.columns.names):
        raise ConfigurationError("calib", f"the file has no table with the columns {', '.join(DEFECT_COLUMNS)}")
    mask = np.zeros((detector.height, detector.width), dtype=np.float32)
    for x0, y0, width, height in zip(*(table.data[name].astype(int) for name in DEFECT_COLUMNS), strict=True):
        mask[max(y0, 0) : max(y0 + height, 0), max(x0, 0) : max(x0 + width, 0)] = IMPORTED_DEFECT
    return mask
