"""A night in which raws are lost while their exposures are processed again, in an order that a seed chooses.

No version of a summary may have fewer results than the one before it (I12), and every lost CCD must be reported.
"""

import contextlib
import random
from itertools import pairwise
from pathlib import Path

import pytest
import redis
from astropy.io import fits

from rapid.job_queue.client import JobQueue
from rapid.stores.results.store import open_results
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import open_installation
from tests.support.night import THREE_DETECTORS, adopt_small_camera, make_plan, take_all
from tests.support.waiting import wait_until

CALIBS = [{"kind": "bias", "n": 3}, {"kind": "dark", "n": 3, "exposure_time_s": 30}]
STATE_BY_DAMAGE = {"truncated": "quarantined", "missing": "waiting", "unreadable": "failed"}
PATTERNS = ("all", "R22_S11", "all - R22_S00", "all - R22_S22")
SETTINGS = {"RAPID_BUILD_CALIBS": "true", "RAPID_GATHER_TIMEOUT_S": "1", "RAPID_REGATHER_TIMEOUT_S": "2"}


def truncate(path: Path) -> None:
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2 + 1])


def spoil_pixels(path: Path) -> None:
    """Overwrite the table of a compressed image, which only a worker reads."""
    with fits.open(path) as hdus:
        offset = hdus.fileinfo(1)["datLoc"]
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(b"\x7f" * 64)


class LossNight:
    """The whole system with three CCDs, and the events that happen to it."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch, *, seed: int, n_rounds: int = 1) -> None:
        self.system = open_installation(folder, "SmallCam9")
        self.system.environment |= SETTINGS
        self._camera = adopt_small_camera(folder / "cameras", monkeypatch, only=THREE_DETECTORS)
        with (folder / "cameras/SmallCam9.yaml").open("a") as definition:
            definition.write("apply_late_calibs: true\n")
        self._folder = folder
        self._rng = random.Random(seed)
        self._n_rounds = n_rounds

        sky = {"kind": "science", "physical_filter": "r_57", "n": 2 + len(STATE_BY_DAMAGE) * n_rounds}
        self._untaken = take_all(make_plan([*CALIBS, sky]), folder / "camera")
        self._series = {block["kind"]: [self._untaken.pop(0) for _ in range(block["n"])] for block in CALIBS}
        self._true_states: dict[int, dict[int, str]] = {}
        self._intact: list[Path] = []
        self._truncated: list[Path] = []

    def play(self) -> None:
        """Run all events, and check the invariants after each."""
        each_round = [
            *((self._expose, damage) for damage in STATE_BY_DAMAGE),
            *((self._lose_raw, how) for how in ("deleted", "moved", "truncated")),
            *((self._set_pattern, pattern) for pattern in self._rng.sample(PATTERNS, 2)),
            (self._empty_redis,),
        ]
        events = [*each_round * self._n_rounds, (self._deliver_calibs, "bias"), (self._reject_calib,)]
        self._rng.shuffle(events)
        # One result is then kept for the bias, and must keep its mark when its batch is restored for the dark.
        first = [(self._expose, None), (self._expose, None), (self._lose_raw, "deleted")]
        events = [*first, *events, (self._empty_redis,), (self._deliver_calibs, "dark")]

        with (
            self.system.running("--redis", "", popen=ForkedProcess),
            contextlib.closing(open_results(str(self._folder / "data/results.sqlite"))) as self._results,
            contextlib.closing(JobQueue(self._redis_url, self._camera.name)) as self._job_queue,
        ):
            for action, *arguments in events:
                print("losses   ", action.__name__.strip("_"), *arguments, flush=True)
                action(*arguments)
                self._wait(self._list_wrong_states)
            self._wait(self._list_unreported)

    @property
    def _redis_url(self) -> str:
        return self.system.environment["RAPID_REDIS_URL"]

    # The events

    def _expose(self, damage: str | None) -> None:
        exposure = self._untaken.pop(0)
        states = dict.fromkeys(self._camera.science_ids, "finished")
        victim = None
        if damage is not None:
            detector = self._rng.choice(self._camera.detectors)
            (victim,) = self._list_files(exposure, f"{detector.name}.fits")
            {"truncated": truncate, "missing": Path.unlink, "unreadable": spoil_pixels}[damage](victim)
            states[detector.id] = STATE_BY_DAMAGE[damage]

        delivered = self._deliver(exposure)
        self._intact += [
            path for path in delivered if path.suffix == ".fits" and not (victim and path.name == victim.name)
        ]
        self._true_states[exposure] = states

    def _lose_raw(self, how: str) -> None:
        path = self._intact.pop(self._rng.randrange(len(self._intact)))
        if how == "deleted":
            path.unlink()
        elif how == "moved":
            (path.parent / "archive").mkdir(exist_ok=True)
            path.rename(path.parent / "archive" / path.name)
        else:
            truncate(path)
            self._truncated.append(path)

    def _set_pattern(self, pattern: str) -> None:
        done = run_rapid("control", "set", f"pattern={pattern}", env=self.system.environment)
        assert done.returncode == 0, done.stderr

    def _empty_redis(self) -> None:
        with redis.Redis.from_url(self._redis_url, socket_timeout=10) as client:
            client.flushall()
        wait_until(lambda: self._job_queue.status().leader)

    def _deliver_calibs(self, kind: str) -> None:
        for exposure in self._series[kind]:
            self._deliver(exposure)
        self._wait(lambda: self._list_without_calib(kind))

    def _reject_calib(self) -> None:
        """Have the results of a master bias made again, which may not be possible."""
        for calib in self._results.calibs(self._camera.name, kind="bias")[:1]:
            rejected = run_rapid("calib", "reject", calib.calib_id, "--reason", "a test", env=self.system.environment)
            assert rejected.returncode == 0, rejected.stderr
            run_rapid("calib", "redo", calib.calib_id, "--wait", env=self.system.environment)

    def _list_files(self, exposure: int, ending: str = ".*") -> list[Path]:
        return sorted((self._folder / "camera").rglob(f"*_{exposure % 100_000:06d}_*{ending}"))

    def _deliver(self, exposure: int) -> list[Path]:
        return [path.rename(self._folder / "raws" / path.name) for path in self._list_files(exposure)]

    # The checks

    def _wait(self, list_pending) -> None:
        def is_done() -> bool:
            self._check_history()
            return not list_pending()

        wait_until(is_done, lambda: str(list_pending()), interval_s=0.2)

    def _list_versions(self, exposure: int) -> list:
        versions = self._results.summary_versions(self._camera.name, exposure)
        return [summary for summary in reversed(versions) if summary.pipeline == "quicklook"]

    def _check_history(self) -> None:
        for exposure in self._true_states:
            for before, after in pairwise(self._list_versions(exposure)):
                assert before.finished <= after.finished, f"version {after.version} of {exposure} has lost a result"

    def _list_wrong_states(self) -> list:
        """Return the exposures whose newest summary lacks a result, or is silent on a lost CCD."""
        wrong = []
        for exposure, true_states in self._true_states.items():
            summary = self._results.latest_summary(self._camera.name, exposure, pipeline="quicklook")
            states = {number: status.state.value for number, status in summary.detectors.items()} if summary else {}
            if states != true_states or summary.verdict.is_provisional:
                wrong.append((exposure, states, true_states))
                continue
            has_loss = set(states.values()) != {"finished"}
            assert any(cause.kind == "missing_detectors" for cause in summary.verdict.causes) == has_loss, (
                summary.verdict
            )
        return wrong

    def _list_without_calib(self, kind: str) -> list:
        """Return the results that neither have a certified calib, nor say why they were not made again."""
        calibs = self._results.calibs(self._camera.name, kind=kind, state=None)
        if len(calibs) < len(self._camera.detectors):
            return ["the masters"]
        certified = {calib.detector for calib in calibs if calib.state == "certified"}
        return [
            (exposure, result.detector)
            for exposure in self._true_states
            for summary in self._list_versions(exposure)[-1:]
            for result in self._results.results_of(summary)
            if result.detector in certified - summary.not_redone.keys() and kind not in result.provenance.calibs
        ]

    def _list_unreported(self) -> list[Path]:
        quarantined = {raw.uri for raw in self._results.quarantined(self._camera.name)}
        return [path for path in self._truncated if str(path) not in quarantined]
