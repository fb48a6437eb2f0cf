"""Telemetry in text files of InfluxDB's line protocol, as the simulator and recordings have it."""

import gzip
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from pathlib import Path

from rapid.stores.results.models import Scalar

Points = dict[tuple[int, str], dict[str, Scalar]]
"""The tags and fields of a measurement's points, by their time [ns] and the text of their tags."""

TELEMETRY_SUFFIX = "_telemetry"
"""The end of the names of the products that are copies of the samples which a step has read."""

_WORD = r'(?:\\.|"(?:\\.|[^"\\])*"|[^\\" ])+'
_LINE = re.compile(rf"({_WORD}) ({_WORD}) (-?\d+)\s*")
_ITEM = re.compile(r'(?:\\.|"(?:\\.|[^"\\])*"|[^\\",])+')
_PAIR = re.compile(r"((?:\\.|[^\\=])+)=(.*)")


def _escape(text: object) -> str:
    return re.sub(r'([\\", =])', r"\\\1", str(text))


def _unescape(text: str) -> str:
    return re.sub(r"\\(.)", r"\1", text)


def format_point(measurement: str, tags: Mapping[str, object], fields: Mapping[str, float], time_ns: int) -> str:
    r"""Return the line of a point.

    Examples
    --------
    >>> format_point("air flow", {"salIndex": 301}, {"speed": 4.5}, 10).strip()
    'air\\ flow,salIndex=301 speed=4.5 10'
    """
    series = ",".join([_escape(measurement), *(f"{_escape(name)}={_escape(value)}" for name, value in tags.items())])
    return f"{series} {','.join(f'{_escape(name)}={value!r}' for name, value in fields.items())} {time_ns}\n"


def compress_lines(lines: Iterable[str]) -> bytes:
    """Return the content of such a product."""
    return gzip.compress("".join(lines).encode(), compresslevel=6, mtime=0)


def name_copy_of_analysis(camera: str, request_id: str) -> str:
    """Return the key of the copy of the samples that an analysis has read."""
    return f"{camera}/analyses/{request_id}/telemetry.gz"


def _split_pairs(items: list[str]) -> Iterator[tuple[str, str]]:
    for item in items:
        if (pair := _PAIR.fullmatch(item)) is None:
            raise ValueError(f"{item} is not NAME=VALUE")
        yield _unescape(pair[1]), pair[2]


def _parse_field(text: str) -> Scalar:
    if text.startswith('"'):
        return _unescape(text[1:-1])
    return text[0] in "tT" if text[:1].isalpha() else float(text.rstrip("iu"))


def read_points(folder: Path, measurement: str) -> Points:
    """Return the points of a measurement in all files of a folder. Raises `OSError`, or `ValueError` for a damaged line."""
    files = tuple((path, path.stat().st_mtime_ns) for path in sorted(folder.iterdir()) if path.is_file())
    return _read_files(files, measurement)


@lru_cache(maxsize=32)
def _read_files(files: tuple[tuple[Path, int], ...], measurement: str) -> Points:
    points: Points = {}
    prefixes = tuple(_escape(measurement) + separator for separator in ", ")
    for path, _ in files:
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), start=1):
            if not line.startswith(prefixes):
                continue
            if (parts := _LINE.fullmatch(line)) is None:
                raise ValueError(f"{path.name}, line {number}: it must have a measurement, fields and a time")
            point = points.setdefault((int(parts[3]), parts[1]), {})
            point |= {name: _unescape(value) for name, value in _split_pairs(_ITEM.findall(parts[1])[1:])}
            point |= {name: _parse_field(value) for name, value in _split_pairs(_ITEM.findall(parts[2]))}
    return dict(sorted(points.items()))
