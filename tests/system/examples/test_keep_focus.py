"""The manual's script keeps INDI's simulated telescope in focus while it cools. Only the script moves the focuser."""

import json
import re
import signal
import subprocess
from pathlib import Path

import httpx
import pytest

from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.indi import CAMERA, FOCUSER, run_indi
from tests.support.waiting import TIMEOUT_S, wait_until

SCRIPT = Path(__file__).parents[3] / "docs/examples/keep_focus.sh"
SLOPE = -2500
"""Drift of best focus [steps/°C]."""
TOLERANCE = 1500
"""Distance from best focus at which the simulator's stars are 1.4 % wider [steps]."""


def find_best_focus(temperature_c):
    return 40_000 + SLOPE * (temperature_c - 10)


def move(indi, position):
    indi.set(f"{FOCUSER}.ABS_FOCUS_POSITION.FOCUS_ABSOLUTE_POSITION={position}")
    wait_until(lambda: indi.position == position)


def cool_to(indi, temperature_c):
    indi.set(
        f"{FOCUSER}.FOCUS_TEMPERATURE.TEMPERATURE={temperature_c}",
        f"{CAMERA}.SIM_FOCUSING.SIM_FOCUS_POSITION={find_best_focus(temperature_c)}",
    )
    move(indi, indi.position)  # The camera computes its blur only when the focuser reports a position.


@pytest.mark.slow("starts INDI's simulators and all roles, and takes 31 exposures")
def test_the_script_brings_a_drifting_focus_back(tmp_path):
    raws, log = tmp_path / "night", tmp_path / "up.log"
    raws.mkdir()
    with run_indi(tmp_path / "indi", raws) as indi:
        cool_to(indi, 10)
        move(indi, 44_000)
        indi.set(f"{CAMERA}.CCD_EXPOSURE.CCD_EXPOSURE_VALUE=0.2")  # `rapid up` defines the camera from this one.
        wait_until(lambda: any(raws.iterdir()))
        with log.open("w") as output:
            command = [*RAPID, "up", "night", "--port", "0", "--workers", "1", "--redis", ""]
            system = ForkedProcess(command, cwd=tmp_path, stdout=output, stderr=output)
        try:
            wait_until(lambda: "Ctrl-C" in log.read_text() or system.poll() is not None)
            url = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]

            def run_script(*arguments):
                """Return the script's last words, and the number of exposures that it took."""
                n_before = len(list(raws.iterdir()))
                said = indi.run(SCRIPT, *arguments, RAPID=url, EXPOSURE_S="0.2")
                return said, len(list(raws.iterdir())) - n_before

            run_script("sweep")
            assert indi.position == pytest.approx(find_best_focus(10), abs=TOLERANCE)

            # The slope is not known yet, so wide stars lead to a sweep. One wide exposure might be the seeing.
            for temperature_c in (6, 2):
                cool_to(indi, temperature_c)
                assert [run_script()[1] for _ in range(2)] == [1, 8]
                assert indi.position == pytest.approx(find_best_focus(temperature_c), abs=TOLERANCE)

            for temperature_c in (0, -3):
                cool_to(indi, temperature_c)
                said, n_exposures = run_script()
                assert (n_exposures, "colder" in said) == (1, True)
                assert indi.position == pytest.approx(find_best_focus(temperature_c), abs=TOLERANCE)

            assert run_script()[0].startswith("Leave the focuser")
            move(indi, indi.position - 12_000)
            assert "Take another exposure" in run_script()[0]
            run_script()
            assert indi.position == pytest.approx(find_best_focus(-3), abs=TOLERANCE)

            advice = httpx.get(f"{url}/api/focus", timeout=TIMEOUT_S).json()
            verdict = httpx.get(f"{url}/api/exposures/{advice['exposure_id']}/verdict", timeout=TIMEOUT_S).json()
            # The simulator does not conserve the flux of stars, so a verdict may report cloud too.
            actions = [cause["advice"] for cause in verdict["verdict"]["causes"]]
            assert f"Return the focuser to {indi.position} steps." in actions
        finally:
            system.send_signal(signal.SIGINT)
            system.wait(120)
    assert advice["temperature_slope"]["value"] == pytest.approx(SLOPE, rel=0.1)
    assert json.loads(run_rapid("focus", "--json", cwd=tmp_path).stdout) == advice


def test_the_script_waits_for_a_long_exposure_and_stops_at_a_refused_move(tmp_path):
    """The focuser is INDI's. The clock and the advice are stand-ins: the frame is processed once 600 s have passed."""
    folder, raws = tmp_path / "indi", tmp_path / "night"
    raws.mkdir()
    with run_indi(folder, raws) as indi:
        prefix = f"$(indi_getprop -1 '{CAMERA}.UPLOAD_SETTINGS.UPLOAD_PREFIX')"
        programs = {
            "sleep": f"echo $1 >> {tmp_path}/slept",
            "curl": f"""awk '{{t += $1}} END {{exit t < 600}}' {tmp_path}/slept && name={prefix}
                echo '{{"file_name": "'$name'.fits", "action": "sweep", "current_position": 1000}}'""",
        }
        for name, text in programs.items():
            (folder / name).write_text(f"#!/bin/sh\n{text}\n")
            (folder / name).chmod(0o755)
        position, environment = indi.position, indi.environment | {"EXPOSURE_S": "600", "MOVE_TIMEOUT_S": "1"}
        done = subprocess.run([SCRIPT], env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        assert (done.returncode, indi.position) == (1, position)
    assert done.stderr.endswith("The focuser has not reached -17000.\n")
    assert (tmp_path / "slept").read_text() == "600\n"
