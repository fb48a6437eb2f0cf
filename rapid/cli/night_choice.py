"""The night that the commands of `rapid night` are about."""

import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

import typer

from rapid.cli.options import read_day
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError

OptionalDayObs = Annotated[
    int | None,
    typer.Argument(parser=read_day, metavar="DAY_OBS", help="Observing day, such as 20261120; the newest by default."),
]


def choose_night(stores: Stores, day_obs: int | None) -> int:
    """Return the night that a date means, or else the newest night with exposures.

    The date in file names may be that of the morning. A raw with a wrong date in the future does not make a night the
    newest.

    Raises
    ------
    NotFoundError
        Raised if no date is given, and the camera has no exposures.
    """
    from rapid.definitions.exposure.times import last_night
    from rapid.stores.results.named_exposures import find_night_of_date

    nights = [day for day, _ in stores.results.nights(stores.camera.name)]
    if day_obs is None:
        if (newest := last_night(nights, now=datetime.now(UTC))) is None:
            advice = "Choose another camera with --camera, or another data folder with --data"
            raise NotFoundError("night", "with exposures", owner=stores.camera.name, advice=advice)
        return newest
    if (night := find_night_of_date(stores.results, stores.camera.name, day_obs)) is None:
        return day_obs
    print(f"rapid: the exposures dated {day_obs} belong to the night of {night}", file=sys.stderr)
    return day_obs if day_obs in nights else night


def find_requirements(stores: Stores) -> Path | None:
    """Return the site's requirements: those in the settings, or else those with which `rapid up` last ran."""
    from rapid.system.running_system import recall_requirements

    return stores.settings.requirements or recall_requirements(stores.settings.data)
