"""Find the grades and limits that observers have set for the files of `rapid judge`, in the data folder of `rapid up`."""

import contextlib
from collections.abc import Sequence
from pathlib import Path

from rapid.cli.output import print_note
from rapid.errors import RapidError
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.running_system import recall_camera, recall_raw_folders
from rapid.system.settings import make_settings
from rapid.system.standalone.exposures import FileExposure
from rapid.system.standalone.observers import ExposureRemarks, ObserverDecisions


def find_observer_decisions(camera: str, exposures: Sequence[FileExposure]) -> ObserverDecisions:
    """Return what observers have said about some exposures. No database on a server is asked.

    Their limits apply if the data folder is that of the camera, or of the exposures' folder.
    """
    try:
        data = make_settings(inherit_from_running_system=False, uses_camera=False).data
        if not (database := data / "results.sqlite").is_file():
            return ObserverDecisions()
        with contextlib.closing(open_results(str(database))) as results:
            # The name of an inferred camera depends on how it was defined.
            stored_camera = camera if results.nights(camera) else recall_camera(data, redis_url=None) or camera
            rows = ExposureRemarks(results.engine).read(
                stored_camera, _match_exposures(results, stored_camera, exposures)
            )
            if stored_camera != camera and not _lie_in_folders(exposures, recall_raw_folders(data)):
                return ObserverDecisions(rows=rows)

            store, days = ObserverLimitStore(results.engine), sorted({one.info.day_obs for one in exposures})
            return ObserverDecisions({day_obs: store.list_in_force(stored_camera, day_obs) for day_obs in days}, rows)
    except RapidError as error:
        print_note(f"the grades and limits that observers have set could not be read: {error.message}")
        return ObserverDecisions()


def _lie_in_folders(exposures: Sequence[FileExposure], folders: Sequence[Path]) -> bool:
    files = (file.resolve() for exposure in exposures for file in exposure.paths.values())
    return any(file.is_relative_to(folder.resolve()) for file in files for folder in folders)


def _match_exposures(results: ResultsStore, camera: str, exposures: Sequence[FileExposure]) -> dict[int, int]:
    """Return the id among the exposures of each stored one on which observers have said something."""
    # The ids and the camera's name depend on how the camera was defined, but the start and the file's name do not.
    ids = {(exposure.info.begin, exposure.files[0].name): exposure.info.exposure_id for exposure in exposures}
    starts = {one.info.exposure_id: one.info.begin for one in exposures if one.camera.name == camera}

    matched = {}
    for stored_id in ExposureRemarks(results.engine).list_exposures(camera):
        if (stored := results.latest_summary(camera, stored_id)) is None:
            continue
        begin = stored.metadata.begin
        if stored_id in starts and starts[stored_id] == begin:
            matched[stored_id] = stored_id
        elif (exposure_id := ids.get((begin, stored.metadata.file_name or ""))) is not None:
            matched[stored_id] = exposure_id
    return matched
