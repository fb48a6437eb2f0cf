"""Decide where a command looks for raws."""

from collections.abc import Sequence
from functools import cache
from pathlib import Path

from rapid.cli.stores import Stores
from rapid.coordination.campaign.listings import open_listing
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import NotFoundError
from rapid.outside.arrival.listing import ExposureRaws
from rapid.outside.arrival.raw_locator import RawLocator, list_folders
from rapid.system.running_system import recall_raw_folders


def open_locator(stores: Stores, archives: Sequence[Path] = ()) -> RawLocator:
    """Return a locator for the raws of the settings, those of the last `rapid up`, and the archives that the user names.

    Raises
    ------
    NotFoundError
        Raised if an archive is not a folder.
    """
    if missing := next((archive for archive in archives if not archive.is_dir()), None):
        raise NotFoundError("folder", missing)
    settings = stores.settings
    folders = [*list_folders(settings.raws), *recall_raw_folders(settings.data), *map(Path.absolute, archives)]

    @cache
    def list_night(day_obs: int) -> dict[int, ExposureRaws]:
        raws = "" if list_folders(settings.raws) else settings.raws
        listing = open_listing(raws, stores.camera, adapter_settings=settings.adapter_settings, results=stores.results)
        return listing.night(day_obs) if listing else {}

    def list_exposure(exposure_id: int) -> ExposureRaws:
        return list_night(exposure_id_to_day_obs(exposure_id)).get(exposure_id, ExposureRaws())

    return RawLocator(stores.camera, stores.results, folders, list_exposure, site=settings.data.absolute().parent)
