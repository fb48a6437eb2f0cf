"""Options that several commands have, and checks of days and exposure ids."""

from pathlib import Path
from typing import Annotated

import typer


def path(text: str) -> Path:
    """Return the path that an option names. An empty one, as from an unset variable, would be the current folder."""
    if not text:
        raise typer.BadParameter("must not be empty")
    return Path(text)


Redis = Annotated[str | None, typer.Option("--redis", help="URL of the Redis or Valkey server [RAPID_REDIS_URL].")]
CameraName = Annotated[str | None, typer.Option("--camera", help="Camera [RAPID_CAMERA].")]
Data = Annotated[Path | None, typer.Option(parser=path, help="Folder of results, products, calibs [RAPID_DATA].")]
Raws = Annotated[str | None, typer.Option("--raws", help="Where raws arrive: a directory or s3:// [RAPID_RAWS].")]
Host = Annotated[
    str | None, typer.Option("--host", help="Address of the display; 0.0.0.0 for other computers [RAPID_HOST].")
]
Port = Annotated[int | None, typer.Option("--port", help="Port of the display, 0 for a free one [RAPID_PORT].")]
Name = Annotated[str | None, typer.Option("--name", help="Unique name of this process [RAPID_NAME].")]
MetricsPort = Annotated[int | None, typer.Option(help="Port of /metrics, /healthz, /readyz [RAPID_METRICS_PORT].")]
AsJson = Annotated[bool, typer.Option("--json", help="Print as JSON.")]
Timeout = Annotated[float, typer.Option("--timeout", min=0.001, help="Timeout [s].")]
Wait = Annotated[bool, typer.Option("--wait", help="Wait until it has finished.")]


def read_day(text: int | str) -> int:
    """Return the observing day of an argument; anything else is a usage error."""
    from rapid.definitions.exposure.spellings import parse_day

    try:
        return parse_day(text)
    except ValueError as error:
        raise typer.BadParameter(str(error)) from None


def read_exposure(text: int | str) -> int:
    """Return the exposure id that an argument names; one of which a digit is lost is a mistake of usage."""
    from rapid.definitions.exposure.spellings import check_exposure_id

    try:
        number = int(text)
    except ValueError:
        raise typer.BadParameter(f"{str(text)[:40]!r} is not an exposure id") from None
    try:
        return check_exposure_id(number)
    except ValueError as error:
        raise typer.BadParameter(str(error)) from None
