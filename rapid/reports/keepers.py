"""Grade the exposures of many nights, by their verdicts with hindsight and the observers' overrides.

Judging a season again takes minutes. The grades of each night are therefore cached among the products, under a
checksum of everything that they depend on. An import fills the cache, and so does an idle display. It may be deleted
at any time.
"""

import contextlib
import hashlib
import zlib
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from functools import cached_property, partial
from operator import attrgetter
from pathlib import Path

from pydantic import TypeAdapter

from payloads.night.season import GradedExposure, grade_exposures
from payloads.night.targets import CountedExposure
from payloads.verdict.requirements import load_requirements
from rapid import __version__
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.errors import NotFoundError, StoreError
from rapid.judging.hindsight import judge_whole_night
from rapid.stores.nightlog.night import grade_night, load_compact_exposure_summaries, select_main_pipeline_summaries
from rapid.stores.products.naming import make_grades_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.observer_input import read_observer_input
from rapid.stores.results.observer_limits import ObserverLimitStore
from rapid.stores.results.store import ResultsStore

_EXPOSURES, _COUNTED = TypeAdapter(list[GradedExposure]), TypeAdapter(list[CountedExposure])


@dataclass(frozen=True)
class GradedNight:
    """The exposures of a night as two lines of JSON, each of which is decoded only if it is needed."""

    document: bytes

    @classmethod
    def encode(cls, exposures: list[GradedExposure]) -> "GradedNight":
        """Return a night with these exposures."""
        counted = [CountedExposure(*row) for row in map(attrgetter(*CountedExposure._fields), exposures)]
        return cls(_COUNTED.dump_json(counted) + b"\n" + _EXPOSURES.dump_json(exposures))

    @cached_property
    def counted(self) -> list[CountedExposure]:
        """The exposures, with only the fields from which the totals follow."""
        return _COUNTED.validate_json(self.document.partition(b"\n")[0])

    @cached_property
    def exposures(self) -> list[GradedExposure]:
        """The exposures, in the order in which they were taken."""
        return _EXPOSURES.validate_json(self.document.partition(b"\n")[2])


def graded_exposures(
    results: ResultsStore, camera: str, day_obs: int, *, run: str = "prompt", requirements: Path | None = None
) -> list[GradedExposure]:
    """Judge a night with hindsight, and return its exposures in the order in which they were taken.

    Raises
    ------
    ConfigurationError
        Raised if ``requirements``, the site's file, is not valid.
    """
    hindsight = judge_whole_night(results, camera, day_obs, run=run, requirements=requirements)
    stored = select_main_pipeline_summaries(load_compact_exposure_summaries(results, camera, day_obs, run=run))
    return grade_exposures(grade_night(results, camera, day_obs, hindsight.revise(stored)), load_camera(camera), stored)


class GradedNights:
    """The cached results of `graded_exposures`. Methods block."""

    def __init__(
        self,
        results: ResultsStore,
        products: ProductsStore,
        camera: Camera,
        *,
        run: str = "prompt",
        requirements: Path | None = None,
    ) -> None:
        self._results, self._products, self._camera = results, products, camera
        self._run, self._requirements = run, requirements
        self._key = partial(make_grades_key, camera.name, run)
        self._unwritten: dict[int, bytes] = {}

    def read(self, days: Collection[int]) -> dict[int, GradedNight | None]:
        """Return some nights, oldest first; None for a night that has to be judged again."""
        return {day: self._read(day, stamp) for day, stamp in self._list_stamps(days)}

    def read_all(self) -> dict[int, GradedNight | None]:
        """Return `read` for all nights."""
        return self.read({day_obs for day_obs, _ in self._results.nights(self._camera.name)})

    def judge(self, days: Collection[int]) -> Iterator[tuple[int, GradedNight]]:
        """Judge some nights, oldest first. Each is yielded once it is in the cache."""
        for day_obs, stamp in self._list_stamps(days):
            exposures = graded_exposures(
                self._results, self._camera.name, day_obs, run=self._run, requirements=self._requirements
            )
            night = GradedNight.encode(exposures)
            self._unwritten[day_obs] = _seal(stamp, night.document) + b"\n" + night.document
            with contextlib.suppress(StoreError):  # Users who may not write products keep the night in memory.
                self._products.put(self._key(day_obs), self._unwritten[day_obs])
                del self._unwritten[day_obs]
            yield day_obs, night

    def _read(self, day_obs: int, stamp: bytes) -> GradedNight | None:
        with contextlib.suppress(NotFoundError, StoreError):
            seal, _, document = (self._unwritten.get(day_obs) or self._products.get(self._key(day_obs))).partition(
                b"\n"
            )
            if seal == _seal(stamp, document):
                return GradedNight(document)
        return None

    def _list_stamps(self, days: Collection[int]) -> Iterator[tuple[int, bytes]]:
        """Yield the checksum of each night's inputs. They include the earlier nights, which give it its baselines."""
        results, name, last_day = self._results, self._camera.name, max(days, default=0)
        settings = (
            __version__,
            [*GradedExposure.model_fields],
            self._camera.model_dump_json(),
            load_requirements(self._requirements),
        )
        inputs, observers = hashlib.sha256(repr(settings).encode()), read_observer_input(results.engine, name)
        for day_obs in sorted(day for day, _ in results.nights(name) if day <= last_day):
            ignored = [
                (exposure_id, exposure_id in observers.accepted)
                for exposure_id in observers.ignored_by_night.get(day_obs, ())
            ]
            inputs.update(repr((day_obs, results.night_stamp(name, day_obs=day_obs, run=self._run), ignored)).encode())
            if day_obs in days:
                limits = ObserverLimitStore(results.engine).list_in_force(name, day_obs)
                own = (inputs.hexdigest(), grade_night(results, name, day_obs, ()), limits)
                yield day_obs, hashlib.sha256(repr(own).encode()).digest()


def _seal(stamp: bytes, document: bytes) -> bytes:
    """Return a checksum that fails if the inputs of a night have changed, or if its document is damaged."""
    return b"%s %x" % (stamp.hex().encode(), zlib.crc32(document))
