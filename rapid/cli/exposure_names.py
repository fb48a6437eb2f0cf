"""Let commands take an exposure by any name that the display shows: file name, start time or sequence number."""

import re
from collections.abc import Iterable

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.options import read_exposure
from rapid.cli.output import print_note
from rapid.cli.stores import Stores
from rapid.errors import NotFoundError, RapidError, RefusedError

EXPOSURES_HELP = "Exposure (id, file name, time or number), or a range FIRST..LAST; may be repeated."

_IDS = re.compile(r"\d{13,15}(?:\s*[-.,;–\s]+\d+)*")
_NAME_THAT_IS_NO_ID = re.compile(r".*(?:\d:\d\d|\.(?:fit|fts|xisf)).*|0\d{5}", re.IGNORECASE)
"""A time, a file name or a padded number. If no exposure has it, a message about the form of ids would not help."""
_SEQUENCE_NUMBERS = re.compile(r"\d{1,5}(?:\s*(?:\.\.|[-–])\s*\d{1,5})?")


def resolve_exposures(texts: Iterable[str], stores: Stores) -> list[str]:
    """Replace names of exposures by their ids. Ids, and texts that name no exposure, are left for the command to check.

    The results store is opened only if there is a name.

    Raises
    ------
    NotFoundError
        Raised for a file name, a time or a sequence number that no exposure has.
    RefusedError
        Raised for a name that fits several exposures.
    """
    return [item for text in texts for item in ([text] if _IDS.fullmatch(text.strip()) else _look_up(text, stores))]


def resolve_exposure(text: str, stores: Stores) -> int:
    """Return the id of the one exposure that a text names. Raises like `resolve_exposures`, or a usage error."""
    first, *others = resolve_exposures([text], stores)
    if others:
        raise typer.BadParameter(f"{text[:80]} names {len(others) + 1} exposures; give only one")
    return read_exposure(first)


def _look_up(text: str, stores: Stores) -> list[str]:
    from rapid.outside.arrival.raw_locator import RawLocator
    from rapid.stores.results.named_exposures import find_named_exposures

    is_certainly_name = _NAME_THAT_IS_NO_ID.fullmatch(text.strip()) is not None
    try:
        identify_file = RawLocator(stores.camera, stores.results).identify
        exposure_ids = find_named_exposures(stores.results, stores.camera.name, text, identify_file)
    except RapidError as error:
        if is_certainly_name or isinstance(error, RefusedError):
            raise
        return [text]  # A command that needs no results store must still report a mistyped id as such.
    if not exposure_ids:
        if is_certainly_name or _SEQUENCE_NUMBERS.fullmatch(text.strip()):
            advice = "For an earlier night, put its date first, as in 20261120/NAME"
            raise NotFoundError("exposure", text, owner=stores.camera.name, advice=advice)
        return [text]
    meaning = f"exposure {exposure_ids[0]}"
    if len(exposure_ids) > 1:
        meaning = f"{pluralize(exposure_ids, 'exposure')}, {exposure_ids[0]} to {exposure_ids[-1]}"
    print_note(f"{text} is {meaning}")
    return list(map(str, exposure_ids))
