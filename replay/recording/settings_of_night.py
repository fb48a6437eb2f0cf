"""Install the pipelines that a recorded night defines, including the payload that injects faults, for one replay.

They are in the recording's manifest, so that a test night runs in the same way everywhere. Their definitions are written
below the replay's folder, and only the processes of that replay use them.
"""

import contextlib
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from rapid.base.runtime.plugins import list_entry_points
from rapid.definitions.duties import READ_ONLY_BUTLER_VARIABLE
from rapid.definitions.fwhm_limit import FWHM_LIMIT_VARIABLE
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError
from replay.playing import misbehaving_payload
from replay.playing.faults import PayloadFault, list_faults
from replay.recording.events import RawsEvent
from replay.recording.input_models import FOLDER_PLACEHOLDER, NightInputs
from replay.recording.models import Recording

DEFINITIONS_FOLDER = "definitions"
"""Folder inside the replay's folder."""

CHANGED_VARIABLES = (
    "RAPID_PIPELINE_PATH",
    "RAPID_METRICS_PATH",
    "PYTHONPATH",
    FWHM_LIMIT_VARIABLE,
    READ_ONLY_BUTLER_VARIABLE,
)
"""The environment variables that a replay changes, here or when it loads its settings."""


@contextlib.contextmanager
def use_night_pipelines(recording: Recording, folder: Path) -> Iterator[None]:
    """Make the night's pipelines available to this process and its child processes, within a `with` block.

    If the night has faults, its camera must be known already.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for pipelines or faults that are not valid.
    """
    root = folder / DEFINITIONS_FOLDER
    root.mkdir(parents=True, exist_ok=True)
    saved_environment = {name: os.environ.get(name) for name in CHANGED_VARIABLES}
    try:
        if recording.inputs is not None:
            _use_site_definitions(recording.inputs, folder.absolute())
        if recording.manifest.system.pipelines:
            _write_pipelines(root / "night", recording.manifest.system.pipelines)
        faults = _plan_payload_faults(recording)
        if faults:
            _register_fault_payload(root)
            _write_pipelines(
                root / "faulty", _make_faulty_pipelines(faults, recording.manifest.seed, root / "attempts")
            )
        default_pipeline_registry()  # reports mistakes before the system starts
        yield
    finally:
        for name, value in saved_environment.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value
        if str(root) in sys.path:
            sys.path.remove(str(root))
            list_entry_points.cache_clear()


def _use_site_definitions(inputs: NightInputs, folder: Path) -> None:
    """Use the recorded site's pipelines and metrics, unless the user has set others."""
    if inputs.pipelines and not os.environ.get("RAPID_PIPELINE_PATH"):
        # A path that starts with the placeholder is in single quotes.
        text = inputs.pipelines.replace(FOLDER_PLACEHOLDER, str(folder).replace("'", "''"))
        _write_pipelines(folder / DEFINITIONS_FOLDER / "site", text)
    if "metrics_path" in inputs.paths and not os.environ.get("RAPID_METRICS_PATH"):
        os.environ["RAPID_METRICS_PATH"] = str(folder / inputs.paths["metrics_path"])


def _write_pipelines(folder: Path, text: str) -> None:
    folder.mkdir(exist_ok=True)
    (folder / "night.yaml").write_text(text, encoding="utf-8")
    _prepend("RAPID_PIPELINE_PATH", str(folder))


def _prepend(variable: str, folder: str) -> None:
    previous_value = os.environ.get(variable)
    os.environ[variable] = f"{folder}{os.pathsep}{previous_value}" if previous_value else folder


def _register_fault_payload(root: Path) -> None:
    """Register the misbehaving payload like that of an installed package, only for this night."""
    dist_info = root / "rapid_night_faults-0.dist-info"
    dist_info.mkdir(exist_ok=True)
    (dist_info / "METADATA").write_text(
        "Metadata-Version: 2.1\nName: rapid-night-faults\nVersion: 0\n", encoding="utf-8"
    )
    (dist_info / "entry_points.txt").write_text(
        f"[rapid.payloads]\n{misbehaving_payload.NAME} = {misbehaving_payload.__name__}:{misbehaving_payload.Misbehave.__name__}\n",
        encoding="utf-8",
    )
    _prepend("PYTHONPATH", str(root))
    sys.path.append(str(root))
    list_entry_points.cache_clear()


def _plan_payload_faults(recording: Recording) -> list[misbehaving_payload.PlannedFault]:
    """Return the faults of payloads, each with the exposures that it concerns."""
    if not recording.has_faults:
        return []
    arrivals = [event for event in recording.events if isinstance(event, RawsEvent)]
    planned = []
    for index, (from_s, fault) in enumerate(list_faults(recording)):
        if not isinstance(fault, PayloadFault):
            continue
        exposures = {
            event.exposure
            for event in arrivals
            if from_s <= event.at_s and (fault.until_s is None or event.at_s <= fault.until_s)
        }
        affected = tuple(
            sorted(number for number in exposures if fault.model_copy(update={"detectors": ()}).affects_raw(number, ""))
        )
        if affected:
            planned.append(
                misbehaving_payload.PlannedFault(place=index, fault=fault.model_copy(update={"exposures": affected}))
            )
    return planned


def _make_faulty_pipelines(faults: list[misbehaving_payload.PlannedFault], seed: int, attempts: Path) -> str:
    """Return definitions of the pipelines that faults name, with the misbehaving payload as their first step."""
    registry = default_pipeline_registry()
    definitions: list[dict[str, Any]] = []
    for name in dict.fromkeys(name for planned in faults for name in planned.fault.pipelines):
        pipeline = registry.get(name)
        if pipeline is None:
            raise ConfigurationError("fault payload: pipelines", f"{name} is not defined")
        pipeline_faults = [planned for planned in faults if name in planned.fault.pipelines]
        step = {
            "payload": misbehaving_payload.NAME,
            "config": {
                "faults": [planned.model_dump(mode="json") for planned in pipeline_faults],
                "seed": seed,
                "folder": str(attempts),
            },
        }
        definition = pipeline.model_dump(mode="json")
        definition["steps"] = [step, *definition["steps"]]
        limits = [planned.fault.time_limit_s for planned in pipeline_faults if planned.fault.time_limit_s is not None]
        if limits:
            definition["time_limit_s"] = min(limits)
        definitions.append(definition)
    return yaml.safe_dump({"pipelines": definitions})
