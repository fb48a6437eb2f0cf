"""An observatory's repository of calibs, from which the head imports."""

from contextlib import closing
from datetime import datetime

import numpy as np
from astropy.io import fits
from astropy.table import Table
from astropy.time import Time
from lsst.daf.butler import Butler, CollectionType, DatasetRef, DatasetType, FileDataset, Timespan
from typer.testing import CliRunner

from rapid.cli import app
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results

NIGHT = datetime(2026, 11, 21, 3)  # noqa: DTZ001 - TAI has no zone


def make_span(*bounds) -> Timespan:
    return Timespan(*(bound and Time(bound, scale="tai") for bound in bounds))


class Observatory:
    """A repository with certified calibs, and the stores of an installation."""

    def __init__(self, folder, butler: Butler, camera) -> None:
        self.folder, self.butler, self.camera = folder, butler, camera
        self.detector = self.camera.detectors[0]
        here = {"instrument": self.camera.name}
        butler.registry.insertDimensionData("instrument", {"name": self.camera.name})
        butler.registry.insertDimensionData(
            "detector", {**here, "id": self.detector.id, "full_name": self.detector.name}
        )
        butler.registry.insertDimensionData("physical_filter", {**here, "name": "r_57", "band": "r"})
        for name in ("new", "old"):
            butler.collections.register(name, CollectionType.CALIBRATION)
        butler.collections.register(f"{self.camera.name}/calib", CollectionType.CHAINED)
        butler.collections.redefine_chain(f"{self.camera.name}/calib", ["new", "old"])
        open_results(str(folder / "results.sqlite")).close()

    def certify(self, kind, level, *, collection="new", since="2026-11-01", until=None, shape=None, **cards):
        data_id = {"instrument": self.camera.name, "detector": self.detector.id}
        data_id |= {"physical_filter": "r_57", "band": "r"} if kind == "flat" else {}
        dataset_type = DatasetType(
            kind, list(data_id), "ExposureF", universe=self.butler.dimensions, isCalibration=True
        )
        self.butler.registry.registerDatasetType(dataset_type)
        primary = fits.PrimaryHDU()
        primary.header.update({f"HIERARCH {key}" if len(key) > 8 else key: value for key, value in cards.items()})
        image = np.full(shape or (self.detector.height, self.detector.width), level, np.float32)
        image[0, 0] = np.nan
        path = self.folder / f"{kind}-{collection}-{since}.fits"
        hdus = [fits.ImageHDU(image, name="IMAGE"), fits.ImageHDU(0 * image, name="MASK")]
        if kind == "defects":
            hdus = [
                fits.table_to_hdu(Table(rows=[(5, 2, 1, 30), (40, 9, 3, 2)], names=("x0", "y0", "width", "height")))
            ]
        fits.HDUList([primary, *hdus]).writeto(path)
        ref = DatasetRef(dataset_type, data_id, run=f"{collection}/{since}")
        self.butler.collections.register(ref.run)
        # The formatter of the Science Pipelines is not installed; an import never uses it.
        formatter = "rapid.outside.butler.formatters.RawFormatter"
        self.butler.ingest(FileDataset(str(path), [ref], formatter=formatter), transfer="copy")
        self.butler.registry.certify(collection, [ref], make_span(since, until))
        return ref

    def run_import(self, *words: str, label: str = ""):
        given = ["--camera", self.camera.name, "--data", str(self.folder), "--at", NIGHT.isoformat()]
        return CliRunner().invoke(app, ["calib", "import", label or str(self.folder / "repo"), *given, *words])

    def levels(self, kind: str, at: datetime = NIGHT) -> list[float] | None:
        """Return the level in each amplifier of the calib that an exposure of the night gets."""
        with closing(open_results(str(self.folder / "results.sqlite"))) as results:
            store = CalibStore(self.folder / "calibs", results)
            record = store.choose(self.camera.name, self.detector.id, kind, at=at, physical_filter="r_57")
            image = record and store.load(record).image
        return record and [float(np.median(image[amp.trimmed.slices])) for amp in self.detector.amps]
