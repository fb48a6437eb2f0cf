"""Once all work is done, `rapid up` has chosen the calibs that `rapid judge` chooses, whatever the order of arrival."""

import contextlib
import json
import random
import re
import signal
from pathlib import Path

import httpx
import pytest

from rapid.stores.results.store import open_results
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.head.small_night import DAY, RESPONSE, SHAPE, SmallNight, X, make_response
from tests.support.waiting import wait_until

CLEANED = make_response((90, 150))


def write_nights(folder: Path) -> list[list[Path]]:
    """Write five nights with a shaded series, a leak and a cleaning. Each series has the exposure that ends it."""
    night = SmallNight(folder)

    def light(day, minute, **options):
        return night.light(f"light{day}_{minute}", day * DAY + minute, **options)

    return [
        [*night.biases(), *night.darks(), light(0, -270)],
        [*night.flats(), light(0, 0)],
        [*night.flats(DAY - 260, RESPONSE * (1 - 0.2 * X / SHAPE[1])), light(1, 0)],
        [*night.darks(2 * DAY - 280, electrons=30.0), light(2, 0), light(2, 10, sky_e=5.0)],
        [light(3, 0, response=CLEANED, sky_e=5.0)],
        [*night.flats(3 * DAY + 300, CLEANED), light(3, 320, response=CLEANED)],
        [*night.biases(4 * DAY - 300), *night.flats(4 * DAY - 260, CLEANED), light(4, 0, response=CLEANED)],
    ]


def name_series(calib_ids) -> set[str]:
    """Return ids without the version, which counts the builds."""
    return {calib_id.rpartition("-v")[0] for calib_id in calib_ids}


def read_choices(results) -> dict[int, set[str]]:
    summaries = (summary for summary in results.summaries("Small") if summary.is_sky)
    lights = (result for summary in summaries for result in results.results_of(summary))
    return {light.exposure: name_series(light.provenance.calibs.values()) for light in lights}


@pytest.mark.slow("starts all roles, and builds eight masters")
@pytest.mark.parametrize("seed", [None, 1], ids=["newest first", "shuffled"])
def test_the_running_system_ends_with_the_calibs_of_judge(tmp_path, seed):
    groups = write_nights(tmp_path / "all")[::-1]
    if seed is not None:
        random.Random(seed).shuffle(groups)

    judged = run_rapid("judge", "--verbose", "all", "--json", "--workers", "1", cwd=tmp_path)
    expected = {
        row["exposure_id"]: name_series(use["calib_id"] for use in row["calib_choices"] if use["is_applied"])
        for row in json.loads(judged.stdout)
        if row["calib_choices"]
    }
    shaded = r"On 20261121, the exposures in L got the flat of 20261120\. They did not get the flat of that night, because it fits the sky less well"
    assert re.search(shaded, judged.stderr), judged.stderr
    assert "On 20261123, the exposures in L got the flat of that night" in judged.stderr

    (tmp_path / "raws").mkdir()
    assert run_rapid("camera", "new", "all", cwd=tmp_path).returncode == 0
    log = tmp_path / "up.log"
    with log.open("w") as output:
        command = [*RAPID, "up", "raws", "--camera", "Small.yaml", "--port", "0", "--workers", "1", "--redis", ""]
        system = ForkedProcess(command, cwd=tmp_path, stdout=output, stderr=output)
    try:
        wait_until(lambda: "Ctrl-C" in log.read_text(), log.read_text)
        with contextlib.closing(open_results(str(tmp_path / "rapid-data/results.sqlite"))) as results:
            for group in groups:
                n_lights = len(read_choices(results)) + sum(path.name.startswith("light") for path in group)
                for path in group:
                    path.rename(tmp_path / "raws" / path.name)
                wait_until(lambda n_lights=n_lights: len(read_choices(results)) == n_lights, interval_s=1.0)

            def list_differences():
                chosen = read_choices(results)
                return [
                    (exposure, chosen[exposure] - ids, ids - chosen[exposure])
                    for exposure, ids in expected.items()
                    if chosen[exposure] != ids
                ]

            wait_until(lambda: not list_differences(), lambda: str(list_differences()), interval_s=0.5, timeout_s=90)

        display = re.search(r"http://127\.0\.0\.1:\d+", log.read_text())[0]
        wait_until(
            lambda: re.search(shaded, str(httpx.get(f"{display}/api/calibrations/nights/20261121").json()["flats"])),
            timeout_s=60,
        )
    finally:
        system.send_signal(signal.SIGINT)
        system.wait(120)


@pytest.mark.slow("judges two nights")
def test_a_stacker_gets_no_flats_that_the_sky_has_vetoed(tmp_path):
    night = SmallNight(tmp_path / "all")
    night.biases()
    sound_flats = night.flats()
    night.flats(DAY - 260, RESPONSE * (1 - 0.2 * X / SHAPE[1]))
    night.light("light", DAY)

    judged = run_rapid("judge", "all", "--workers", "1", "--link", "stack", "--by-target", cwd=tmp_path)
    assert {link.resolve() for link in tmp_path.glob("stack/**/flats/*")} == set(sound_flats), judged.stderr
