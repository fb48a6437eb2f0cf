"""Find and remove the expired datasets that this installation has written to a Butler repository.

The repository belongs to the observatory, and other systems write to the same chains. A dataset counts as ours only if
it is in one of our runs, has the id that we derive from its data id, and was written while this installation processed
its exposure.
"""

import contextlib
import re
import threading
import uuid
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Any

from rapid.definitions.exposure.times import as_utc
from rapid.errors import StoreError
from rapid.rubin.butler.lazy_import import close_butler, daf_butler
from rapid.stores.products.naming import StoredFile
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.models import FileCategory, KeepReason, RetentionPolicy, Survey
from rapid.stores.retention.products import count_days

MAX_WRITE_DELAY = timedelta(days=1)
"""Time after an exposure's last summary within which its datasets count as written for that summary."""


@dataclass(frozen=True)
class OwnRuns:
    """The runs of one repository to which this installation writes, as regular expressions."""

    root: str
    patterns: tuple[str, ...]

    def match(self, run: str) -> bool:
        """Return whether a run is one of them."""
        return any(re.fullmatch(pattern, run) for pattern in self.patterns)


@contextlib.contextmanager
def _convert_errors(root: str) -> Iterator[None]:
    try:
        yield
    except StoreError:
        raise
    except Exception as error:  # the Butler's errors have no common class
        raise StoreError(f"the Butler repository {root}: {type(error).__name__}: {error}"[:400]) from error


class ButlerOutputs:
    """Our datasets in one repository. As files of a cleanup, they have their paths below the repository's root as keys.

    Parameters
    ----------
    dataset_types
        Names of the dataset types that expire, which may have the wildcard ``*``.

    Raises
    ------
    StoreError
        Raised by all methods if the repository cannot be used.
    """

    def __init__(self, runs: OwnRuns, dataset_types: Sequence[str], results: ResultsStore, camera: str) -> None:
        self._runs, self._dataset_types, self._results, self._camera = runs, dataset_types, results, camera
        self._butler: Any = None
        self._root = runs.root
        self._lock = threading.Lock()  # a cleanup deletes in several threads, and the Butler is not thread-safe

    def survey(self, policy: RetentionPolicy, now: datetime, *, today: int) -> Iterator[Survey]:
        """Yield a survey for each exposure that has datasets older than the retention period, oldest first."""
        days = policy.days[FileCategory.BUTLER_OUTPUTS]
        newest = now - max(timedelta(days=days), policy.min_age)
        with _convert_errors(self._runs.root):
            self._open()
            runs = list(filter(self._runs.match, self._list_collections("RUN")))
            types_by_exposure = self._list_exposures(runs, newest) if runs else {}
        for exposure, dataset_types in sorted(types_by_exposure.items()):
            summaries = self._results.summary_versions(self._camera, exposure)
            survey = Survey(self, summaries[0].day_obs if summaries else None)
            if survey.day_obs is not None and count_days(survey.day_obs, today) <= days:
                continue
            last_summary_at = max((as_utc(item.gathered_at) for item in summaries if item.gathered_at), default=None)
            try:
                with _convert_errors(self._runs.root):
                    for dataset_type in dataset_types:
                        self._survey_datasets(survey, dataset_type, exposure, runs, newest, last_summary_at)
            except StoreError as error:
                survey.errors.append(error.message)
            yield survey

    def locate(self, key: str) -> str:
        """Return the path or the URI of a dataset's file, or of the root for an empty key."""
        return key if "://" in key or key.startswith("/") else f"{self._root}{key}"

    def delete_file(self, file: StoredFile) -> bool:
        """Remove a dataset and return True; False if it has been removed or written again since the survey."""
        with self._lock, _convert_errors(self._runs.root):
            ref = self._butler.get_dataset(uuid.UUID(file.revision))
            if ref is None or not self._query(ref.datasetType, [ref.run], file.modified_at, ref.dataId):
                return False
            self._butler.pruneDatasets([ref], disassociate=True, unstore=True, purge=True)
        return True

    def close(self) -> None:
        """Close the repository."""
        if self._butler is not None:
            close_butler(self._butler)

    def _open(self) -> None:
        self._butler = daf_butler().Butler.from_config(self._runs.root, writeable=True)
        root = next(filter(None, self._butler.get_datastore_roots().values()), None)
        self._root = self._runs.root if root is None else _format_uri(root)
        self._root = f"{self._root.removesuffix('/')}/"

    def _list_collections(self, kind: str) -> list[str]:
        return list(self._butler.collections.query("*", collection_types=daf_butler().CollectionType[kind]))

    def _list_exposures(self, runs: list[str], newest: datetime) -> dict[int, list[Any]]:
        """Return, by exposure, the expiring types of which it has datasets that were written before ``newest``."""
        types_by_exposure = defaultdict(list)
        for dataset_type in self._butler.registry.queryDatasetTypes(list(self._dataset_types), missing=[]):
            dimension = _find_exposure_dimension(dataset_type)
            if dimension is None or dataset_type.isCalibration() or dataset_type.name == "raw":
                continue
            with self._butler.query() as query:
                old = query.join_dataset_search(dataset_type, runs).where(
                    "ingest_date < :newest", bind={"newest": _to_time(newest)}, instrument=self._camera
                )
                for exposure in {data_id[dimension] for data_id in old.data_ids([dimension])}:
                    types_by_exposure[exposure].append(dataset_type)
        return types_by_exposure

    def _query(self, dataset_type: Any, collections: list[str], newest: datetime | None, data_id: Any) -> list[Any]:
        """Return the datasets with a data id, or with a part of one, that were written before ``newest``."""
        age = {} if newest is None else {"where": "ingest_date < :newest", "bind": {"newest": _to_time(newest)}}
        options = {"data_id": data_id, "find_first": False, "limit": None, "explain": False}
        return list(self._butler.query_datasets(dataset_type, collections, **options, **age)) if collections else []

    def _survey_datasets(
        self,
        survey: Survey,
        dataset_type: Any,
        exposure: int,
        runs: list[str],
        newest: datetime,
        last_summary_at: datetime | None,
    ) -> None:
        data_id = {"instrument": self._camera, _find_exposure_dimension(dataset_type): exposure}
        written_by = newest if last_summary_at is None else min(newest, last_summary_at + MAX_WRITE_DELAY)
        timely = set(self._query(dataset_type, runs, written_by, data_id))
        tagged = set(self._query(dataset_type, self._list_collections("TAGGED"), None, data_id))
        for ref in self._query(dataset_type, runs, newest, data_id):
            file = self._describe(ref, written_by)
            if last_summary_at is None:
                survey.keep(file, KeepReason.UNKNOWN)
            elif ref not in timely or not _has_derived_id(ref):
                survey.keep(file, KeepReason.CHANGED)
            elif ref in tagged:
                survey.keep(file, KeepReason.TAGGED)
            else:
                survey.expire(file, FileCategory.BUTLER_OUTPUTS, is_recent=False)

    def _describe(self, ref: Any, written_by: datetime) -> StoredFile:
        """Return a dataset as a file, whose ``modified_at`` is the latest time at which we can have written it."""
        primary, components = self._butler.getURIs(ref, predict=True)
        uris, size_bytes = [primary] if primary else list(components.values()), 0
        for uri in uris:
            with contextlib.suppress(FileNotFoundError):  # the entry in the registry is removed all the same
                size_bytes += uri.size()
        return StoredFile(_format_uri(uris[0]).removeprefix(self._root), size_bytes, written_by, str(ref.id))


def _format_uri(uri: Any) -> str:
    return str(uri.ospath if uri.isLocal else uri)


def _find_exposure_dimension(dataset_type: Any) -> str | None:
    return next((name for name in ("exposure", "visit") if name in dataset_type.dimensions.required), None)


def _has_derived_id(ref: Any) -> bool:
    """Return whether a dataset has the id that we would give it. ``pipetask`` and ``Butler.put`` give random ones."""
    butler = daf_butler()
    mode = butler.DatasetIdGenEnum.DATAID_TYPE_RUN
    return bool(ref.id == butler.DatasetRef(ref.datasetType, ref.dataId, run=ref.run, id_generation_mode=mode).id)


def _to_time(moment: datetime) -> Any:
    from astropy.time import Time

    return Time(moment.astimezone(UTC), scale="utc")
