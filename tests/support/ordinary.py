"""Everyday mishaps of raws in a folder, for tests and chaos nights."""

import gzip
import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from tests.support.raws import make_raw, raw_name


def put(folder: Path, seq_num: int, **changes: object) -> Path:
    """Deliver a raw of LSSTCam atomically, as rsync does."""
    return put_bytes(folder / raw_name(seq_num), make_raw(seq_num, **changes))


def put_bytes(path: Path, data: bytes) -> Path:
    """Write a file under a hidden name, and rename it when it is complete."""
    path.parent.mkdir(parents=True, exist_ok=True)
    hidden = path.with_name(f".{path.name}")
    hidden.write_bytes(data)
    return hidden.rename(path)


def put_with_odd_name(folder: Path, data: bytes) -> None:
    """Write a file whose name is in Latin-1."""
    with open(os.fsencode(folder) + b"/M\xfcller.fits", "wb") as file:  # noqa: PTH123 - no Path has such a name
        file.write(data)


def put_archive(folder: Path, name: str, size_bytes: int = 10 << 30) -> Path:
    """Write a sparse archive of many GB that is named like a raw."""
    path = folder / name
    with path.open("wb") as file:
        file.write(make_raw(1))
        file.truncate(size_bytes)
    return path


def put_expanding(folder: Path, names: Sequence[str], size_bytes: int = 500 << 20) -> None:
    """Write small compressed files that expand to a header and a huge number of zeros."""
    cards = ["SIMPLE  =                    T", "BITPIX  =                    8", "NAXIS   =                    1"]
    cards += [f"NAXIS1  = {size_bytes:20d}", "INSTRUME= 'LSSTCam '", "DAYOBS  = '20261120'", "SEQNUM  = 501", "END"]
    with gzip.open(folder / names[0], "wb", compresslevel=1) as file:
        file.write("".join(card.ljust(80) for card in cards).ljust(2880).encode())
        for _ in range(size_bytes >> 20):
            file.write(bytes(1 << 20))
    for name in names[1:]:
        shutil.copy(folder / names[0], folder / name)


def move_to(folder: Path, path: Path) -> Path:
    """Move a raw to another folder, as an archive's mover does."""
    folder.mkdir(parents=True, exist_ok=True)
    return path.rename(folder / path.name)


def take_again(path: Path) -> Path:
    """Replace a raw by another one of the same exposure and detector: other pixels under the same names."""
    data = path.read_bytes()
    end = bytes(byte ^ 1 for byte in data[-2880:-2000])
    return put_bytes(path, data[:-2880] + end + data[-2000:])


@contextmanager
def moved_away(folder: Path) -> Iterator[Path]:
    """Move a folder away within the context, like an unreliable mount, and yield its temporary path."""
    elsewhere = folder.with_name(f"{folder.name}.away")
    folder.rename(elsewhere)
    try:
        yield elsewhere
    finally:
        elsewhere.rename(folder)
