"""Estimate for how many more nights the local disks have room, from the size of the last nights."""

import shutil
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

import sqlalchemy as sa

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import exposure_prefix
from rapid.stores.products.store import ProductsStore, url_to_path
from rapid.stores.results import schema
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from rapid.stores.retention.products import classify_product, count_days

N_RECENT_NIGHTS = 7
"""Number of recent nights whose mean size is assumed for each coming night."""
N_SAMPLED_EXPOSURES = 8
"""Number of exposures of the last night whose files are measured."""
MAX_NIGHTS = 3650
"""Number of nights beyond which no estimate is given."""


@dataclass(frozen=True)
class NightlyGrowth:
    """Data that each night adds to a folder.

    Attributes
    ----------
    n_nights
        Number of further nights until the cleanup deletes as much as each night adds; None if nothing is deleted.
    """

    folder: Path
    bytes_per_night: float
    n_nights: int | None = None


@dataclass(frozen=True)
class DiskForecast:
    """The free space of a disk, and the number of nights for which it is enough; None beyond `MAX_NIGHTS`."""

    folder: str
    free_bytes: int
    bytes_per_night: int
    nights_left: int | None


def count_nights_left(free_bytes: float, folder_growths: list[NightlyGrowth]) -> int | None:
    """Return the number of whole nights that fit into the free space; None if it is more than `MAX_NIGHTS`.

    Examples
    --------
    >>> count_nights_left(100, [NightlyGrowth(Path(), 10), NightlyGrowth(Path(), 20, n_nights=2)])
    6
    """
    for night in range(MAX_NIGHTS):
        free_bytes -= sum(
            item.bytes_per_night for item in folder_growths if item.n_nights is None or night < item.n_nights
        )
        if free_bytes < 0:
            return night
    return None


def forecast_disks(
    camera: Camera,
    results: ResultsStore,
    products: ProductsStore,
    calibs: Path,
    policy: RetentionPolicy,
    *,
    now: datetime,
) -> list[DiskForecast]:
    """Return a forecast for each local disk with products, calibs, the results database or raws, the fullest first.

    The list is empty before the first exposure. Buckets and database servers have no forecast.
    """
    nights = results.nights(camera.name)
    if not nights:
        return []
    today = camera.day_obs_at(now)
    # The current night is not over, so it is used only if there is no other night.
    exposure_counts = [count for day_obs, count in nights if day_obs != today][:N_RECENT_NIGHTS] or [nights[0][1]]
    n_exposures = sum(exposure_counts) / len(exposure_counts)
    folder_growths = []
    for folder, category, size in _measure_exposure(camera, results, products, nights[0][0]):
        n_nights = None
        if category is not None and (days := policy.days.get(category)) is not None:
            n_retained_nights = sum(count_days(day_obs, today) <= days for day_obs, _ in nights)
            n_nights = max(days + 1 - n_retained_nights, 1)
        folder_growths.append(NightlyGrowth(folder, size * n_exposures, n_nights))
    if (database := _find_database(results)) is not None:
        folder_growths.append(
            NightlyGrowth(database.parent, _measure_file(database) * n_exposures / sum(n for _, n in nights))
        )
    paths = _RecentCalibs(results.engine).list_paths(camera.name, since=now - timedelta(days=N_RECENT_NIGHTS))
    folder_growths.append(
        NightlyGrowth(calibs, sum(_measure_file(calibs / path) for path in paths) / min(len(nights), N_RECENT_NIGHTS))
    )

    by_device = defaultdict(list)
    for growth in folder_growths:
        if growth.bytes_per_night and growth.folder.is_dir():
            by_device[growth.folder.stat().st_dev].append(growth)
    forecasts = []
    for disk_growths in by_device.values():
        free = shutil.disk_usage(disk_growths[0].folder).free
        per_night = round(sum(growth.bytes_per_night for growth in disk_growths))
        forecasts.append(
            DiskForecast(str(disk_growths[0].folder), free, per_night, count_nights_left(free, disk_growths))
        )
    return sorted(forecasts, key=lambda forecast: MAX_NIGHTS if forecast.nights_left is None else forecast.nights_left)


def _measure_exposure(
    camera: Camera, results: ResultsStore, products: ProductsStore, day_obs: int
) -> Iterator[tuple[Path, FileCategory | None, float]]:
    """Yield the mean size of an exposure's local products, by category, and of its local raws."""
    exposures = sorted(results.exposures_of_night(camera.name, day_obs))
    sample = exposures[:: -(-len(exposures) // N_SAMPLED_EXPOSURES)]
    sizes: Counter[FileCategory | None] = Counter()
    raws: list[tuple[Path, int]] = []
    for exposure in sample:
        summary = max(results.summary_versions(camera.name, exposure), key=lambda summary: summary.n_finished)
        if isinstance(products, DirectoryStore):
            for file in products.list_files(f"{exposure_prefix(camera.name, exposure, day_obs, summary.seq_num)}/"):
                sizes[classify_product(file.key)] += file.size_bytes
        raws += _measure_raws(results, camera.name, exposure, sorted(summary.detectors))
    if isinstance(products, DirectoryStore):
        yield from ((products.root, category, size / len(sample)) for category, size in sizes.items())
    yield from ((folder, None, size / len(sample)) for folder, size in raws)


def _measure_raws(results: ResultsStore, camera: str, exposure: int, detectors: list[int]) -> list[tuple[Path, int]]:
    """Return the folder and the total size of an exposure's raws, from two of them; an empty list if they are not local."""
    sampled_detectors = {*detectors[:1], *detectors[-1:]}
    uris = {
        row.provenance.raw
        for detector in sampled_detectors
        for row in results.results(exposure, camera=camera, detector=detector)
    }
    try:
        paths = [url_to_path(uri.partition("#")[0]) for uri in uris]
    except ConfigurationError:
        return []
    is_one_file = len(set(paths)) == 1
    return [(path.parent, _measure_file(path) * (1 if is_one_file else len(detectors)) // len(paths)) for path in paths]


def _find_database(results: ResultsStore) -> Path | None:
    url = results.engine.url
    return Path(url.database).absolute() if url.get_backend_name() == "sqlite" and url.database else None


def _measure_file(path: Path) -> int:
    try:
        return path.stat().st_size
    except OSError:
        return 0


class _RecentCalibs(SqlStore):
    def list_paths(self, camera: str, *, since: datetime) -> set[str]:
        """Return the files of the calibs that were made since a time."""
        calib = schema.calib.c
        statement = sa.select(calib.document["path"].as_string())
        is_recent = calib.created_at >= since.replace(tzinfo=None)
        return {row[0] for row in self._fetch(statement.where(calib.camera == camera, is_recent))}
