"""Make a camera that is given as a file available by name, in this process and in its children."""

import os
from pathlib import Path

from rapid.base.text.site_files import is_yaml_name
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.names import list_camera_folders
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError, NotFoundError


def load_and_register_camera(name_or_path: str) -> Camera:
    """Load a camera; if it is given as a file, add its folder to ``RAPID_CAMERA_PATH``.

    Jobs and results carry only the camera's name, so every role must be able to look the camera up by name.

    Raises
    ------
    ConfigurationError
        Raised if the file is not named after the camera.
    """
    camera = load_camera(name_or_path)
    if not is_yaml_name(name_or_path):
        return camera
    path = Path(name_or_path).absolute()
    folders = list_camera_folders()
    if str(path.parent) not in folders:
        os.environ["RAPID_CAMERA_PATH"] = os.pathsep.join([str(path.parent), *folders])
    try:
        camera_found_by_name = load_camera(camera.name)
    except NotFoundError:
        camera_found_by_name = None
    if camera_found_by_name != camera:
        raise ConfigurationError("camera", f"the file of camera {camera.name} must be called {camera.name}.yaml")
    return camera
