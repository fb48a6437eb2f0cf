"""`rapid visit`: announce a visit (a group of exposures) before it is taken; cancel and list announcements."""

import asyncio
import sys
from pathlib import Path
from typing import Annotated

import typer
from pydantic import ValidationError

from rapid.base.text.pasted_text import decode
from rapid.base.text.site_files import parse_json, read_json
from rapid.base.text.validation_errors import locate_first_error
from rapid.cli.output import print_json
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores
from rapid.coordination.next_visit.models import NextVisit, extract_messages
from rapid.definitions.camera.names import canonical_name
from rapid.errors import ConfigurationError
from rapid.system.visits import announce_visits, cancel_visit, read_visits

visit = CommandGroup(
    "Announce exposures, so that workers load calibs early. Example: rapid visit announce visit.json --camera LSSTCam"
)


@visit.command()
def announce(
    stores: LiveStores,
    file: Annotated[Path, typer.Argument(help="JSON file with a nextVisit message, or - for standard input.")],
) -> None:
    """Announce a visit.

    Example: echo '{"groupId": "2026-11-20T03:04:05.678", "instrument": "LSSTCam", "filters": "r_57"}' | rapid visit announce -
    """
    try:
        document = parse_json(decode(sys.stdin.buffer.read())) if str(file) == "-" else read_json(file, field="file")
        visits = [NextVisit.model_validate(next_visit) for next_visit in extract_messages(document)]
    except ValidationError as error:
        field, reason = locate_first_error(error, NextVisit, with_value=True)
        raise ConfigurationError(field or "message", reason) from None
    except ValueError as error:
        raise ConfigurationError("file", f"{file} is not valid JSON: {error}") from None
    settings = stores.settings
    for next_visit in visits:
        if canonical_name(next_visit.instrument) != canonical_name(settings.camera):
            raise ConfigurationError(
                "instrument", f"{next_visit.instrument} is announced, but this system is for {settings.camera}"
            )
    for next_visit, is_new in zip(visits, asyncio.run(announce_visits(settings, visits)), strict=True):
        print(f"{next_visit.group_id}: {'announced' if is_new else 'already announced'}")


@visit.command()
def cancel(stores: LiveStores, group: Annotated[str, typer.Argument(help="groupId of the visit.")]) -> None:
    """Cancel an announcement. The exit status is 1 if there is none.

    Example: rapid visit cancel 2026-11-20T03:04:05.678 --camera LSSTCam
    """
    existed = asyncio.run(cancel_visit(stores.settings, group))
    print("canceled" if existed else "no such announcement")
    if not existed:
        raise typer.Exit(1)


@visit.command("list")
def list_(stores: LiveStores) -> None:
    """List announced visits and the exposures of their groups, as JSON.

    Example: rapid visit list --camera LSSTCam
    """
    visits = asyncio.run(read_visits(stores.settings))
    print_json(visits)
