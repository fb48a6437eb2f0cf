"""Read the nights that `rapid judge` has judged from its temporary store, and say how each of them went."""

import os
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from pathlib import Path

from payloads.night.digest import digest_night
from payloads.night.season import GradedExposure, add_up_season, grade_exposures
from payloads.night.stacks import StackPlan
from payloads.night.wording import format_night_title
from payloads.verdict.grades import Judgement
from rapid.cli.stack_folders import arrange_for_stacking
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import name_exposure_files
from rapid.reports.text import describe_season, wrap_sentences
from rapid.stores.nightlog.night import Night, apply_opinions, load_compact_exposure_summaries
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore, open_results_in
from rapid.system.standalone.reporting import JudgedExposure


def _make_night(judged: Sequence[JudgedExposure], summaries: Iterable[ExposureSummary]) -> Night:
    return apply_opinions(summaries, {exposure.summary.exposure: exposure.opinion for exposure in judged})


def grade_judged(camera: Camera, judged: Sequence[JudgedExposure]) -> dict[int, list[GradedExposure]]:
    """Return the exposures of each night, as `rapid night keep` has them."""
    nights = defaultdict(list)
    for exposure in judged:
        nights[exposure.summary.day_obs].append(exposure)
    return {
        day_obs: grade_exposures(_make_night(night, [exposure.summary for exposure in night]), camera)
        for day_obs, night in sorted(nights.items())
    }


def arrange_judged(
    camera: Camera, judged: Sequence[JudgedExposure], folder: Path, *, plan: StackPlan, grades: Collection[Judgement]
) -> dict[str, list[str]]:
    """Return the files of each folder for a stacker. The parameters are those of `describe_nights`."""
    files = defaultdict(list, {exposure.summary.exposure: list(map(str, exposure.files)) for exposure in judged})
    with open_results_in(folder) as results:
        return arrange_for_stacking(results, camera.name, plan, grades=grades, find_files=files.__getitem__)


def describe_nights(camera: Camera, judged: Sequence[JudgedExposure], folder: Path) -> Iterator[str]:
    """Yield a paragraph on each night that has exposures of the sky, and then the time of each target.

    Parameters
    ----------
    folder
        The folder in which `rapid.system.standalone.judge.judge_exposures` has left its results and products.
    """
    with open_results_in(folder) as results:
        for day_obs, summaries in read_nights(camera, judged, results):
            if (digest := digest_night(_make_night(judged, summaries), camera)).exposures:
                is_dated = any(exposure.begin for exposure in digest.exposures)
                title = format_night_title(camera.name, day_obs) if is_dated else f"{camera.name}, without a start time"
                yield wrap_sentences([title, *digest.sentences])
    season = add_up_season(grade_judged(camera, [one for one in judged if one.summary.is_sky]), camera)
    if sum(len(night.targets or ()) for night in season.nights) > 1:  # Otherwise the sentences have said it all.
        yield describe_season(season, with_nights=False)


def read_nights(
    camera: Camera, judged: Sequence[JudgedExposure], results: ResultsStore
) -> Iterator[tuple[int, list[ExposureSummary]]]:
    """Yield each night with its summaries, which have the verdicts that the command has printed."""
    for day_obs in sorted({exposure.summary.day_obs for exposure in judged}):
        named = _name_files([exposure for exposure in judged if exposure.summary.day_obs == day_obs], camera)
        stored = load_compact_exposure_summaries(results, camera.name, day_obs, run="prompt")
        yield day_obs, [named.get((summary.exposure, summary.pipeline), summary) for summary in stored]


def _name_files(night: Sequence[JudgedExposure], camera: Camera) -> dict[tuple[int, str], ExposureSummary]:
    """Return the summaries with their file names, by exposure and pipeline. Names that repeat keep their subfolders."""
    n_uses = Counter(exposure.files[0].name for exposure in night)
    root = os.path.commonpath([exposure.files[0].absolute().parent for exposure in night])
    summaries = {}
    for exposure in night:
        summary, path = exposure.summary, exposure.files[0]
        name = path.name if n_uses[path.name] == 1 else str(path.absolute().relative_to(root))
        if len(exposure.files) > 1:
            detector_name = next((detector.name for detector in camera.detectors if detector.name in path.name), "*")
            name = name_exposure_files(path.name, detector_name, camera)
        info = summary.info | {"file_name": name}
        summaries[summary.exposure, summary.pipeline] = summary.model_copy(update={"info": info})
    return summaries
