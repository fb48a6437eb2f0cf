"""Decide what the arriving raws of an exposure change in its record. This module has no I/O."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime

from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.starts import is_same_start
from rapid.outside.arrival.fingerprint import hash_uri
from rapid.outside.arrival.models import RawVersion
from rapid.outside.arrival.raw_relation import RawRelation, compare_raws, restore_version
from rapid.stores.results.raw_changes import format_raw_key
from rapid.stores.results.raw_contents import EnqueuedRaws, StoredRawVersion

RawKey = tuple[int, bool]
"""Identifies a raw within its exposure: the detector, and whether the raw is a guider file."""


@dataclass
class RawUpdate:
    """The record of an exposure's raws, and the changes that are not stored yet.

    Attributes
    ----------
    relations
        How each raw that has changed relates to its predecessor.
    withdrawn_detectors
        The detectors whose results belong to an earlier take.
    retaken_detectors
        The detectors that have a raw of a new take.
    """

    record: EnqueuedRaws
    relations: dict[RawKey, RawRelation] = field(default_factory=dict)
    withdrawn_detectors: set[int] = field(default_factory=set)
    retaken_detectors: set[int] = field(default_factory=set)

    def add(self, raw_key: RawKey, version: RawVersion, start: datetime | None) -> RawRelation:
        """Add a raw that has arrived, and return its relation to the recorded one."""
        key = format_raw_key(raw_key)
        stored = self.record.contents.get(key)
        relation = compare_raws(version, restore_version(stored, version.uri) if stored else None)
        if relation.is_overruled:
            return relation

        if relation.outdates_results:
            self.relations[raw_key] = relation
        # Other pixels with the same start are those of a file that was mended.
        is_retake = relation is RawRelation.REPLACEMENT and stored and not is_same_start(stored.start, start)
        if is_retake:
            self.retaken_detectors.add(raw_key[0])
        if relation.outdates_results and self.record.is_current(key):
            self.revise([raw_key])
            if is_retake and stored and stored.start and start:
                self._begin_take(stored.start, start)

        uri_digest = hash_uri(split_uri(version.uri)[0])
        uri = version.uri if version.fingerprint_text else ""
        new = StoredRawVersion(
            version.size_bytes, version.mtime_or_etag, version.fingerprint_text, uri_digest, start, uri
        )
        self.record = replace(self.record, contents=self.record.contents | {key: new})
        return relation

    def revise(self, raw_keys: Iterable[RawKey]) -> None:
        """Record that the results of some raws must be made again."""
        changes = self.record.changes
        revised = dict.fromkeys(map(format_raw_key, raw_keys), changes.revision + 1)
        self._change(revisions=changes.revisions | revised)

    def choose_pipelines(self, planned: set[str], *, retired: set[str]) -> None:
        """Record the pipelines that get jobs, and those that were chosen for a wrong image type."""
        self.record = replace(self.record, pipelines=(self.record.pipelines | planned) - retired)
        self._change(retired=(self.record.changes.retired | retired) - planned)

    def give_up(self) -> None:
        """Record that all raws belong to another exposure now."""
        self.revise((int(key), False) for key in self.record.contents if key.isdecimal())
        self.choose_pipelines(set(), retired=set(self.record.pipelines))
        self.record = replace(self.record, contents={})

    def _begin_take(self, old_start: datetime, new_start: datetime) -> None:
        current = [key for key in self.record.contents if self.record.is_current(key)]
        self._change(take_starts=(*(self.record.changes.take_starts or [old_start]), new_start))

        detectors = [int(key) for key in current if key.isdecimal() and not self.record.is_current(key)]
        self.withdrawn_detectors.update(detectors)
        self.revise((detector, False) for detector in detectors)

    def _change(self, **fields: object) -> None:
        self.record = replace(self.record, changes=self.record.changes.model_copy(update=fields))
