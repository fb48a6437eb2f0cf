"""List the raws of a night, from a directory, an S3 bucket or a registered source."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from rapid.coordination.campaign.plan import Listing
from rapid.coordination.raw_sources import find_location
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.outside.arrival.exposure_numbers import make_enqueued_raws_reader
from rapid.outside.arrival.listing import ExposureRaws, RawListing
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.stores.results.store import ResultsStore


def open_listing(
    url: str, camera: Camera, *, adapter_settings: Mapping[str, Any] | None = None, results: ResultsStore | None = None
) -> Listing | None:
    """Return the listing of raws for a URL; None for an empty URL.

    Parameters
    ----------
    url
        A directory, ``s3://bucket/prefix``, or the location of a registered source.
    adapter_settings
        The settings that such a source can read.
    results
        The results database. It has the exposure ids that were assigned where ids derive from start times, and the
        content of the raws that were measured.

    Raises
    ------
    ConfigurationError
        Raised if the URL is not valid, or its source cannot be used.
    """
    if not url:
        return None
    if location := find_location(url, camera, adapter_settings or {}):
        return location.open_listing()
    if results is not None and list_folders(url) and not has_rubin_headers(camera):
        return CheckedListing(url, camera, results)
    return RawListing(url, camera, None if results is None else make_enqueued_raws_reader(results, camera))


class CheckedListing(RawListing):
    """Lists the raws of a camera whose file names do not identify them. `RawLocator` finds those that were measured."""

    def __init__(self, url: str, camera: Camera, results: ResultsStore) -> None:
        self._read_night = make_enqueued_raws_reader(results, camera)
        self._make_locator = partial(RawLocator.for_role, camera, results, url)
        super().__init__(url, camera, self._read_night)

    def night(self, day_obs: int) -> dict[int, ExposureRaws]:
        """Return the raws of a night, by exposure id."""
        listed, locator = super().night(day_obs), self._make_locator()
        exposure_ids = sorted(listed.keys() | self._read_night(day_obs).keys())
        found = {one: locator.correct(one, listed.get(one, ExposureRaws())) for one in exposure_ids}
        return {one: raws for one, raws in found.items() if raws.raws or raws.guiders}

    def exposure(self, exposure_id: int) -> ExposureRaws:
        """Return the raws of one exposure."""
        listed = super().night(exposure_id_to_day_obs(exposure_id)).get(exposure_id, ExposureRaws())
        return self._make_locator().correct(exposure_id, listed)
