"""`rapid head|worker|gather|display`: run one role, as a pod does."""

import asyncio
from pkgutil import resolve_name
from typing import Any

from rapid.base.runtime.process_start import begin_startup, end_startup
from rapid.cli.options import (
    CameraName,
    DataFolderOption,
    Host,
    MetricsPort,
    Port,
    ProcessNameOption,
    RawsOption,
    RedisUrlOption,
    make_option,
)
from rapid.cli.shared_options import add_options

STARTUP_DURATION_S = 20.0
"""Time after which start-up counts as finished [s]. All long-lived objects exist by then; see `end_startup`."""
SYSTEM_OPTIONS = {"camera": CameraName, "redis_url": RedisUrlOption, "data": DataFolderOption}
ROLE_OPTIONS = {**SYSTEM_OPTIONS, "name": ProcessNameOption, "metrics_port": MetricsPort}
"""The options of every role, by the names of their settings."""


def run_role(target: str, **overrides: Any) -> None:
    """Run a role with the settings of the command line. ``target`` is its ``module:function``."""
    begin_startup()
    from rapid.base.runtime.open_files import raise_file_limit
    from rapid.definitions.metrics import check_site_metrics
    from rapid.system.logs import configure_logs
    from rapid.system.settings import make_settings

    async def run_with_startup_timer() -> None:
        asyncio.get_running_loop().call_later(STARTUP_DURATION_S, end_startup)
        await resolve_name(target)(settings)

    try:
        settings = make_settings(**overrides)
        configure_logs(format_=settings.log_format, level=settings.log_level)
        raise_file_limit()
        check_site_metrics()  # report invalid metric definitions now, not when a page needs them
        asyncio.run(run_with_startup_timer())
    finally:
        end_startup()  # needed if the role fails but the process continues, as in a test


@add_options(raws=RawsOption, **ROLE_OPTIONS)
def head(**settings: Any) -> None:
    """Run a head: find raws and enqueue their jobs. A second head waits as a standby."""
    run_role("rapid.system.run:run_head", **settings)


@add_options(
    **ROLE_OPTIONS,
    pools=make_option("--pools", "Worker pools to take jobs from, in order of preference [RAPID_POOLS]."),
    pinned=make_option("--pinned", "Process only these detectors [RAPID_PINNED]."),
)
def worker(**settings: Any) -> None:
    """Run a worker: process jobs."""
    run_role("rapid.system.run:run_worker", **settings)


@add_options(**ROLE_OPTIONS)
def gather(**settings: Any) -> None:
    """Run a gather: combine the results of an exposure's detectors into its summary."""
    run_role("rapid.system.run:run_gather", **settings)


@add_options(**SYSTEM_OPTIONS, host=Host, port=Port)
def display(**settings: Any) -> None:
    """Run the display and print its URL."""
    run_role("rapid.system.run:run_display", **settings)
