"""The nights and the target that the commands of `rapid night` are about."""

import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.options import read_day
from rapid.cli.output import print_note
from rapid.cli.progress import show_progress
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError

if TYPE_CHECKING:
    from rapid.reports.keepers import GradedNight

MAX_KNOWN_SHOWN = 10

NightsArgument = Annotated[
    str | None,
    typer.Argument(
        metavar="NIGHTS",
        help="An observing day, a range such as 20261120..20261130, or all. The default is the newest night; with --target, it is all.",
    ),
]
TargetOption = Annotated[
    str | None, typer.Option(help='Only these targets or programs, such as "M 13|m92"; a leading ! selects the others.')
]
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

    nights = stores.results.list_days(stores.camera.name)
    if day_obs is None:
        if (newest := last_night(nights, now=datetime.now(UTC))) is None:
            advice = "Choose another camera with --camera, or another data folder with --data"
            raise NotFoundError("night", "with exposures", owner=stores.camera.name, advice=advice)
        return newest
    if (night := find_night_of_date(stores.results, stores.camera.name, day_obs)) is None:
        return day_obs
    print_note(f"the exposures dated {day_obs} belong to the night of {night}")
    return day_obs if day_obs in nights else night


def read_nights(stores: Stores, text: str | None, *, target: str | None) -> int | range:
    """Return the one night, or the range of observing days, that a `NightsArgument` means."""
    from rapid.definitions.exposure.identifier_parsing import parse_days

    if text is None and target is None:
        return choose_night(stores, None)
    if text is None or text.strip().lower() == "all":
        return range(sys.maxsize)
    try:
        first, last = sorted(parse_days(text))
    except ValueError as error:
        raise typer.BadParameter(f"{error}, a range such as 20261120..20261130, or all", param_hint="NIGHTS") from None
    return choose_night(stores, first) if first == last else range(first, last + 1)


def grade_nights(stores: Stores, nights: int | range, *, target: str | None) -> "dict[int, GradedNight]":
    """Return the graded nights, oldest first, once they are settled.

    Raises
    ------
    NotFoundError
        Raised if the nights have no exposure, or none of the target.
    """
    from payloads.night.targets import make_target_test
    from rapid.cli.night.settling import settle_nights
    from rapid.definitions.exposure.target_names import normalise_target

    known = stores.results.list_days(stores.camera.name)
    if not known:
        choose_night(stores, None)  # This raises the error, which says where else to look.
    if not (days := {day for day in known if (day == nights if isinstance(nights, int) else day in nights)}):
        label = nights if isinstance(nights, int) else f"{nights[0]}..{nights[-1]}"
        raise NotFoundError("night", label, ", ".join(map(str, known[:MAX_KNOWN_SHOWN])))
    settled, graded = settle_nights(stores, days), {}
    with show_progress(f"Reading {pluralize(days, 'night')}", len(days)) as advance:
        for day_obs in days:
            graded[day_obs] = settled.read_grades(day_obs)
            advance()
    sky = [exposure for night in graded.values() for exposure in night.counted if exposure.is_sky]
    if target is not None and not any(map(make_target_test(target, sky), sky)):
        names = {normalise_target(name): name for exposure in sky if (name := exposure.target or exposure.program)}
        raise NotFoundError("target", target, ", ".join(list(names.values())[-MAX_KNOWN_SHOWN:]))
    return dict(sorted(graded.items()))
