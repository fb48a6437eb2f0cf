"""Read a file that people edit while the system runs, so that a mistake in it stops nothing."""

import math
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Generic, TypeVar

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.errors import ConfigurationError

T = TypeVar("T")


class LiveFiles(Generic[T]):
    """The files of one kind. Each is parsed again after a change, and keeps its last valid content.

    Parameters
    ----------
    setting
        The name of the setting that gives such a file.
    parse
        Returns a file's content, or raises `ConfigurationError`.
    """

    def __init__(self, setting: str, parse: Callable[[Path], T]) -> None:
        self._setting, self._parse = setting, parse
        self._versions: dict[Path, tuple[int, int, int]] = {}
        self._contents: dict[Path, T] = {}
        self._mistakes = StageProgress(Stage.FILES, f"file of {setting}", silence_s=math.inf)
        self._lock = threading.Lock()

    def read(self, path: Path) -> T:
        """Return the content of a file. A mistake is reported among the findings until it is corrected.

        Raises
        ------
        ConfigurationError
            Raised if this process has never seen the file without a mistake.
        """
        with self._lock:
            try:
                self._refresh(path)
            except ConfigurationError as error:
                if path not in self._contents:
                    self._versions.pop(path, None)
                    raise
                self._mistakes.fail(error, path)
            return self._contents[path]

    def _refresh(self, path: Path) -> None:
        try:
            status = path.stat()
        except OSError as error:
            self._versions.pop(path, None)
            raise ConfigurationError(self._setting, f"{path}: {error.strerror}") from error

        version = status.st_ino, status.st_mtime_ns, status.st_size
        if version != self._versions.get(path):
            self._versions[path] = version
            self._contents[path] = self._parse(path)
            self._mistakes.succeed(path)
