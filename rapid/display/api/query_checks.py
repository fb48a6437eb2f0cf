"""Validate query values, because an empty response to an impossible value would look like missing data.

Each error names the invalid field and the valid values.
"""

from collections.abc import Iterable

from rapid.base.runtime.clock import utc_now
from rapid.coordination.campaign.named_exposures import EnteredExposures, ExposureLookup
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.models import Camera
from rapid.display.live.reader import EventReader
from rapid.errors import BadRequestError
from rapid.stores.results.store import ResultsStore


class UnknownSubjectError(BadRequestError):
    """A change refers to an exposure that does not exist. Set ``force`` to make the change anyway."""

    code = "unknown_exposure"


async def check_exposures(
    reader: EventReader, known_exposures: ExposureLookup, requested_exposures: Iterable[EnteredExposures], *, field: str
) -> None:
    """Raise `UnknownSubjectError` if an exposure does not exist. The message suggests the nearest existing one."""
    current_night_ids = reader.night.exposures.keys()
    not_in_memory = [(text, ids) for text, ids in requested_exposures if current_night_ids.isdisjoint(ids)]
    error_message = await reader.query_results(lambda: known_exposures.explain_unknown(not_in_memory, now=utc_now()))
    if error_message is not None:
        raise UnknownSubjectError(field, f'{error_message} (to proceed anyway, add "force": true)')


def check_detector(camera: Camera, detector: int | None) -> None:
    """Raise BadRequestError if the camera does not have a detector; None means any."""
    if detector is not None and detector not in camera.by_id:
        detector_ids = sorted(camera.by_id)
        raise BadRequestError(
            "detector",
            f"{camera.name} has no detector {detector}; it has {len(detector_ids)}, {detector_ids[0]} to {detector_ids[-1]}",
        )


def check_kind(results: ResultsStore, camera: Camera, kind: str | None) -> None:
    """Raise BadRequestError for a calib kind that is neither built in nor in the registry; None means any."""
    if kind is None or kind in CALIB_KINDS:
        return
    if not results.calibs(camera.name, kind=kind, state=None, limit=1):
        raise BadRequestError("kind", f"{kind!r} is not a kind of calib; the valid kinds are {', '.join(CALIB_KINDS)}")


def check_filter(results: ResultsStore, camera: Camera, physical_filter: str | None) -> None:
    """Raise BadRequestError for a filter that neither the camera nor any calib has; None means any, "" no filter."""
    if not physical_filter or physical_filter in camera.filters:
        return
    if not results.calibs(camera.name, physical_filter=physical_filter, state=None, limit=1):
        raise BadRequestError(
            "physical_filter",
            f"{camera.name} has no filter {physical_filter!r}; it has {', '.join(camera.filters) or 'none'}",
        )
