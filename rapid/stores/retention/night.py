"""Compare the files of one night with what the results store knows, to find those that can be deleted.

A product is deleted only if all of this holds:

* The user has set a retention period for its category, and that period has passed.
* The ledger has an entry for it, and the file still has that size and checksum.
* The summaries in its folder are the ones in our results store. Otherwise somebody else has processed the exposure
  after us. That writer may have written the very same bytes, so the checksum alone would not show it.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, timedelta
from functools import cached_property
from itertools import groupby
from typing import Any

import sqlalchemy as sa
from pydantic import ValidationError

from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX
from rapid.errors import NotFoundError, StoreError
from rapid.stores.products.naming import PRODUCT_HASH, StoredFile, exposure_prefix
from rapid.stores.products.store import VerifiableStore
from rapid.stores.results import schema
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import SqlStore, cast_to_text
from rapid.stores.retention.ledger import FileLedger, LedgerEntry
from rapid.stores.retention.models import FileCategory, KeepReason, RetentionPolicy, Survey
from rapid.stores.retention.products import classify_product, list_expired_categories

SUMMARY_NAME = re.compile(r"summary\.v(?P<version>[0-9]+)\.json")
NIGHT_PRODUCTS = (("movie", "mp4"), ("movie", "json"), ("rollup", "json"))
"""Kind and extension of the products of a whole night, which no row lists."""


def parse_document(text: str | bytes | None) -> dict[str, Any]:
    """Return the fields of a stored document; none if it is damaged."""
    try:
        document = json.loads(text or "")
    except ValueError:
        return {}
    return document if isinstance(document, dict) else {}


def _list_products(document: dict[str, Any]) -> set[str]:
    products = document.get("products")
    return set(map(str, products.values())) if isinstance(products, dict) else set()


class SummaryCounter(SqlStore):
    """Counts the summaries of a night, as a quick test of whether it has new products."""

    def count(self, camera: str, day_obs: int) -> int:
        """Return the number of a night's summaries in all runs and versions."""
        summary = schema.exposure_summary.c
        statement = sa.select(sa.func.count()).where(summary.camera == camera, summary.day_obs == day_obs)
        return self._fetch_count(statement)


class NightIndex(SqlStore):
    """The files of one night by folder, and the rows of the results store that belong to each folder.

    It holds one exposure at a time, because a night of LSSTCam has more than half a million files. The files are listed
    first. A writer stores a file before its entry, so a file that is being written looks unknown or changed, and is kept.
    """

    def __init__(self, engine: sa.Engine, products: VerifiableStore, camera: Camera, day_obs: int) -> None:
        super().__init__(engine)
        self.products, self.camera, self.day_obs = products, camera, day_obs
        self.ledger = FileLedger(engine, products)
        summary_batches = self._index_batches(schema.exposure_summary)
        self._batches = summary_batches | self._index_batches(schema.detector_result)
        self.night_keys = {
            f"{camera.name}/{day_obs}/night/{batch['run']}/{kind}.{extension}"
            for batch in summary_batches.values()
            for kind, extension in NIGHT_PRODUCTS
        }

    def _index_batches(self, table: sa.Table) -> dict[str, dict[str, Any]]:
        """Return the exposure, the run and the pipeline of each folder that has rows in a table."""
        statement = sa.select(*table.c["exposure", "seq_num", "run", "pipeline"]).distinct()
        batches = {}
        for row in self._fetch(statement.filter_by(camera=self.camera.name, day_obs=self.day_obs)):
            prefix = exposure_prefix(self.camera.name, row.exposure, self.day_obs, row.seq_num)
            batch = {"exposure": row.exposure, "run": row.run, "pipeline": row.pipeline}
            batches[f"{prefix}/{row.run}/{row.pipeline}"] = batch
        return batches

    def read_ids(self, column: sa.Column[int], folder: str) -> dict[int, int]:
        """Return the ids of the rows that belong to a folder, by their value in a column."""
        if folder not in self._batches:
            return {}
        statement = sa.select(column, column.table.c.id).filter_by(camera=self.camera.name, **self._batches[folder])
        return dict(map(tuple, self._fetch(statement)))

    def list_folders(self) -> Iterator["ProductFolder"]:
        """Yield each folder that has files."""
        listing = self.products.list_files(f"{self.camera.name}/{self.day_obs}/")
        for _, of_exposure in groupby(listing, lambda file: file.key.split("/")[:3]):
            files_by_folder: defaultdict[str, list[StoredFile]] = defaultdict(list)
            for file in of_exposure:
                files_by_folder[file.key.rpartition("/")[0]].append(file)
            for key, files in sorted(files_by_folder.items()):
                yield ProductFolder(self, key, files, files_by_folder.get(key.removesuffix(AFTERBURNER_SUFFIX), []))

    def read_documents(self, table: sa.Table, ids: dict[int, int]) -> dict[int, dict[str, Any]]:
        """Return the documents of rows, under the same numbers as their ids."""
        if not ids:
            return {}
        rows = self._fetch(sa.select(table.c.id, cast_to_text(table.c.document)).where(table.c.id.in_(ids.values())))
        texts = {row.id: row.document for row in rows}
        return {number: parse_document(texts.get(row_id)) for number, row_id in ids.items()}


class ProductFolder:
    """The files of one folder, usually those of one pipeline on one exposure. Documents are read when first needed."""

    def __init__(self, night: NightIndex, key: str, files: list[StoredFile], base_files: list[StoredFile]) -> None:
        self.key, self.files = key, files
        self.entries = night.ledger.read(file.key for file in files)
        self._night = night
        # An afterburner writes into a folder of its own, but its products are listed by the results that it extends.
        base_key = key.removesuffix(AFTERBURNER_SUFFIX)
        self._summary_ids = night.read_ids(schema.exposure_summary.c.version, base_key)
        self._result_ids = night.read_ids(schema.detector_result.c.detector, base_key)
        self._summary_files = {
            file: int(match["version"])
            for file in base_files
            if not file.is_link and (match := SUMMARY_NAME.fullmatch(file.name))
        }

    @cached_property
    def _summaries(self) -> dict[int, dict[str, Any]]:
        return self._night.read_documents(schema.exposure_summary, self._summary_ids)

    @cached_property
    def _summary_products(self) -> set[str]:
        return {key for document in self._summaries.values() for key in _list_products(document)}

    @cached_property
    def _result_products(self) -> set[str]:
        documents = self._night.read_documents(schema.detector_result, self._result_ids)
        return {key for document in documents.values() for key in _list_products(document)}

    def read_summaries(self) -> Iterator[ExposureSummary]:
        """Yield the stored summaries of this folder, except damaged ones, unless somebody else has written here since."""
        for document in () if self.has_other_writer else self._summaries.values():
            with suppress(ValidationError):
                yield ExposureSummary.model_validate(document)

    @property
    def unknown_summaries(self) -> list[StoredFile]:
        """The files of the summaries that the results store lacks, oldest version first."""
        unknown = (file for file in self.files if self._summary_files.get(file) not in {None, *self._summary_ids})
        return sorted(unknown, key=self._summary_files.__getitem__)

    @cached_property
    def has_other_writer(self) -> bool:
        """Whether a summary file was not made by the gather that made its row, as the time of the gather shows."""
        for file, version in self._summary_files.items():
            if version not in self._summary_ids:
                return True
            gathered_at = parse_document(self._night.products.get(file.key)).get("gathered_at")
            if gathered_at is None or gathered_at != self._summaries[version].get("gathered_at"):
                return True
        return False

    def is_listed(self, file: StoredFile) -> bool:
        """Whether a summary or a result names a file as its product."""
        return (
            file.key in self._night.night_keys
            or file.key in self._summary_products
            or file.key in self._result_products
        )

    def is_known(self, file: StoredFile) -> bool:
        """Whether the results store knows a file. This is only reported, and never a reason to delete it."""
        if file.key in self.entries or self._summary_files.get(file) in self._summary_ids:
            return True
        # The row of a detector suffices for its files: reading all results of a night would take minutes.
        detector = self._night.camera.by_name.get(file.name.partition(".")[0])
        return detector.id in self._result_ids if detector is not None else self.is_listed(file)

    def find_doubt(self, file: StoredFile, entry: LedgerEntry | None) -> KeepReason | None:
        """Return why a file cannot be shown to be ours; None if it can."""
        if entry is None:
            return KeepReason.UNRECORDED
        if entry.is_inherited:
            return KeepReason.INHERITED
        is_unchanged = (
            file.size_bytes == entry.size_bytes
            and not self.has_other_writer
            and self._night.products.has_checksum(file, PRODUCT_HASH, entry.md5)
        )
        return None if is_unchanged else KeepReason.CHANGED


def survey_night(night: NightIndex, policy: RetentionPolicy, *, now: datetime) -> Survey:
    """Return which files of a night can be deleted, and which are kept for lack of evidence."""
    expired = list_expired_categories(policy, night.day_obs, night.camera.day_obs_at(now))
    survey = Survey(night.products, night.day_obs)
    survey.lacks_rows = night.ledger.has_inherited(night.camera.name, night.day_obs)
    for folder in night.list_folders():
        if FileCategory.SUPERSEDED_CALIBS in policy.days:  # Only they depend on it, and it reads every summary.
            survey.lacks_rows = survey.lacks_rows or folder.has_other_writer
        for file in folder.files:
            category, is_recent = classify_product(file.key), now - file.modified_at < policy.min_age
            if file.is_link:
                survey.keep(file, KeepReason.LINK)
            elif file.is_temporary:
                survey.expire(file, FileCategory.ORPHANS, is_recent=is_recent)
            elif not folder.is_known(file):
                survey.keep(file, KeepReason.UNKNOWN)
            elif category is None or category not in expired:
                continue
            elif is_recent or (
                _is_reprocessed(file) and now - file.modified_at < timedelta(days=policy.days[category])
            ):
                survey.expire(file, category, is_recent=True)
            else:
                _check_expired(survey, folder, file, category, folder.entries.get(file.key))
    return survey


def _is_reprocessed(file: StoredFile) -> bool:
    """Whether a product is of a campaign or a request. Its period starts when it is written, however old its night is."""
    return file.key.split("/")[3:4] != ["prompt"]


def _check_expired(
    survey: Survey, folder: ProductFolder, file: StoredFile, category: FileCategory, entry: LedgerEntry | None
) -> None:
    try:
        doubt = folder.find_doubt(file, entry)
    except NotFoundError:
        return  # Another cleanup was faster.
    except StoreError as error:
        survey.add_error(error)
        return
    if doubt is None:
        survey.expire(file, category, is_recent=False)
    else:
        survey.keep(file, doubt)
