"""Check the exposure ids that a user wants to exclude: a mistyped id would leave the real exposure in use."""

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime

from rapid.coordination.campaign.plan import Listing
from rapid.coordination.requests.reading import read_spec
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import check_exposure_id
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import BadRequestError, RapidError
from rapid.stores.results.store import ResultsStore

EnteredExposures = tuple[str, tuple[int, ...]]
"""An exposure id or a range as the user entered it, and the exposure ids that it stands for."""


def read_exposures(entries: Iterable[int | str]) -> list[EnteredExposures]:
    """Read exposure ids and ranges, in all spellings of `rapid.definitions.exposure.identifier_parsing`.

    Raises
    ------
    BadRequestError
        Raised for the first one that is not valid; the field is ``exposures.0`` for the first of the list.

    Examples
    --------
    >>> read_exposures(["2026112000012-13", 2026112000020])
    [('2026112000012-13', (2026112000012, 2026112000013)), ('2026112000020', (2026112000020,))]
    """
    parsed = []
    for index, text in enumerate(entries):
        try:
            exposures = read_spec({"select": {"exposures": [text]}}).select.listed()
            for exposure_id in exposures:
                check_exposure_id(exposure_id)
        except BadRequestError as error:
            raise BadRequestError(f"exposures.{index}", error.message.removeprefix(f"{error.field}: ")) from error
        except ValueError as error:
            raise BadRequestError(f"exposures.{index}", str(error)) from error
        parsed.append((str(text), exposures))
    return parsed


class ExposureLookup:
    """Looks up exposures in the results database, and then among the raw files.

    Parameters
    ----------
    open_listing
        Returns the listing of raws, or None if none is configured. It is called only if the results lack an exposure.
    """

    def __init__(self, camera: Camera, results: ResultsStore, open_listing: Callable[[], Listing | None]) -> None:
        self._camera = camera
        self._results = results
        self._open_listing = open_listing

    def explain_unknown(self, entered_exposures: Iterable[EnteredExposures], *, now: datetime) -> str | None:
        """Explain why one of the exposures or ranges does not exist, naming the nearest one; None if all are plausible.

        The exposures of the current night may still arrive, and a range may have gaps. If there are no results at all,
        every id is accepted.
        """
        today, exposures_by_night = self._camera.day_obs_at(now), dict[int, frozenset[int]]()
        for entered_text, exposures in entered_exposures:
            day_obs = exposure_id_to_day_obs(exposures[0])
            if day_obs == today:
                continue
            if day_obs not in exposures_by_night:
                exposures_by_night[day_obs] = self._results.exposures_of_night(self._camera.name, day_obs)
            if not exposures_by_night[day_obs].isdisjoint(exposures) or self._has_data(day_obs, exposures):
                continue
            nearest = self._find_nearest(exposures[0], exposures_by_night[day_obs])
            if nearest is not None:
                return f"the night of {day_obs} has no {entered_text}; the nearest exposure is {nearest}"
        return None

    def _has_data(self, day_obs: int, exposures: Sequence[int]) -> bool:
        """Return whether any of the exposures has detector results or raws; True if that cannot be determined."""
        if any(self._results.finished_detectors(self._camera.name, exposure_id) for exposure_id in exposures):
            return True
        try:
            listing = self._open_listing()
            return listing is not None and not listing.night(day_obs).keys().isdisjoint(exposures)
        except RapidError:
            return True

    def _find_nearest(self, exposure: int, night_exposures: frozenset[int]) -> int | None:
        """Return the nearest exposure of its night, or of the nearest night; None if there is no night."""
        if not night_exposures:
            days = self._results.list_days(self._camera.name)
            if not days:
                return None
            nearest_day = min(days, key=lambda day: abs(day - exposure_id_to_day_obs(exposure)))
            night_exposures = self._results.exposures_of_night(self._camera.name, nearest_day)
        return min(night_exposures, key=lambda candidate: abs(candidate - exposure), default=None)
