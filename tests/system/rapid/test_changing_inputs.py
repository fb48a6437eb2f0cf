"""After any history of changed inputs, each result is that of a fresh run, or says that it is outdated."""

import contextlib
import json
import random
import shutil
import sqlite3
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import pytest
from astropy.io import fits

from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results
from tests.support.fleet import CAMERA, Fleet, open_fleet
from tests.support.night import make_plan, take_all
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.slow("plays a history with the roles as processes"), pytest.mark.timeout(900)]

ROLES = ("head", "gather", "worker-a")
DETECTORS = {"R22_S00": 90, "R22_S11": 94}
N_EXPOSURES = 3

PAYLOAD = """
import json, os
from payloads.plugin import PayloadConfig

VERSION = {version}


class Site:
    name, version, Config = "site", "1", PayloadConfig

    def __init__(self, config):
        pass

    def run(self, frame):
        reasons = {{amp: values["excluded"] for amp, values in frame.amps.items() if values.get("excluded")}}
        masked = sorted(reasons)
        inputs = [frame.info.exposure_id, frame.detector.id, frame.info.object_name, "bias" in frame.calib_ids, masked]
        with open(os.environ["SITE_LOG"], "a") as log:
            log.write(json.dumps([*inputs, dict(frame.calib_ids), reasons]) + "\\n")
        return {{"site_inputs": json.dumps(inputs), "site_version": VERSION}}
"""


class History:
    """An observatory whose inputs change, and a model of what a fresh run would use."""

    def __init__(self, fleet: Fleet, rng: random.Random) -> None:
        self.fleet, self._rng = fleet, rng
        self.database = fleet.folder / "data/results.sqlite"
        self.version, self.has_bias = 1, False
        self.excluded: set[str] = set()
        self.targets: dict[int, str] = {}
        self.run_log = fleet.folder / "runs.jsonl"
        self._n_checked_runs = 0
        self._just_corrected: set[int] = set()

        with (fleet.folder / f"{CAMERA}.yaml").open("a") as definition:
            definition.write("apply_late_calibs: true\n")
        fleet.environment["SITE_LOG"] = str(self.run_log)
        self._install()
        for name in ROLES:
            fleet.start(name)
        fleet.wait_until_started()
        for _ in range(N_EXPOSURES):
            exposure_id = fleet.take()
            self.targets[exposure_id] = fits.getval(self._list_raws(exposure_id)[0], "OBJECT")

    def _install(self) -> None:
        folder = f"site-{self.version}"
        self.fleet.write(f"{folder}/site_code-1.dist-info/METADATA", f"Name: site_code\nVersion: {self.version}\n")
        self.fleet.write(f"{folder}/site_code-1.dist-info/entry_points.txt", "[rapid.payloads]\nsite = site_code:Site")
        module = self.fleet.write(f"{folder}/site_code.py", PAYLOAD.format(version=self.version))
        self.fleet.environment["PYTHONPATH"] = str(Path(module).parent)

    def _list_raws(self, exposure_id: int) -> list[Path]:
        return sorted(self.fleet.raws.rglob(f"*_{exposure_id % 100_000:06d}_R22*.fits"))

    def _restart(self, *names: str) -> None:
        for name in names:
            self.fleet.kill(name)
        for name in names:
            self.fleet.start(name)

    # The changes

    def take_late_biases(self) -> None:
        take_all(make_plan([{"kind": "bias", "n": 3}], first_seq_num=11), self.fleet.raws)
        self.has_bias = True

    def toggle_exclusion(self, target: str) -> None:
        if target in self.excluded:
            self.fleet.run("exclude", "end", target, "--undo")
        else:
            self.fleet.run("exclude", "add", target, "--reason", "a test", "--from", "20261101")
        self.excluded ^= {target}

    def exclude_amp(self) -> None:
        self.toggle_exclusion("R22_S11/C00")

    def exclude_detector(self) -> None:
        self.toggle_exclusion("R22_S00")

    def correct_raws(self) -> None:
        exposure_id = self._rng.choice(sorted(self.targets))
        self.targets[exposure_id] += "b"
        self._just_corrected.add(exposure_id)
        for path in self._list_raws(exposure_id):
            draft = shutil.copyfile(path, self.fleet.folder / "draft.fits")
            with fits.open(draft, mode="update", disable_image_compression=True) as hdus:
                hdus[0].header["OBJECT"] = self.targets[exposure_id]
            draft.rename(path)

    def exclude_amp_while_a_raw_is_away(self) -> None:
        self.check()
        exposure_id = self._rng.choice(sorted(self.targets))
        raw = self._list_raws(exposure_id)[-1]
        away = raw.rename(self.fleet.folder / "away")
        self.exclude_amp()
        wait_until(lambda: self.read_summary(exposure_id).not_redone, "the job without its raw")
        away.rename(raw)

    def upgrade_plugin(self) -> None:
        self.check()
        self.version += 1
        self._install()
        self._restart(*ROLES)
        self.fleet.wait_until_started()

    def kill_leader(self) -> None:
        self._restart("head")

    def restore_store(self) -> None:
        """Lose the results of one exposure, as a backup from before it would."""
        self.check()
        self.fleet.kill("head")
        with contextlib.closing(sqlite3.connect(self.database, timeout=60)) as connection, connection:
            for table in ("detector_result", "exposure_summary", "raw_contents"):
                connection.execute(f"DELETE FROM {table} WHERE exposure = ?", [max(self.targets)])  # noqa: S608 - our own names
        self.fleet.start("head")

    # The model

    def read_summary(self, exposure_id: int) -> ExposureSummary | None:
        with open_results(str(self.database)) as results:
            return results.latest_summary(CAMERA, exposure_id, pipeline="quicklook")

    def _list_wanted(self) -> dict[tuple[int, int], str]:
        return {
            (exposure_id, number): json.dumps(
                [exposure_id, number, target, self.has_bias, ["C00"] * (f"{name}/C00" in self.excluded)]
            )
            for exposure_id, target in self.targets.items()
            for name, number in DETECTORS.items()
            if name not in self.excluded
        }

    def _list_counted(self) -> dict[tuple[int, int], dict]:
        """Return the metrics of the results that the summaries have."""
        with open_results(str(self.database)) as results:
            return {
                (result.exposure, result.detector): result.metrics
                for summary in filter(None, map(self.read_summary, self.targets))
                for result in results.results_of(summary)
                if result.detector in summary.finished - summary.not_redone.keys()
                and result.finished_at <= summary.gathered_at
            }

    def check(self) -> None:
        """Wait until all results have the present data. Those of other code must say so.

        No job may have run twice with the same inputs, unless the raws of its exposure have just been corrected.
        """
        wanted = self._list_wanted()

        def list_inputs() -> dict[tuple[int, int], str]:
            return {job: metrics["site_inputs"] for job, metrics in self._list_counted().items()}

        wait_until(
            lambda: list_inputs() == wanted,
            lambda: f"the results of a fresh run; these differ: {sorted(list_inputs().items() ^ wanted.items())}",
            timeout_s=120,
            interval_s=0.3,
        )
        counted = self._list_counted()
        for exposure_id in self.targets:
            versions = {metrics["site_version"] for job, metrics in counted.items() if job[0] == exposure_id}
            is_outdated = versions != {self.version}
            wait_until(
                lambda one=exposure_id, expected=is_outdated: (
                    ("outdated" in self.fleet.run("status", str(one))) == expected
                ),
                f"the status of {exposure_id}, which has the versions {versions}",
                timeout_s=60,
            )

        runs = self.run_log.read_text().splitlines()[self._n_checked_runs :]
        self._n_checked_runs += len(runs)
        for run, n_runs in Counter(runs).items():
            # A job can read a corrected raw before the head notices it, and each correction restarts the running jobs.
            n_allowed = 1 + len(DETECTORS) * (json.loads(run)[0] in self._just_corrected)
            assert n_runs <= n_allowed, runs
        self._just_corrected.clear()


@pytest.fixture
def fleet(tmp_path, monkeypatch) -> Iterator[Fleet]:
    with open_fleet(tmp_path, monkeypatch, only=f"[{', '.join(DETECTORS)}]") as fleet:
        yield fleet


@pytest.mark.parametrize("seed", [1, 2])
def test_results_follow_their_inputs_through_a_random_history(fleet, seed):
    rng = random.Random(seed)
    history = History(fleet, rng)
    changes = [
        history.take_late_biases,
        history.exclude_amp,
        history.exclude_detector,
        history.exclude_detector,
        history.correct_raws,
        history.exclude_amp_while_a_raw_is_away,
        history.upgrade_plugin,
        history.kill_leader,
        history.restore_store,
    ]
    rng.shuffle(changes)
    for change in changes:
        print(change.__name__)
        change()
        if rng.random() < 0.5:
            history.check()
    history.check()


def test_a_corrected_raw_gets_the_exclusions_that_were_made_after_its_first_arrival(fleet):
    history = History(fleet, random.Random(1))
    history.check()
    history.exclude_detector()
    history.exclude_amp()
    history.check()

    history.correct_raws()
    history.check()

    runs = map(json.loads, history.run_log.read_text().splitlines())
    corrected = {(detector, *masked) for _, detector, target, _, masked, *_ in runs if target.endswith("b")}
    assert corrected == {(DETECTORS["R22_S11"], "C00")}
