"""Open or create a repository of the Butler, the Rubin Observatory's data store, and register a camera in it.

An instrument is *observatory-owned* if the observatory's software (``obs_lsst``) registered it. All its dimension records
must then be written by that software (`rapid.rubin.butler.observatory`); Rapid Analysis only reads them.

Use it from one thread only, because the Butler is not thread-safe. This module raises `StoreError` if the repository is
unavailable, so that callers can retry. All other errors are the Butler's own.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import structlog

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_words import filter_to_band
from rapid.definitions.exposure.ids import day_obs_to_datetime
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import ConfigurationError, StoreError
from rapid.rubin.butler import records
from rapid.rubin.butler.lazy_import import close_butler, daf_butler
from rapid.rubin.butler.observatory import MissingRecordError, ObservatorySoftware, find_instrument
from rapid.rubin.butler.storage import (
    FORMATTERS,
    PORTABLE_STORAGE,
    RAPID_STORAGE,
    RAPID_STORAGE_CLASSES,
    StorageFormat,
)
from rapid.rubin.shared_settings import RepositoryOptions
from rapid.stores.products.store import url_to_path

log = structlog.get_logger()

RAW_DIMENSIONS = frozenset({"instrument", "exposure", "detector"})


@dataclass(frozen=True)
class RepositorySettings:
    """The location of a repository, and the settings to create it if it does not exist.

    Attributes
    ----------
    root
        Its root: a folder, or any other URI that the Butler can open.
    database
        URL of the database of a new repository; SQLite below the root if empty.
    schema
        Schema of a new repository in a PostgreSQL database; the database's default if empty.
    class_name
        Python class of the instrument in the observatory's software, e.g. ``lsst.obs.lsst.LsstCam``.
    """

    root: str
    database: str = ""
    schema: str = ""
    class_name: str = ""


@dataclass
class Repository:
    """An open, writable repository.

    Attributes
    ----------
    is_new
        Whether this process has just created it.
    storage
        Maps each of our storage classes to the way in which such data are stored in this repository.
    is_observatory_owned
        Whether the camera's records belong to the observatory's software.
    software
        That software, if it is installed here.
    known_records
        Dimension records that certainly exist, as (dimension name, key); they are not inserted again.
    """

    butler: Any
    camera: Camera
    settings: RepositorySettings
    is_new: bool = False
    storage: Mapping[str, StorageFormat] = field(default_factory=lambda: RAPID_STORAGE)
    is_observatory_owned: bool = False
    software: ObservatorySoftware | None = None
    known_records: set[tuple[str, Any]] = field(default_factory=set)
    dataset_types: dict[str, Any] = field(default_factory=dict)

    def close(self) -> None:
        """Close its connections."""
        close_butler(self.butler)

    def dataset_type(self, name: str, dimensions: Iterable[str], storage_class: str, *, is_calib: bool = False) -> Any:
        """Register a dataset type and return it. An existing one is used, even with another storage class.

        Raises
        ------
        ConfigurationError
            Raised if it exists with other dimensions.
        """
        if name in self.dataset_types:
            return self.dataset_types[name]
        butler_package = daf_butler()
        requested = butler_package.DatasetType(
            name, tuple(dimensions), storage_class, universe=self.butler.dimensions, isCalibration=is_calib
        )
        with convert_transient_errors():
            try:
                registered = self.butler.get_dataset_type(name)
            except butler_package.MissingDatasetTypeError:
                self.butler.registry.registerDatasetType(requested)
                registered = requested
        if registered.dimensions != requested.dimensions:
            raise ConfigurationError(
                "butler_repo",
                f"its dataset type {name} has the dimensions {', '.join(registered.dimensions.required)}, "
                f"not {', '.join(requested.dimensions.required)}",
            )
        self.dataset_types[name] = registered
        return registered

    def choose_storage(self, dataset_type: str, storage_class: str) -> StorageFormat:
        """Return how to store data of one of our storage classes in a dataset type, which may already be registered."""
        butler_package = daf_butler()
        with convert_transient_errors():
            try:
                existing = self.dataset_types.get(dataset_type) or self.butler.get_dataset_type(dataset_type)
            except butler_package.MissingDatasetTypeError:
                return self.storage[storage_class]
        return (RAPID_STORAGE if existing.storageClass_name in RAPID_STORAGE_CLASSES else self.storage)[storage_class]

    def ref(self, dataset_type: Any, data_id: dict[str, Any], run: str) -> Any:
        """Return the reference of a dataset, always the same for the same type, data id and run."""
        butler_package = daf_butler()
        coordinate = butler_package.DataCoordinate.standardize(data_id, dimensions=dataset_type.dimensions)
        return butler_package.DatasetRef(
            dataset_type, coordinate, run=run, id_generation_mode=butler_package.DatasetIdGenEnum.DATAID_TYPE_RUN
        )

    def register_run(self, run: str) -> None:
        """Create a RUN collection if it does not exist."""
        if ("run", run) not in self.known_records:
            self.butler.collections.register(run)
            self.known_records.add(("run", run))

    def register_camera(self) -> None:
        """Register the camera if the repository does not have it, and find out whether the observatory owns its records."""
        instruments = self._query_records("instrument")
        instrument = find_instrument(
            self.camera.name, instruments[0].class_name if instruments else self.settings.class_name
        )
        self.is_observatory_owned = bool(instruments and not records.is_registered_by_rapid(instruments[0])) or bool(
            not instruments and instrument
        )
        if self.is_observatory_owned and instrument is not None:
            self.software = ObservatorySoftware(self.butler, instrument)
            if not instruments:
                self.software.register_instrument()
        elif not self.is_observatory_owned:
            for element, rows in records.instrument_records(self.camera, self.settings.class_name):
                self.butler.registry.insertDimensionData(element, *rows, skip_existing=True)

    def _query_records(self, element: str, **data_id: Any) -> list[Any]:
        """Return the records of a dimension for the camera; none if the camera or another part of the id is unknown."""
        try:
            full_id = {"instrument": self.camera.name, **data_id}
            return list(self.butler.query_dimension_records(element, **full_id, explain=False))
        except daf_butler().DimensionValueError:
            return []

    def register_filter(self, physical_filter: str) -> None:
        """Register a filter if the repository does not have it.

        Raises
        ------
        MissingRecordError
            Raised if it is missing, and belongs to the observatory's software.
        """
        if ("physical_filter", physical_filter) not in self.known_records:
            if self.is_observatory_owned:
                if not self._query_records("physical_filter", physical_filter=physical_filter):
                    raise MissingRecordError(f"{self.settings.root} has no filter {physical_filter}")
                self.known_records.add(("physical_filter", physical_filter))
                return
            row = {
                "instrument": self.camera.name,
                "name": physical_filter,
                "band": filter_to_band(physical_filter) or records.UNKNOWN_FILTER,
            }
            self.butler.registry.insertDimensionData("physical_filter", row, skip_existing=True)
            self.known_records.add(("physical_filter", physical_filter))

    def register_exposures(self, infos: Iterable[ExposureInfo]) -> list[tuple[str, Any]]:
        """Register exposures; call this within a transaction.

        Returns
        -------
        new_records : list of (element, key)
            The inserted records; pass them to `remember_records` after the commit.
        """
        rows: dict[str, dict[Any, dict[str, Any]]] = {"physical_filter": {}, "day_obs": {}, "group": {}, "exposure": {}}
        for info in infos:
            if ("exposure", info.exposure_id) in self.known_records or info.exposure_id in rows["exposure"]:
                continue
            rows["physical_filter"][records.filter_name(info)] = records.filter_record(info)
            rows["day_obs"][info.day_obs] = records.day_record(info) | {"timespan": day_span(info.day_obs)}
            rows["group"][records.group_name(info)] = records.group_record(info)
            rows["exposure"][info.exposure_id] = records.exposure_record(info) | {"timespan": exposure_span(info)}
        new_records: list[tuple[str, Any]] = []
        for element, by_key in rows.items():
            new_rows = {key: row for key, row in by_key.items() if (element, key) not in self.known_records}
            if new_rows:
                self.butler.registry.insertDimensionData(element, *new_rows.values(), skip_existing=True)
                new_records += [(element, key) for key in new_rows]
        return new_records

    def register_result(self, info: ExposureInfo, raws: Iterable[str] = ()) -> None:
        """Register the exposure of a result.

        Parameters
        ----------
        raws
            URIs of its raws. The observatory's software makes the exposure's record from the first one.

        Raises
        ------
        MissingRecordError
            Raised if the record is missing, and only the observatory's software can make it.
        """
        key = ("exposure", info.exposure_id)
        if not self.is_observatory_owned:
            self.remember_records(self.register_exposures([info]))
        elif key not in self.known_records:
            if not self._query_records("exposure", exposure=info.exposure_id):
                uri = next(iter(raws), None)
                if self.software is None or uri is None:
                    raise MissingRecordError(f"the exposure {info.obs_id} has not been ingested yet")
                self.software.register_exposure(uri)
            self.remember_records([key])

    def remember_records(self, new_records: Iterable[tuple[str, Any]]) -> None:
        """Remember that records exist."""
        if len(self.known_records) > 200_000:
            self.known_records.clear()  # bounds the memory; inserting a forgotten record again is harmless
        self.known_records.update(new_records)


def open_repository(settings: RepositorySettings, camera: Camera) -> Repository:
    """Open a repository and register the camera; create the repository if there is none.

    Raises
    ------
    ConfigurationError
        Raised if the Butler is not installed, or if the root cannot be a repository.
    StoreError
        Raised if its database or storage is unavailable.
    """
    butler_package = daf_butler()
    if urlsplit(settings.database).password:
        # The repository's configuration would show the password to all its readers.
        raise ConfigurationError(
            "butler_db", "a password belongs in PGPASSWORD or ~/.lsst/db-auth.yaml, not in the URL"
        )
    root = str(url_to_path(settings.root).absolute()) if _is_local(settings.root) else settings.root
    with convert_transient_errors():
        is_new = not _exists(root) and _create(butler_package, root, settings, camera)
        butler = _open(butler_package, root)
        # A repository that Rapid Analysis has not created may have datasets of our storage classes too.
        butler.storageClasses.addFromConfig(
            butler_package.StorageClassConfig({"storageClasses": RAPID_STORAGE_CLASSES})
        )
        has_rapid_storage_classes = "RapidImage" in butler_package.ButlerConfig(root)["storageClasses"]
        repository = Repository(
            butler,
            camera,
            settings,
            is_new=is_new,
            storage=RAPID_STORAGE if has_rapid_storage_classes else PORTABLE_STORAGE,
        )
        repository.register_camera()
    return repository


def prepare_opening(root: str, options: RepositoryOptions, camera: Camera) -> Callable[[], Any]:
    """Return a function that opens a repository, or creates it. Raise `ConfigurationError` if the Butler is not installed."""
    daf_butler()
    settings = RepositorySettings(
        root=root, database=options.butler_db, schema=options.butler_schema, class_name=options.butler_instrument
    )
    return lambda: open_repository(settings, camera)


def open_reader(root: str) -> Any:
    """Return a read-only Butler for a repository's root, or for its label in ``DAF_BUTLER_REPOSITORY_INDEX``.

    Raises
    ------
    ConfigurationError
        Raised if there is none.
    StoreError
        Raised if it is unavailable.
    """
    butler_package = daf_butler()
    with convert_transient_errors():
        is_path = _is_local(root) and root not in butler_package.Butler.get_known_repos()
        return _open(butler_package, str(url_to_path(root).absolute()) if is_path else root, writeable=False)


def _is_local(root: str) -> bool:
    return "://" not in root or root.startswith("file:")


def _exists(root: str) -> bool:
    from lsst.resources import ResourcePath

    return bool(ResourcePath(root, forceDirectory=True).join("butler.yaml").exists())


def _open(butler_package: Any, root: str, *, writeable: bool = True) -> Any:
    try:
        return butler_package.Butler.from_config(root, writeable=writeable)
    except (FileNotFoundError, ValueError, KeyError) as error:
        raise ConfigurationError("butler_repo", f"{root} is not a Butler repository: {error}") from error


def _create(butler_package: Any, root: str, settings: RepositorySettings, camera: Camera) -> bool:
    """Create a repository, for the observatory's software if that is installed; return False if another process did."""
    config = butler_package.Config()
    if find_instrument(camera.name, settings.class_name) is None:
        config["storageClasses"] = RAPID_STORAGE_CLASSES
        for name, formatter in FORMATTERS.items():
            config["datastore", "formatters", name] = formatter
    if settings.database:
        config["registry", "db"] = settings.database
    if settings.schema:
        config["registry", "namespace"] = settings.schema
    if _is_local(root):
        folder = Path(root)
        if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
            raise ConfigurationError("butler_repo", f"{root} is neither a Butler repository nor empty")
    try:
        butler_package.Butler.makeRepo(root, config=config, forceConfigRoot=not settings.database)
    except FileExistsError:
        log.info("another process made the repository", root=root)
        return False
    except Exception as error:
        if _is_local(root):
            # The Butler writes the configuration first. If it stayed, the folder would look like a repository.
            (Path(root) / "butler.yaml").unlink(missing_ok=True)
        if isinstance(error, ValueError | KeyError | TypeError | RuntimeError | ImportError):
            raise ConfigurationError("butler_db", f"cannot make the repository: {error}") from error
        raise
    log.info("Butler repository made", root=root)
    return True


@contextmanager
def convert_transient_errors() -> Iterator[None]:
    """Convert the transient errors of a database or store to `StoreError`."""
    from sqlalchemy.exc import DBAPIError, DisconnectionError, InterfaceError, OperationalError
    from sqlalchemy.exc import TimeoutError as PoolTimeoutError

    try:
        yield
    except (OperationalError, InterfaceError, DisconnectionError, PoolTimeoutError) as error:
        raise StoreError(f"the Butler's database: {_first_line(error)}", error=type(error).__name__) from error
    except DBAPIError as error:
        if error.connection_invalidated:
            raise StoreError(f"the Butler's database: {_first_line(error)}", error=type(error).__name__) from error
        raise
    except (FileNotFoundError, FileExistsError, IsADirectoryError, NotADirectoryError):
        raise  # concerns one file only
    except OSError as error:
        raise StoreError(f"the Butler's storage: {_first_line(error)}", error=type(error).__name__) from error


def _first_line(error: Exception) -> str:
    return str(getattr(error, "orig", None) or error).strip().split("\n")[0][:300]


def day_span(day_obs: int) -> Any:
    """Return the ``Timespan`` of an observing day: 24 hours from 12:00 TAI on that date."""
    begin = day_obs_to_datetime(day_obs, hour=12)
    return _make_tai_timespan(begin, begin + timedelta(days=1))


def exposure_span(info: ExposureInfo) -> Any:
    """Return the ``Timespan`` of an exposure; None if its header has no start time."""
    if info.begin is None:
        return None
    begin = info.begin.replace(tzinfo=UTC)
    end = info.end.replace(tzinfo=UTC) if info.end is not None else None
    if end is None or end < begin:
        end = begin + timedelta(seconds=max(info.exposure_time_s or 0.0, 0.001))
    return _make_tai_timespan(begin, max(end, begin + timedelta(milliseconds=1)))


def _make_tai_timespan(begin: datetime, end: datetime) -> Any:
    from astropy.time import Time

    # Both are TAI, whatever time zone they carry: `datetime` has no zone for TAI.
    moments = [Time(moment.replace(tzinfo=None), scale="tai") for moment in (begin, end)]
    return daf_butler().Timespan(*moments)
