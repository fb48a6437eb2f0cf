"""Write the files that a command is asked for, without replacing any file of the user.

A report or plot ends with a comment that has its checksum. A file is therefore recognised as our earlier output only
while nobody has edited it.
"""

import re
import zlib
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.checksums import sha256_hex
from rapid.errors import RefusedError

ForceOption = Annotated[
    bool, typer.Option("--force", help="Replace the output file even if Rapid Analysis has not written it.")
]

MAX_OUTPUT_BYTES = 2**30
"""Size above which a file is not read, because none of our outputs is that large."""

_STAMP = b"Written by Rapid Analysis, checksum "
_PNG_START, _PNG_END_LENGTH = b"\x89PNG", 12
_UNSTAMPED_REPORT = re.compile(
    rb'\s*<!doctype html>.{,200}<title>[^<]*(?:night report|nights)[^<]*</title>\n<link rel="icon" href="data:,">\n<style>',
    re.DOTALL,
)
"""The start of a night report without a checksum."""


def is_own_output(path: Path, pattern: bytes | None = None) -> bool:
    """Return whether a file is an unchanged report or plot of ours, or else starts with the regular expression given."""
    try:
        data = path.read_bytes() if path.is_file() and path.stat().st_size <= MAX_OUTPUT_BYTES else b""
    except OSError:
        return False
    if pattern is not None:
        return re.match(pattern, data) is not None
    if _STAMP not in data:
        return _UNSTAMPED_REPORT.match(data) is not None
    end = len(data) - (_PNG_END_LENGTH if data.startswith(_PNG_START) else 0)
    stamp_length = len(_add_stamp(data)) - len(data)
    return _add_stamp(data[: end - stamp_length] + data[end:]) == data


def check_output(path: Path, *, force: bool, pattern: bytes | None = None) -> None:
    """Raise `RefusedError` if writing to a path would destroy something that is not our own earlier output."""
    if not force and path.is_file() and path.stat().st_size and not is_own_output(path, pattern):
        raise RefusedError(
            f"{path} exists, and is not an unchanged output of Rapid Analysis. Name another file, or replace it with --force"
        )


def write_output(path: Path, content: bytes | str, *, force: bool, pattern: bytes | None = None) -> None:
    """Write an HTML, SVG, PDF or PNG file with its checksum, or any other file that ``pattern`` will recognise.

    Raises
    ------
    RefusedError
        Raised as by `check_output`, or if the file cannot be written.
    """
    data = content.encode(errors="replace") if isinstance(content, str) else content
    try:
        check_output(path, force=force, pattern=pattern)
        path.write_bytes(data if pattern else _add_stamp(data))
    except OSError as error:
        raise RefusedError(f"cannot write {path}: {error.strerror}") from error


def _add_stamp(data: bytes) -> bytes:
    text = _STAMP + sha256_hex(data)[:16].encode()
    if data.startswith(_PNG_START):
        chunk = b"tEXtComment\0" + text  # a chunk has its length, its type, its data and a CRC
        framed = (len(chunk) - 4).to_bytes(4) + chunk + zlib.crc32(chunk).to_bytes(4)
        return data[:-_PNG_END_LENGTH] + framed + data[-_PNG_END_LENGTH:]
    return data + (b"%" + text + b"\n%%EOF\n" if data.startswith(b"%PDF") else b"\n<!-- " + text + b" -->\n")
