"""Find the camera for `rapid up FOLDER`, and report which values of its definition were guessed."""

import shlex
import threading
from pathlib import Path

from rapid.base.text.plain_text import one_line
from rapid.cli.camera_new import InferredCamera, add_missing_rig, find_raws, infer_camera
from rapid.cli.up_guesses import is_unnamed_master, mark_if_provisional, revise_definitions
from rapid.definitions.camera.guesses import find_guesses
from rapid.errors import ConfigurationError, NotFoundError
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
    for revision in revise_definitions(raws, data):
        print(revision, flush=True)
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
    print(f"files     `rapid status {one_line(shlex.quote(str(raws)))}` says what has become of each", flush=True)
    if inferred.is_new:
        mark_if_provisional(inferred.path, raws, data)
    if inferred.question:
        print(f"question  {inferred.question}", flush=True)
    return str(inferred.path)


def _wait_for_camera(raws: Path, data: Path) -> InferredCamera:
    has_printed_notice = False
    while True:
        try:
            files = find_raws([raws], skipped=[data])
            return infer_camera([] if all(map(is_unnamed_master, files)) else files, data / CAMERAS_FOLDER)
        except NotFoundError:
            if not has_printed_notice:
                print(f"rapid: waiting for the first raw in {raws} to infer the camera (or give --camera)", flush=True)
            has_printed_notice = True
            threading.Event().wait(POLL_INTERVAL_S)
