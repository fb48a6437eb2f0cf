"""Deliver the frames of a set to ``rapid up``, one at a time, and read what its display tells the observer."""

import json
import shutil
import threading
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import Any

import httpx
import yaml
from astropy.io import fits

from payloads.gaussian import SIGMA_TO_FWHM
from tests.skies.labels import FrameSet
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import Installation, open_installation
from tests.support.waiting import TIMEOUT_S, wait_until

CAMERA = "Cam"
CUTOUT_KEYS = ("DATE-OBS", "EXPTIME", "OBJECT", "IMAGETYP", "INSTRUME", "AIRMASS")
SERIES_FIELDS = ("day_obs", "object_name", "physical_filter", "exposure_time_s")
POLL_S = 0.2
LAST_ALERT_S = 5.0
"""Time that the alert on a night's last frame may take."""
SYSTEM_RULES = {
    "no_image",
    "no_worker",
    "no_gather",
    "stopped_work",
    "system_down",
    "failing_service",
    "full_disk",
    "low_space",
    "board_evicts_keys",
    "rules_without_data",
}
"""The alerts that are not about frames."""


@dataclass(frozen=True)
class Answer:
    """The verdict on a frame, as it is shown.

    Attributes
    ----------
    text
        The reason, the advice and the further causes.
    leading_kind, kinds
        The kind of the cause that gives the reason, and those of all shown causes.
    series
        The night, target, filter and exposure time; empty for a calibration.
    """

    grade: str
    reason: str = ""
    text: str = ""
    leading_kind: str = ""
    kinds: tuple[str, ...] = ()
    fwhm_px: float | None = None
    series: tuple[object, ...] = ()
    is_spectrum: bool = False
    has_action: bool = False


def _run_command(system: Installation, *arguments: object) -> str:
    done = run_rapid(*arguments, cwd=system.folder / "cameras", env=system.environment)
    if done.returncode:
        raise RuntimeError(done.stderr)
    return str(done.stdout)


def _define_camera(system: Installation, frame_set: FrameSet, files: Sequence[Path]) -> None:
    _run_command(system, "camera", "new", "--name", CAMERA, *files)
    path = system.folder / f"cameras/{CAMERA}.yaml"
    definition = yaml.safe_load(path.read_text())
    for dotted_key, value in frame_set.camera_edits.items():
        parent, _, key = dotted_key.rpartition(".")
        section = definition.setdefault(parent, {}) if parent else definition
        section[key] = value
        if value is None:
            del section[key]
    path.write_text(yaml.safe_dump(definition, sort_keys=False))


def _restore_counts(file: Path, hdu: int, folder: Path) -> Path:
    """Write one HDU of a reduced file, which is in ADU per second, as a frame of its own in ADU."""
    with fits.open(file) as hdus:
        header = fits.Header([(key, hdus[0].header[key]) for key in CUTOUT_KEYS])
        fits.writeto(folder / file.name, (hdus[hdu].data * header["EXPTIME"]).astype("float32"), header)
    return folder / file.name


class _Observer:
    """The user of a running system."""

    def __init__(self, system: Installation, client: httpx.Client) -> None:
        self._system = system
        self._client = client
        self.exposures: list[int] = []

    def _get(self, route: str) -> Any:
        return self._client.get(route).raise_for_status().json()

    def _find_new_exposure(self) -> int | None:
        if refused := self._get("quarantine")["records"]:
            raise RuntimeError(f"a file was refused: {refused[0]}")
        nights = self._get("nights")
        if sum(night["n_exposures"] for night in nights) == len(self.exposures):
            return None
        rows = (row for night in nights for row in self._get(f"nights/{night['day_obs']}")["exposures"])
        return next((row["exposure_id"] for row in rows if row["exposure_id"] not in self.exposures), None)

    def _read_final_verdict(self, exposure: int) -> Any:
        job_queue = self._get("status")["board"]
        n_queued = sum(queue["current"] + queue["backlog"] for queue in job_queue["queues"])
        if n_queued or job_queue["running"] or job_queue["gathers_due"]:
            return None
        response = self._get(f"exposures/{exposure}/verdict")
        return response["verdict"] and response["headline"]["mark"] != "in_work" and response

    def deliver(self, file: Path, pause_s: float) -> None:
        """Let a file arrive, and wait for its verdict."""
        folder = self._system.folder
        shutil.copyfile(file, folder / "arriving").rename(folder / "raws" / file.name)
        exposure = wait_until(self._find_new_exposure, f"the exposure of {file.name}", interval_s=POLL_S)
        assert exposure is not None
        self.exposures.append(exposure)

        threading.Event().wait(pause_s)
        wait_until(lambda: self._read_final_verdict(exposure), f"the verdict on {file.name}", interval_s=POLL_S)

    def wait_for_hindsight(self) -> None:
        """Wait until every night is settled, as its export does."""
        for night in self._get("nights"):
            self._client.get(f"nights/{night['day_obs']}/csv").raise_for_status()

    def read_answer(self, exposure: int) -> Answer:
        """Return the final verdict on an exposure."""
        response = wait_until(lambda: self._read_final_verdict(exposure), "a final verdict", interval_s=POLL_S)
        headline = response["headline"]
        causes = response["verdict"]["causes"]
        text = " ".join(filter(None, (headline["reason"], headline["advice"], *headline["also"])))
        row = self._get(f"exposures/{exposure}")["row"]
        sigma_px = row["metrics"].get("psf_sigma_px_median")
        return Answer(
            grade=response["verdict"]["judgement"],
            reason=headline["reason"],
            text=text,
            leading_kind=causes[0]["kind"] if causes and headline["reason"] else "",
            kinds=tuple(cause["kind"] for cause in causes if cause["text"].lower() in text.lower()),
            fwhm_px=sigma_px and SIGMA_TO_FWHM * sigma_px,
            series=tuple(map(row.get, SERIES_FIELDS)) if row.get("is_sky", True) else (),
            is_spectrum=any(entry["code"] == "spectrum" for entry in response["verdict"]["not_measured"]),
            has_action=bool(headline["advice"]),
        )

    def count_alerts(self, answers: Sequence[Answer]) -> int:
        """Return the larger of the numbers of alerts that were raised, and that the night's real pace would raise."""
        days = [night["day_obs"] for night in self._get("nights")]
        raised = {
            alert["id"]: alert["trouble"] for day in days for alert in self._get(f"nights/{day}/alerts")["alerts"]
        }
        n_raised = sum(trouble["rule"] not in SYSTEM_RULES for trouble in raised.values())

        calls: list[tuple[int, str]] = []
        for trials in json.loads(_run_command(self._system, "alerts", "try", *days, "--json")).values():
            for rule in trials.keys() - SYSTEM_RULES:
                calls += [(call["exposure_id"] or 0, rule) for call in trials[rule]["calls"]]

        # Without a Good frame in between, the call of another rule only raises the severity of the open alert.
        good = [exposure for exposure, answer in zip(self.exposures, answers, strict=True) if answer.grade == "good"]
        n_tried = len(calls)
        for (first, first_rule), (second, second_rule) in pairwise(sorted(calls)):
            if first_rule != second_rule and not any(first < exposure < second for exposure in good):
                n_tried -= 1
        return max(n_raised, n_tried)


def observe(frame_set: FrameSet, files: Sequence[Path], folder: Path) -> tuple[list[Answer], int]:
    """Return the answer on each frame, and the number of alerts if the set limits it. The system works in ``folder``."""
    system = open_installation(folder, CAMERA)
    del system.environment["RAPID_BUILD_CALIBS"]
    if frame_set.cutout_hdu is not None:
        files = [_restore_counts(file, frame_set.cutout_hdu, folder) for file in files]
    if frame_set.pipelines:
        (folder / "pipelines/site.yaml").write_text(yaml.safe_dump(frame_set.pipelines))
    _define_camera(system, frame_set, files)

    with (
        system.running(popen=ForkedProcess) as display,
        httpx.Client(base_url=f"{display}api/", timeout=TIMEOUT_S, trust_env=False) as client,
    ):
        wait_until(lambda: client.get("status").json().get("workers"), "a worker", interval_s=POLL_S)
        observer = _Observer(system, client)
        for frame, file in zip(frame_set.frames, files, strict=True):
            observer.deliver(file, frame.pause_s)
        observer.wait_for_hindsight()

        if frame_set.max_alerts is None:
            return list(map(observer.read_answer, observer.exposures)), 0
        threading.Event().wait(LAST_ALERT_S)
        answers = list(map(observer.read_answer, observer.exposures))
        return answers, observer.count_alerts(answers)
