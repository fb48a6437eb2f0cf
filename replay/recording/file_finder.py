"""Find the content of a recording's input files: in the recording, in an archive, or where they were recorded."""

import contextlib
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path

from rapid.base.text.checksums import sha256_hex
from rapid.base.text.name_lists import join_first
from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError
from replay.recording.files import FILES_FOLDER, read_member
from replay.recording.input_models import InputFile
from replay.recording.models import Recording

MAX_NAMED_FILES = 10


class FileFinder:
    """Reads the input files of one recording. A file counts only if it has the recorded checksum."""

    def __init__(self, recording: Recording) -> None:
        self._recording = recording
        self._checksums: dict[Path, str] = {}

    def check(self, files: list[InputFile]) -> None:
        """Raise a `ConfigurationError` that names those of the files which cannot be found."""
        missing = [file for file in files if self._find(file) is None]
        if missing:
            raise _make_error(missing)

    def read(self, file: InputFile) -> bytes:
        """Return the content of a file, or raise a `ConfigurationError`."""
        content = self._find(file)
        if content is None:
            raise _make_error([file])
        return content

    def _find(self, file: InputFile) -> bytes | None:
        content = read_member(self._recording, f"{FILES_FOLDER}/{file.sha256}")
        if content is not None and sha256_hex(content) == file.sha256:
            return content

        for path in self._list_candidates(file):
            is_other_file = self._checksums.get(path, file.sha256) != file.sha256
            if is_other_file or _read_size(path) != file.size_bytes:
                continue
            with contextlib.suppress(OSError):
                content = path.read_bytes()
                self._checksums[path] = sha256_hex(content)
                if self._checksums[path] == file.sha256:
                    return content
        return None

    def _list_candidates(self, file: InputFile) -> Iterator[Path]:
        yield Path(file.origin)
        name = Path(file.name).name
        yield from sorted(self._archived_by_size.get(file.size_bytes, ()), key=lambda path: path.name != name)

    @cached_property
    def _archived_by_size(self) -> dict[int | None, list[Path]]:
        paths: dict[int | None, list[Path]] = {}
        for archive in self._recording.archives:
            for path in archive.rglob("*"):
                paths.setdefault(_read_size(path), []).append(path)
        return paths


def _read_size(path: Path) -> int | None:
    try:
        return path.stat().st_size if path.is_file() else None
    except OSError:
        return None


def _make_error(missing: list[InputFile]) -> ConfigurationError:
    names = join_first((file.name for file in missing), MAX_NAMED_FILES)
    return ConfigurationError(
        "archive", f"name a folder with {pluralize(missing, 'missing or changed file')} of the recording: {names}"
    )
