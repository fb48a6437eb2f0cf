"""Fixtures and helpers for nights of the mini camera."""

from pathlib import Path

import pytest

from rapid.system.camera import load_and_register_camera
from replay.pytest_plugin import CAMERA, CAMERA_YAML
from tests.support.light import use_light_pipelines


@pytest.fixture(scope="module")
def mini_camera(tmp_path_factory: pytest.TempPathFactory):
    """Register the mini camera and the light pipelines in this process while a module's tests run."""
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("RAPID_CAMERA_PATH", "")
        folder = tmp_path_factory.mktemp("camera")
        use_light_pipelines(folder / "pipelines", environment)
        (folder / f"{CAMERA}.yaml").write_text(CAMERA_YAML)
        yield load_and_register_camera(str(folder / f"{CAMERA}.yaml"))


@pytest.fixture(scope="module")
def empty_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the path of a folder that does not exist yet."""
    return tmp_path_factory.mktemp("replay") / "system"


@pytest.fixture(scope="module", autouse=True)
def _default_plots(with_plots: None) -> None:
    """Leave the choice to the replay. It draws plots only for incidents and load tests, whose invariants then check them."""
