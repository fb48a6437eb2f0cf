"""Join the rows of tables into visits, and sort them by camera and night."""

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import cache, partial
from itertools import count, groupby
from pathlib import Path

from rapid.base.text.site_tables import TableRow
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.consdb_columns import ccd_id
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.identifier_parsing import check_exposure_id, find_detector
from rapid.definitions.exposure.ids import N_SEQ_NUMS, exposure_id_to_day_obs, has_plausible_date, make_exposure_id
from rapid.definitions.exposure.times import tai_to_utc
from rapid.errors import ConfigurationError, NotFoundError
from rapid.stores.alerts.store import start_of_observing_day
from rapid.system.importing.account import RowAccount, RowOutcome, RowPlace
from rapid.system.importing.files import Table
from rapid.system.importing.known_exposures import ExposureSpan, find_known
from rapid.system.importing.quantities import ID_QUANTITIES, IDENTIFYING, TIME_ZERO, ColumnFinder, Values

MAX_BUFFERED_ROWS = 100_000
"""Number of rows that are kept in memory. The rest waits on disk, because a season has millions of CCDs."""
MAX_REPEATED_FRACTION = 0.25
"""Fraction of a night's rows up to which equal ones are taken for rows that were entered twice."""


_Row = tuple[int, int | None, str, str, Values]
"""The exposure id, the detector, the table, the place in it, and the values of a row."""


@dataclass
class Visit:
    """All that the tables say about a visit and its detectors.

    Attributes
    ----------
    rows
        The rows of the visit itself (under None) and of each detector.
    has_time_scale
        Whether a table states the scale of its time, which otherwise may be a local one.
    """

    values: Values = field(default_factory=dict)
    detectors: dict[int, Values] = field(default_factory=dict)
    rows: dict[int | None, list[RowPlace]] = field(default_factory=dict)
    has_time_scale: bool = False

    @property
    def sources(self) -> list[str]:
        """The names of its tables."""
        tables = dict.fromkeys(row.table for rows in self.rows.values() for row in rows)
        return [Path(table).name for table in tables]

    @property
    def shared_values(self) -> Values:
        """The values of the visit, filled in from its first detector."""
        return next(iter(self.detectors.values()), {}) | self.values


def find_begin(values: Values) -> datetime | None:
    """Return the start of a visit [TAI], from whichever time its row has."""
    if begin_s := next(
        filter(None, map(values.get, ("begin_mjd_tai", "begin_tai", "begin_mjd_utc", "begin_utc"))), None
    ):
        return TIME_ZERO + timedelta(seconds=begin_s)
    if (middle_s := values.get("middle_mjd_tai") or values.get("middle_tai")) is not None:
        return TIME_ZERO + timedelta(seconds=middle_s - values.get("exposure_s", 0.0) / 2)
    return None


def is_whole_minute(begin: datetime | None) -> bool:
    """Return whether a time [TAI] may have lost its seconds, which spreadsheets do not show and then do not save."""
    return any(time and not (time.second or time.microsecond) for time in (begin, tai_to_utc(begin)))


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


def _align_tables(rows: Iterable[_Row]) -> list[_Row]:
    """Give a row without an id that of the same exposure in an earlier table, whose times may differ a little."""
    aligned, earlier = list[_Row](), dict[int, ExposureSpan]()
    for _, group in groupby(rows, key=lambda row: row[2]):
        table = list(group)
        times = {
            n: ExposureSpan.of(begin, row[4].get("exposure_s"))
            for n, row in enumerate(table)
            if (begin := find_begin(row[4]))
        }
        ids = find_known({n: time for n, time in times.items() if ID_QUANTITIES.isdisjoint(table[n][4])}, earlier).ids
        aligned += ((ids.get(n, row[0]), *row[1:]) for n, row in enumerate(table))
        earlier |= {table[n][0]: time for n, time in times.items() if n not in ids}
    return aligned


def _find_cut_tables(rows: Iterable[_Row]) -> set[str]:
    """Return the tables whose times have lost their seconds, and which have several visits in a minute.

    Different rows share a whole minute, or more rows do than a slip of the hand explains.
    """
    cut_tables = set()
    for table, group in groupby(rows, key=lambda row: row[2]):
        unnumbered = (row for row in group if ID_QUANTITIES.isdisjoint(row[4]))
        on_minutes = [(row[:2], row[4]) for row in unnumbered if is_whole_minute(find_begin(row[4]))]
        by_time = dict(on_minutes)
        is_crowded = len(on_minutes) - len(by_time) > max(1, MAX_REPEATED_FRACTION * len(on_minutes))
        if is_crowded or any(values != by_time[key] for key, values in on_minutes):
            cut_tables.add(table)
    return cut_tables


class VisitCollector:
    """Collects the rows of any number of tables, and returns them night by night.

    Parameters
    ----------
    choose_camera
        Returns the camera of the rows that name none, for the quantities of their table.
    only_camera
        Whether the rows of other defined cameras are left out. A name that is not defined then means that one.
    nights
        The first and the last night that are kept.
    folder
        An empty folder, for temporary files.
    account
        Receives the rows that are refused or left out here. The others are in the visits.
    """

    def __init__(
        self,
        finder: ColumnFinder,
        choose_camera: Callable[[Collection[str]], Camera],
        account: RowAccount,
        *,
        only_camera: bool,
        nights: tuple[int, int],
        folder: Path,
    ) -> None:
        self._finder, self._choose_camera, self._account = finder, choose_camera, account
        self._only_camera, self._nights, self._folder, self._n_buffered = only_camera, nights, folder, 0
        self._buffers: defaultdict[tuple[str, int], list[_Row]] = defaultdict(list)
        self._files: dict[tuple[str, int], Path] = {}
        self._cameras: dict[str, Camera] = {}
        self._tables_with_time_scale: set[str] = set()
        self._detectors: dict[tuple[str, str], int] = {}

    def add(self, table: Table) -> None:
        """Add the rows of a table.

        Raises
        ------
        ConfigurationError
            Raised if it cannot be read, or has no column that identifies a visit.
        """
        reader = self._finder.match(table, self._account)
        if reader.quantities.isdisjoint(IDENTIFYING):
            reason = "has no visit id and no time; name one, such as --column begin_utc=DATE. Its columns are"
            raise ConfigurationError(table.name, f"{reason} {', '.join(table.columns)}")
        if unused := [column for column in table.columns if column not in reader.columns]:
            self._account.unused_columns[table.name] = unused
        if reader.has_time_scale:
            self._tables_with_time_scale.add(table.name)
        get_default = cache(partial(self._choose_camera, reader.quantities))  # it may define a camera
        for place, cells in table.read(reader.columns):
            row = RowPlace(table.name, place)
            try:
                if isinstance(cells, TableRow) and cells.has_stray_quote:
                    self._account.warnings.append(f"{row}: a stray quotation mark is read as text")
                if isinstance(cells, TableRow) and cells.has_extra_cells:
                    raise ValueError("has more cells than the header row")
                # One value may simply be left out at the end of a line.
                if isinstance(cells, TableRow) and len(lost := set(cells.absent_columns) & set(reader.columns)) > 1:
                    raise ValueError(f"is cut off, and lacks the columns {', '.join(sorted(lost))}")
                self._add_row(reader.read(cells), row, get_default)
            except (ValueError, OverflowError) as error:
                self._account.add(row, RowOutcome.REFUSED, "it cannot be read")
                self._account.problems.append(f"{row}: {error}")

    def discard(self, camera: str, day_obs: int) -> None:
        """Forget the rows of a night."""
        for _, _, table, place, _ in self._take_rows((camera, day_obs)):
            self._account.add(RowPlace(table, place), RowOutcome.REFUSED, "the rest of its night cannot be read")

    def _add_row(self, values: Values, row: RowPlace, get_default: Callable[[], Camera]) -> None:
        camera = self._find_camera(values.pop("camera"), get_default) if "camera" in values else get_default()
        self._cameras.setdefault(camera.name, camera)
        if self._only_camera and camera.name != get_default().name:
            self._account.add(row, RowOutcome.SKIPPED, f"it is of {camera.name}")
            return
        if "visit" in values and not has_plausible_date(values["visit"]) and not has_rubin_headers(camera):
            del values["visit"]  # the log's own count
        exposure, detector = identify_visit(values, camera), values.pop("detector", None)
        if detector is None and "ccdvisit_id" in values:
            detector = str(values["ccdvisit_id"] - ccd_id(camera.name, exposure, 0))
        if not self._nights[0] <= (day_obs := exposure_id_to_day_obs(exposure)) <= self._nights[1]:
            self._account.add(row, RowOutcome.SKIPPED, "it is not of the chosen nights")
            return
        if detector is not None and (camera.name, detector) not in self._detectors:
            self._detectors[camera.name, detector] = find_detector(detector.removesuffix(".0"), camera).id
        number = None if detector is None else self._detectors[camera.name, detector]
        if number is not None and number not in camera.science_ids:
            self._account.add(row, RowOutcome.SKIPPED, "it is not of a science CCD")
            return
        self._buffers[camera.name, day_obs].append((exposure, number, *row, values))
        self._n_buffered += 1
        if self._n_buffered >= MAX_BUFFERED_ROWS:
            self._write_buffers()

    def _find_camera(self, name: str, get_default: Callable[[], Camera]) -> Camera:
        if name not in self._cameras:
            try:
                # A cell may only name a camera, and not a file with a definition.
                self._cameras[name] = load_camera(name.replace(".", " ").replace("/", " "))
            except NotFoundError as error:
                if not self._only_camera:
                    raise ValueError(f"camera: {name[:40]!r} is not defined; give --camera") from error
                self._cameras[name] = get_default()
        return self._cameras[name]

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
            for exposure, detector, table, place, values in self._separate_visits(_align_tables(self._take_rows(key))):
                self._join(visits[exposure], detector, RowPlace(table, place), values)
            yield self._cameras[key[0]], key[1], dict(sorted(visits.items()))
        self._n_buffered = 0

    def _separate_visits(self, rows: list[_Row]) -> Iterator[_Row]:
        """Give the next free ids to the rows of one table that have no id, and start in the same second.

        A row that only repeats another one keeps its id, unless their times seem to have been cut to minutes.
        """
        used_ids, same_time, cut_tables = {row[0] for row in rows}, Counter[str](), _find_cut_tables(rows)
        earlier: defaultdict[tuple[int, int | None, str], list[Values]] = defaultdict(list)
        ids: defaultdict[int, list[int]] = defaultdict(list)
        first_places: dict[str, str] = {}
        for exposure, detector, table, place, values in rows:
            if not ID_QUANTITIES.isdisjoint(values):
                yield exposure, detector, table, place, values
                continue
            others, series = earlier[exposure, detector, table], ids[exposure]
            fits_in_minute = len(others) * values.get("exposure_s", 0.0) < 60.0
            if values in others and not (
                table in cut_tables and fits_in_minute and is_whole_minute(find_begin(values))
            ):
                yield series[others.index(values)], detector, table, place, values
                continue
            others.append(values)
            if len(others) > 1:
                same_time[table] += 1
                first_places.setdefault(table, place)
            if len(others) > len(series):
                free_id = next(id_ for id_ in count(series[-1]) if id_ not in used_ids) if series else exposure
                series.append(free_id)
                used_ids.add(free_id)
            if exposure_id_to_day_obs(own_id := series[len(others) - 1]) == exposure_id_to_day_obs(exposure):
                yield own_id, detector, table, place, values
            else:
                self._account.add(RowPlace(table, place), RowOutcome.REFUSED, "its night has no free number")
                self._account.problems.append(f"{table}, {place}: its night has no free number")
        self._account.warnings += [
            f"{table}, {first_places[table]}: an earlier row has the same time, so they count as visits in the order of "
            f"their rows ({n_rows} such rows in this night); if the times have lost their seconds, save them in full"
            for table, n_rows in same_time.items()
        ]

    def _join(self, visit: Visit, detector: int | None, row: RowPlace, values: Values) -> None:
        """Add a row to its visit, and report if it repeats or contradicts another one."""
        joined = visit.values if detector is None else visit.detectors.setdefault(detector, {})
        earlier_rows = visit.rows.setdefault(detector, [])
        same_table = [other for other in earlier_rows[-1:] if other.table == row.table]
        if changed := [name for name, value in joined.items() if values.get(name, value) != value]:
            messages = self._account.problems if same_table else self._account.warnings
            messages.append(f"{row}: is the same visit as {earlier_rows[-1]}, and replaces its {', '.join(changed)}")
        elif same_table:
            self._account.warnings.append(f"{row}: is the same visit as {same_table[0].place}, and is merged with it")
        joined.update(values)
        earlier_rows.append(row)
        visit.has_time_scale |= row.table in self._tables_with_time_scale

    def _take_rows(self, key: tuple[str, int]) -> Iterator[_Row]:
        if (path := self._files.pop(key, None)) is not None:
            with path.open() as file:
                for line in file:
                    yield from json.loads(line)
            path.unlink()
        yield from self._buffers.pop(key, ())
