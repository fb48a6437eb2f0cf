"""The night that the commands of `rapid night` are about."""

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


def find_newest_night(stores: Stores) -> int:
    """Return the newest night with exposures. A raw with a wrong date in the future does not make a night the newest.

    Raises
    ------
    NotFoundError
        Raised if the camera has no exposures.
    """
    from rapid.definitions.exposure.times import last_night

    day_obs = last_night((day for day, _ in stores.results.nights(stores.camera.name)), now=datetime.now(UTC))
    if day_obs is None:
        raise NotFoundError("night", "with exposures")
    return day_obs


def find_requirements(stores: Stores) -> Path | None:
    """Return the site's requirements: those in the settings, or else those with which `rapid up` last ran."""
    from rapid.system.running_system import recall_requirements

    return stores.settings.requirements or recall_requirements(stores.settings.data)
