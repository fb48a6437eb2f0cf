"""A folder of versioned templates (images of the static sky), by tile and band.

``templates.yaml`` has the size of their pixels; ``BAND/TILE/vNNNN.fits`` are the templates. The highest version is
used, and the one before it is kept. Files are written under another name and then renamed, so that readers see complete
files.
"""

import re
from collections import OrderedDict
from collections.abc import Iterable
from pathlib import Path

import yaml
from pydantic import Field, ValidationError

from payloads.difference.template_file import (
    TILE_FOLDER_PATTERN,
    VERSION_FILE_PATTERN,
    Template,
    TemplateRecord,
    read_record,
    read_template,
)
from payloads.difference.tiles import Tile
from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.text.validation_errors import locate_first_error, read_model
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError, StoreError

METADATA_FILE = "templates.yaml"
_BAND_NAME_PATTERN = re.compile(r"[A-Za-z0-9_]{1,32}")


class StoreMetadata(FrozenModel):
    """The contents of ``templates.yaml``."""

    scale_arcsec: float = Field(gt=0.02, le=10, description="Pixel scale of the templates.")


class TemplateStore:
    """An open folder of templates, with a cache of the most recently read ones.

    Parameters
    ----------
    directory
        The folder with ``templates.yaml``.
    cache_mb
        Size of the cache; a template larger than that is still returned.

    Raises
    ------
    ConfigurationError
        Raised if the directory has no templates; the error names the field.
    """

    def __init__(self, directory: Path, *, cache_mb: float = 1024.0) -> None:
        self.directory = Path(directory)
        self._max_cache_bytes = int(cache_mb * 2**20)
        self.metadata = read_model(self.directory / METADATA_FILE, StoreMetadata, field="templates")
        self._cache: OrderedDict[tuple[str, Tile], tuple[int, Template]] = OrderedDict()

    def get(self, tile: Tile, band: str) -> Template | None:
        """Return the newest template; None if there is none.

        A template in memory is read again only if the tile's folder has changed.

        Raises
        ------
        StoreError
            Raised if it cannot be read; the message names the file.
        """
        key = (band, tile)
        folder = self._folder(tile, band)
        try:
            folder_mtime_ns = folder.stat().st_mtime_ns
        except FileNotFoundError:
            self._cache.pop(key, None)
            return None
        except OSError as error:
            raise StoreError(f"templates {folder} cannot be read: {error.strerror}") from error
        cached = self._cache.get(key)
        if cached is not None and cached[0] == folder_mtime_ns:
            self._cache.move_to_end(key)
            return cached[1]
        self._cache.pop(key, None)
        path = self.find_newest_file(tile, band)
        if path is None:
            return None
        template = read_template(path)
        if abs(template.geometry.scale_arcsec - self.metadata.scale_arcsec) > 1e-6:
            raise StoreError(f"the pixels of template {path} do not have the size in {METADATA_FILE}")
        self._cache[key] = (folder_mtime_ns, template)
        while self.n_bytes > self._max_cache_bytes and len(self._cache) > 1:
            self._cache.popitem(last=False)
        return template

    @property
    def n_bytes(self) -> int:
        """Size of the templates in memory."""
        return sum(template.n_bytes for _, template in self._cache.values())

    @property
    def cached_keys(self) -> frozenset[tuple[str, Tile]]:
        """Bands and tiles of the templates in memory."""
        return frozenset(self._cache)

    def has_room(self) -> bool:
        """Return whether another template of typical size fits into the cache without evicting one."""
        largest = max((template.n_bytes for _, template in self._cache.values()), default=0)
        return self.n_bytes + largest <= self._max_cache_bytes

    def release(self, keys: Iterable[tuple[str, Tile]]) -> None:
        """Remove templates from memory."""
        for key in keys:
            self._cache.pop(key, None)

    def find_newest_file(self, tile: Tile, band: str) -> Path | None:
        """Return the path of the newest version of a tile's template; None if there is none."""
        versions = self._list_versions(tile, band)
        return versions[-1][1] if versions else None

    def bands(self) -> list[str]:
        """Return the bands with templates."""
        return sorted(
            path.name for path in self.directory.iterdir() if path.is_dir() and _BAND_NAME_PATTERN.fullmatch(path.name)
        )

    def records(self, *, band: str | None = None) -> list[TemplateRecord]:
        """Return the records of all templates, by band and tile.

        Raises
        ------
        StoreError
            Raised if one cannot be read; the message names the file.
        """
        records = []
        for name in self.bands():
            if band is not None and name != band:
                continue
            for folder in sorted((self.directory / name).iterdir()):
                match = TILE_FOLDER_PATTERN.fullmatch(folder.name)
                if match is None:
                    continue
                path = self.find_newest_file(Tile(int(match[1]), int(match[2])), name)
                if path is not None:
                    records.append(read_record(path))
        return records

    def put(self, tile: Tile, band: str, data: bytes) -> tuple[int, bool]:
        """Store a template as the newest version. The older versions stay.

        Returns
        -------
        version, is_new
            Storing the same bytes again does not create a new version.

        Raises
        ------
        StoreError
            Raised if it cannot be written.
        """
        if not _BAND_NAME_PATTERN.fullmatch(band):
            raise StoreError(f"{band!r} cannot be the name of a band")
        folder = self._folder(tile, band)
        try:
            folder.mkdir(parents=True, exist_ok=True)
            versions = self._list_versions(tile, band)
            if versions and versions[-1][1].read_bytes() == data:
                return versions[-1][0], False
            number = versions[-1][0] + 1 if versions else 1
            write_atomically(folder / f"v{number:04d}.fits", data, durable=True)
        except OSError as error:
            raise StoreError(f"template {folder} cannot be written: {error.strerror}") from error
        return number, True

    def _folder(self, tile: Tile, band: str) -> Path:
        return self.directory / band / tile.name

    def _list_versions(self, tile: Tile, band: str) -> list[tuple[int, Path]]:
        try:
            names = [path.name for path in self._folder(tile, band).iterdir()]
        except FileNotFoundError:
            return []
        except OSError as error:
            raise StoreError(f"templates {self._folder(tile, band)} cannot be read: {error.strerror}") from error
        versions = [
            (int(match[1]), self._folder(tile, band) / name)
            for name in names
            if (match := VERSION_FILE_PATTERN.fullmatch(name))
        ]
        return sorted(versions)


def make_store(directory: Path, *, scale_arcsec: float) -> TemplateStore:
    """Open a folder of templates; create it if it does not exist.

    Raises
    ------
    ConfigurationError
        Raised if the folder has other files, or templates with another pixel size.
    """
    directory = Path(directory)
    path = directory / METADATA_FILE
    if not path.exists():
        try:
            if directory.exists() and any(directory.iterdir()):
                raise ConfigurationError("templates", f"{directory} has other files, but no {METADATA_FILE}")
            metadata = StoreMetadata(scale_arcsec=scale_arcsec)
            write_atomically(
                path, yaml.safe_dump(metadata.model_dump(mode="json"), sort_keys=False).encode(), durable=True
            )
        except ValidationError as error:
            raise ConfigurationError("scale_arcsec", locate_first_error(error)[1]) from error
        except OSError as error:
            raise ConfigurationError("templates", f"{directory} cannot be written: {error.strerror}") from error
    store = TemplateStore(directory)
    if abs(store.metadata.scale_arcsec - scale_arcsec) > 1e-6:
        raise ConfigurationError(
            "scale_arcsec", f"the templates of {directory} have pixels of {store.metadata.scale_arcsec} arcsec"
        )
    return store
