"""Measure a site's code, the repeats after a change of inputs, and the readers that say whether a result is outdated.

    BENCH_CAMERA=TestCam205 python bench/bench_repeats.py [--sizes 19x3 189x3 2x10 2x100]

A size is a number of CCDs and a number of exposures. Each gets a new installation with real roles and one worker, and the
manual's example package ``summit_extras``: an afterburner that needs the previous exposure, a focal-plane step with a plot,
and a scheduled analysis. The archive of telemetry is empty. With the small CCDs of TestCam205, the figures show the cost of the framework instead of the pixels'.

The figures are the CPU time of all roles, and of the command if there is one, until nothing is due. Each change covers the
whole night. The benchmark fails unless the stored results show it.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import httpx

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from role_costs import RAPID, read_cpu_ms
from sky_raws import CAMERA_NAME, DAY_OBS, SharedPixelRaws, make_science_block, plan_exposures
from whole_system import (
    EVENT_TIMEOUT_S,
    StagedExposure,
    System,
    measure_cpu_s,
    stage_exposure,
    start_system,
    wait_until_idle,
)

from rapid.definitions.camera.store import load_camera
from rapid.stores.results.due import DueStore
from rapid.stores.results.due_jobs import DueJobStore
from rapid.stores.results.models import DetectorResult, DetectorState, ExposureSummary
from replay.playing.recorded_site import serve_folder
from tests.support.examples.examples import EXAMPLES, install
from tests.support.waiting import wait_until

MIN_SHOWN_FRACTION = 0.05
"""Fraction of a cost from which a role is listed."""


def require(is_right: bool, expectation: str) -> None:
    """Exit unless the timed work had the expected result."""
    if not is_right:
        sys.exit(f"The times are not valid, because this does not hold: {expectation}")


class Night:
    """A running installation and the exposures of its night."""

    def __init__(self, system: System, exposures: list[StagedExposure]) -> None:
        self._system, self._exposures, self._results = system, exposures, system.results
        self._ids = [exposure.planned.exposure_id for exposure in exposures]
        self._detector = load_camera(CAMERA_NAME).by_id[exposures[0].planned.detectors[0]]

    def _settle(self) -> None:
        """Wait until nothing is due, and the roles are idle."""
        engine = self._results.engine
        wait_until(
            lambda: not (DueJobStore(engine).list_due(CAMERA_NAME) or DueStore(engine).list_due(CAMERA_NAME)),
            "nothing is due",
            timeout_s=EVENT_TIMEOUT_S * len(self._ids),
            interval_s=0.5,
        )
        wait_until_idle(self._system.supervisor, interval_s=1.0)

    def _measure(self, name: str, work: Callable[[], object], *, n_exposures: int = 1) -> None:
        """Print the CPU time of some work, for each of a number of exposures."""
        before_s, commands_before_ms = measure_cpu_s(self._system.supervisor), read_cpu_ms([])
        work()
        cpu_s = measure_cpu_s(self._system.supervisor) - before_s
        cpu_s += Counter(command=(read_cpu_ms([]) - commands_before_ms) / 1000)

        shown = ((role, value) for role, value in cpu_s.most_common() if value >= MIN_SHOWN_FRACTION * cpu_s.total())
        parts = ", ".join(f"{role} {value / n_exposures:.2f}" for role, value in shown)
        print(f"  {name:58} {cpu_s.total() / n_exposures:6.2f}  {parts}", flush=True)

    def _run(self, *arguments: object, refusal: str = "") -> str:
        """Run a command, and return its output. It must succeed, unless a ``refusal`` is expected."""
        supervisor = self._system.supervisor
        settings = {"RAPID_CAMERA": CAMERA_NAME, "RAPID_DATA": supervisor.data, "RAPID_REDIS_URL": supervisor.redis_url}
        environment = os.environ | {name: str(value) for name, value in settings.items()}
        command = [*RAPID, *map(str, arguments)]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        is_right = refusal in done.stderr if refusal else done.returncode == 0
        require(is_right, f"`rapid {arguments[0]}` ends as expected.\n{done.stdout}{done.stderr}")
        return done.stdout

    def _measure_change(self, name: str, *arguments: object) -> None:
        def change() -> None:
            self._run(*arguments)
            self._settle()

        self._measure(f"{name}, per exposure", change, n_exposures=len(self._ids))

    def _list_summaries(self) -> list[ExposureSummary | None]:
        return [self._results.latest_summary(CAMERA_NAME, number, pipeline="quicklook") for number in self._ids]

    def _list_results(self, exposure_id: int) -> list[DetectorResult]:
        return self._results.results(exposure_id, camera=CAMERA_NAME, run="prompt", pipeline="quicklook")

    def measure_site_code(self) -> None:
        """Deliver the night, and measure its last exposure."""
        for exposure in self._exposures[:-1]:
            self._system.deliver(exposure)
        self._settle()
        self._measure("the last exposure, until its verdict", lambda: self._system.deliver(self._exposures[-1]))
        self._measure("then its afterburners, its plots and the site's step", self._settle)

        results = self._list_results(self._ids[-1])
        read = [[*result.provenance.afterburner.read_results] for result in results if result.provenance.afterburner]
        expected = [[f"{self._ids[-2]}/{detector}"] for detector in self._exposures[-1].planned.detectors]
        require(read == expected, "each afterburner has read its CCD of the previous exposure.")
        require(any("fwhm_excess_arcsec" in result.metrics for result in results), "the site's step has run.")

    def measure_readers(self) -> None:
        """Measure the readers that compare the inputs of a result."""
        exposure_id, url = self._ids[-1], self._system.supervisor.display_url
        self._measure("rapid status ID", lambda: self._run("status", exposure_id))
        with httpx.Client(base_url=str(url), trust_env=False, timeout=EVENT_TIMEOUT_S) as client:
            for name, route in (("exposure", f"exposures/{exposure_id}"), ("night", f"nights/{DAY_OBS}")):
                self._measure(
                    f"the {name} in the API", lambda route=route: client.get(f"/api/{route}").raise_for_status()
                )

        campaign = ("campaign", "start", "again", "--night", DAY_OBS, "--outdated", "--source-run", "prompt", "--wait")
        refusal = "none of the selected exposures is outdated"
        self._measure("a campaign that looks for outdated results", lambda: self._run(*campaign, refusal=refusal))

    def measure_changes(self) -> None:
        """Exclude an amplifier, which repeats one job of each exposure, and then its CCD, which repeats the summaries."""
        detector, since = self._detector, ("--from", DAY_OBS, "--reason", "benchmark")
        amp = detector.amps[0].name
        self._measure_change("excluding an amplifier", "exclude", "add", f"{detector.name}/{amp}", *since)
        masked = [self._list_results(number)[0].provenance.excluded_amps for number in self._ids]
        require(masked == [[amp]] * len(self._ids), "the amplifier is masked in each exposure.")

        self._measure_change("excluding a CCD", "exclude", "add", detector.name, *since)
        states = {summary and summary.detectors[detector.id].state for summary in self._list_summaries()}
        require(states == {DetectorState.EXCLUDED}, "each summary leaves the CCD out.")

        change_id = json.loads(self._run("undo", "--json"))[0]["id"]
        self._measure_change("undoing that", "undo", change_id)
        states = {summary and summary.detectors[detector.id].state for summary in self._list_summaries()}
        require(states == {DetectorState.FINISHED}, "each summary has the CCD again.")


def parse_size(text: str) -> tuple[int, int]:
    """Return the numbers of CCDs and of exposures in a text such as ``189x3``."""
    n_ccds, n_exposures = map(int, text.split("x"))
    if min(n_ccds, n_exposures) < 2:
        raise argparse.ArgumentTypeError("it needs at least two CCDs and two exposures")
    return n_ccds, n_exposures


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    sizes = [(19, 3), (189, 3), (2, 10), (2, 100)]
    parser.add_argument("--sizes", type=parse_size, nargs="+", default=sizes, help="numbers of CCDs and exposures")
    parser.add_argument("--stars", type=int, default=40, help="number of stars on a CCD")
    arguments = parser.parse_args()

    for n_ccds, n_exposures in arguments.sizes:
        with tempfile.TemporaryDirectory(prefix="rapid-repeats-") as name:
            folder = Path(name)
            install(EXAMPLES / "summit_extras", folder / "package", folder)
            os.environ["PYTHONPATH"] = str(folder / "package")
            (folder / "telemetry").mkdir()
            os.environ["RAPID_TELEMETRY"] = json.dumps(serve_folder(folder / "telemetry", {}))

            blocks = [make_science_block(n_exposures)]
            planned = plan_exposures(blocks, stars_per_detector=arguments.stars, n_detectors=n_ccds)
            raws = SharedPixelRaws(planned[0].detectors, n_ccds)
            exposures = [stage_exposure(folder, raws, exposure) for exposure in planned]

            print(f"{n_ccds} CCDs and {n_exposures} exposures [core-s]", flush=True)
            with start_system(folder / "system", n_workers=1) as system:
                night = Night(system, exposures)
                night.measure_site_code()
                night.measure_readers()
                night.measure_changes()


if __name__ == "__main__":
    main()
