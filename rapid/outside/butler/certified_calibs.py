"""Read the biases, darks and flats that the observatory has certified in a Butler repository.

The files are those of ``cp_pipe``, the calibration package of the LSST Science Pipelines: an ``ExposureF`` in FITS, which
astropy can read. The header keys are those that ``IsrTask`` and ``IsrTaskLSST`` of lsst/ip_isr write.
"""

import io
from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime
from typing import Any

import numpy as np
from astropy.io import fits
from astropy.time import Time
from numpy.typing import NDArray

from rapid.definitions.camera.models import Camera, Detector
from rapid.errors import ConfigurationError
from rapid.outside.butler.lazy_import import daf_butler

KINDS = ("bias", "dark", "flat")
"""The dataset types that can be imported; the kinds of our calibs have the same names."""

DEFAULT_VALID_FROM = datetime(1970, 1, 1)  # noqa: DTZ001 - TAI has no zone
"""The start time used for a validity range that has none."""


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


def find_certified(
    butler: Any, collection: str, camera: Camera, *, kinds: Collection[str], at: datetime
) -> list[CertifiedCalib]:
    """Return the calibs valid at a time [TAI]. In a chained collection the first match is used, as in a pipeline."""
    butler_package, moment = daf_butler(), Time(at, scale="tai")
    collection_types = {butler_package.CollectionType.CALIBRATION}
    registered_types = {dataset_type.name for dataset_type in butler.registry.queryDatasetTypes()}
    calibs: dict[tuple[str, Any], CertifiedCalib] = {}
    for child_collection in butler.collections.query(
        collection, collection_types=collection_types, flatten_chains=True
    ):
        for kind in sorted(registered_types.intersection(kinds)):
            for association in butler.registry.queryDatasetAssociations(
                kind, collections=[child_collection], collectionTypes=collection_types
            ):
                data_id, span = association.ref.dataId, association.timespan
                detector = camera.by_id.get(data_id["detector"])
                if data_id["instrument"] == camera.name and detector is not None and span.contains(moment):
                    begin, end = (bound and bound.tai.to_datetime() for bound in (span.begin, span.end))
                    calibs.setdefault(
                        (kind, data_id), CertifiedCalib(association.ref, detector, begin or DEFAULT_VALID_FROM, end)
                    )
    return sorted(calibs.values(), key=lambda calib: (calib.kind, calib.detector.id, calib.physical_filter or ""))


def read_image(butler: Any, calib: CertifiedCalib) -> NDArray[np.float32]:
    """Return a calib in our units: a bias in electrons, a dark in electrons per second, a flat with a median of 1.

    Values are rescaled to the nominal gains of our camera definition, which our ISR applies to the raws. If a flat kept
    the gains that it was made with, dividing by it would leave steps between the amplifiers.

    Raises
    ------
    ConfigurationError
        Raised if the file is not a trimmed image of the detector.
    """
    with fits.open(io.BytesIO(butler.getURI(calib.ref).read()), memmap=False) as hdus:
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
        image /= level
    image[~is_valid] = 0.0  # ISR masks the pixels where a flat is 0
    return image
