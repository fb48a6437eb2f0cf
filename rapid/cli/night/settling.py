"""Let a command wait until nights are settled, and warn of what their grades still lack."""

import contextlib
from collections.abc import Collection, Container
from pathlib import Path

from rapid.base.text.plurals import pluralize
from rapid.cli.output import print_note
from rapid.cli.progress import show_progress
from rapid.cli.stores import Stores
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.errors import ConfigurationError, RapidError, StoreError
from rapid.gather.settling.settler import Settler
from rapid.judging.hindsight import NO_HINDSIGHT, read_stored_hindsight
from rapid.reports.keepers import SettledNights
from rapid.stores.products.store import open_products
from rapid.stores.results.due import NightKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.raw_contents import EnqueuedRawStore
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.store import ResultsStore
from rapid.system.role_settings import RoleSettings
from rapid.system.running_system import LAST_START_FILE, find_requirements, recall_raw_folders, recall_requirements

MAX_INSPECTED_FILES = 200
"""Number of unknown files whose headers are read. After a folder has been moved, all its files are unknown."""


def _open_settler(results: ResultsStore, camera: Camera, settings: RoleSettings) -> Settler:
    """Return a settler with the limits of the data folder's system, which a command's own must not replace."""
    has_system = (settings.data / LAST_START_FILE).exists()
    requirements = recall_requirements(settings.data) if has_system else find_requirements(settings)
    return Settler(results, open_products(settings.products), camera, requirements=requirements)


def settle_nights(stores: Stores, days: Collection[int]) -> SettledNights:
    """Wait for some nights with a progress bar, or settle them if no gather is running."""
    settings = stores.settings
    if stores.scratch is not None:
        settings = settings.model_copy(update={"products_url": str(stores.scratch / "products")})
        SettlingLease(stores.results.engine, stores.camera.name).revoke()
    settler = _open_settler(stores.results, stores.camera, settings)
    try:
        with contextlib.closing(settler.settle(days)) as steps:
            n_shown = next(steps, 0)
            with show_progress("Renewing the grades", n_shown) as advance:
                for n_left in steps:
                    for _ in range(n_left, n_shown):
                        advance()
                    n_shown = min(n_shown, n_left)
        errors = settler.store.list_errors(stores.camera.name, "prompt")
    except StoreError as error:  # The user may have no right to write, not even a mark.
        errors = dict.fromkeys(days, error.message)
    except ConfigurationError as error:
        errors = dict.fromkeys(stores.results.due_nights(stores.camera.name), error.message)

    if unsettled := sorted(errors.keys() & days):
        count, reason = pluralize(unsettled, "night"), errors[unsettled[0]].partition("\n")[0]
        print_note(f"the grades of {count} from {unsettled[0]} on may be incomplete, and are not stored: {reason}")
    requirements = find_requirements(stores.settings)
    return SettledNights(stores.results, stores.camera, requirements=requirements, unsettled=unsettled)


def apply_hindsight(
    results: ResultsStore, summaries: list[ExposureSummary], camera: Camera, settings: RoleSettings
) -> list[ExposureSummary]:
    """Return some summaries of one night with the verdicts that the pages show. It does not wait for a gather."""
    if not summaries:
        return []
    night = NightKey(camera.name, summaries[0].run, summaries[0].day_obs)
    with contextlib.suppress(RapidError):
        if list(_open_settler(results, camera, settings).settle([night.day_obs], waits=False)):
            summaries = [results.same_summary(summary) or summary for summary in summaries]
    return (read_stored_hindsight(results, night) or NO_HINDSIGHT).revise(summaries)


def warn_of_unprocessed(stores: Stores, nights: int | range) -> None:
    """Print what some nights are still waiting for, and what could not be done again."""
    from rapid.head.unprocessed import describe_not_redone, describe_unprocessed

    days = [nights] if isinstance(nights, int) else nights
    advice = "; run `rapid up` to finish" if stores.is_stopped else ""
    for day_obs in stores.results.list_days(stores.camera.name):
        if day_obs not in days:
            continue
        if sentence := describe_not_redone(stores.results, stores.camera.name, [day_obs]):
            print_note(sentence)
        if phrases := describe_unprocessed(stores.results, stores.camera, day_obs):
            print_note(f"the grades of {day_obs} may still change: {', '.join(phrases)}{advice}")
    if stores.is_stopped and (path := _find_unprocessed_raw(stores, days)):
        print_note(f"some raws are not processed yet, such as {path}{advice}")


def _find_unprocessed_raw(stores: Stores, days: Container[int]) -> Path | None:
    """Return a raw of some nights that the system had not found when it stopped."""
    if not (folders := [folder for folder in recall_raw_folders(stores.settings.data) if folder.is_dir()]):
        return None
    from rapid.cli.camera.new import find_raws
    from rapid.outside.arrival.decide import FileKind
    from rapid.outside.arrival.fingerprint import hash_uri
    from rapid.outside.arrival.inspect_file import inspect_file
    from rapid.outside.arrival.raw_locator import RawLocator

    results, camera = stores.results, stores.camera
    known = {hash_uri(split_uri(raw.uri)[0]) for raw in results.quarantined(camera.name, limit=None)}
    for day_obs in results.list_days(camera.name):
        for raws in EnqueuedRawStore(results.engine).of_night(camera.name, day_obs).values():
            known.update(raw.uri_digest for raw in raws.contents.values())
    paths = find_raws(folders, camera, skipped=[stores.settings.data])
    unknown = [path for path in paths if hash_uri(str(path)) not in known]

    locator = RawLocator(camera, results)
    for path in unknown[-MAX_INSPECTED_FILES:]:
        inspection = inspect_file(str(path), kind=FileKind.RAW, camera=camera)
        if inspection and inspection.header and inspection.header.info.day_obs in days:
            exposure_id = locator.assign_id(inspection.header).exposure_id
            if results.latest_summary(camera.name, exposure_id) is None:
                return path
    return None
