"""Find the camera for `rapid up FOLDER`, and report which values of its definition were guessed."""

import shlex
import threading
from pathlib import Path

from rapid.base.text.plain_text import one_line
from rapid.cli.camera_new import InferredCamera, add_missing_rig, find_raws, infer_camera
from rapid.definitions.camera.guesses import find_guesses
from rapid.errors import ConfigurationError, NotFoundError
from rapid.outside.arrival.decide import FileKind
from rapid.outside.arrival.inspect_file import inspect_file
from rapid.system.running_system import CAMERAS_FOLDER

POLL_INTERVAL_S = 1.0
"""Polling interval while the folder has no raw [s]."""


def find_folder_camera(raws: Path, data: Path) -> str:
    """Return the name or the definition file of the camera whose raws are in a folder; wait for the first raw.

    A new definition is saved in the data folder. Later starts use that file, with the user's edits.

    Raises
    ------
    ConfigurationError
        Raised if the raws cannot be read without an edit of the definition.
    """
    inferred = _wait_for_camera(raws, data)
    if not inferred.is_readable:
        raise ConfigurationError("camera", str(inferred.question))
    if inferred.path is None:
        return inferred.camera.name
    origin = "inferred from the headers and saved as" if inferred.is_new else "as described in"
    print(f"camera    {inferred.camera.name}, {origin} {inferred.path}", flush=True)
    if line := add_missing_rig(inferred.path, inferred.samples):
        print(f"          added: {one_line(line)}", flush=True)
    guessed_keys = dict.fromkeys(
        guess.key for guess in find_guesses(inferred.path.read_text(encoding="utf-8")) if guess.key
    )
    if guessed_keys:
        print(f"          guessed: {', '.join(guessed_keys)}. To correct them, edit that file and restart.", flush=True)
    for guess, path in _find_assumptions(inferred).items():
        print(f"guessed   {one_line(path.name)} and similar files: {guess}", flush=True)
    print(f"files     `rapid status {one_line(shlex.quote(str(raws)))}` says what has become of each", flush=True)
    if inferred.question:
        print(f"question  {inferred.question}", flush=True)
    return str(inferred.path)


def _find_assumptions(inferred: InferredCamera) -> dict[str, Path]:
    """Return what is guessed about the first raws, with one file for each guess."""
    files = ((path, inspect_file(str(path), kind=FileKind.RAW, camera=inferred.camera)) for path in inferred.samples)
    return {guess: path for path, file in files if file and file.header and (guess := file.header.info.assumption)}


def _wait_for_camera(raws: Path, data: Path) -> InferredCamera:
    has_printed_notice = False
    while True:
        try:
            return infer_camera(find_raws([raws], skipped=[data]), data / CAMERAS_FOLDER)
        except NotFoundError:
            if not has_printed_notice:
                print(f"rapid: waiting for the first raw in {raws} to infer the camera (or give --camera)", flush=True)
            has_printed_notice = True
            threading.Event().wait(POLL_INTERVAL_S)
