"""Give the system of a replay the state of the recorded site: its settings, calibs, stars and learned values.

A setting that the user of the replay has made replaces the recorded one, so that a change of it can be tested.
"""

import contextlib
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from rapid.base.runtime.mappings import drop_keys, select_keys
from rapid.base.runtime.plugins import PAYLOADS, list_entry_points
from rapid.base.runtime.settings_file import find_settings_file
from rapid.base.text.site_files import read_yaml
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, RapidError
from rapid.redaction import redact_document
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import ResultsStore, open_results_in
from rapid.system.adapters.registry import list_recorded_files
from rapid.system.settings import make_settings
from replay.recording.file_finder import FileFinder
from replay.recording.input_models import FILE_SETTINGS, TELEMETRY_FOLDER, NightInputs
from replay.recording.learned_rows import write_rows
from replay.recording.models import Recording
from replay.recording.settings_of_night import use_night_pipelines


def restore_site(
    inputs: NightInputs, finder: FileFinder, folder: Path, *, late_rows: Sequence[object] = ()
) -> dict[str, Any]:
    """Write the inputs, except some rows, into a replay's absolute folder, and return the settings for its roles."""
    for file in inputs.files:
        (folder / file.name).parent.mkdir(parents=True, exist_ok=True)
        (folder / file.name).write_bytes(finder.read(file))

    data = folder / "data"
    data.mkdir(exist_ok=True)
    with open_results_in(data) as results:
        write_rows(results, {name: [row for row in rows if row not in late_rows] for name, rows in inputs.rows.items()})
        for calib in inputs.calibs:
            if calib.calib_id not in inputs.late_calibs:
                register_calib(results, calib)

    recorded: dict[str, Any] = dict(inputs.values.items())
    paths = select_keys(inputs.paths, {*FILE_SETTINGS, *list_recorded_files()})  # A recording may set nothing else.
    recorded |= {name: str(folder / path) for name, path in paths.items()}
    if inputs.telemetry is not None:
        recorded["telemetry"] = serve_folder(folder / TELEMETRY_FOLDER, inputs.telemetry)
    chosen_by_user = make_settings(inherit_from_running_system=False, uses_camera=False).model_fields_set
    return drop_keys(recorded, chosen_by_user)


def serve_folder(folder: Path, setting: Mapping[str, Any]) -> dict[str, Any]:
    """Return the setting ``telemetry`` for a folder of files. Nothing waits for samples, because all are there."""
    return {**setting, "url": str(folder.absolute()), "give_up_s": 0.0}


def describe_unused_requirements(recording: Recording, finder: FileFinder) -> list[str]:
    """Return a note if the site's file of requirements differs from the recorded one, and the replay does not use it."""
    inputs = recording.inputs
    if (
        inputs is None
        or "requirements" in make_settings(inherit_from_running_system=False, uses_camera=False).model_fields_set
    ):
        return []

    copy = next((file for file in inputs.files if file.name == inputs.paths.get("requirements")), None)
    present = Path(copy.origin) if copy and copy.origin else None
    with contextlib.suppress(RapidError, AttributeError, TypeError):  # A replay does not need the settings file.
        if (settings_file := find_settings_file()) and (name := read_yaml(settings_file).get("requirements")):
            present = settings_file.parent / name
    if present is None or not present.is_file():
        return []

    with contextlib.suppress(RapidError):  # A file with a mistake differs too.
        if copy and redact_document(read_yaml(present)) == yaml.safe_load(finder.read(copy)):
            return []
    return [
        f"the requirements in {present} differ from the recorded ones, and were not used; set RAPID_REQUIREMENTS to test them"
    ]


def register_calib(results: ResultsStore, calib: CalibRecord) -> None:
    """Register a recorded calib under its recorded id."""
    results.add_calib(lambda _version: calib)


def check_installation(recording: Recording) -> None:
    """Raise a `ConfigurationError` that names the pipelines and payloads of the recorded results that are not installed."""
    with tempfile.TemporaryDirectory() as scratch, use_night_pipelines(replace(recording, events=[]), Path(scratch)):
        registry = default_pipeline_registry()
        installed = list_entry_points(PAYLOADS)

    missing = []
    for name in sorted({table.pipeline for table in recording.results}):
        pipeline = registry.get(name)
        if pipeline is None:
            missing.append(f"the pipeline {name}")
            continue
        payloads = [step.payload for step in (*pipeline.steps, *pipeline.afterburner) if not pipeline.builds]
        missing += [f"the payload {payload}" for payload in payloads if payload not in installed]
    if missing:
        raise ConfigurationError("recording", f"install the package that has {' and '.join(dict.fromkeys(missing))}")
