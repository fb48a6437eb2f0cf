"""`rapid publish`: send results to RubinTV (the observatory's image pages), ConsDB (its database) and other systems."""

import asyncio
import sys
from pathlib import Path
from typing import Annotated

import typer

from rapid.cli.options import (
    CameraName,
    DataFolderOption,
    MetricsPort,
    ProcessNameOption,
    RedisUrlOption,
    read_day,
)
from rapid.cli.output import print_json
from rapid.cli.publish_status import format_publish_status
from rapid.cli.roles import run_role


def publish(
    camera: CameraName = None,
    redis: RedisUrlOption = None,
    data: DataFolderOption = None,
    rubintv: Annotated[
        str | None, typer.Option(help="RubinTV's bucket: s3://... or a directory [RAPID_PUBLISH_RUBINTV].")
    ] = None,
    consdb: Annotated[str | None, typer.Option(help="ConsDB's REST server [RAPID_PUBLISH_CONSDB].")] = None,
    butler: Annotated[str | None, typer.Option(help="Butler repository for results [RAPID_PUBLISH_BUTLER].")] = None,
    channels: Annotated[
        Path | None, typer.Option(help="YAML file with your own RubinTV channels [RAPID_PUBLISH_CHANNELS].")
    ] = None,
    name: ProcessNameOption = None,
    metrics_port: MetricsPort = None,
    night: Annotated[
        list[int] | None,
        typer.Option(
            parser=read_day,
            metavar="DAY",
            help="Publish this past night to RubinTV's bucket, and to ConsDB if --consdb is given, then exit; needs no Redis.",
        ),
    ] = None,
    timeout_s: Annotated[float, typer.Option("--timeout", min=1, help="With --night: timeout [s].")] = 600.0,
    status: Annotated[
        bool,
        typer.Option("--status", hidden=True, help="As `rapid sinks status`: a table on a terminal, otherwise JSON."),
    ] = False,
    as_json: Annotated[bool, typer.Option("--json", hidden=True, help="With --status: print JSON.")] = False,
) -> None:
    """Publish results to RubinTV, ConsDB and metric sinks, until stopped.

    Example: rapid publish --camera LSSTCam --rubintv "s3://rubintv?endpoint_url=http://s3:9000"

    Publish a past night again: rapid publish --camera LSSTCam --rubintv s3://rubintv --night 20261120
    """
    overrides = {
        "camera": camera, "redis_url": redis, "data": data, "publish_rubintv": rubintv, "publish_consdb": consdb,
        "publish_butler": butler, "publish_channels": channels, "name": name, "metrics_port": metrics_port,
    }  # fmt: skip
    if not status and not night:
        run_role("publish:run_publish", **overrides)
        return
    from rapid.system.logs import configure_logs
    from rapid.system.publish import publish_nights, read_status
    from rapid.system.settings import make_settings

    settings = make_settings(inherit_from_running_system=True, uses_camera=True, **overrides)
    if status:
        publish_status = asyncio.run(read_status(settings))
        if publish_status is None:
            print(
                f"rapid: no publish role has reported its state: none is running for {settings.camera}", file=sys.stderr
            )
            raise typer.Exit(1)
        if as_json or not sys.stdout.isatty():
            print_json(publish_status)
        else:
            print(format_publish_status(publish_status))
        return
    configure_logs(format_=settings.log_format, level=settings.log_level)
    outcome = asyncio.run(publish_nights(settings, night or [], timeout_s=timeout_s, with_consdb=bool(consdb)))
    print_json(outcome)
    if not outcome["is_complete"]:
        raise typer.Exit(1)
