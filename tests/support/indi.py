"""INDI's simulators of a camera, a focuser and a mount. The server listens on all interfaces, so it gets its own network."""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import numpy as np
import pytest

from tests.support.waiting import TIMEOUT_S, wait_until

CAMERA, FOCUSER, MOUNT = "CCD Simulator", "Focuser Simulator", "Telescope Simulator"
PROGRAMS = ("indiserver", "unshare", "nsenter", "ip", "curl", "jq")


@dataclass
class Indi:
    """A running server. With ``environment``, INDI's command-line clients reach it."""

    environment: dict[str, str]

    def run(self, *command: str | Path, **variables: str) -> str:
        """Run a program, and return its output."""
        options = {"env": self.environment | variables, "capture_output": True, "text": True, "timeout": TIMEOUT_S}
        process = subprocess.run(command, **options, check=False)
        assert process.returncode == 0, process.stderr
        return process.stdout.strip()

    def set(self, *assignments: str) -> None:
        """Assign values, each as ``device.property.element=value``."""
        self.run("indi_setprop", "-t", "30", *assignments)

    @property
    def position(self) -> int:
        """The position of the focuser."""
        return int(self.run("indi_getprop", "-1", f"{FOCUSER}.ABS_FOCUS_POSITION.FOCUS_ABSOLUTE_POSITION"))


def _write_program(path: Path, text: str) -> None:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def _write_catalogue(path: Path) -> None:
    """Write a stand-in for `gsc`, which Debian lacks. The camera calls it as ``gsc -c RA DEC`` for the stars to draw."""
    rng = np.random.default_rng(0)
    grid = [
        (x + rng.uniform(-8, 8), y + rng.uniform(-8, 8)) for x in range(-140, 141, 56) for y in range(-112, 113, 56)
    ]
    stars = "\n".join(f"{x / 3600} {y / 3600} {rng.uniform(5.5, 7.0)}" for x, y in grid)
    line = '"N%09d %.6f %.6f 0.2 %.2f 0.4 0 0 00AA F 1.0 0\\n", NR, ra + $1 / cos(dec / 57.2958), dec + $2, $3'
    _write_program(path, f"LC_ALL=C awk -v ra=$2 -v dec=$3 '{{printf {line}}}' <<END\n{stars}\nEND")


def _find_midnight() -> tuple[float, float]:
    """Return the longitude at which it is midnight now [deg], and its sidereal time [h]. The simulators use the clock."""
    days = (datetime.now(UTC) - datetime(2000, 1, 1, 12, tzinfo=UTC)) / timedelta(days=1)
    longitude_deg = (0.5 - days) % 1 * 360
    return longitude_deg, (18.6974 + 24.06570982 * days + longitude_deg / 15) % 24


@contextlib.contextmanager
def run_indi(folder: Path, raws: Path) -> Iterator[Indi]:
    """Run the simulators. The camera saves its exposures in ``raws``."""
    if missing := [name for name in PROGRAMS if not shutil.which(name)]:
        pytest.skip(f"needs {', '.join(missing)}")
    if subprocess.run(["unshare", "-rn", "true"], capture_output=True, timeout=TIMEOUT_S, check=False).returncode:
        pytest.skip("this user cannot create a network namespace")
    folder.mkdir()
    _write_catalogue(folder / "gsc")
    indi = Indi(os.environ | {"HOME": str(folder), "PATH": f"{folder}:{os.environ['PATH']}"})
    command = "ip link set lo up && exec indiserver -v indi_simulator_ccd indi_simulator_focus indi_simulator_telescope"
    log = folder / "server.log"
    with log.open("w") as output:
        server = subprocess.Popen(
            ["unshare", "-rn", "sh", "-c", command], env=indi.environment, stderr=output, start_new_session=True
        )
    try:
        wait_until(lambda: "listening to port" in log.read_text())
        for name in ("indi_setprop", "indi_getprop", "indi_eval"):
            enter = f"nsenter -t {server.pid} -U -n --preserve-credentials"
            _write_program(folder / name, f'exec {enter} {shutil.which(name)} "$@"')
        for device in (MOUNT, FOCUSER, CAMERA):
            indi.set(f"{device}.CONNECTION.CONNECT=On")
        longitude_deg, sidereal_time_h = _find_midnight()
        indi.set(f"{MOUNT}.GEOGRAPHIC_COORD.LAT;LONG;ELEV=30;{longitude_deg};100")
        indi.set(f"{MOUNT}.ON_COORD_SET.SYNC=On")
        indi.set(f"{MOUNT}.EQUATORIAL_EOD_COORD.RA;DEC={(sidereal_time_h - 1) % 24};20")
        indi.set(f"{MOUNT}.TELESCOPE_TRACK_STATE.TRACK_ON=On")
        indi.set(
            f"{FOCUSER}.DELAY.DELAY_VALUE=0",
            f"{CAMERA}.POLLING_PERIOD.PERIOD_MS=100",
            f"{CAMERA}.CCD_FRAME.X;Y;WIDTH;HEIGHT=440;352;400;320",
            f"{CAMERA}.SCOPE_INFO.FOCAL_LENGTH;APERTURE=1200;200",
            f"{CAMERA}.UPLOAD_MODE.UPLOAD_LOCAL=On",
            f"{CAMERA}.UPLOAD_SETTINGS.UPLOAD_DIR={raws}",
        )
        yield indi
    finally:
        os.killpg(server.pid, signal.SIGKILL)
        server.wait(TIMEOUT_S)
