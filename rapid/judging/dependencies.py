"""Checksums of what a night's hindsight depends on besides its marks: settings, and other nights."""

import hashlib
import json
from collections.abc import Collection, Iterable
from pathlib import Path

from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.models import Features
from payloads.verdict.identity_cache import cache_by_identity
from payloads.verdict.requirements import Requirements, load_requirements
from payloads.verdict.signals.earlier_nights import list_later_values, list_used_values
from payloads.verdict.star_shapes import is_out_of_focus
from rapid import __version__
from rapid.definitions.camera.models import Camera
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.feature_schema import BaselineSeries
from rapid.stores.results.features import FeatureStore, make_selector
from rapid.stores.results.store import ResultsStore

BASELINES, FIELD, ACCEPTED = "baselines", "field", "accepted"
"""The parts of `ExposureHistory` that come from other nights."""


def _hash(*values: object) -> str:
    return hashlib.blake2b(repr(values).encode(), digest_size=12).hexdigest()


@cache_by_identity
def _hash_camera(camera: Camera) -> str:
    return _hash(camera.model_dump_json())


def hash_settings(camera: Camera, requirements: Path | None) -> str:
    """Return the checksum of the version, the camera and the site's requirements; raises `ConfigurationError`."""
    return _hash(__version__, _hash_camera(camera), load_requirements(requirements).model_dump_json())


def hash_other_nights(store: DueStore, nights: Collection[NightKey]) -> dict[NightKey, int]:
    """Return for each of some nights of one run a number that, within one process, stays until another night changes."""
    ((camera, run),) = {(night.camera, night.run) for night in nights}
    # Every change of a night adds a mark, and ends in a new revision.
    state: list[tuple[int, object]] = [(due.stage.night.day_obs, due.last_id) for due in store.list_due(camera)]
    state += store.read_revisions(camera, run).items()
    return {night: hash(frozenset(entry for entry in state if entry[0] != night.day_obs)) for night in nights}


@cache_by_identity
def _serialise(record: Features) -> str:
    return record.model_dump_json()


class Comparisons:
    """The present checksums of what nights are compared with. An instance reads each one once.

    The name of a comparison is a JSON list: its kind, the pipeline, and what selects the baselines or the field.
    """

    def __init__(self, results: ResultsStore, requirements: Requirements) -> None:
        self._features = FeatureStore(results.engine, requirements)
        self._due = DueStore(results.engine)
        self._checksums: dict[str, str] = {}

    def _list_fields(self, night: NightKey) -> set[str]:
        """Return the names of the comparisons with the clearest exposures of a night's fields."""
        systems = self._features.list_systems(night.camera, night.day_obs, run=night.run)
        return {
            json.dumps([FIELD, pipeline, system])
            for pipeline, system in systems
            if system not in {None, CATALOGUE_SYSTEM}
        }

    def read(self, night: NightKey) -> dict[str, str]:
        """Return the checksums of all comparisons of a night."""
        camera, run, day_obs = night
        names = self._list_fields(night)
        for pipeline in {pipeline for pipeline, _ in self._features.list_systems(camera, day_obs, run=run)}:
            for record in self._features.night(camera, day_obs, run=run, pipeline=pipeline):
                names.add(json.dumps([BASELINES, pipeline, day_obs, record.setup.configuration, record.clock_epoch]))
                if is_out_of_focus(record):
                    names.add(json.dumps([ACCEPTED, pipeline]))
        return {name: self._read_checksum(night, name) for name in names}

    def have_changed(self, night: NightKey, checksums: dict[str, str]) -> bool:
        """Return whether any of some comparisons of a night no longer has its checksum."""
        return any(self._read_checksum(night, name) != checksum for name, checksum in checksums.items())

    def is_outdated(self, night: NightKey) -> bool:
        """Return whether a night has no hindsight, or one from before a change of what it is compared with."""
        checksums = self._due.read_comparisons(night)
        return checksums is None or self.have_changed(night, checksums)

    def _read_checksum(self, night: NightKey, name: str) -> str:
        if name not in self._checksums:
            self._checksums[name] = _hash(*self._read_values(night, name))
        return self._checksums[name]

    def _read_values(self, night: NightKey, name: str) -> Iterable[object]:
        kind, pipeline, *selection = json.loads(name)
        selector = make_selector(BaselineSeries(night.camera, night.run, pipeline), night.day_obs)
        if kind == BASELINES:
            _, configuration, epoch = selection
            nights = self._features.earlier_baselines(selector, tuple(configuration), epoch)
            later = self._features.later_baselines(selector, tuple(configuration), epoch)
            return *list_used_values(nights, tuple(configuration)), *list_later_values(later)
        if kind == FIELD:
            records = self._features.clearest_of_field(selector, *selection)
        else:
            records = self._features.accepted(selector)
        return map(_serialise, records)
