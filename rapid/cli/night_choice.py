"""The nights and the target that the commands of `rapid night` are about."""

import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.options import read_day
from rapid.cli.output import print_note
from rapid.cli.progress import show_progress
from rapid.cli.stores import Stores
from rapid.errors import ConfigurationError, NotFoundError

if TYPE_CHECKING:
    from rapid.reports.keepers import GradedNight
    from rapid.stores.results.models import ExposureSummary
    from rapid.stores.results.store import ResultsStore
    from rapid.system.role_settings import RoleSettings

MAX_KNOWN_SHOWN = 10

NightsArgument = Annotated[
    str | None,
    typer.Argument(
        metavar="NIGHTS",
        help="An observing day, a range such as 20261120..20261130, or all. By default the newest, or all with --target.",
    ),
]
TargetOption = Annotated[str | None, typer.Option(help='Only this target or program; "M 13" and m13 are the same.')]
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
    """Return the graded nights, oldest first. Those that the cache lacks are judged, and left there.

    Raises
    ------
    NotFoundError
        Raised if the nights have no exposure, or none of the target.
    """
    from payloads.night.targets import is_of_target
    from rapid.definitions.exposure.target_names import normalise_target
    from rapid.reports.keepers import GradedNights
    from rapid.stores.products.store import open_products

    known = [day for day, _ in stores.results.nights(stores.camera.name)]
    if not known:
        choose_night(stores, None)  # This raises the error, which says where else to look.
    if not (days := {day for day in known if (day == nights if isinstance(nights, int) else day in nights)}):
        label = nights if isinstance(nights, int) else f"{nights[0]}..{nights[-1]}"
        raise NotFoundError("night", label, ", ".join(map(str, known[:MAX_KNOWN_SHOWN])))
    products, requirements = open_products(stores.settings.products), find_requirements(stores)
    cache = GradedNights(stores.results, products, stores.camera, requirements=requirements)
    graded = {day_obs: night for day_obs, night in cache.read(days).items() if night is not None}
    with show_progress(f"Judging {pluralize(len(days) - len(graded), 'night')}", len(days) - len(graded)) as advance:
        for day_obs, night in cache.judge(days - graded.keys()):
            graded[day_obs] = night
            advance()
    sky = [exposure for night in graded.values() for exposure in night.counted if exposure.is_sky]
    if target is not None and not any(is_of_target(exposure, target) for exposure in sky):
        names = {normalise_target(name): name for exposure in sky if (name := exposure.target or exposure.program)}
        raise NotFoundError("target", target, ", ".join(list(names.values())[-MAX_KNOWN_SHOWN:]))
    return dict(sorted(graded.items()))


def find_requirements(stores: Stores) -> Path | None:
    """Return the site's requirements: those in the settings, or else those with which `rapid up` last ran."""
    from rapid.system.running_system import recall_requirements

    return stores.settings.requirements or recall_requirements(stores.settings.data)


def apply_hindsight(
    results: "ResultsStore", summaries: "list[ExposureSummary]", settings: "RoleSettings"
) -> "list[ExposureSummary]":
    """Return some summaries of one night with the verdicts that the pages show."""
    from rapid.judging.hindsight import judge_summaries
    from rapid.system.running_system import recall_requirements

    try:
        requirements = settings.requirements or recall_requirements(settings.data)
        return judge_summaries(results, summaries, requirements).revise(summaries)
    except ConfigurationError:  # The pages also keep the stored verdicts if the requirements are not valid.
        return summaries
