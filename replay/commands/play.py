"""`rapid replay play` and `rapid replay ctl`: play a recorded night into a running system, or into a new one."""

import contextlib
import json
import logging
import math
import signal
import sys
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plain_text import get_raw_stdout
from rapid.base.text.plurals import pluralize
from rapid.config import reveal_secret
from rapid.errors import ConfigurationError
from rapid.stores.results.store import open_results_in
from replay.commands.record import warn_of_missing_inputs

if TYPE_CHECKING:
    from replay.playing.clock import NightClock
    from replay.playing.player import Player, PlayProgress
    from replay.playing.system import SystemOptions
    from replay.playing.targets import RawTarget, SystemTarget
    from replay.recording.models import Recording

DEFAULT_SOCKET = Path("rapid-replay.sock")

LATE_WARNING_S = 2.0
"""Maximum delay of a raw before a warning is printed [s]."""


def play(
    recording: Annotated[Path, typer.Argument(help="Recording, a folder or .zip.")],
    to: Annotated[
        str,
        typer.Option(
            help="Destination of the raws: a directory or s3://bucket/prefix. With --system, it is optional and must be a bucket."
        ),
    ] = "",
    system: Annotated[
        Path | None, typer.Option(help="Start a separate installation in this empty folder, and send the raws to it.")
    ] = None,
    straight: Annotated[
        bool,
        typer.Option("--direct", help="With --system: give raws to the head directly, without a watched folder."),
    ] = False,
    out: Annotated[Path | None, typer.Option(help="With --system: record the results here.")] = None,
    speed: Annotated[
        str, typer.Option(help="Playback speed: 1 for real time, 10 for ten times as fast, or max.")
    ] = "1",
    step: Annotated[
        bool,
        typer.Option("--step", help="Pause before every event; type '.' or run `rapid replay ctl step` to continue."),
    ] = False,
    redis: Annotated[
        str | None,
        typer.Option(
            help="URL of the Redis server that receives control changes and requests. Its simulated clock follows the night."
        ),
    ] = None,
    data: Annotated[Path | None, typer.Option(help="Data folder of the target installation, for exclusions.")] = None,
    notify: Annotated[
        str,
        typer.Option(help="With S3: URL /notify of the head or of ingest, which gets a notification for every object."),
    ] = "",
    seed: Annotated[
        int | None, typer.Option(help="Shuffle the raws of each exposure; the same seed gives the same order.")
    ] = None,
    loops: Annotated[int, typer.Option(min=0, help="Number of times to play the night; 0 repeats forever.")] = 1,
    max_gap: Annotated[float | None, typer.Option(min=0, help="Maximum pause between two events [s].")] = None,
    begin: Annotated[float, typer.Option("--from", min=0, help="Start at this time of the night [s].")] = 0.0,
    workers: Annotated[
        int | None, typer.Option(min=1, help="With --system: number of workers; the recording's by default.")
    ] = None,
    threads: Annotated[int, typer.Option(min=1, help="Number of raws simulated in parallel.")] = 1,
    plain: Annotated[bool, typer.Option("--uncompressed", help="Write raws without tile compression.")] = False,
    faults: Annotated[
        Path | None, typer.Option(help="YAML file with additional faults to inject; see docs/reference/files.md.")
    ] = None,
    control: Annotated[Path, typer.Option(help="Socket for `rapid replay ctl`.")] = DEFAULT_SOCKET,
    archive: Annotated[
        list[Path] | None,
        typer.Option(
            metavar="FOLDER",
            help="Look below this folder for raws and calibs that are recorded by checksum; may be repeated.",
        ),
    ] = None,
) -> None:
    """Play a recorded night.

    Example: rapid replay play night.zip --to raws --redis redis://127.0.0.1 --speed 10
    """
    from replay.playing.clock import NightClock
    from replay.playing.player import find_end_time
    from replay.recording.events import RawsEvent
    from replay.recording.files import read_recording

    night = read_recording(recording, archives=archive or ())
    warn_of_missing_inputs(night)
    if faults is not None:
        from replay.playing.fault_files import load_faults
        from replay.playing.faults import with_faults

        night = with_faults(night, load_faults(faults))
    if not any(isinstance(event, RawsEvent) for event in night.events):
        raise ConfigurationError("recording", f"no raw arrives in {recording}: there is nothing to play")
    clock = NightClock(_parse_speed(speed), stepping=step)
    clock.ends_at_s = find_end_time(night)
    if begin:
        clock.seek(begin)
    if system is not None:
        from replay.playing.system import SystemOptions

        if loops != 1:
            raise ConfigurationError(
                "loops", "--system plays a night only once, because the system does not process an exposure again"
            )
        options = SystemOptions(
            n_workers=workers, has_in_process_head=straight, raws=_validate_bucket_option(to, notify, redis)
        )
        _play_in_system(night, system, clock, options, out=out, seed=seed, max_gap_s=max_gap, control=control)
        return
    for name, value in (("direct", straight), ("out", out), ("workers", workers)):
        if value:
            raise ConfigurationError(name, "requires --system DIR")
    if not to:
        raise ConfigurationError("to", "specify where raws go: --to DIR, --to s3://..., or --system DIR")
    from replay.playing.player import Player
    from replay.recording.file_finder import FileFinder

    if night.inputs is not None:
        FileFinder(night).check([file for file in night.inputs.list_files() if file.name.startswith("raws/")])
    with _recorded_camera(night):
        night = _apply_faults(night)
        player = Player(
            night,
            _make_target(to, notify),
            clock,
            system_target=_connect_system(night, redis, data),
            seed=seed,
            loops=loops,
            max_gap_s=max_gap,
            n_threads=threads,
            compress=not plain,
        )
        _play_with_controls(player, clock, control)
    for problem in player.progress.problems:
        print(f"rapid: {problem}", file=sys.stderr)
    if player.progress.problems:
        raise typer.Exit(1)


@contextlib.contextmanager
def _recorded_camera(night: "Recording") -> Iterator[None]:
    """Make the recorded camera known to this process, without writing into a folder of the user."""
    if not night.manifest.camera_yaml:
        yield
        return
    from rapid.system.camera import load_and_register_camera
    from replay.playing.recorded_camera import camera_file

    with tempfile.TemporaryDirectory(prefix="rapid-camera-") as folder:
        load_and_register_camera(camera_file(night, Path(folder)))
        yield


def _apply_faults(night: "Recording") -> "Recording":
    """Apply the raw faults to a night. Process faults need --system and are dropped."""
    from replay.playing.fault_check import check_exposures
    from replay.playing.faults import RawFault, apply_raw_faults, list_faults
    from replay.recording.events import FaultEvent

    check_exposures(night)
    for _, fault in list_faults(night):
        if not isinstance(fault, RawFault):
            print(f"rapid: fault {fault.kind} is left out: it needs a system of its own, --system", file=sys.stderr)
    faulty = apply_raw_faults(night)
    faulty.events = [event for event in faulty.events if not isinstance(event, FaultEvent)]
    return faulty


def _validate_bucket_option(to: str, notify: str, redis: str | None) -> str:
    """Check the options that go with ``--system``, and return the bucket for the raws; empty to use a folder."""
    from rapid.stores.products.s3 import is_s3_uri

    if redis or notify:
        raise ConfigurationError("system", "--system starts its own job queue and head: omit --redis and --notify")
    if to and not is_s3_uri(to):
        raise ConfigurationError(
            "system", "--system has its own folder for raws: omit --to, or give it a bucket, s3://..."
        )
    return to


def _parse_speed(text: str) -> float:
    if text == "max":
        return math.inf
    try:
        return float(text)
    except ValueError as error:
        raise ConfigurationError("speed", f"{text!r} is neither a number nor max") from error


def _make_target(to: str, notify: str) -> "RawTarget":
    from rapid.stores.products.s3 import is_s3_uri
    from rapid.stores.products.store import url_to_path
    from rapid.system.settings import make_settings
    from replay.playing.targets import BucketTarget, DirectoryTarget

    if is_s3_uri(to):
        secret = make_settings().ingest_secret if notify else None
        return BucketTarget(to, notify_url=notify, secret=reveal_secret(secret))
    if notify:
        raise ConfigurationError("notify", "a directory is watched: only a bucket sends notifications")
    return DirectoryTarget(url_to_path(to))


def _connect_system(night: "Recording", redis: str | None, data: Path | None) -> "SystemTarget | None":
    if redis is None:
        return None
    from rapid.coordination.control.store import ControlStore
    from rapid.definitions.pipeline.store import default_pipeline_registry
    from rapid.job_queue.client import JobQueue
    from replay.playing.targets import SystemTarget

    camera = night.camera()
    job_queue = JobQueue(redis, camera.name, outage_s=10.0)
    job_queue.load_lua_functions()
    if not job_queue.status().leader:
        raise ConfigurationError(
            "redis", f"no head of {camera.name} is active there: is a system for that camera running?"
        )
    results = open_results_in(data) if data is not None else None
    return SystemTarget(
        camera,
        job_queue,
        control=ControlStore(job_queue.connection, camera, default_pipeline_registry()),
        results=results,
    )


def _describe_progress(progress: "PlayProgress") -> dict[str, Any]:
    """Return what `rapid replay ctl` shows of a night."""
    counts = {"steps": progress.n_done, "of": progress.n_steps, "raws": progress.n_raws, "round": progress.n_loops}
    return counts | {"duration_s": progress.duration_s, "last": progress.last}


def _play_with_controls(player: "Player", clock: "NightClock", control: Path) -> None:
    from replay.playing.control import KEY_HELP, ControlSocket, read_terminal_keys

    control_socket = ControlSocket(control, clock, lambda: _describe_progress(player.progress))
    with control_socket, read_terminal_keys(clock) as has_keys, _ProgressLine(player, clock):
        if has_keys:
            print(KEY_HELP)
        try:
            player.run()
        except KeyboardInterrupt:
            clock.stop()
    progress = player.progress
    rounds = f" in {progress.n_loops} rounds" if progress.n_loops > 1 else ""
    print(f"{pluralize(progress.n_raws, 'raw')} delivered{rounds}, {progress.n_done} of {progress.n_steps} steps")
    if player.progress.late_s > LATE_WARNING_S:
        print(
            f"rapid: up to {player.progress.late_s:.0f} s late, because raws are rendered or accepted too slowly; "
            "use a lower --speed, or --threads",
            file=sys.stderr,
        )


class _ProgressLine:
    """Shows the progress of the night on one line of the terminal."""

    def __init__(self, player: "Player", clock: "NightClock") -> None:
        self._player = player
        self._clock = clock
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._show_position, name="progress", daemon=True)

    def __enter__(self) -> None:
        if sys.stdout.isatty():
            self._thread.start()

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        if self._thread.is_alive():
            self._thread.join(2.0)
            print()

    def _show_position(self) -> None:
        while not self._stopped.wait(0.25):
            progress = self._player.progress
            speed = f"{self._clock.rate:g}x" if math.isfinite(self._clock.rate) else "max"
            print(
                f"\r\033[K{self._clock.position_s:8.1f} of {progress.duration_s:.0f} s  {speed}  "
                f"{self._clock.state.value}  {pluralize(progress.n_raws, 'raw')}  {progress.last}",
                end="",
                flush=True,
                file=get_raw_stdout(),
            )


def _play_in_system(
    night: "Recording",
    folder: Path,
    clock: "NightClock",
    options: "SystemOptions",
    *,
    out: Path | None,
    seed: int | None,
    max_gap_s: float | None,
    control: Path,
) -> None:
    import structlog

    from replay.playing.clock import ClockState
    from replay.playing.control import ControlSocket, read_terminal_keys
    from replay.playing.night import replay_night
    from replay.recording.files import write_replay

    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))  # for the builds
    state: dict[str, Any] = {}

    def report_progress(progress: "PlayProgress") -> None:
        state.update(_describe_progress(progress))
        if progress.n_done % 50 == 0 or progress.n_done == progress.n_steps:
            print(
                f"{progress.position_s:8.1f} of {progress.duration_s:.0f} s  {pluralize(progress.n_raws, 'raw')}  {progress.last}",
                flush=True,
            )

    with ControlSocket(control, clock, lambda: dict(state)), read_terminal_keys(clock), _stop_night_on_ctrl_c(clock):
        replayed = replay_night(
            night,
            folder,
            clock=clock,
            seed=seed,
            max_gap_s=max_gap_s,
            options=replace(options, with_outputs=out is not None),
            on_step=report_progress,
            is_load_test=out is None and math.isfinite(clock.rate),
        )
    if out is not None:
        write_replay(replayed, out)
    n_complete = sum(summary.is_complete for summary in replayed.summaries)
    print(f"{n_complete} of {len(replayed.summaries)} summaries complete")
    _print_incident(night, replayed)
    for note in replayed.manifest.notes:
        print(f"note: {note}")
    violations = {name: problems for name, problems in replayed.manifest.invariants.items() if problems}
    for name, problems in violations.items():
        for problem in problems:
            print(f"rapid: {name}: {problem}", file=sys.stderr)
    if clock.state is ClockState.STOPPED:
        print(f"rapid: the night was ended after {state.get('steps', 0)} of its steps", file=sys.stderr)
    if violations:
        raise typer.Exit(1)


@contextlib.contextmanager
def _stop_night_on_ctrl_c(clock: "NightClock") -> Iterator[None]:
    """Let Ctrl-C end the night and keep its results; a second Ctrl-C ends everything at once."""
    previous_handler = signal.getsignal(signal.SIGINT)

    def stop_night(*_: object) -> None:
        signal.signal(signal.SIGINT, previous_handler)
        print(
            "rapid: the night ends; raws that have arrived are finished. Press Ctrl-C again to stop at once",
            file=sys.stderr,
        )
        clock.stop()

    signal.signal(signal.SIGINT, stop_night)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous_handler)


def _print_incident(night: "Recording", replayed: "Recording") -> None:
    """Print the times of a slow exposure in the recording and in the replay."""
    recorded_incident, replayed_incident = night.manifest.incident, replayed.manifest.incident
    if recorded_incident is None or replayed_incident is None:
        return
    if recorded_incident.wait is not None and replayed_incident.wait is not None:
        print(
            f"{recorded_incident.subject} took {recorded_incident.wait.took_s:g} s from its last raw then, its own jobs {recorded_incident.wait.alone_s:g} s; now "
            f"{replayed_incident.wait.took_s:g} s, its own jobs {replayed_incident.wait.alone_s:g} s"
        )
    jobs = {(job.pipeline, job.detector): job for job in replayed_incident.slowest}
    for job in recorded_incident.slowest[:1]:
        replayed_job = jobs.get((job.pipeline, job.detector))
        comparison = (
            f"{replayed_job.total_s:g} s, {replayed_job.step} {replayed_job.step_s:g} s"
            if replayed_job
            else "is not among the slowest"
        )
        print(
            f"{job.detector} under {job.pipeline} took {job.total_s:g} s then, {job.step} {job.step_s:g} s; now {comparison}"
        )


def ctl(
    command: Annotated[list[str], typer.Argument(help="pause, resume, seek S, step [N], speed X, status or stop.")],
    control: Annotated[Path, typer.Option(help="Control socket of the running replay.")] = DEFAULT_SOCKET,
    as_json: Annotated[bool, typer.Option("--json", help="Print as JSON.")] = False,
) -> None:
    """Control a running replay.

    Example: rapid replay ctl seek 120
    """
    from replay.playing.control import send_command

    response = send_command(control, " ".join(command))
    if as_json:
        print(json.dumps(response))
        return
    speed = response.get("speed")
    print(
        f"{response['state']} at {response['position_s']} s, {'max' if speed is None else f'{speed:g}x'}, "
        f"step {response.get('steps', 0)} of {response.get('of', 0)}"
    )
