"""`rapid replay record`: record the night of a running system, live or afterwards."""

import asyncio
import signal
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plain_text import get_raw_stdout, one_line
from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError, StoreError
from replay.commands.arguments import read_day
from replay.recording.models import PixelKind

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.stores.results.store import ResultsStore
    from rapid.system.settings import RoleSettings
    from replay.recording.models import Recording
    from replay.recording.recorder import CollectedNight


def record(
    out: Annotated[Path, typer.Option(help="Folder or .zip to write.")],
    from_results: Annotated[
        int | None,
        typer.Option(parser=read_day, metavar="DAY", help="Record this past night (20261120) from the results store."),
    ] = None,
    camera: Annotated[str | None, typer.Option(help="Name or file of the camera.")] = None,
    redis: Annotated[str | None, typer.Option(help="URL of the system's Redis, whose events are recorded.")] = None,
    data: Annotated[Path | None, typer.Option(help="Data folder that contains the results store.")] = None,
    results: Annotated[str | None, typer.Option(help="URL of the results store, if it is elsewhere.")] = None,
    raws: Annotated[str | None, typer.Option(help="Where raws arrive: a directory or s3://bucket/prefix.")] = None,
    truth: Annotated[
        Path | None, typer.Option(help="The truth/ folder of simulated raws, so that a replay has the same pixels.")
    ] = None,
    day_obs: Annotated[
        int | None, typer.Option(parser=read_day, metavar="DAY", help="Record only this night's exposures.")
    ] = None,
    until_idle: Annotated[
        float, typer.Option(min=0, help="End after this time without a new raw [s]; 0 for never.")
    ] = 0.0,
    pixels: Annotated[
        PixelKind | None,
        typer.Option(
            help="How to store the raws. By default `original`, above 2 GB `checksum`, and `seed` if they were simulated."
        ),
    ] = None,
    binning: Annotated[int, typer.Option(min=2, max=64, help="Binning factor, with --pixels binned.")] = 8,
    no_results: Annotated[bool, typer.Option("--no-results", help="Do not record the results.")] = False,
    title: Annotated[str, typer.Option(help="Title of the recording.")] = "",
    overwrite: Annotated[bool, typer.Option("--overwrite", help="Replace an existing recording.")] = False,
) -> None:
    """Record a night.

    Example: rapid replay record --from-results 20261120 --raws night/raws --data data --out n.zip
    """
    from rapid.definitions.exposure.ids import exposure_id_to_day_obs
    from rapid.definitions.fwhm_limit import read_fwhm_limit
    from rapid.stores.results.location import check_database_exists
    from rapid.stores.results.store import open_results
    from rapid.system.camera import load_and_register_camera
    from rapid.system.running_system import recall_raw_folders, recall_requirements
    from rapid.system.settings import make_settings
    from replay.recording.complete_night import save_complete_night
    from replay.recording.recorder import Recorder, read_stored_arrivals

    overrides = {"camera": camera, "redis_url": redis, "data": data, "results_url": results, "raws": raws}
    settings = make_settings(inherit_from_running_system=True, uses_camera=True, **overrides)
    requirements = recall_requirements(settings.data) or settings.requirements
    settings = settings.model_copy(update={"requirements": requirements, "max_fwhm_arcsec": read_fwhm_limit()})
    if settings.results_url:
        check_database_exists(settings.results_url)
    last_folders = recall_raw_folders(settings.data)
    if not settings.raws and len(last_folders) == 1:
        settings = settings.model_copy(update={"raws": str(last_folders[0])})
    if not settings.raws:
        raise ConfigurationError("raws", "specify where raws arrive with --raws DIR")
    if truth is not None and not truth.is_dir():
        raise ConfigurationError("truth", f"{truth} is not a folder")
    if out.exists() and not overwrite:
        raise ConfigurationError("out", f"{out} exists already; --overwrite replaces a recording")
    camera_definition = load_and_register_camera(settings.camera)
    if from_results is not None:
        notes = read_stored_arrivals(settings.raws, camera=camera_definition, day_obs=from_results)
        if redis is not None:
            _read_job_queue_events(redis, camera_definition.name, notes)
    else:
        notes = asyncio.run(_record_live(settings, camera_definition, day_obs=day_obs, idle_s=until_idle))
    with open_results(settings.results) as store:
        nights = {exposure_id_to_day_obs(raw.exposure) for raw in notes.raws}
        _settle(nights, store, camera_definition, settings)
        _match_results(notes, nights, store, camera_definition, settings.raws)
        recorder = Recorder(camera_definition, store)
        recording = recorder.record(notes, truth=truth or find_truth_folder(settings.raws), title=title or out.stem)
        if no_results:
            recording.results, recording.summaries = [], []
        recording = save_complete_night(
            recording, notes, store, settings, out, pixels=pixels, binning=binning, overwrite=overwrite
        )
    size = (
        out.stat().st_size if out.is_file() else sum(path.stat().st_size for path in out.rglob("*") if path.is_file())
    )
    print(
        f"{out}: {pluralize(recording.exposures, 'exposure')}, {pluralize(recording.n_raws, 'raw')}, {len(recording.results)} tables of results, "
        f"{recording.manifest.duration_s:.0f} s, {size / 1000:.0f} kB"
    )
    if recording.manifest.pixels is PixelKind.CHECKSUM:
        print("It has only the checksums of raws and calibs. If they have moved, play it with --archive FOLDER")
    if not recording.manifest.is_exact:
        print("rapid: a replay will have other pixels, so that no value can be compared", file=sys.stderr)
    warn_of_missing_inputs(recording)
    if not no_results and (unfinished := _find_unfinished_exposures(recording)):
        print(
            f"rapid: {len(unfinished)} of them had no complete summary: {', '.join(map(str, unfinished[:5]))}"
            f"{' ...' if len(unfinished) > 5 else ''}. If the night continues, record it again later",
            file=sys.stderr,
        )


def warn_of_missing_inputs(recording: "Recording") -> None:
    """Print the inputs that could not be recorded."""
    for name in recording.inputs.not_recorded if recording.inputs else ():
        print(f"rapid: results may differ, because the recording lacks {one_line(name)}", file=sys.stderr)


def _settle(nights: set[int], results: "ResultsStore", camera: "Camera", settings: "RoleSettings") -> None:
    """Wait until the verdicts of some nights are final, and renew them here if no gather is running."""
    from rapid.gather.settling.settler import Settler
    from rapid.stores.products.store import open_products

    settler = Settler(results, open_products(settings.products), camera, requirements=settings.requirements)
    with suppress(StoreError):  # The user may have no right to write.
        for run in {night.run for night in settler.store.list_nights(camera.name) if night.day_obs in nights}:
            list(settler.settle(nights, run=run))
    for day_obs in sorted(nights.intersection(results.due_nights(camera.name))):
        print(f"rapid: the verdicts of {day_obs} are not final, so a replay may give others", file=sys.stderr)


def _match_results(
    collected: "CollectedNight", nights: set[int], results: "ResultsStore", camera: "Camera", raws: str
) -> None:
    """Correct the collected raws with the results of their nights, and report the raws that are gone."""
    from rapid.outside.arrival.raw_locator import RawLocator
    from replay.recording.measured_raws import match_measured_raws, order_backlog

    summaries = []
    for day_obs in nights:
        summaries += results.summaries(camera.name, day_obs=day_obs, limit=None)
    gone = match_measured_raws(collected, summaries, RawLocator.for_role(camera, results, raws))
    order_backlog(collected, summaries)
    if gone:
        print(
            f"rapid: {pluralize(gone, 'measured raw')} cannot be found, such as {one_line(gone[0])}",
            file=sys.stderr,
        )


def _find_unfinished_exposures(recording: "Recording") -> list[int]:
    """Return the exposures that have raws but no complete summary."""
    complete = {summary.exposure for summary in recording.summaries if summary.is_complete}
    return sorted(recording.exposures.keys() - complete)


def find_truth_folder(raws: str) -> Path | None:
    """Return the folder with the true input values that the simulator wrote beside its raws; None if there is none."""
    if "://" in raws:
        return None
    folder = Path(raws).parent / "truth"
    return folder if folder.is_dir() else None


def _read_job_queue_events(url: str, camera: str, notes: "CollectedNight") -> None:
    """Read the events that the job queue still holds."""
    from datetime import UTC, datetime

    from rapid.coordination.next_visit import store as visits
    from rapid.job_queue.client import JobQueue
    from replay.recording.announced_visits import read_announcements

    with JobQueue(url, camera, outage_s=5.0) as job_queue:
        last_id = "0"
        while events := job_queue.events(last_id, timeout_s=0.01):
            last_id = events[-1].event_id
            notes.add_events(events)
        last_id = "0-0"
        while entries := job_queue.execute(visits.follow, last_id, timeout_s=0.01):
            last_id = entries[-1].entry_id
            notes.visits += read_announcements(entries)
        notes.times.add(datetime.now(UTC).timestamp() * 1000, job_queue.now_ms())


async def _record_live(
    settings: "RoleSettings", camera: "Camera", *, day_obs: int | None, idle_s: float
) -> "CollectedNight":
    from rapid.job_queue.client import AsyncJobQueue
    from rapid.system.settings import require_redis_url
    from replay.recording.live import LiveRecorder

    stop = asyncio.Event()
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(signal_number, stop.set)

    def report_progress(notes: "CollectedNight") -> None:
        if not sys.stdout.isatty():
            return  # a log needs no line for every raw
        print(
            f"\r{len(notes.raws)} raws of {len({raw.exposure for raw in notes.raws})} exposures",
            end="",
            flush=True,
            file=get_raw_stdout(),
        )

    async with AsyncJobQueue(require_redis_url(settings), camera.name, outage_s=5.0) as job_queue:
        await job_queue.time()  # reports an unreachable broker before the wait begins
        print(f"following {settings.raws}; Ctrl-C ends the recording")
        recorder = LiveRecorder(
            camera, settings.raws, job_queue, day_obs=day_obs, idle_s=idle_s, on_arrival=report_progress
        )
        notes = await recorder.run(stop)
    if sys.stdout.isatty():
        print()
    return notes
