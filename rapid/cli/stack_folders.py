"""Arrange the files of exposures by target and filter, beside their calibration frames, as Siril's scripts expect them."""

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Sequence

from payloads.night.stacks import StackKey, StackPlan
from payloads.verdict.grades import Judgement
from rapid.cli.output import print_note
from rapid.cli.stack_notes import Lights, describe_stacks
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.results.store import ResultsStore

FOLDERS_OF_KINDS = {"bias": "biases", "dark": "darks", "flat": "flats"}
MAX_NAME_LENGTH = 60

CalibrationFrames = tuple[tuple[str, tuple[int, ...]], ...]
"""The exposure ids in each folder of calibration frames."""


def arrange_for_stacking(
    results: ResultsStore,
    camera: str,
    plan: StackPlan,
    *,
    grades: Collection[Judgement],
    find_files: Callable[[int], Sequence[str]],
) -> dict[str, list[str]]:
    """Return the files of each folder, such as ``m13/r/lights`` and ``m13/r/flats``, and print the notes on them.

    The calibration frames are the inputs of the calibs that fit an exposure now, also if they were taken after it. If
    the exposures of a stack need different ones, each set has a subfolder that is named after its first night.
    """
    lights = plan.choose_lights(grades)
    names = name_stacks(lights)
    for note in describe_stacks(plan, lights, names):
        print_note(note)

    chooser = CalibChooser(results)
    folders = {}
    for key, exposures in lights.items():
        sets: dict[CalibrationFrames, list[int]] = defaultdict(list)
        for exposure in exposures:
            sets[_list_calibration_frames(results, chooser, camera, exposure.exposure_id)].append(exposure.exposure_id)

        for number, (frames, light_ids) in enumerate(sets.items(), start=1):
            parent = names[key]
            if len(sets) > 1:
                parent += f"/{exposure_id_to_day_obs(light_ids[0])}_set{number}"
            for name, exposure_ids in (("lights", light_ids), *frames):
                folders[f"{parent}/{name}"] = [file for exposure_id in exposure_ids for file in find_files(exposure_id)]
    return folders


def name_stacks(lights: Lights) -> dict[StackKey, str]:
    """Return a folder of its own for each stack. Its field and its geometry are named only where they differ."""
    fields: dict[str, dict[int | None, int]] = defaultdict(dict)
    geometries = defaultdict(set)
    for key in lights:
        fields[key.target].setdefault(key.field, len(fields[key.target]) + 1)
        geometries[key.target, key.field, key.physical_filter].add(key.geometry)

    names = {}
    taken = set()
    for key, exposures in lights.items():
        name = _name_folder(key.target) or "no_target"
        if len(fields[key.target]) > 1:
            name += f"_field{fields[key.target][key.field]}"
        name += "/" + (_name_folder(exposures[0].physical_filter or "") or "no_filter")
        if key.unnamed_filter:
            name += f"_{key.unnamed_filter + 1}"
        if key.geometry and len(geometries[key.target, key.field, key.physical_filter]) > 1:
            name += f"_{_name_folder(key.geometry)}"

        while name in taken:  # Different names may have lost their difference with their punctuation.
            name += "_"
        taken.add(name)
        names[key] = name
    return names


def _list_calibration_frames(
    results: ResultsStore, chooser: CalibChooser, camera: str, exposure_id: int
) -> CalibrationFrames:
    if (summary := results.latest_summary(camera, exposure_id)) is None or not summary.detectors:
        return ()
    detector = min(summary.finished or summary.detectors)
    measured = results.results(
        exposure_id, camera=camera, run=summary.run, pipeline=summary.pipeline, detector=detector
    )

    frames = {}
    for kind, name in FOLDERS_OF_KINDS.items():
        if measured:
            record = chooser.choose_for_result(measured[0], summary.metadata, kind)
        else:
            record = chooser.choose(camera, detector, summary.metadata, kind)
        if record:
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
