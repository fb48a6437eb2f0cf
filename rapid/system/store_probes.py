"""The probes with which a role checks its stores."""

import os
from collections.abc import Collection
from functools import partial
from pathlib import Path

from rapid.base.runtime.plugins import find_source_name
from rapid.base.runtime.store_probe import StoreProbe, ping_folder
from rapid.errors import Store, StoreError
from rapid.stores.results.store import ResultsStore
from rapid.system.settings import RoleSettings

BUCKET_PREFIXES = ("s3:", "s3+")

MAX_FOLDERS_SEARCHED = 100
"""Number of subfolders in which a witness is sought."""


class FolderProbe(StoreProbe):
    """Probes a folder that all machines must share. An empty mount point gives no error, but lacks the others' files.

    Attributes
    ----------
    key
        What the other processes call this folder.
    witness
        The relative path of a file that it has; empty if there is none.
    expected
        The witnesses of other processes. It must have one of them.
    """

    def __init__(self, name: str, folder: Path, *, writes: bool) -> None:
        super().__init__(name, self._look)
        self.key = f"{name} {folder}" if name == Store.RAWS else name  # Jobs name raws by their whole paths.
        self.witness = ""
        self.expected: Collection[str] = ()
        self._folder, self._writes = folder, writes

    def _look(self) -> None:
        ping_folder(self._folder, writes=self._writes)
        if not (self.witness and os.path.lexists(self._folder / self.witness)):
            self.witness = self._find_file()

        expected = sorted(self.expected)
        if expected and not any(os.path.lexists(self._folder / path) for path in expected):
            raise StoreError(f"{self._folder} lacks {expected[0]}, which another machine sees there")

    def _find_file(self) -> str:
        for _, (folder, subfolders, files) in zip(range(MAX_FOLDERS_SEARCHED), os.walk(self._folder), strict=False):
            subfolders[:] = sorted(filter(_is_lasting, subfolders))
            if name := min(filter(_is_lasting, files), default=""):
                return os.path.relpath(Path(folder, name), self._folder)
        return ""


def _is_lasting(name: str) -> bool:
    return name.isprintable() and not name.startswith(".") and not name.endswith((".tmp", ".part"))


def make_results_probe(results: ResultsStore) -> StoreProbe:
    """Return the probe of the results store, for a role that writes to it."""
    return StoreProbe(Store.RESULTS, partial(results.ping, writes=True))


def make_location_probe(name: str, url: str | Path, *, writes: bool = False) -> StoreProbe:
    """Return the probe of a folder or a bucket."""
    if not str(url).startswith(BUCKET_PREFIXES):
        return FolderProbe(
            name, Path(str(url).removeprefix(f"{find_source_name(str(url))}:").removeprefix("file://")), writes=writes
        )

    def ping() -> None:
        from rapid.stores.products.s3 import parse_store_url, ping_server  # a role without buckets starts faster

        ping_server(parse_store_url(str(url)))

    return StoreProbe(name, ping)


def make_file_probes(settings: RoleSettings, *, writes: bool) -> list[StoreProbe]:
    """Return the probes of the stores of raws, calibs and products, for a role that may have to write products."""
    locations = [*((Store.RAWS, url) for url in settings.raw_locations), (Store.CALIBS, str(settings.calibs))]
    probes = [make_location_probe(name, url) for name, url in locations if url]
    return [*probes, make_location_probe(Store.PRODUCTS, settings.products, writes=writes)]
