"""Arrange the files of exposures by target and filter, beside their calibration frames, as Siril's scripts expect them."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence

from payloads.night.season import GradedExposure
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.target_names import normalise_target
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.store import ResultsStore

FOLDERS_OF_KINDS = {"bias": "biases", "dark": "darks", "flat": "flats"}
MAX_NAME_LENGTH = 60

CalibrationFrames = tuple[tuple[str, tuple[int, ...]], ...]
"""The exposure ids in each folder of calibration frames."""


def arrange_for_stacking(
    results: ResultsStore, camera: str, exposures: Iterable[GradedExposure], find_files: Callable[[int], Sequence[str]]
) -> dict[str, list[str]]:
    """Return the files of each folder, such as ``m13/r/lights`` and ``m13/r/flats``.

    The calibration frames are the inputs of the calibs that fit an exposure now, also if they were taken after it. If
    the exposures of a target and filter need different ones, each set has a subfolder that is named after its first night.
    """
    chooser = CalibChooser(results)
    groups: dict[str, dict[CalibrationFrames, list[int]]] = defaultdict(lambda: defaultdict(list))
    for exposure in exposures:
        if exposure.is_sky:
            target = _name_folder(normalise_target(exposure.target)) or "no_target"
            folder = f"{target}/{_name_folder(exposure.physical_filter or '') or 'no_filter'}"
            groups[folder][_list_calibration_frames(results, chooser, camera, exposure.exposure_id)].append(
                exposure.exposure_id
            )
    folders = {}
    for folder, sets in groups.items():
        for number, (frames, lights) in enumerate(sets.items(), start=1):
            parent = f"{folder}/{exposure_id_to_day_obs(lights[0])}_set{number}" if len(sets) > 1 else folder
            for name, exposure_ids in (("lights", lights), *frames):
                folders[f"{parent}/{name}"] = [file for exposure_id in exposure_ids for file in find_files(exposure_id)]
    return folders


def _list_calibration_frames(
    results: ResultsStore, chooser: CalibChooser, camera: str, exposure_id: int
) -> CalibrationFrames:
    if (summary := results.latest_summary(camera, exposure_id)) is None or not summary.detectors:
        return ()
    frames = {}
    for kind, name in FOLDERS_OF_KINDS.items():
        if record := chooser.choose(camera, min(summary.detectors), summary.metadata, kind):
            frames[name] = tuple(record.inputs)
            if kind == "flat" and record.provenance and (dark_id := record.provenance.calibs.get("dark")):
                frames["darkflats"] = tuple(results.calib(camera, dark_id).inputs)
    if frames.get("darkflats") == frames.get("darks"):
        frames.pop("darkflats", None)
    return tuple(frames.items())


def _name_folder(text: str) -> str:
    """Return a name for one folder that needs no quotes.

    Examples
    --------
    >>> _name_folder("../H-alpha 7nm"), _name_folder("r'")
    ('H-alpha_7nm', 'r_')
    """
    return re.sub(r"[^\w+.-]+", "_", text).lstrip("._-")[:MAX_NAME_LENGTH]
