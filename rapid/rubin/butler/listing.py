"""A Butler repository as the location of raws, and the listing of a night's raws in it."""

from typing import Any

from rapid.coordination.raw_sources import RawsLocation
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.job_queue.client import AsyncJobQueue
from rapid.outside.arrival.listing import ExposureRaws
from rapid.outside.arrival.models import RawHeader
from rapid.outside.arrival.source import RawSource, open_source
from rapid.rubin.butler.lazy_import import close_butler
from rapid.rubin.butler.raws import GUIDER_DATASET_TYPE, RAW_DATASET_TYPE, find_raws, read_uris
from rapid.rubin.butler.repository import convert_transient_errors, open_reader
from rapid.rubin.butler.source import ButlerSource, read_root
from rapid.rubin.shared_settings import name_raws_run


class ButlerLocation(RawsLocation):
    """The raws of ``butler:REPOSITORY``."""

    def open_source(self, job_queue: AsyncJobQueue) -> RawSource:
        """Return the source that reports raws as they are ingested."""
        return ButlerSource(self.url, self.camera, job_queue, run=name_raws_run(self.settings, self.camera.name))

    def open_listing(self) -> "ButlerListing":
        """Return the listing."""
        return ButlerListing(read_root(self.url), self.camera, run=name_raws_run(self.settings, self.camera.name))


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
