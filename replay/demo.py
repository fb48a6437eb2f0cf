"""The demo: a simulated night through the whole system, as `rapid up` runs it.

Head, workers, gather and display are separate processes with an embedded Valkey. This process plays the camera and the
observer, prints each verdict, and checks the verdicts against the simulated truth.
"""

import contextlib
import os
import secrets
import shutil
import signal
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from http import HTTPStatus
from pathlib import Path

import urllib3
from pydantic import SecretStr
from rich.console import Console
from rich.live import Live
from rich.table import Table
from rich.text import Text

from payloads.kernel import store
from payloads.measured import get_number
from payloads.verdict.verdict import Judgement, Verdict, capitalise
from rapid.base.runtime.numbers import is_number
from rapid.base.text.plain_text import get_raw_stdout
from rapid.base.text.plurals import pluralize
from rapid.config import reveal_secret
from rapid.coordination.control.store import ControlStore
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.purpose import find_purpose, find_series
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, StoreError
from rapid.head.calibs.decide import MIN_SEQUENCE_LENGTH
from rapid.job_queue.client import JobQueue
from rapid.judging.hindsight import judge_whole_night
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from rapid.system.camera import load_and_register_camera
from rapid.system.camera_definitions import save_definition
from rapid.system.running_system import write_running_settings
from rapid.system.settings import make_settings
from rapid.system.starting import open_results_as_role
from rapid.system.supervisor import Supervisor
from replay.demo_masters import store_earlier_masters
from replay.demo_start import DemoStart
from replay.demo_truth import correct_focus, expect_verdicts, find_mismatches
from replay.playing.progress import ExposureProgress, NightProgress
from replay.simulated.night import NightSimulator, directory_sink
from replay.simulated.plan import NightPlan, PlannedExposure, load_plan

NIGHTS = Path(__file__).parent / "nights"
MARKER_FILE = ".rapid-demo"
"""Marks the folder of a demo; the next demo reuses only a folder with this file."""
DEMO_FOLDERS = ("raws", "data", "truth")

WAVEFRONT_PREFIX = "wavefront"
"""Prefix of the pipelines whose results are printed at the end."""

MAX_EXPOSURES_IN_PROGRESS = 3
"""The camera waits while this many exposures are being processed, so that the demo does not overload a slow machine."""

STALL_TIMEOUT_S = 180.0
"""A demo in which nothing finishes for this long has failed."""

VERDICT_PAUSE_S, NEW_ACTION_PAUSE_S = 2.0, 8.0
"""Time between a verdict on the sky and the next exposure, in which it can be read [s]. A new action needs longer."""

BINNED_CAMERA_YAML = "# LSSTComCam with its CCDs binned 2 x 2.\nname: LSSTComCam\nbase: LSSTComCam\nscale_down: 2\n"

GRADE_STYLES = {
    Judgement.GOOD: "bold green",
    Judgement.USABLE: "bold yellow",
    Judgement.BAD: "bold red",
    Judgement.CANNOT_TELL: "bold",
}


def prepare_folder(folder: Path) -> None:
    """Make the demo's folder, and remove the raws and results of an earlier demo from it.

    Raises
    ------
    ConfigurationError
        Raised for a folder with other files than those of a demo.
    """
    if folder.exists() and any(folder.iterdir()):
        if not (folder / MARKER_FILE).exists():
            raise ConfigurationError("folder", f"{folder} holds files that no demo made")
        for path in (folder / name for name in DEMO_FOLDERS):
            if path.is_symlink():
                raise ConfigurationError("folder", f"{path} is a link that no demo made")
            if path.exists():
                shutil.rmtree(path)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / MARKER_FILE).touch()


def progress_table(progress: NightProgress, preparing: str = "") -> Table:
    """Return the lines below the verdicts that show the progress of the night.

    Parameters
    ----------
    preparing
        Status text of the start; empty after the first verdict.
    """
    table = Table.grid(padding=(0, 2))
    if preparing:
        table.add_row("Start", preparing)
    bar = "█" * (30 * progress.n_finished // max(progress.n_detectors, 1))
    counts = f"{progress.n_complete} of {len(progress.exposures)} exposures, {progress.elapsed_s():.0f} s"
    table.add_row("Night", f"{bar:░<30} {counts}")
    if progress.builds:
        names = ", ".join(
            f"{batch.split('.')[-1].removeprefix('build_')} {'✓' if is_done else '…'}"
            for batch, is_done in progress.builds.items()
        )
        table.add_row("Calibs", names)
    return table


def _format_number(value: object, digits: int = 2) -> str:
    return f"{value:.{digits}f}" if is_number(value) else "—"


def verdict_lines(summary: ExposureSummary) -> Table:
    """Return an exposure's grade in colour, its reason, and the action on a line of its own."""
    lines = Table.grid(padding=(0, 2))
    for width in (6, 11):
        lines.add_column(width=width)
    verdict = summary.verdict
    if verdict is None:
        lines.add_row(f"{summary.seq_num:06d}", "NOT JUDGED", Text(summary.image_type))
        return lines
    fwhm = get_number(summary.metrics, "psf_fwhm_arcsec_median")
    reason = verdict.reason or (f"{summary.image_type.upper()} exposure." if fwhm is None else f"FWHM {fwhm:.2f}″.")
    unchecked = "".join(f" {note}" for note in verdict.unchecked_notes)
    grade = Text(verdict.judgement.word.upper(), style=GRADE_STYLES[verdict.judgement])
    lines.add_row(f"{summary.seq_num:06d}", grade, Text(f"{capitalise(reason)}{unchecked}"))
    if verdict.advice:
        lines.add_row("", "", Text(f"Action: {verdict.advice}", style="bold"))
    return lines


def may_expose(progress: NightProgress, *, n_required_builds: int, max_open: int = MAX_EXPOSURES_IN_PROGRESS) -> bool:
    """Whether the camera may take the next exposure.

    Parameters
    ----------
    n_required_builds
        Number of calib builds that must have ended first: one for each calibration sequence taken so far.
    max_open
        Maximum number of exposures in processing.
    """
    if not progress.n_complete:
        return not progress.n_open  # wait for the first exposure to complete, so that the display shows it first
    return progress.n_built >= n_required_builds and progress.n_open < max_open


def _interrupt_once(*_: object) -> None:
    """Stop the demo. Further signals are ignored, so that its processes are stopped in any case."""
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, signal.SIG_IGN)
    raise KeyboardInterrupt


class Demo:
    """One run of the demo.

    Parameters
    ----------
    is_builtin_night
        Whether the plan is one of the built-in nights. Then the camera waits for each verdict, and a simulated observer
        corrects the focus.
    """

    _job_queue: JobQueue
    _results: ResultsStore

    def __init__(
        self,
        plan: NightPlan,
        folder: Path,
        *,
        n_workers: int,
        port: int,
        console: Console,
        is_builtin_night: bool = False,
    ) -> None:
        self.plan = plan
        camera = load_and_register_camera(plan.camera)
        self.folder = folder
        self.console = console
        self.is_builtin_night = is_builtin_night
        settings = make_settings(
            camera=camera.name, raws=str((folder / "raws").absolute()), data=folder / "data", port=port
        )
        save_definition(settings.data, camera.name)  # Commands that are given the demo's data folder need it.
        self._token = "" if settings.token else secrets.token_urlsafe(12)
        changes = {"token": settings.token or SecretStr(self._token)}
        # The built-in night has no donuts, so no wavefront worker is started, which saves memory.
        self.settings = settings.model_copy(update=changes | ({"pools": "science,build"} if is_builtin_night else {}))
        self.supervisor = Supervisor(self.settings, n_workers=n_workers, pool_workers={} if is_builtin_night else None)
        self.simulator = NightSimulator(
            plan,
            directory_sink(folder / "raws"),
            truth_dir=folder / "truth",
            n_threads=max((os.cpu_count() or 2) // 2, 1),
        )
        self.progress = NightProgress(
            {one.exposure_id: ExposureProgress(len(one.detectors)) for one in self.simulator.exposures}
        )
        self._start = DemoStart()
        self._url = ""
        self._best_focus_mm = plan.best_focus_mm
        self._summaries: dict[int, ExposureSummary] = {}
        self._last_event_id = "0"
        self._is_watched = True
        self._pause_end_s = 0.0
        self._last_action_codes: set[str] = set()
        self._live = Live(console=console, auto_refresh=False, transient=True)

    def _deliver_raws(self) -> None:
        """Act as the camera: deliver raws, at most a few exposures ahead of the processing."""
        n_by_sequence: Counter[tuple[object, ...]] = Counter()
        previous = self.simulator.exposures[0]
        drift_um = move_um = 0.0
        for exposure in self.simulator.exposures:
            n_sequences = sum(n >= MIN_SEQUENCE_LENGTH for n in n_by_sequence.values())
            n_required_builds = n_sequences if exposure.sees_sky else 0
            awaits_verdict = self.is_builtin_night or (self._is_watched and exposure.sees_sky)
            max_open = 1 if awaits_verdict else MAX_EXPOSURES_IN_PROGRESS
            self._wait_until(partial(may_expose, self.progress, n_required_builds=n_required_builds, max_open=max_open))
            self._wait_until(lambda: time.monotonic() >= self._pause_end_s)
            if find_purpose(exposure.image_type, vars(exposure)) is Purpose.CALIBRATION:
                n_by_sequence[exposure.image_type, find_series(exposure.image_type, vars(exposure))] += 1
            if self.is_builtin_night and exposure.sees_sky:
                is_science = exposure.image_type is ImageType.SCIENCE
                if previous.causes.focus_offset_um and not exposure.causes.focus_offset_um:
                    drift_um += previous.causes.focus_offset_um
                    move_um += self._refocus(previous) if is_science else 0.0
                elif previous.image_type is ImageType.FOCUS and is_science:
                    move_um = self._refocus(previous)
            previous = exposure
            taken = correct_focus(exposure, drift_um=drift_um, move_um=move_um)
            if taken.image_type is ImageType.FOCUS:
                self._best_focus_mm = taken.best_focus_mm
            for _ in self.simulator.take(taken):
                self.progress.delivered(exposure.exposure_id)
                self._follow_events(timeout_s=0.0)
            if exposure is self.simulator.exposures[0]:
                self._start.compile_for(self.folder / "raws")

    def _refocus(self, measured: PlannedExposure) -> float:
        """Act as the observer: return the move [µm] that a defocused exposure or the last one of a sweep advises."""
        self._wait_until(lambda: measured.exposure_id in self._summaries)
        metrics = summary.metrics if (summary := self._summaries.get(measured.exposure_id)) else {}
        if (best_mm := get_number(metrics, "best_focus_mm")) is not None:
            move_um = 1000 * (round(best_mm, 2) - self.plan.best_focus_mm)
            action = f"set the focuser to {best_mm:.2f} mm"
        elif (offset_um := get_number(metrics, "star_focus_offset_um")) is not None:
            move_um = -round(offset_um)
            action = f"moved the hexapod by {move_um:+.0f} µm".replace("-", "−")
        else:
            move_um, action = 0.0, "could not correct the focus, because it was not measured"
        self.console.print(f"{'':21}The observer {action}.", style="cyan")
        self._post("log", exposure_id=measured.exposure_id, text=f"After this exposure, I {action}.")
        return move_um

    def _post(self, route: str, method: str = "POST", **body: object) -> None:
        """Act as the observer: fill in a form of the display."""
        token = reveal_secret(self.settings.token)
        headers = {"Authorization": f"Bearer {token}", "X-Rapid-User": "demo"}
        with contextlib.suppress(urllib3.exceptions.HTTPError):  # The night goes on without a display.
            response = urllib3.request(method, f"{self._url}api/{route}", json=body, headers=headers, timeout=30)
            if response.status >= HTTPStatus.BAD_REQUEST:
                self.console.print(f"The display has refused an entry: {response.data.decode()}", markup=False)

    def _wait_until(self, condition: Callable[[], bool]) -> None:
        """Follow the events until a condition holds. Raises `TimeoutError` after `STALL_TIMEOUT_S` without any."""
        last_event_s = time.monotonic()
        n_kernels = store.count_kernels()
        while not condition():
            if self._follow_events():
                last_event_s = time.monotonic()
            elif time.monotonic() > last_event_s + STALL_TIMEOUT_S:
                if store.count_kernels() == n_kernels:  # Otherwise a slow machine is still compiling.
                    raise TimeoutError
                last_event_s = time.monotonic()
                n_kernels = store.count_kernels()

    def _follow_events(self, timeout_s: float = 0.5) -> bool:
        """Show the job queue's next events and the progress; return whether there were events."""
        events = []
        with contextlib.suppress(StoreError):
            for event in (events := self._job_queue.events(self._last_event_id, timeout_s=timeout_s)):
                self._last_event_id = event.event_id
                self.progress.add_event(event)
            self._print_new_verdicts()
            if self.console.is_terminal:
                status = "" if self._summaries else self._start.describe()
                self._live.update(progress_table(self.progress, status), refresh=True)
            elif not self._summaries and (status := self._start.next_line()):
                self.console.print(status)
        return bool(events)

    def _page_url(self, path: str = "") -> str:
        """Return the URL of a page. The demo's own token is in the fragment, which browsers do not send."""
        return f"{self._url}{path}{f'#token={self._token}' if self._token else ''}"

    def _print_new_verdicts(self) -> None:
        for exposure_id, exposure in self.progress.exposures.items():
            if exposure.is_complete and exposure_id not in self._summaries:
                pipeline = min(exposure.batches, key=lambda name: name.startswith(WAVEFRONT_PREFIX))
                if summary := self._results.latest_summary(self.simulator.camera.name, exposure_id, pipeline=pipeline):
                    self._summaries[exposure_id] = summary
                    self.console.print(verdict_lines(summary))
                    self._pause_for(summary)

    def _pause_for(self, summary: ExposureSummary) -> None:
        """Leave the user time to read a verdict."""
        if summary.verdict is None or not (summary.is_sky and self._is_watched):
            return
        codes = {action.code for action in summary.verdict.actions}
        is_new_action = not codes <= self._last_action_codes
        self._last_action_codes = codes
        self._pause_end_s = time.monotonic() + (NEW_ACTION_PAUSE_S if is_new_action else VERDICT_PAUSE_S)

    def _play(self) -> bool:
        """Play the night, and end it as an observer does; return whether everything was processed."""
        # The simulated camera waits for the system, so turn off load shedding, which would skip CCDs.
        control = ControlStore(self._job_queue.connection, self.simulator.camera, default_pipeline_registry())
        control.change({"shedding": {"enabled": False}}, by="demo", door="cli", reason="The demo processes every CCD.")
        self._url = self.supervisor.wait_for_display(threading.Event())
        self.console.print(f"\nOpen the display: {self._page_url()}\n", style="bold", soft_wrap=True)
        progress = self.progress
        try:
            with self._live if self.console.is_terminal else contextlib.nullcontext():
                self._deliver_raws()
                self._wait_until(
                    lambda: progress.n_complete == len(progress.exposures) and None not in progress.builds.values()
                )
                self._wait_until(lambda: time.monotonic() >= self._pause_end_s)
        except TimeoutError:
            return False
        finally:
            self._post("night-state", "PUT", state="ended")  # Nobody is then alerted to the lack of images.
        return all(progress.builds.values())

    def run(self, *, exit_after_night: bool) -> bool:
        """Play the night; return whether every exposure is complete and every verdict matches the truth.

        Parameters
        ----------
        exit_after_night
            Return after the night; otherwise keep the display running until Ctrl-C.
        """
        exposures, camera, is_correct = self.simulator.exposures, self.simulator.camera.name, False
        ccds = pluralize(exposures[0].detectors, "CCD")
        self.console.print(
            f"Simulating {len(exposures)} exposures of {camera} ({ccds}) in {self.folder}.", markup=False
        )
        self._is_watched = self.is_builtin_night or not exit_after_night
        with contextlib.ExitStack() as stack, contextlib.suppress(KeyboardInterrupt):
            stack.callback(self.supervisor.stop)
            stack.callback(self.simulator.close)
            for signal_number in (signal.SIGINT, signal.SIGTERM):
                signal.signal(signal_number, _interrupt_once)
            self.supervisor.start()
            self._job_queue = stack.enter_context(JobQueue(self.supervisor.redis_url, camera))
            self._results = stack.enter_context(open_results_as_role(self.settings))
            running = {"camera": camera, "raws": self.settings.raws, "redis_url": self.supervisor.redis_url}
            stack.enter_context(write_running_settings(self.settings.data, running))
            if self.is_builtin_night:  # The roles are still starting.
                store_earlier_masters(self.simulator, CalibStore(self.settings.calibs, self._results))
            try:
                is_complete = self._play()
            except KeyboardInterrupt:
                self._print_final_results()
                raise
            is_correct = self._check_truth(self._print_final_results()) and is_complete
            if not exit_after_night:
                if self.is_builtin_night and (last := exposures[-1]).causes.dead_amps:
                    self._post("campaigns", run="check_ccd", nights=[last.day_obs], exposures=[last.exposure_id])
                report = f"{self._url}night/{self.plan.day_obs}/report"
                self.console.print(f"\nThe night is over. Its report: {report}", style="bold", soft_wrap=True)
                self.console.print(f"The display stays at {self._page_url()} until you press Ctrl-C.", soft_wrap=True)
                threading.Event().wait()
        return is_correct

    def _check_truth(self, verdicts: dict[int, Verdict | None]) -> bool:
        expected = expect_verdicts(self.simulator.exposures, self.simulator.camera, include_clear=self.is_builtin_night)
        mismatches = find_mismatches(expected, verdicts)
        for mismatch in mismatches:
            self.console.print(mismatch, style="red")
        if expected:
            self.console.print(
                f"{len(expected) - len(mismatches)} of {len(expected)} verdicts match the simulated truth."
            )
        return not mismatches

    def _print_final_results(self) -> dict[int, Verdict | None]:
        """Print the results of the night, write its report, and return the verdicts by exposure id."""
        results = self._results
        summaries = results.summaries(self.simulator.camera.name, day_obs=self.plan.day_obs, limit=10_000)
        camera, day_obs = self.simulator.camera, self.plan.day_obs
        hindsight = judge_whole_night(results, camera.name, day_obs, requirements=self.settings.requirements)
        report = night_report(camera, results, day_obs, hindsight=hindsight, requirements=self.settings.requirements)
        (self.folder / "report.html").write_text(render_reports([IllustratedReport(report)]), encoding="utf-8")
        by_exposure = {
            candidate.exposure: candidate
            for candidate in summaries
            if not candidate.is_build and not candidate.pipeline.startswith(WAVEFRONT_PREFIX)
        }
        self.console.print()
        sweeps = [candidate for candidate in by_exposure.values() if candidate.metrics.get("best_focus_mm") is not None]
        if sweeps:
            newest = max(sweeps, key=lambda candidate: candidate.exposure)
            self.console.print(
                f"Best focus: {_format_number(newest.metrics['best_focus_mm'], 4)} ± "
                f"{_format_number(newest.metrics.get('best_focus_error_mm'), 4)} mm (truth {self._best_focus_mm:.4f} mm)"
            )
        for summary in summaries:
            if summary.pipeline.startswith(WAVEFRONT_PREFIX) and "wavefront_z4_um" in summary.metrics:
                n_pairs = int(summary.metrics["wavefront_n_pairs"] or 0)
                self.console.print(
                    f"Wavefront of {pluralize(n_pairs, 'pair')} of donuts: aberrations "
                    f"{_format_number(summary.metrics['wavefront_field_fwhm_arcsec'])}″, focus "
                    f"{_format_number(summary.metrics['wavefront_focus_offset_um'], 1)} ± "
                    f"{_format_number(summary.metrics['wavefront_focus_offset_error_um'], 1)} µm"
                )
        latencies = [
            exposure.complete_s - exposure.delivered_s
            for exposure in self.progress.exposures.values()
            if exposure.complete_s is not None and exposure.delivered_s is not None
        ]
        self.console.print(
            f"{self.progress.n_complete} of {len(self.progress.exposures)} exposures were processed in "
            f"{self.progress.elapsed_s():.0f} s. The median time from the last raw to the verdict was "
            f"{sorted(latencies)[len(latencies) // 2]:.1f} s."
            if latencies
            else "No exposure was processed."
        )
        self.console.print(f"A copy of the night report is in {self.folder / 'report.html'}.", markup=False)
        return {exposure_id: summary.verdict for exposure_id, summary in by_exposure.items()}


def write_binned_camera(folder: Path) -> Path:
    """Write the definition of the built-in night's camera into a folder, and return its path."""
    path = folder / "cameras" / "LSSTComCam.yaml"
    path.parent.mkdir(exist_ok=True)
    path.write_text(BINNED_CAMERA_YAML, encoding="utf-8")
    return path


def run_demo(
    *,
    plan_path: Path | None,
    folder: Path,
    workers: int,
    port: int,
    exit_after_night: bool,
    full_size: bool = False,
    small: bool = False,
) -> bool:
    """Run the demo; return whether every exposure is complete and every verdict matches the truth."""
    plan = load_plan(plan_path or NIGHTS / ("small_demo.yaml" if small else "demo.yaml"))
    prepare_folder(folder)
    if plan_path is None and not (full_size or small):
        plan = plan.model_copy(update={"camera": str(write_binned_camera(folder))})
    # Use a fixed width if the output goes to a log file; a terminal reports its own width.
    console = Console(file=get_raw_stdout(), width=None if sys.stdout.isatty() else 120, highlight=False)
    demo = Demo(plan, folder, n_workers=workers, port=port, console=console, is_builtin_night=plan_path is None)
    return demo.run(exit_after_night=exit_after_night)
