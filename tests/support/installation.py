"""An installation in a folder that tests use as an operator would, through `rapid up` and other commands."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.support.environment import make_clean_environment

CAMERA = "TinyCam2"
SMALL_CAMERA = "NoScaleCam"
MOSAIC_CAMERA = "TestCam205"
CALIB_CAMERA = "CalibCam"
TOKEN = "not-a-secret"
CAMERA_YAML = f"""\
name: {CAMERA}
base: TestCam205
only: [R22_S11, R22_S12]
scale_down: 2
code: TY
"""

WITHOUT_PICTURES = {"RAPID_DRAW_PLOTS": "false", "RAPID_DRAW_MOSAICS": "false"}
"""Settings for the parts of an archive that need no pictures, which cannot be compressed."""


class Installation:
    """Runs `rapid up` and other commands on a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.source: Path | None = None
        """Folder with the code of another release; None for this one."""

        self.environment = make_clean_environment() | {
            "RAPID_CAMERA": CAMERA,
            "RAPID_CAMERA_PATH": str(folder / "cameras"),
            "RAPID_PIPELINE_PATH": str(folder / "pipelines"),
            "RAPID_DATA": str(folder / "data"),
            "RAPID_TEMPLATES": str(folder / "templates"),
            "RAPID_TOKEN": TOKEN,
            "RAPID_BUILD_CALIBS": "false",
        }

    def rapid(self, *arguments: object) -> str:
        """Run a command; return what it prints."""
        print("rapid", *arguments, flush=True)
        command = [sys.executable, "-m", "rapid", *map(str, arguments)]
        return subprocess.run(command, env=self.environment, check=True, stdout=subprocess.PIPE, text=True).stdout

    def start(
        self, *arguments: str, source: Path | None, popen: type = subprocess.Popen, **options
    ) -> subprocess.Popen:
        """Start Python with the code in a folder, or with that of this release."""
        if source is None:
            return popen([sys.executable, *arguments], env=self.environment, text=True, **options)
        path = os.pathsep.join(filter(None, [str(source), self.environment.get("PYTHONPATH")]))
        environment = self.environment | {"PYTHONPATH": path}
        return subprocess.Popen([sys.executable, "-u", *arguments], env=environment, cwd=source, text=True, **options)

    @contextlib.contextmanager
    def running(self, *more_options: str, popen: type = subprocess.Popen) -> Iterator[str]:
        """Run the whole system, and yield the URL of its display. For this release, ``popen`` may be `ForkedProcess`."""
        options = [
            "--camera",
            self.environment["RAPID_CAMERA"],
            "--raws",
            str(self.folder / "raws"),
            "--port",
            "0",
            "--workers",
            "1",
            *more_options,
        ]
        process = self.start("-m", "rapid", "up", *options, source=self.source, popen=popen, stdout=subprocess.PIPE)
        try:
            urls = {}
            for line in process.stdout:
                if match := re.match(r"(\w+) +(\S+://\S+)$", line):
                    urls[match[1]] = match[2]
                if line.startswith("Ctrl-C"):
                    break
            else:
                raise RuntimeError("rapid up has ended during its start")
            self.environment["RAPID_REDIS_URL"] = urls["redis"]
            yield urls["display"]
        finally:
            process.send_signal(signal.SIGINT)
            with process.stdout:
                process.wait(120)

    @contextlib.contextmanager
    def running_roles(self, redis_url: str, *roles: str, popen: type = subprocess.Popen) -> Iterator[None]:
        """Run some roles of this release on a server."""
        self.environment |= {"RAPID_REDIS_URL": redis_url, "RAPID_RAWS": str(self.folder / "raws")}
        with contextlib.ExitStack() as stack:
            for role in roles:
                process = self.start("-m", "rapid", role, source=None, popen=popen)
                stack.callback(process.wait, 120)
                stack.callback(process.terminate)
            yield


def open_installation(folder: Path, camera: str) -> Installation:
    """Return the installation of another camera than `CAMERA`."""
    for name in ("cameras", "pipelines", "raws"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    system = Installation(folder)
    system.environment["RAPID_CAMERA"] = camera
    return system
