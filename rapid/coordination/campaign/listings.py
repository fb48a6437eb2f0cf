"""List the raws (the camera's image files) of a night, from a directory, an S3 bucket or a Rubin Butler repository."""

from functools import partial
from typing import Any

from rapid.coordination.campaign.plan import Listing
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import ConfigurationError
from rapid.outside.arrival.exposure_numbers import make_enqueued_raws_reader
from rapid.outside.arrival.listing import ExposureRaws, RawListing
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.outside.arrival.source import open_source
from rapid.outside.butler.lazy_import import close_butler, daf_butler
from rapid.outside.butler.raws import GUIDER_DATASET_TYPE, RAW_DATASET_TYPE, find_raws, read_uris
from rapid.outside.butler.repository import convert_transient_errors, open_reader
from rapid.stores.results.store import ResultsStore

BUTLER_PREFIX = "butler:"


def open_listing(
    url: str, camera: Camera, *, ingest_run: str = "", results: ResultsStore | None = None
) -> Listing | None:
    """Return the listing of raws for a URL; None for an empty URL.

    Parameters
    ----------
    url
        A directory, ``s3://bucket/prefix``, or ``butler:`` and a repository's root.
    ingest_run
        RUN collection of a repository's raws; ``CAMERA/raw/all`` if empty.
    results
        The results database. It has the exposure ids that were assigned where ids derive from start times, and the
        content of the raws that were measured.

    Raises
    ------
    ConfigurationError
        Raised if the URL is not valid, or if the Butler is not installed.
    """
    if not url:
        return None
    if url.startswith(BUTLER_PREFIX):
        daf_butler()  # raises if the Butler is not installed
        if url == BUTLER_PREFIX:
            raise ConfigurationError("raws", "butler: must be followed by the root of a repository")
        return ButlerListing(url.removeprefix(BUTLER_PREFIX), camera, run=ingest_run or f"{camera.name}/raw/all")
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


class ButlerListing:
    """Lists the raws of a repository by night. File names do not matter: the repository has exposure and detector.

    Parameters
    ----------
    run
        RUN collection of the raws.
    """

    def __init__(self, root: str, camera: Camera, *, run: str) -> None:
        self._root = root
        self._camera = camera
        self._run = run

    def read_header(self, uri: str) -> RawHeader:
        """Return a raw's header. Raises like `rapid.outside.arrival.source.RawSource.read_header`."""
        return open_source(uri.rpartition("/")[0], camera=self._camera).read_header(uri)

    def night(self, day_obs: int) -> dict[int, ExposureRaws]:
        """Return the raws of a night, by exposure id; raws without a file are left out.

        Raises
        ------
        ConfigurationError
            Raised if there is no repository.
        StoreError
            Raised if it does not answer.
        """
        by_exposure: dict[int, ExposureRaws] = {}
        with convert_transient_errors():
            # Open it for each call: a Butler belongs to one thread, and listings are rare.
            butler = open_reader(self._root)
            try:
                for dataset_type in (RAW_DATASET_TYPE, GUIDER_DATASET_TYPE):
                    for exposure_id, detector, uri in self._list_raws(butler, dataset_type, day_obs):
                        raws = by_exposure.setdefault(exposure_id, ExposureRaws())
                        (raws.guiders if dataset_type == GUIDER_DATASET_TYPE else raws.raws)[detector] = uri
            finally:
                close_butler(butler)
        return by_exposure

    def exposure(self, exposure_id: int) -> ExposureRaws:
        """Return the raws of one exposure; raises the errors of `night`."""
        day_obs = exposure_id_to_day_obs(exposure_id)
        return self.night(day_obs).get(exposure_id, ExposureRaws())

    def _list_raws(self, butler: Any, dataset_type: str, day_obs: int) -> list[tuple[int, int, str]]:
        data_id = {"instrument": self._camera.name, "day_obs": day_obs}
        uris = read_uris(butler, find_raws(butler, dataset_type, run=self._run, data_id=data_id))
        return [(int(ref.dataId["exposure"]), int(ref.dataId["detector"]), uri) for ref, uri in uris.items()]
