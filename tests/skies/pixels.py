"""Provide the files of a set: from the cache, from existing copies, or from their public source."""

import bz2
import contextlib
import gzip
import hashlib
import io
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import urllib.request
import warnings
import zipfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from astropy.io import fits

from tests.skies.labels import Frame, FrameSet

DOWNLOAD_TIMEOUT_S = 1800.0
SILENCE_TIMEOUT_S = 60.0
COMPRESSIONS = ("", ".gz", ".fz")


class MissingPixelsError(Exception):
    """The files of a set cannot be had."""


def compute_checksum(content: bytes) -> str | None:
    """Return the first half of the SHA-256 of a FITS file's pixels; None if it is unreadable.

    Lossless compression does not change it, nor does the removal of a person's name from the header.
    """
    digest = hashlib.sha256()
    try:
        with warnings.catch_warnings(action="ignore"), fits.open(io.BytesIO(_decompress(content))) as hdus:
            image = next(hdu.data for hdu in hdus if hdu.is_image and hdu.data is not None)
            digest.update(image.astype("<f4").tobytes())
    except Exception:  # noqa: BLE001 - astropy and its decompressors raise many kinds for a damaged file
        return None
    return digest.hexdigest()[:32]


def _decompress(content: bytes) -> bytes:
    if content.startswith(b"BZh"):
        return bz2.decompress(content)
    return gzip.decompress(content) if content.startswith(b"\x1f\x8b") else content


def _unzip(content: bytes) -> bytes:
    if not content.startswith(b"PK"):
        return content
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        return archive.read(archive.infolist()[0])


def _run(*command: str | Path) -> bytes:
    environment = os.environ | {"GIT_TERMINAL_PROMPT": "0", "GIT_NO_LAZY_FETCH": "1"}
    done = subprocess.run(command, env=environment, capture_output=True, timeout=DOWNLOAD_TIMEOUT_S, check=False)
    if done.returncode:
        raise OSError(done.stderr.decode(errors="replace").strip())
    return done.stdout


def _read_blobs(git_folder: Path, frames: Sequence[Frame]) -> Iterator[tuple[Frame, bytes]]:
    for frame in frames:
        with contextlib.suppress(OSError):  # Another clone may have it.
            yield frame, _unzip(_run("git", "--git-dir", git_folder, "cat-file", "blob", frame.blob))


def _download_blobs(url: str, frames: Sequence[Frame]) -> Iterator[tuple[Frame, bytes]]:
    """Download only the files that are needed. Some of the repositories have gigabytes."""
    with tempfile.TemporaryDirectory() as folder:
        _run("git", "init", "--bare", folder)
        _run("git", "--git-dir", folder, "fetch", "--no-tags", "--", url, *(frame.blob for frame in frames))
        yield from _read_blobs(Path(folder), frames)


def _download_package(url: str, frames: Sequence[Frame]) -> Iterator[tuple[Frame, bytes]]:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "package"
        with urllib.request.urlopen(url, timeout=SILENCE_TIMEOUT_S) as response, path.open("wb") as file:  # noqa: S310 - the sets name it
            shutil.copyfileobj(response, file)
        if url.endswith(".deb"):
            path.write_bytes(_run("dpkg-deb", "--fsys-tarfile", path))

        wanted = {frame.path: frame for frame in frames}
        with tarfile.open(path) as archive:
            for member in archive:
                frame = wanted.get(member.name.partition("/")[2])
                if frame and (stream := archive.extractfile(member)):
                    yield frame, stream.read()


@dataclass(frozen=True)
class PixelSource:
    """Finds files, and accepts only those with the right checksum.

    Attributes
    ----------
    copies
        Folders with files as ``SET/FILE``, or with clones in or below ``OWNER+NAME``. If there are any, nothing is downloaded.
    """

    cache: Path
    copies: Sequence[Path] = ()

    def provide(self, frame_set: FrameSet) -> list[Path]:
        """Return the file of each frame; raises `MissingPixelsError`."""
        files = {frame: self._find(frame_set, frame) for frame in frame_set.frames}
        if missing := [frame for frame, file in files.items() if file is None]:
            try:
                for frame, content in self._read_source(frame_set, missing):
                    files[frame] = self._store(frame_set, frame, content)
            except (OSError, EOFError, subprocess.TimeoutExpired, tarfile.TarError) as error:
                raise MissingPixelsError(f"its source could not be read: {error}") from error

        for frame, file in files.items():
            if file is None:
                raise MissingPixelsError(f"there is no copy of {frame.file} with the right checksum")
        return list(filter(None, files.values()))

    def _find(self, frame_set: FrameSet, frame: Frame) -> Path | None:
        plain_name = re.sub(r"\.[gf]z$", "", frame.file)
        for folder in (*self.copies, self.cache):
            for ending in COMPRESSIONS:
                path = folder / frame_set.name / f"{plain_name}{ending}"
                if path.is_file() and compute_checksum(path.read_bytes()) == frame.checksum:
                    return path.absolute()
        return None

    def _read_source(self, frame_set: FrameSet, frames: Sequence[Frame]) -> Iterator[tuple[Frame, bytes]]:
        credit = frame_set.credit
        if not self.copies and credit.archive:
            yield from _download_package(credit.archive, frames)
        elif not self.copies:
            yield from _download_blobs(credit.repository, frames)
        elif credit.repository:
            name = "+".join(credit.repository.split("/")[-2:])
            for folder in self.copies:
                for objects in (folder / name).rglob("objects"):
                    yield from _read_blobs(objects.parent, frames)

    def _store(self, frame_set: FrameSet, frame: Frame, content: bytes) -> Path:
        if compute_checksum(content) != frame.checksum:
            raise MissingPixelsError(f"{frame.file} has another checksum at its source")
        path = self.cache / frame_set.name / frame.file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        return path.absolute()
