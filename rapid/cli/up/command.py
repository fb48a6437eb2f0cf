"""`rapid up`: run all of the system's processes (its "roles": head, workers, gather, display) on one machine."""

import contextlib
import signal
import sys
import threading
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, TextIO

import typer

from rapid.base.runtime.process_start import begin_startup, end_startup
from rapid.base.text.plurals import pluralize
from rapid.cli.adapter_options import list_adapter_options
from rapid.cli.options import CameraName, DataFolderOption, Host, Port
from rapid.cli.shared_options import add_options
from rapid.cli.stores import Stores
from rapid.cli.up.settings import (
    check_definitions,
    has_authentication,
    prepare_access,
    prepare_stores,
    protect_data_folder,
    resolve_camera,
    resolve_raws,
)

if TYPE_CHECKING:
    from rapid.system.role_settings import RoleSettings
    from rapid.system.scaling import WorkerScaler
    from rapid.system.supervisor import Supervisor

MAX_SILENCE_S = 40.0
"""Time after which a role that does not respond is replaced [s]."""

DISPLAY_WAIT_S = 120.0
"""Maximum time for which the message that the workers are ready waits for the display [s]."""


@add_options(**list_adapter_options("up"))
def up(
    folder: Annotated[
        str | None,
        typer.Argument(help="Folder or s3:// URL where raws arrive. Their headers tell the camera [RAPID_RAWS]."),
    ] = None,
    camera: CameraName = None,
    raws: Annotated[str | None, typer.Option(help="The same as FOLDER.")] = None,
    data: DataFolderOption = None,
    workers: Annotated[
        int | None,
        typer.Option(
            min=1, help="Number of workers; by default one per core and CCD, as memory allows [RAPID_WORKERS]."
        ),
    ] = None,
    wavefront_workers: Annotated[
        int | None,
        typer.Option(
            min=0, help="Number of additional workers for wavefronts; by default 1 if the camera has wavefront sensors."
        ),
    ] = None,
    max_workers: Annotated[
        int | None,
        typer.Option(
            min=1, help="Maximum number of workers that users can scale to on the display; twice the cores by default."
        ),
    ] = None,
    port: Port = None,
    host: Host = None,
    redis: Annotated[
        str | None, typer.Option(help="Use this Redis or Valkey server instead of starting one [RAPID_REDIS_URL].")
    ] = None,
    **adapter_settings: Any,
) -> None:
    """Run all roles on one machine and process the raws that arrive, until stopped.

    Example: rapid up /data/tonight

    Settings come from rapid.yaml in the current folder, or from --config FILE. `rapid config` shows them.

    Press Ctrl-C to stop. Running jobs are finished, or kept for the next start.
    """
    begin_startup()
    from rapid.definitions.pipeline.store import default_pipeline_registry
    from rapid.system.camera import load_and_register_camera
    from rapid.system.limit_files import check_requirements
    from rapid.system.pools import find_dedicated_pools
    from rapid.system.running_system import remember_fwhm_limit
    from rapid.system.scaling import WorkerScaler, get_max_workers
    from rapid.system.settings import make_settings
    from rapid.system.supervisor import Supervisor
    from rapid.system.worker_count import count_default_workers

    if folder is not None and raws is not None:
        raise typer.BadParameter("give the raws either as FOLDER or with --raws, not both")
    settings = make_settings(
        inherit_from_running_system=False,
        camera=camera,
        raws=folder or raws,
        data=data,
        workers=workers,
        port=port,
        host=host,
        redis_url=redis or None,
        **adapter_settings,
    )

    settings, folders = resolve_raws(settings)
    protect_data_folder(settings.data)
    settings = resolve_camera(settings, folders)
    check_definitions(settings)
    if settings.requirements:  # Otherwise several roles would each fail at it, and be restarted.
        check_requirements(settings)
    starts_redis = redis == "" or "redis_url" not in settings.model_fields_set
    prepare_stores(settings, folders, starts_redis=starts_redis)
    settings, sign_in = prepare_access(settings)
    remember_fwhm_limit(settings.data, settings.max_fwhm_arcsec)

    definition = load_and_register_camera(settings.camera)
    n_workers = settings.workers or min(count_default_workers(definition), len(definition.detectors))
    pool_workers = find_dedicated_pools(default_pipeline_registry(), camera=settings.camera)
    if wavefront_workers is not None:
        pool_workers["wavefront"] = wavefront_workers
    pool_note = "".join(f", {n} for {pool}" for pool, n in pool_workers.items() if n)
    worker_note = f"{pluralize(n_workers, 'worker')}{pool_note}"

    supervisor = Supervisor(settings, n_workers=n_workers, pool_workers=pool_workers, embedded=starts_redis)
    max_workers = max(max_workers or get_max_workers(n_workers), n_workers)
    scaler = WorkerScaler(supervisor, settings.camera, max_workers=max_workers)

    stop = threading.Event()
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, lambda *_: stop.set())
    _print_line(f"rapid: starting the analysis of {settings.camera} with {worker_note}; data in {settings.data}")
    with _run_roles(settings, supervisor, scaler):
        has_printed_addresses = _start_reports(settings, supervisor, folders, stop)
        if url := supervisor.wait_for_display(stop):
            _print_display(settings, url, sign_in)
        _print_sources(settings, _describe_redis(supervisor, is_embedded=starts_redis))
        has_printed_addresses.set()
        end_startup()

        stop.wait()
        _print_line("rapid: stopping, workers finish their jobs")
    _print_line("rapid: stopped")


@contextlib.contextmanager
def _run_roles(settings: "RoleSettings", supervisor: "Supervisor", scaler: "WorkerScaler") -> Iterator[None]:
    """Run the roles within the context, and let other commands find them."""
    from rapid.system.running_system import write_running_settings

    supervisor.max_silence_s = MAX_SILENCE_S
    supervisor.on_restart = lambda role, status: _print_line(
        f"{role} ended with status {status}; restarting it. Its last log lines:\n{supervisor.read_log_tail(role)}",
        sys.stderr,
    )
    with contextlib.ExitStack() as exit_stack:
        exit_stack.callback(supervisor.stop)
        exit_stack.callback(scaler.stop)
        supervisor.start()
        running = {"camera": settings.camera, "raws": settings.raws, "redis_url": supervisor.redis_url}
        exit_stack.enter_context(write_running_settings(settings.data, running))
        scaler.start()
        yield


def _start_reports(
    settings: "RoleSettings", supervisor: "Supervisor", folders: list[Path], stop: threading.Event
) -> threading.Event:
    """Report the workers' start and the camera's guesses in threads. Set the returned event after the addresses."""
    from rapid.definitions.exposure.common_keys import has_rubin_headers
    from rapid.system.camera import load_and_register_camera
    from rapid.system.preparation import report_worker_startup

    has_printed_addresses = threading.Event()
    options = {
        "n_workers": sum(role.startswith("worker-") for role in supervisor.role_names),
        "report": partial(_report_workers, has_printed_addresses=has_printed_addresses),
        "stop": stop,
    }
    arguments = supervisor.redis_url, settings.camera
    threading.Thread(target=report_worker_startup, args=arguments, kwargs=options, daemon=True).start()

    if not has_rubin_headers(load_and_register_camera(settings.camera)):
        threading.Thread(target=_follow_guesses, args=(supervisor, folders[:1], stop), daemon=True).start()
    return has_printed_addresses


def _print_display(settings: "RoleSettings", url: str, sign_in: str) -> None:
    _print_line(f"display   {url}")
    if "host" not in settings.model_fields_set:
        _print_line("          only from this computer; --host 0.0.0.0 lets others open it")
    if sign_in:
        _print_line(f"sign in   {url}#token={sign_in}")
        _print_line("          open this link to grade exposures, write notes and acknowledge alerts")
    elif not has_authentication(settings):
        _print_line("          read-only, because the token is set to nothing")


def _describe_redis(supervisor: "Supervisor", *, is_embedded: bool) -> str:
    """Return the URL of Redis that is printed for scripts. It has a generated password, but never one of the user's."""
    from rapid.base.text.plain_text import strip_credentials
    from rapid.redaction import hide_known_secrets

    if is_embedded and not supervisor.settings.valkey_password:
        return supervisor.redis_url
    return hide_known_secrets(strip_credentials(supervisor.redis_url))


def _print_sources(settings: "RoleSettings", redis_url: str) -> None:
    """Print the other addresses."""
    from rapid.redaction import hide_known_secrets
    from rapid.system.adapters.selection import select_adapters

    _print_line(f"raws      {hide_known_secrets(settings.raws)}")
    for adapter in select_adapters(settings).values():
        for word, address in adapter.describe().items():
            _print_line(f"{word:9} {hide_known_secrets(address)}")
    _print_line(f"redis     {redis_url}")
    _print_line("Ctrl-C stops the analysis.")


def _follow_guesses(supervisor: "Supervisor", folders: list[Path], stop: threading.Event) -> None:
    from rapid.cli.up.guesses import GuessReporter, revise_definitions

    def revise() -> None:
        for line in (line for folder in folders for line in revise_definitions(folder, settings.data)):
            _print_line(line)
            supervisor.restart_roles()

    settings = supervisor.settings
    with Stores(settings.camera, data=settings.data, redis_url=supervisor.redis_url) as stores:
        GuessReporter(stores, _print_line).follow(stop, revise)


def _report_workers(text: str, *, has_printed_addresses: threading.Event) -> None:
    """Print how far the workers are. "ready" follows the addresses, because scripts wait for it and then read them."""
    if text.startswith("ready"):
        has_printed_addresses.wait(DISPLAY_WAIT_S)
    _print_line(f"workers   {text}")


def _print_line(text: str, stream: TextIO | None = None) -> None:
    """Print a line in one piece. ``print`` writes the text and the line break separately, so threads could merge lines."""
    stream = stream or sys.stdout
    stream.write(f"{text}\n")
    stream.flush()
