"""A Butler repository with the flats and defects that the observatory would certify for a simulated camera."""

from pathlib import Path

import numpy as np
from astropy.io import fits
from astropy.table import Table
from lsst.daf.butler import Butler, CollectionType, DatasetRef, DatasetType, FileDataset, Timespan

from replay.simulated.render import Renderer

LEVEL_E = 70_000.0


def make_flat(renderer: Renderer, exposure, detector) -> list:
    """Return the HDUs of a flat that is 1 on the axis of the telescope, made with the true gains."""
    counts, _ = renderer.render(exposure.model_copy(update={"level_e": LEVEL_E}), detector)
    image = np.zeros((detector.height, detector.width), np.float32)
    header = fits.Header({"HIERARCH LSST ISR UNITS": "electron"})
    for amp, truth, segment in zip(detector.amps, renderer.get_truth(detector).amps, counts, strict=True):
        signal = (segment[amp.data.slices] - truth.bias_level_adu) * truth.gain / LEVEL_E
        image[amp.trimmed.slices] = signal[:: -1 if amp.flip_y else 1, :: -1 if amp.flip_x else 1]
        header[f"HIERARCH LSST ISR GAIN {amp.name}"] = truth.gain
    return [fits.PrimaryHDU(header=header), fits.ImageHDU(image)]


def make_defects(renderer: Renderer, detector) -> list:
    """Return the HDUs of the bad columns and of the borders, whose widths are those in ``cpDefects.yaml`` of cp_pipe."""
    width, height = detector.width, detector.height
    boxes = [(0, 0, width, 7), (0, height - 7, width, 7), (0, 0, 8, height), (width - 8, 0, 8, height)]
    boxes += [(column, 0, 1, height) for column in renderer.get_truth(detector).bad_columns]
    return [fits.PrimaryHDU(), fits.table_to_hdu(Table(rows=boxes, names=("x0", "y0", "width", "height")))]


def certify_observatory_calibs(root: Path, camera, plan) -> None:
    """Make a repository whose collection ``calib`` has defects, and flats in the filter of the plan's first flat."""
    renderer = Renderer(camera, plan.seed)
    flat = next(exposure for exposure in plan.exposures() if exposure.image_type == "flat")
    flat = flat.model_copy(update={"exposure_id": flat.exposure_id - 100_000, "dark_time_s": 0.0})
    here = {"instrument": camera.name}
    in_filter = {"physical_filter": flat.physical_filter, "band": flat.physical_filter[0]}

    Butler.makeRepo(root)
    with Butler.from_config(root, run="made") as butler:
        registry = butler.registry
        registry.insertDimensionData("instrument", {"name": camera.name})
        registry.insertDimensionData(
            "physical_filter", here | {"name": flat.physical_filter, "band": in_filter["band"]}
        )
        butler.collections.register("calib", CollectionType.CALIBRATION)
        for detector in (camera.by_id[number] for number in camera.science_ids):
            registry.insertDimensionData("detector", here | {"id": detector.id, "full_name": detector.name})
            for kind, storage_class, keys, hdus in (
                ("flat", "ExposureF", in_filter, make_flat(renderer, flat, detector)),
                ("defects", "Defects", {}, make_defects(renderer, detector)),
            ):
                data_id = here | {"detector": detector.id} | keys
                dataset_type = DatasetType(kind, data_id, storage_class, universe=butler.dimensions, isCalibration=True)
                registry.registerDatasetType(dataset_type)
                ref, path = DatasetRef(dataset_type, data_id, run="made"), root / f"{kind}{detector.id}.fits"
                fits.HDUList(hdus).writeto(path)
                formatter = "rapid.outside.butler.formatters.RawFormatter"
                butler.ingest(FileDataset(str(path), [ref], formatter=formatter), transfer="move")
                registry.certify("calib", [ref], Timespan(None, None))
