"""Find exposures and nights by the names that people use; `rapid.definitions.exposure.names` gives those names."""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from pathlib import Path, PurePath

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.iterables import drop_repeats
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.identifier_parsing import parse_day
from rapid.definitions.exposure.names import has_real_seq_num, name_exposure, short_name_exposure, strip_raw_ending
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.times import date_to_day_obs, last_night, tai_to_utc
from rapid.errors import RefusedError
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

MAX_NIGHTS_SEARCHED = 30
"""Number of recent nights in which a name without a night is looked up. Each costs the reading of its summaries."""

MIN_NAME_END_LENGTH = 16
"""Length from which a text without an ellipsis may be the end of a file name. The display shortens only long names."""

_ELLIPSIS = re.compile(r"^(?:…|\.\.\.)")
_TIME = r"\d{1,2}:\d\d(?::\d\d)?"
_NUMBER = r"\d{1,6}"
_DATE = r"\d{4}-?\d\d-?\d\d"
_WITH_NIGHT = re.compile(rf"({_DATE})\s*[/\s]\s*(.+)", re.ASCII)
_RANGE = re.compile(rf"(.+?)\s*\.\.\s*([^/.].*)|({_TIME}|{_NUMBER})\s*[-–]\s*({_TIME}|{_NUMBER})", re.ASCII)


FileIdentifier = Callable[[Path], int | None]
"""Function that returns the id of the exposure in a file, from its content; None if the file has none."""


def find_named_exposures(
    results: ResultsStore, camera: str, text: str, identify_file: FileIdentifier | None = None
) -> list[int]:
    """Return the ids of the exposures that a name or a range of names stands for; none if there is no such exposure.

    The path of an existing raw means the exposure in that file. Any other name is a file name with or without its ending
    and its folders, a start time in UTC, or a sequence number. A night may precede it, as in ``20261120/12``. Otherwise a
    file name must be unique, and a time means the newest night that has it. A camera's counter starts again every night,
    so its numbers are looked up only in the newest night. If no file has the name, it may be the end of a long one, as
    the display shows it.

    Raises
    ------
    RefusedError
        Raised if the name fits several exposures.
    """
    text = text.strip().removesuffix(" UTC")
    if ".." not in text and (raw_name := parse_raw_name(f"{strip_raw_ending(text)}.fits")) and raw_name.exposure_id:
        return [raw_name.exposure_id]
    matcher = _Matcher(results, identify_file)
    if (identified := matcher.identify(text)) is not None:
        return identified
    nights = results.list_days(camera)
    candidates = [(day_obs, text) for day_obs in _choose_nights(nights, text)]
    if with_night := _WITH_NIGHT.fullmatch(text):
        candidates = [(day_obs, with_night[2]) for day_obs in _find_nights_of_dates(nights, with_night[1])]
    found: list[list[ExposureSummary]] = []
    shortened: list[ExposureSummary] = []
    for day_obs, name in candidates:
        exposures = list({one.exposure: one for one in iter_summaries(results, camera, day_obs=day_obs)}.values())[::-1]
        found += filter(None, [matcher.find_in_night(exposures, name)])
        shortened += _match_end(exposures, name)
        is_number = re.fullmatch(r"[\d\s.–-]+", name) is not None
        has_counter = bool(exposures) and has_real_seq_num(exposures[0].info)
        is_time_or_number = re.fullmatch(r"[\d\s:.–-]+", name) and not any(_is_named(one, name) for one in exposures)
        if (found and (with_night or is_time_or_number)) or (is_number and has_counter and is_time_or_number):
            break
    _refuse_several([matches[0] for matches in found] or shortened, text)
    return [one.exposure for one in (found[0] if found else shortened)]


def read_short_name(results: ResultsStore, camera: str, exposure_id: int) -> str:
    """Return the short name of the exposure with an id, which `find_named_exposures` takes."""
    versions = results.summary_versions(camera, exposure_id)
    return short_name_exposure(exposure_id, versions[0].info if versions else {})


def _choose_nights(nights: Sequence[int], text: str) -> list[int]:
    """Return the nights to search: that of a date in the name, and the recent ones. A night in the future comes last."""
    newest = last_night(nights, now=utc_now()) or 0
    recent = sorted(nights, key=lambda day_obs: (day_obs > newest, -day_obs))[:MAX_NIGHTS_SEARCHED]
    return drop_repeats([*_find_nights_of_dates(nights, text), *recent])


def _find_nights_of_dates(nights: Sequence[int], text: str) -> Iterator[int]:
    for written in re.findall(_DATE, text):
        try:
            day_obs = parse_day(written)
            yield from (day for day in (day_obs, _day_before(day_obs)) if day in nights)
        except (ValueError, OverflowError):
            continue


def _day_before(day_obs: int) -> int:
    return date_to_day_obs(date.fromisoformat(f"{day_obs:08d}") - timedelta(days=1))


@dataclass(frozen=True)
class _Matcher:
    """Compares names with the exposures of a night."""

    results: ResultsStore
    identify_file: FileIdentifier | None

    def identify(self, name: str) -> list[int] | None:
        """Return the exposure in a file, or an empty list if it has none; None if the name is not the path of a raw."""
        if self.identify_file is None or strip_raw_ending(name) == name or not os.path.isfile(name):  # noqa: PTH113 - never raises
            return None
        return list(filter(None, [self.identify_file(Path(name))]))

    def find_in_night(self, exposures: Sequence[ExposureSummary], name: str) -> list[ExposureSummary]:
        """Return the exposures of a name or a range, given those of a night in the order of their ids."""
        matches = self._match(exposures, name)
        _refuse_several(matches, name)
        if matches or not (ends := _RANGE.fullmatch(name)):
            return matches
        first, last = (self._match(exposures, end) for end in filter(None, ends.groups()))
        return [one for one in exposures if first and last and first[0].exposure <= one.exposure <= last[-1].exposure]

    def _match(self, exposures: Sequence[ExposureSummary], name: str) -> list[ExposureSummary]:
        if re.fullmatch(_TIME, name):
            prefix = name if name.index(":") == 2 else f"0{name}"
            begins = ((one, tai_to_utc(one.metadata.begin)) for one in exposures)
            return [one for one, begin in begins if begin and f"{begin:%H:%M:%S}".startswith(prefix)]
        if (identified := self.identify(name)) is not None:
            return [one for one in exposures if one.exposure in identified]
        path = PurePath(name if ".." not in name else "")
        named = [one for one in exposures if _is_named(one, path.name or name) and self._was_in(one, path.parent)]
        by_file = [one for one in named if one.metadata.file_name == path.name] or named
        _refuse_several(by_file, name)
        is_number = re.fullmatch(_NUMBER, name, re.ASCII) is not None
        return by_file or [one for one in exposures if is_number and one.seq_num == int(name)]

    def _was_in(self, exposure: ExposureSummary, folder: PurePath) -> bool:
        """Return whether an exposure was read from a folder with this end of a path, or its folder is unknown."""
        results = self.results.results_of(exposure) if folder.parts else []
        folders = [PurePath(split_uri(result.provenance.raw)[0]).parent for result in results]
        return not folders or any(one.parts[-len(folder.parts) :] == folder.parts for one in folders)


def _is_named(exposure: ExposureSummary, name: str) -> bool:
    file_name = exposure.metadata.file_name
    return bool(file_name) and strip_raw_ending(file_name or "").casefold() == strip_raw_ending(name).casefold()


def _refuse_several(matches: Sequence[ExposureSummary], name: str) -> None:
    if len(matches) > 1:
        listed = ", ".join(
            f"{one.exposure} ({name_exposure(one.exposure, one.info)}, night of {one.day_obs})" for one in matches[:5]
        )
        raise RefusedError(
            f"{name[:80]} fits {len(matches)} exposures. Give the path of the file, or one of their ids: {listed}"
        )


def _match_end(exposures: Sequence[ExposureSummary], name: str) -> list[ExposureSummary]:
    """Return the exposures whose file name becomes ``name`` when its start is cut off."""
    end = _ELLIPSIS.sub("", name)
    if not end or (end == name and len(name) < MIN_NAME_END_LENGTH):
        return []
    return [one for one in exposures if (one.metadata.file_name or "").casefold().endswith(end.casefold())]


def find_night_of_date(results: ResultsStore, camera: str, day: int) -> int | None:
    """Return the night before a date if that is the night that the date means; otherwise None.

    Files and headers have the date in UTC, which in the Americas is that of the morning. The night before is meant if it
    has exposures of this date and the date's own night has none, or if only its files have the date in their names.
    """
    nights = set(results.list_days(camera))
    if (
        before := next((night for night in _find_nights_of_dates(list(nights), str(day)) if night != day), None)
    ) is None:
        return None

    def has_files_of_date(day_obs: int) -> bool:
        names = (one.metadata.file_name or "" for one in iter_summaries(results, camera, day_obs=day_obs))
        return any(str(day) in re.sub(r"[-_.]", "", name) for name in names)

    if day in nights:
        return before if not has_files_of_date(day) and has_files_of_date(before) else None
    begins = (tai_to_utc(one.metadata.begin) for one in iter_summaries(results, camera, day_obs=before))
    is_meant = any(begin and date_to_day_obs(begin.date()) == day for begin in begins) or has_files_of_date(before)
    return before if is_meant else None
