"""Join the rows of tables into visits, and sort them by camera and night."""

import json
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import cache
from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identifier_parsing import check_exposure_id, find_detector
from rapid.definitions.exposure.ids import N_SEQ_NUMS, exposure_id_to_day_obs, make_exposure_id
from rapid.definitions.exposure.times import leap_seconds, tai_to_utc
from rapid.errors import ConfigurationError, NotFoundError
from rapid.publish.consdb_rows import ccd_id
from rapid.stores.alerts.store import start_of_observing_day
from rapid.system.importing.files import Table
from rapid.system.importing.quantities import IDENTIFYING, TIME_ZERO, ColumnFinder, Values

MAX_BUFFERED_ROWS = 100_000
"""Number of rows that are kept in memory. The rest waits on disk, because a season has millions of CCDs."""


@dataclass
class Visit:
    """All that the tables say about a visit and its detectors, and the names of these tables."""

    values: Values = field(default_factory=dict)
    detectors: dict[int, Values] = field(default_factory=dict)
    sources: list[str] = field(default_factory=list)


def find_begin(values: Values) -> datetime | None:
    """Return the start of a visit [TAI], from whichever time its row has."""
    if (begin_s := values.get("begin_mjd_tai") or values.get("begin_tai")) is not None:
        return TIME_ZERO + timedelta(seconds=begin_s)
    if (begin_s := values.get("begin_mjd_utc") or values.get("begin_utc")) is not None:
        utc = TIME_ZERO + timedelta(seconds=begin_s)
        return utc + timedelta(seconds=leap_seconds(utc))
    if (middle_s := values.get("middle_mjd_tai") or values.get("middle_tai")) is not None:
        return TIME_ZERO + timedelta(seconds=middle_s - values.get("exposure_s", 0.0) / 2)
    return None


def identify_visit(values: Values, camera: Camera) -> int:
    """Return the exposure id of a row. Without a number, the seconds since the start of the observing day are used.

    Raises
    ------
    ValueError
        Raised if the row does not identify a visit.
    """
    if "visit" in values:
        return _check_id(values["visit"])
    if "ccdvisit_id" in values and not {"day_obs", "seq_num"} <= values.keys():
        return _check_id(values["ccdvisit_id"] // ccd_id(camera.name, 1, 0))
    begin = tai_to_utc(find_begin(values))
    day_obs, seq_num = values.get("day_obs") or (begin and camera.day_obs_at(begin)), values.get("seq_num")
    if day_obs and seq_num is None and begin:
        seq_num = int((begin - start_of_observing_day(camera, day_obs)).total_seconds())
    if not day_obs or seq_num is None:
        raise ValueError("has neither the id of a visit nor its time")
    if not 0 <= seq_num < N_SEQ_NUMS:
        raise ValueError(f"{seq_num} is not a sequence number of the night {day_obs}")
    return make_exposure_id(day_obs, seq_num)


_check_id = cache(check_exposure_id)


class VisitCollector:
    """Collects the rows of any number of tables, and returns them night by night.

    Parameters
    ----------
    camera
        The camera of the rows that name none.
    only_camera
        Whether the rows of other defined cameras are left out. A name that is not defined then means ``camera``.
    nights
        The first and the last night that are kept.
    folder
        An empty folder, for temporary files.

    Attributes
    ----------
    problems
        A message for each row that was refused.
    """

    def __init__(
        self, finder: ColumnFinder, camera: Camera, *, only_camera: bool, nights: tuple[int, int], folder: Path
    ) -> None:
        self._finder, self._camera, self._only_camera, self._nights = finder, camera, only_camera, nights
        self._folder, self._n_buffered = folder, 0
        self._buffers: defaultdict[tuple[str, int], list[tuple[int, int | None, str, Values]]] = defaultdict(list)
        self._files: dict[tuple[str, int], Path] = {}
        self._cameras = {camera.name: camera}
        self._detectors: dict[tuple[str, str], int] = {}
        self.problems: list[str] = []

    def add(self, table: Table) -> None:
        """Add the rows of a table.

        Raises
        ------
        ConfigurationError
            Raised if it cannot be read, or has no column that identifies a visit.
        """
        reader, source = self._finder.match(table.columns), Path(table.name).name
        if reader.quantities.isdisjoint(IDENTIFYING):
            reason = "has no visit id and no time; name one, such as --column begin_utc=DATE. Its columns are"
            raise ConfigurationError(table.name, f"{reason} {', '.join(table.columns)}")
        for place, row in table.read(reader.columns):
            try:
                self._add_row(reader.read(row), source)
            except ValueError as error:
                self.problems.append(f"{table.name}, {place}: {error}")

    def discard(self, camera: str, day_obs: int) -> None:
        """Forget the rows of a night."""
        self._buffers.pop((camera, day_obs), None)
        if (path := self._files.pop((camera, day_obs), None)) is not None:
            path.unlink()

    def _add_row(self, values: Values, source: str) -> None:
        camera = self._find_camera(values.pop("camera", self._camera.name))
        if self._only_camera and camera.name != self._camera.name:
            return
        exposure, detector = identify_visit(values, camera), values.pop("detector", None)
        if detector is None and "ccdvisit_id" in values:
            detector = str(values["ccdvisit_id"] - ccd_id(camera.name, exposure, 0))
        if self._nights[0] <= (day_obs := exposure_id_to_day_obs(exposure)) <= self._nights[1]:
            if detector is not None and (camera.name, detector) not in self._detectors:
                self._detectors[camera.name, detector] = find_detector(detector.removesuffix(".0"), camera).id
            number = None if detector is None else self._detectors[camera.name, detector]
            self._buffers[camera.name, day_obs].append((exposure, number, source, values))
            self._n_buffered += 1
        if self._n_buffered >= MAX_BUFFERED_ROWS:
            self._write_buffers()

    def _find_camera(self, name: str) -> Camera:
        if name not in self._cameras:
            try:
                # A cell may only name a camera, and not a file with a definition.
                self._cameras[name] = load_camera(name.replace(".", " ").replace("/", " "))
            except NotFoundError as error:
                if not self._only_camera:
                    raise ValueError(f"camera: {name[:40]!r} is not defined; give --camera") from error
                self._cameras[name] = self._camera
        camera = self._cameras[name]
        return self._cameras.setdefault(camera.name, camera)

    def _write_buffers(self) -> None:
        for key, rows in self._buffers.items():
            with self._files.setdefault(key, self._folder / f"{key[0]}.{key[1]}").open("a") as file:
                print(json.dumps(rows), file=file)
        self._buffers.clear()
        self._n_buffered = 0

    def take_nights(self) -> Iterator[tuple[Camera, int, dict[int, Visit]]]:
        """Yield and forget each night, oldest first, with its visits by id. A later row's values replace earlier ones."""
        for key in sorted({*self._files, *self._buffers}):
            visits: defaultdict[int, Visit] = defaultdict(Visit)
            for exposure, detector, source, values in self._take_rows(key):
                visit = visits[exposure]
                (visit.values if detector is None else visit.detectors.setdefault(detector, {})).update(values)
                if source not in visit.sources:
                    visit.sources.append(source)
            yield self._cameras[key[0]], key[1], dict(sorted(visits.items()))
        self._n_buffered = 0

    def _take_rows(self, key: tuple[str, int]) -> Iterator[tuple[int, int | None, str, Values]]:
        if (path := self._files.pop(key, None)) is not None:
            with path.open() as file:
                for line in file:
                    yield from json.loads(line)
            path.unlink()
        yield from self._buffers.pop(key, ())
