"""Run a pipeline on one raw in a notebook, and get its `payloads.plugin.Frame`. It needs no running system."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from payloads.plugin import Calibs, Frame
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import choose_format
from rapid.definitions.exposure.identifier_parsing import find_detector
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.pipeline.models import LAST_PAYLOAD_KEY, PIPELINE_CONFIG_KEY
from rapid.definitions.pipeline.store import choose_pipeline, load_pipeline
from rapid.errors import ConfigurationError, NotFoundError
from rapid.stores.calibs.store import CalibCache, CalibStore, FrameCalibs
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.location import is_missing_database
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.camera import load_and_register_camera
from rapid.system.settings import make_settings
from rapid.worker.run import PipelineRunner, RawInput, make_frame

__all__ = ["process"]


def process(
    raw: str | Path,
    pipeline: str | None = None,
    *,
    until: str | None = None,
    calibs: str | Path | None = None,
    detector: str | int | None = None,
    camera: str | Path | None = None,
    config: dict[str, dict[str, Any]] | None = None,
) -> Frame:
    """Return the frame of a raw after some steps of a pipeline. The errors of payloads are raised as they are.

    Parameters
    ----------
    raw
        The path of the file.
    pipeline
        By default, the rules choose it.
    until
        The last payload that runs, such as ``isr``; by default all do.
    calibs
        The data folder of a system, whose camera, calibs and excluded amplifiers apply. Without it, no calib is applied.
    detector
        Name or number, for a file with several detectors.
    camera
        Name or file; by default that of the data folder, or else of the header.
    config
        Settings to change, by payload.
    """
    settings = make_settings(data=Path(calibs), uses_camera=False) if calibs else None
    if settings and is_missing_database(settings.results):
        raise NotFoundError("results store", settings.results)
    name = camera or (settings.camera if settings and "camera" in settings.model_fields_set else None)
    definition = load_and_register_camera(str(name)) if name else None

    chosen = _choose_raw(Path(raw), definition, detector)
    unprocessed, info = make_frame(chosen, camera=definition)
    steps = (
        load_pipeline(pipeline)
        if pipeline
        else choose_pipeline(info, dict(unprocessed.header), None, purpose=unprocessed.detector.purpose)
    )
    try:
        steps = steps.with_config((config or {}) | ({PIPELINE_CONFIG_KEY: {LAST_PAYLOAD_KEY: until}} if until else {}))
    except KeyError as error:
        raise NotFoundError("payload", error.args[0], ", ".join(step.payload for step in steps.steps)) from None

    runner = PipelineRunner(needs_all_rows=True, computes_checksums=False)
    if settings is None:
        return runner.run(chosen, pipeline=steps, camera=definition).frame
    with open_results(settings.results) as results:
        runner.calibs_for = look_up_calibs(settings.calibs, results)
        excluded = ExclusionStore(results.engine).find_excluded(unprocessed.camera, info.begin).amps
        amps = excluded.get(info.detector_name, {})
        return runner.run(chosen, pipeline=steps, camera=definition, get_excluded_amps=lambda _: amps).frame


def look_up_calibs(folder: Path, results: ResultsStore) -> Callable[[ExposureInfo], Calibs]:
    """Return a function that looks up the calibs of an exposure."""
    cache = CalibCache(CalibStore(folder, results), results)
    cache.refresh()
    return lambda info: FrameCalibs(cache, info)


def _choose_raw(path: Path, camera: Camera | None, detector: str | int | None) -> RawInput:
    from rapid.outside.arrival.source import open_raw

    uri = str(path.absolute())
    parts = choose_format(uri, camera).read(path.read_bytes(), uri=uri, camera=camera).parts
    raws = [RawInput(uri=part, data=open_raw(part)) for part in parts or [uri]]
    if len(raws) == 1 and detector is None:
        return raws[0]

    frames = [make_frame(one, camera=camera)[0] for one in raws]
    wanted = None if detector is None else find_detector(detector, frames[0].camera)
    for one, frame in zip(raws, frames, strict=True):
        if wanted and frame.detector.id == wanted.id:
            return one
    raise ConfigurationError("detector", f"choose one of {', '.join(frame.detector.name for frame in frames)}")
