"""A Butler repository for one image, for PipelineTasks to read from and write to.

The registry is in a temporary folder, which is removed at the end. The datasets are in memory, and arrays are not
copied. Needs the package lsst-pipe-base (the extra ``lsst``); its import at the first use takes seconds.
"""

import contextlib
import os
import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from payloads.lsst_pipeline.pipeline import import_middleware
from payloads.plugin import Frame

INPUT_RUN = "rapid/input"
OUTPUT_RUN = "rapid/output"
_FOLDER_PREFIX = "rapid-lsst-"
_DATASTORE = "lsst.daf.butler.datastores.inMemoryDatastore.InMemoryDatastore"
_MAX_EXPOSURE_ID = 10**15
_VISIT_SYSTEM = 0
"""Id of the Butler's visit system in which each exposure is one visit."""


@dataclass(frozen=True)
class TemporaryRepository:
    """A writable Butler with one image.

    Attributes
    ----------
    data_id
        Instrument, exposure, visit and detector.
    """

    butler: Any
    data_id: dict[str, Any]

    def put(self, node: Any, value: Any) -> None:
        """Store an input under the dataset type from the pipeline graph."""
        self.butler.registry.registerDatasetType(node.dataset_type)
        data_id = {name: self.data_id[name] for name in node.dimensions.required if name in self.data_id}
        self.butler.put(value, node.dataset_type, **data_id)

    def outputs(self, name: str) -> list[Any]:
        """Return the datasets of a type from tasks; none if a task had no work."""
        refs = self.butler.registry.queryDatasets(name, collections=[OUTPUT_RUN])
        return [self.butler.get(ref) for ref in sorted(refs)]


@contextlib.contextmanager
def open_temporary_repository(frame: Frame) -> Iterator[TemporaryRepository]:
    """Make a temporary repository with the records of a frame's exposure and detector."""
    with open_empty_repository(INPUT_RUN) as butler:
        yield TemporaryRepository(butler, _insert_records(butler.registry, frame))


@contextlib.contextmanager
def open_empty_repository(run: str, universe: Any = None) -> Iterator[Any]:
    """Yield the Butler of a temporary repository with one run, and by default with the standard dimensions."""
    butler_module = import_middleware().daf.butler
    with make_temporary_folder() as folder:
        config = butler_module.Config()
        config["datastore", "cls"] = _DATASTORE
        dimensions = None if universe is None else universe.dimensionConfig
        butler_module.Butler.makeRepo(folder, config=config, dimensionConfig=dimensions)
        butler = butler_module.Butler.from_config(folder, writeable=True, run=run)
        try:
            yield butler
        finally:
            getattr(butler, "close", lambda: None)()  # the Butler of 2025 has no such method


def make_temporary_folder() -> "tempfile.TemporaryDirectory[str]":
    """Make a temporary folder, which the next call in any process removes if this process is killed."""
    _remove_orphans()
    return tempfile.TemporaryDirectory(prefix=f"{_FOLDER_PREFIX}{os.getpid()}-", ignore_cleanup_errors=True)


def _insert_records(registry: Any, frame: Frame) -> dict[str, Any]:
    """Register the exposure; return the image's data id."""
    info, detector = frame.info, frame.detector
    instrument_id = {"instrument": frame.camera.name}
    exposure_id, physical_filter = info.exposure_id, info.physical_filter or "unknown"
    records: list[tuple[str, dict[str, Any]]] = [
        (
            "instrument",
            {
                "name": frame.camera.name,
                "visit_max": _MAX_EXPOSURE_ID,
                "exposure_max": _MAX_EXPOSURE_ID,
                "visit_system": _VISIT_SYSTEM,
                "detector_max": max(other.id for other in frame.camera.detectors) + 1,
                "class_name": "",
            },
        ),
        ("physical_filter", {**instrument_id, "name": physical_filter, "band": info.band or "unknown"}),
        (
            "detector",
            {
                **instrument_id,
                "id": detector.id,
                "full_name": detector.name,
                "raft": detector.raft,
                "name_in_raft": detector.slot,
                "purpose": detector.purpose.value,
            },
        ),
        ("day_obs", {**instrument_id, "id": info.day_obs}),
        ("group", {**instrument_id, "name": info.group_id or info.obs_id}),
        (
            "exposure",
            {
                **instrument_id,
                "id": exposure_id,
                "day_obs": info.day_obs,
                "seq_num": info.seq_num,
                "group": info.group_id or info.obs_id,
                "physical_filter": physical_filter,
                "obs_id": info.obs_id,
                "exposure_time": info.exposure_time_s,
                "dark_time": info.dark_time_s,
                "observation_type": info.image_type.value,
                "observation_reason": info.reason,
                "science_program": info.program,
                "target_name": info.object_name,
                "tracking_ra": info.ra_deg,
                "tracking_dec": info.dec_deg,
                "sky_angle": info.rotator_angle_deg,
                "azimuth": info.azimuth_deg,
                "zenith_angle": None if info.elevation_deg is None else 90.0 - info.elevation_deg,
            },
        ),
        ("visit_system", {**instrument_id, "id": _VISIT_SYSTEM, "name": "one-to-one"}),
        (
            "visit",
            {
                **instrument_id,
                "id": exposure_id,
                "day_obs": info.day_obs,
                "seq_num": info.seq_num,
                "physical_filter": physical_filter,
                "name": info.obs_id,
                "exposure_time": info.exposure_time_s,
                "observation_reason": info.reason,
                "science_program": info.program,
                "target_name": info.object_name,
            },
        ),
        ("visit_definition", {**instrument_id, "exposure": exposure_id, "visit": exposure_id}),
        ("visit_system_membership", {**instrument_id, "visit_system": _VISIT_SYSTEM, "visit": exposure_id}),
        ("visit_detector_region", {**instrument_id, "visit": exposure_id, "detector": detector.id}),
    ]
    for element, record in records:
        registry.insertDimensionData(element, record, skip_existing=True)
    return {**instrument_id, "exposure": exposure_id, "visit": exposure_id, "detector": detector.id}


def _remove_orphans() -> None:
    """Remove the temporary repositories that killed processes have left behind."""
    for folder in Path(tempfile.gettempdir()).glob(f"{_FOLDER_PREFIX}*-*"):
        pid = folder.name.removeprefix(_FOLDER_PREFIX).split("-")[0]
        if pid.isdecimal() and not Path(f"/proc/{pid}").exists() and Path("/proc/self").exists():
            shutil.rmtree(folder, ignore_errors=True)
