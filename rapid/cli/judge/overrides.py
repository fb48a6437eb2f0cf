"""Find the grades that observers have given to the files of `rapid judge`, in the data folder of `rapid up`."""

import contextlib
from collections.abc import Sequence

from payloads.verdict.grades import Judgement
from rapid.cli.output import print_note
from rapid.errors import RapidError
from rapid.stores.nightlog.night import read_observer_grades
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.running_system import recall_camera
from rapid.system.settings import make_settings
from rapid.system.standalone.judge import JudgedExposure

Overrides = tuple[dict[int, Judgement], dict[int, str]]
"""The observers' grades and a sentence about each, by exposure id."""


def find_overrides(judged: Sequence[JudgedExposure]) -> Overrides:
    """Return the observers' grades of some exposures. No database on a server is asked."""
    try:
        settings = make_settings(inherit_from_running_system=False, uses_camera=False)
        database = settings.data / "results.sqlite"
        if not judged or not database.is_file():
            return {}, {}
        with contextlib.closing(open_results(str(database))) as results:
            camera = judged[0].summary.camera
            if not results.nights(camera):
                camera = recall_camera(settings.data, redis_url=None) or camera
            _note_limits(results, camera, max(exposure.summary.day_obs for exposure in judged))
            return _match_overrides(results, camera, judged)
    except RapidError as error:
        print_note(f"the grades that observers have set could not be read: {error.message}")
        return {}, {}


def _note_limits(results: ResultsStore, camera: str, day_obs: int) -> None:
    if ObserverLimitStore(results.engine).list_in_force(camera, day_obs):
        print_note("this choice ignores the limits that were set on the Night page; `rapid night keep` applies them")


def _match_overrides(results: ResultsStore, camera: str, judged: Sequence[JudgedExposure]) -> Overrides:
    # The ids and the camera's name depend on how the camera was defined, but the start and the file's name do not.
    ids = {(exposure.summary.metadata.begin, exposure.files[0].name): exposure.summary.exposure for exposure in judged}
    starts = {
        exposure.summary.exposure: exposure.summary.metadata.begin
        for exposure in judged
        if exposure.summary.camera == camera
    }

    matched_grades = {}
    matched_reasons = {}
    for day_obs in results.list_days(camera):
        grades, reasons = read_observer_grades(results, camera, day_obs)
        for stored_id, grade in grades.items():
            stored = results.latest_summary(camera, stored_id)
            if stored is None:
                continue
            exposure_id = ids.get((stored.metadata.begin, stored.metadata.file_name or ""))
            if stored_id in starts and starts[stored_id] == stored.metadata.begin:
                exposure_id = stored_id
            if exposure_id is not None:
                matched_grades[exposure_id] = grade
                matched_reasons[exposure_id] = reasons.get(stored_id, "")
    return matched_grades, matched_reasons
