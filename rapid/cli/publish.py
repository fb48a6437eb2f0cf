"""`rapid publish`: send results to RubinTV (the observatory's image pages), ConsDB (its database) and other systems."""

import asyncio
from typing import Annotated, Any

import typer

from rapid.cli.adapter_options import list_adapter_options
from rapid.cli.options import read_day
from rapid.cli.output import print_json
from rapid.cli.roles import ROLE_OPTIONS, run_role
from rapid.cli.shared_options import add_options


@add_options(**list_adapter_options("publish"), **ROLE_OPTIONS)
def publish(
    night: Annotated[
        list[int] | None,
        typer.Option(
            parser=read_day,
            metavar="DAY",
            help="Publish this past night to RubinTV's bucket, and to ConsDB if --consdb is given, then exit; needs no Redis.",
        ),
    ] = None,
    timeout_s: Annotated[float, typer.Option("--timeout", min=1, help="With --night: timeout [s].")] = 600.0,
    **overrides: Any,
) -> None:
    """Publish results to RubinTV, ConsDB and metric sinks, until stopped.

    Example: rapid publish --camera LSSTCam --rubintv "s3://rubintv?endpoint_url=http://s3:9000"

    Publish a past night again: rapid publish --camera LSSTCam --rubintv s3://rubintv --night 20261120
    """
    if not night:
        run_role("rapid.system.publish:run_publish", **overrides)
        return
    from rapid.system.logs import configure_logs
    from rapid.system.publish import publish_nights
    from rapid.system.settings import make_settings

    settings = make_settings(inherit_from_running_system=True, uses_camera=True, **overrides)
    configure_logs(format_=settings.log_format, level=settings.log_level)
    given = [name for name, value in overrides.items() if value]
    outcome = asyncio.run(publish_nights(settings, night or [], timeout_s=timeout_s, given=given))
    print_json(outcome)
    if not outcome["is_complete"]:
        raise typer.Exit(1)
