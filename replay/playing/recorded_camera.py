"""Give a replay the recorded definition of its camera, and say how the present one differs from it."""

import contextlib
from pathlib import Path

import yaml

from rapid.definitions.camera.names import list_camera_folders
from rapid.definitions.camera.store import camera_name, load_camera, portable_definition
from rapid.errors import ConfigurationError, RapidError
from rapid.system.settings import make_settings
from replay.recording.files import MANIFEST_FILE
from replay.recording.models import Recording


def list_camera_changes(recorded_yaml: str, other_yaml: str) -> str:
    """Return the keys in which two definitions of a camera differ; empty if they agree.

    Examples
    --------
    >>> list_camera_changes("{name: A, gain: 1.0}", "{gain: 10.0, name: A}  # corrected")
    'gain'
    """
    then, now = (yaml.safe_load(text) or {} for text in (recorded_yaml, other_yaml))
    return ", ".join(str(key) for key in then | now if then.get(key) != now.get(key))


def describe_unused_camera(recording: Recording) -> list[str]:
    """Return a note if this site defines the camera otherwise than the recording. Call it before `camera_file`."""
    manifest = recording.manifest
    with contextlib.suppress(RapidError):  # Only the recording may know the camera.
        of_site = make_settings(inherit_from_running_system=False, uses_camera=False).camera
        is_of_site = of_site and camera_name(of_site) == manifest.camera
        present = portable_definition(of_site if is_of_site else manifest.camera)
        if present and (keys := list_camera_changes(manifest.camera_yaml, present)):
            consequence = ", and was not used" if manifest.camera_yaml else ""
            return [f"the present definition of {manifest.camera} differs from the recorded one in {keys}{consequence}"]
    return []


def camera_file(recording: Recording, folder: Path) -> str:
    """Return the recorded camera's name, or the path of its definition, written from the recording.

    Raises
    ------
    ConfigurationError
        Raised for a definition that is not valid, or is one of another camera.
    """
    name = recording.manifest.camera
    if not recording.manifest.camera_yaml:
        return name
    path = folder / f"{name}.yaml"
    path.write_text(recording.manifest.camera_yaml, encoding="utf-8")

    # A camera that is derived from the packaged one of its name must not be registered, and so derived, twice.
    for known_folder in list_camera_folders():
        known = Path(known_folder) / f"{name}.yaml"
        if known.is_file() and known.read_bytes() == path.read_bytes():
            path = known
            break

    try:
        defined_name = load_camera(str(path)).name
    except ConfigurationError as error:
        raise ConfigurationError(f"{MANIFEST_FILE}: camera_yaml", error.message) from error
    if defined_name != name:
        raise ConfigurationError(
            f"{MANIFEST_FILE}: camera_yaml", f"defines {defined_name}, and the recording is of {name}"
        )
    return str(path)
