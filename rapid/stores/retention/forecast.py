"""Estimate for how many more nights the stores have room, from the size of the last nights."""

import shutil
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from statistics import fmean

import sqlalchemy as sa

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import exposure_prefix
from rapid.stores.products.store import ListableStore, url_to_path
from rapid.stores.results import schema
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.models import FileCategory, RetentionPolicy
from rapid.stores.retention.products import classify_product, count_days
from rapid.stores.retention.space import MAX_NIGHTS, DiskForecast
from rapid.stores.retention.stored_sizes import DETAILS_FRACTION, DatabaseSize

N_RECENT_NIGHTS = 7
"""Number of recent nights whose mean size is assumed for each coming night."""
N_SAMPLED_EXPOSURES = 8
"""Number of exposures of the last night whose files are measured."""


@dataclass(frozen=True)
class NightlyGrowth:
    """Data that each night adds to a store.

    Attributes
    ----------
    n_nights
        Number of further nights until the cleanup deletes as much as each night adds; None if nothing is deleted.
    stored_bytes
        An estimate of what the store has of these data now.
    """

    bytes_per_night: float
    n_nights: int | None = None
    stored_bytes: float = 0.0


def count_nights_left(free_bytes: float, growths: Sequence[NightlyGrowth]) -> int | None:
    """Return the number of whole nights that fit into the free space; None if it is more than `MAX_NIGHTS`.

    Examples
    --------
    >>> count_nights_left(100, [NightlyGrowth(10), NightlyGrowth(20, n_nights=2)])
    6
    """
    for night in range(MAX_NIGHTS):
        free_bytes -= sum(item.bytes_per_night for item in growths if item.n_nights is None or night < item.n_nights)
        if free_bytes < 0:
            return night
    return None


class _Season:
    """The numbers of exposures in the nights so far, which are given newest first."""

    def __init__(self, nights: Sequence[tuple[int, int]], policy: RetentionPolicy, *, today: int) -> None:
        self._counts_by_age = {count_days(day_obs, today): count for day_obs, count in nights}
        self._policy = policy
        # The current night is not over, so it is used only if there is no other night.
        whole_nights = [count for day_obs, count in nights if day_obs != today]
        self._exposures_per_night = fmean(whole_nights[:N_RECENT_NIGHTS] or [nights[0][1]])

    def list_retained(self, category: FileCategory | None) -> list[int]:
        """Return the numbers of exposures of the nights that still have the data of a category."""
        days = self._policy.days.get(category) if category else None
        return [count for age, count in self._counts_by_age.items() if days is None or age <= days]

    def grow(self, bytes_per_exposure: float, category: FileCategory | None = None) -> NightlyGrowth:
        """Return the growth by data that expire as a category does, or never."""
        retained, n_nights = self.list_retained(category), None
        if category is not None and category in self._policy.days:
            n_nights = max(self._policy.days[category] + 1 - len(retained), 1)
        bytes_per_night = bytes_per_exposure * self._exposures_per_night
        return NightlyGrowth(bytes_per_night, n_nights, stored_bytes=bytes_per_exposure * sum(retained))


def forecast_disks(
    camera: Camera,
    results: ResultsStore,
    products: ListableStore,
    calibs: Path,
    policy: RetentionPolicy,
    *,
    now: datetime,
    results_limit_gb: float | None = None,
    products_limit_gb: float | None = None,
) -> list[DiskForecast]:
    """Return a forecast for each limit, and for each local disk with a store or raws, the fullest first.

    The list is empty before the first exposure. A bucket or a database server without a limit has no forecast.
    """
    nights = results.nights(camera.name)
    if not nights:
        return []
    season = _Season(nights, policy, today=camera.day_obs_at(now))
    sample = _sample_night(results, camera.name, nights[0][0])
    forecasts = []
    growths_by_folder: defaultdict[Path, list[NightlyGrowth]] = defaultdict(list)

    if products_limit_gb or isinstance(products, DirectoryStore):
        growths = [season.grow(size, category) for category, size in _measure_products(products, sample).items()]
        if isinstance(products, DirectoryStore):
            growths_by_folder[products.root] += growths
        if products_limit_gb:
            forecasts.append(_forecast_limit("the products", "products_limit_gb", products_limit_gb, growths))

    database = DatabaseSize(results.engine)
    growths = _split_database(database.measure_bytes(), season)
    if database.file is not None:
        growths_by_folder[database.file.parent] += growths
    if results_limit_gb:
        forecasts.append(_forecast_limit("the results store", "results_limit_gb", results_limit_gb, growths))

    for summary in sample:
        for folder, size in _measure_raws(results, camera.name, summary.exposure, sorted(summary.detectors)):
            growths_by_folder[folder].append(season.grow(size / len(sample)))

    paths = _RecentCalibs(results.engine).list_paths(camera.name, since=now - timedelta(days=N_RECENT_NIGHTS))
    calib_bytes = sum(_measure_file(calibs / path) for path in paths)
    growths_by_folder[calibs].append(NightlyGrowth(calib_bytes / min(len(nights), N_RECENT_NIGHTS)))

    forecasts += _forecast_folders(growths_by_folder)
    return sorted(forecasts, key=lambda forecast: MAX_NIGHTS if forecast.nights_left is None else forecast.nights_left)


def _split_database(size_bytes: int, season: _Season) -> list[NightlyGrowth]:
    """Return the growth of the details and of the rest of a database, which together have its present size."""
    fractions = {FileCategory.DETAILS: DETAILS_FRACTION, None: 1.0 - DETAILS_FRACTION}
    n_whole_exposures = sum(fraction * sum(season.list_retained(category)) for category, fraction in fractions.items())
    return [
        season.grow(fraction * size_bytes / n_whole_exposures, category) for category, fraction in fractions.items()
    ]


def _forecast_limit(store: str, setting: str, limit_gb: float, growths: Sequence[NightlyGrowth]) -> DiskForecast:
    free_bytes = max(limit_gb * 1e9 - sum(growth.stored_bytes for growth in growths), 0.0)
    return _forecast(store, free_bytes, growths, setting=setting)


def _forecast_folders(growths_by_folder: dict[Path, list[NightlyGrowth]]) -> Iterator[DiskForecast]:
    """Yield the forecast for each disk, under the name of its first folder."""
    disks: dict[int, tuple[Path, list[NightlyGrowth]]] = {}
    for folder, growths in growths_by_folder.items():
        if any(growth.bytes_per_night for growth in growths) and folder.is_dir():
            disks.setdefault(folder.stat().st_dev, (folder, []))[1].extend(growths)
    for folder, growths in disks.values():
        yield _forecast(str(folder), shutil.disk_usage(folder).free, growths)


def _forecast(name: str, free_bytes: float, growths: Sequence[NightlyGrowth], *, setting: str = "") -> DiskForecast:
    bytes_per_night = sum(growth.bytes_per_night for growth in growths)
    nights_left = count_nights_left(free_bytes, growths)
    return DiskForecast(name, round(free_bytes), round(bytes_per_night), nights_left, setting)


def _sample_night(results: ResultsStore, camera: str, day_obs: int) -> list[ExposureSummary]:
    """Return the largest summary of a few exposures that are spread over a night."""
    exposures = sorted(results.exposures_of_night(camera, day_obs))
    sample = exposures[:: -(-len(exposures) // N_SAMPLED_EXPOSURES)]
    versions = (results.summary_versions(camera, exposure) for exposure in sample)
    return [max(summaries, key=lambda summary: summary.n_finished) for summaries in versions]


def _measure_products(products: ListableStore, sample: Sequence[ExposureSummary]) -> dict[FileCategory | None, float]:
    """Return the mean size of an exposure's products by category."""
    sizes: Counter[FileCategory | None] = Counter()
    for summary in sample:
        folder = exposure_prefix(summary.camera, summary.exposure, summary.day_obs, summary.seq_num)
        for file in products.list_files(f"{folder}/"):
            sizes[classify_product(file.key)] += file.size_bytes
    return {category: size / len(sample) for category, size in sizes.items()}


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
