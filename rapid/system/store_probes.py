"""The probes that tell which store an operation waits for."""

from functools import partial
from pathlib import Path

from rapid.base.runtime.store_probe import StoreProbe, ping_folder
from rapid.errors import Store
from rapid.stores.results.store import ResultsStore
from rapid.system.settings import RoleSettings

BUCKET_PREFIXES = ("s3:", "s3+")


def make_results_probe(results: ResultsStore) -> StoreProbe:
    """Return the probe of the results store, for a role that writes to it."""
    return StoreProbe(Store.RESULTS, partial(results.ping, writes=True))


def make_location_probe(name: str, url: str | Path, *, writes: bool = False) -> StoreProbe:
    """Return the probe of a folder or a bucket."""

    def ping() -> None:
        if str(url).startswith(BUCKET_PREFIXES):
            from rapid.stores.products.s3 import parse_store_url, ping_server  # a role without buckets starts faster

            ping_server(parse_store_url(str(url)))
        else:
            ping_folder(_url_to_path(url), writes=writes)

    return StoreProbe(name, ping)


def _url_to_path(url: str | Path) -> Path:
    return Path(str(url).removeprefix("butler:").removeprefix("file://"))


def make_file_probes(settings: RoleSettings) -> list[StoreProbe]:
    """Return the probes of the stores of raws, calibs and products."""
    locations = [(Store.RAWS, url) for url in settings.raw_locations]
    locations += [(Store.CALIBS, str(settings.calibs)), (Store.PRODUCTS, settings.products)]
    return [make_location_probe(name, url) for name, url in locations if url]
