"""Read the wavefront to which the observatory drives its telescope, from its calibration ``intrinsicZernikes``.

The files are those of ``lsst.ip.isr.IntrinsicZernikes`` (versions 1.0 and 1.1), which is not needed to read them. They
are looked up and combined as by ``CalcZernikesTask`` in lsst-ts/ts_wep (commit ad6b3cf1).
"""

import io
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import numpy as np
from astropy.io import fits
from astropy.table import QTable
from numpy.typing import NDArray
from scipy.interpolate import LinearNDInterpolator

from payloads.focus.joint_documents import JointReport, SiteWavefront
from payloads.focus.observatory_frame import intrinsic_zernikes_um
from payloads.lsst_pipeline.output_run import SET_POINT_DATASET_TYPE
from rapid.rubin.butler.lazy_import import daf_butler

DESIGN = "design"
"""Stands in place of a collection if the set point is the telescope's design."""


class UnknownSetPointError(Exception):
    """The observatory has a set point of its own, but its value at a site cannot be determined."""


@dataclass(frozen=True)
class ZernikeMap:
    """Zernike terms [um] at sample points of the field [deg], which are interpolated linearly."""

    noll: list[int]
    middle_deg: NDArray[np.float64]
    interpolate: Callable[[NDArray[np.float64]], NDArray[np.float64]]

    @classmethod
    def from_table(cls, table: QTable) -> "ZernikeMap":
        """Make the map of a table with the columns x, y, Z4, Z5 and so on."""
        noll = sorted(int(name[1:]) for name in table.colnames if name.startswith("Z"))
        points_deg = np.column_stack([table[name].to_value("deg") for name in "xy"])
        values_um = np.column_stack([table[f"Z{j}"].to_value("um") for j in noll])
        return cls(noll, points_deg.mean(axis=0), LinearNDInterpolator(points_deg, values_um))

    def evaluate(self, point_deg: NDArray[np.float64], noll: Sequence[int]) -> NDArray[np.float64]:
        """Return some terms at a point; NaN outside the samples."""
        if missing := sorted(set(noll) - set(self.noll)):
            raise UnknownSetPointError(f"it has no Z{missing[0]}")
        return self.interpolate(point_deg[np.newaxis])[0, [self.noll.index(j) for j in noll]]


@dataclass(frozen=True)
class IntrinsicZernikes:
    """One detector's calibration: the sum of a map that turns with the camera, and of one that stays with the optics."""

    camera: ZernikeMap
    optics: ZernikeMap | None

    @classmethod
    def from_fits(cls, data: bytes) -> "IntrinsicZernikes":
        """Read a file."""
        with fits.open(io.BytesIO(data)) as hdus:
            maps = {hdu.header.get("coord_sys", "CCS"): ZernikeMap.from_table(QTable.read(hdu)) for hdu in hdus[1:]}
        return cls(maps["CCS"], maps.get("OCS"))

    def find_departure_um(
        self, report: JointReport, site: SiteWavefront, rotator_deg: float | None
    ) -> NDArray[np.float64]:
        """Return the calibration minus the design at a site.

        A corner's site lies between the donuts of its two halves, so the map of one half may not reach it. The difference
        varies slowly, and is then taken in the middle of the map.
        """
        point_deg = np.array([site.thx_deg, site.thy_deg])
        if not np.isfinite(self.camera.evaluate(point_deg, report.noll)).all():
            point_deg = self.camera.middle_deg
        total_um = self.camera.evaluate(point_deg, report.noll)
        if self.optics is not None:
            if rotator_deg is None:
                raise UnknownSetPointError("it needs the rotator's angle, which the header does not give")
            turned = complex(*point_deg) * np.exp(1j * np.deg2rad(rotator_deg))
            total_um = total_um + self.optics.evaluate(np.array([turned.real, turned.imag]), report.noll)
        if not np.isfinite(total_um).all():
            raise UnknownSetPointError("it has no value at this position")
        there = site.model_copy(update={"thx_deg": float(point_deg[0]), "thy_deg": float(point_deg[1])})
        return total_um - intrinsic_zernikes_um(report, there)


class SetPoint:
    """The set point of a repository. It is the design if the repository does not define the calibration.

    Parameters
    ----------
    collection
        The collection with the calibration, or `DESIGN`. If it is empty, it is the instrument's ``defaults``.
    """

    def __init__(self, butler: Any, collection: str) -> None:
        self._butler, self._collection = butler, collection
        self._read_cached = lru_cache(maxsize=64)(self._read)

    def find_departure_um(
        self, report: JointReport, site: SiteWavefront, data_ids: Sequence[Any], rotator_deg: float | None
    ) -> NDArray[np.float64]:
        """Return the set point minus the design, as the mean over the data ids (visit and detector) of a site.

        Raises
        ------
        UnknownSetPointError
            Raised if the calibration is missing, damaged or incomplete.
        """
        if self._collection == DESIGN or not self._is_defined():
            return np.zeros(len(report.noll))
        departures_um = [self._load(data_id).find_departure_um(report, site, rotator_deg) for data_id in data_ids]
        return np.asarray(np.mean(departures_um, axis=0))

    def _is_defined(self) -> bool:
        return bool(list(self._butler.registry.queryDatasetTypes(SET_POINT_DATASET_TYPE, missing=[])))

    def _load(self, data_id: Any) -> IntrinsicZernikes:
        data_id = self._butler.registry.expandDataId(data_id)
        collection = self._collection or f"{data_id['instrument']}/defaults"
        try:
            ref = self._butler.find_dataset(
                SET_POINT_DATASET_TYPE, data_id, collections=collection, timespan=data_id.timespan
            )
        except daf_butler().MissingCollectionError:
            ref = None
        if ref is None:
            raise UnknownSetPointError(f"{collection} has none for this detector, filter and time")
        return self._read_cached(ref)

    def _read(self, ref: Any) -> IntrinsicZernikes:
        try:
            data = self._butler.getURI(ref).read()  # other errors of the storage are transient
        except FileNotFoundError as error:
            raise UnknownSetPointError("its file is missing") from error
        try:
            return IntrinsicZernikes.from_fits(data)
        except (OSError, LookupError, ValueError, TypeError, AttributeError, RuntimeError) as error:
            raise UnknownSetPointError(f"its file cannot be read: {type(error).__name__}: {error}"[:200]) from error
