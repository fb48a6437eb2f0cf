"""Write a recording with everything that a replay needs, and with everything that a check compares."""

from collections.abc import Collection
from dataclasses import replace
from functools import partial
from pathlib import Path

from rapid.coordination.requests.models import PROMPT
from rapid.definitions.camera.store import portable_definition
from rapid.definitions.pipeline.store import default_pipeline_registry, is_calib_build_pipeline
from rapid.head.calibs.planner import BuildPlanner
from rapid.stores.results.store import ResultsStore
from rapid.system.settings import RoleSettings
from replay.recording.events import NightEvent, RequestEvent
from replay.recording.models import SHED_ROWS, PixelKind, RecordedSummary, Recording
from replay.recording.night_calibs import NightCalibs
from replay.recording.outcome import read_prompt_summaries
from replay.recording.outputs.night import publish_stored_night
from replay.recording.recorder import CollectedNight, save_recording
from replay.recording.seed_check import is_reproduced_by_seed
from replay.recording.shown_results import add_shown_results
from replay.recording.site_inputs import SiteInputs
from replay.stalls import STALL_S, watch_progress

MAX_KEPT_BYTES = 2_000_000_000
"""Total size of raws and calibs above which only their checksums are recorded, unless the user asks for the files."""

LARGE_INPUTS = ("raws/", "data/calibs/", "site/templates")
"""The starts of the names of files that an archive keeps unchanged."""


def save_complete_night(
    recording: Recording,
    collected: CollectedNight,
    results: ResultsStore,
    settings: RoleSettings,
    out: Path,
    *,
    pixels: PixelKind | None,
    binning: int = 8,
    overwrite: bool = False,
) -> Recording:
    """Add the site's inputs and the further results to a recording, write it, and return it.

    Parameters
    ----------
    pixels
        None to choose a kind with which a replay has the same pixels.
    """
    camera = recording.camera()
    exposures = sorted(collected.last_raw_s, key=collected.last_raw_s.__getitem__)
    summaries = read_prompt_summaries(results, camera.name, set(exposures))
    calibs = NightCalibs(BuildPlanner(results, camera, default_pipeline_registry()), exposures, summaries)
    site = SiteInputs(settings, camera, collected.raws)
    request_ids = [event.request_id for event in recording.events if isinstance(event, RequestEvent)]
    inputs = site.collect(results, summaries, calibs, request_ids)

    has_guiders = any(raw.info and raw.info.is_guider for raw in collected.raws)  # A replay does not simulate them.
    if pixels in {None, PixelKind.SEED} and recording.manifest.is_exact:
        recording = recording.with_manifest(is_exact=is_reproduced_by_seed(recording, collected.raws))
    if pixels is None and recording.manifest.is_exact and not has_guiders:
        pixels = PixelKind.SEED
    if pixels is None or pixels.has_files:
        inputs = inputs.model_copy(update={"raws": site.collect_raws()})
    is_large = sum(file.size_bytes for file in inputs.list_files()) > MAX_KEPT_BYTES
    if pixels is None:
        pixels = PixelKind.CHECKSUM if is_large else PixelKind.ORIGINAL
    keeps_all = pixels is PixelKind.ORIGINAL or not (is_large or pixels is PixelKind.CHECKSUM)
    kept = {file.sha256: file for file in inputs.list_files() if keeps_all or not file.name.startswith(LARGE_INPUTS)}

    recording = replace(recording.with_manifest(camera_yaml=portable_definition(settings.camera)), inputs=inputs)
    if recording.summaries:
        overtaken = calibs.find_overtaken(map(_list_built_ids, recording.events))
        recording.summaries = [_mark_if_not_repeatable(summary, overtaken) for summary in recording.summaries]
        recording.events = _delay_builds(recording, calibs)
        with watch_progress(STALL_S):
            recording = add_shown_results(
                recording, results, settings, partial(publish_stored_night, settings=settings)
            )

    files = ((checksum, site.read(file)) for checksum, file in kept.items())
    return save_recording(
        recording, collected, camera, out, pixels=pixels, binning=binning, files=files, overwrite=overwrite
    )


def _list_built_ids(event: NightEvent) -> set[str]:
    """Return the calibs with which a request was answered."""
    if not isinstance(event, RequestEvent):
        return set()
    return {str(value) for path, value in event.answer.items() if "/calib_ids/" in path}


def _delay_builds(recording: Recording, calibs: NightCalibs) -> list[NightEvent]:
    """Move each request for a calib behind the last exposure that lacked it, because a replay waits for its answer."""
    arrivals_s = recording.arrivals_s

    def delay(event: NightEvent) -> NightEvent:
        lacking = calibs.list_processed_during_build(_list_built_ids(event))
        if not isinstance(event, RequestEvent) or not lacking:
            return event
        if "exposures" not in event.spec.get("select", {}):
            return event  # At another time, it would select other exposures.
        return event.model_copy(update={"at_s": round(max(event.at_s, arrivals_s[lacking[-1]] + 0.001), 3)})

    return sorted(map(delay, recording.events), key=lambda event: event.at_s)


def _mark_if_not_repeatable(summary: RecordedSummary, overtaken: Collection[int]) -> RecordedSummary:
    if summary.run != PROMPT or is_calib_build_pipeline(summary.pipeline):
        return summary
    if summary.exposure in overtaken:
        return summary.model_copy(update={"not_repeatable": "a calib was certified during the processing"})
    if (summary.decisions.row_fraction or 1.0) < 1:
        return summary.model_copy(update={"not_repeatable": SHED_ROWS})
    return summary
