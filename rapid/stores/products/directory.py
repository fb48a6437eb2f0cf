"""Products in a directory."""

import errno
import hashlib
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from rapid.base.runtime.atomic_files import write_atomically
from rapid.errors import NotFoundError, Store, StoreError
from rapid.stores.products.naming import StoredFile, check_key, is_safe_key


def _describe_file(key: str, status: os.stat_result) -> StoredFile:
    revision = f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"
    modified_at = datetime.fromtimestamp(status.st_mtime, UTC)
    return StoredFile(key, status.st_size, modified_at, revision, is_link=stat.S_ISLNK(status.st_mode))


class DirectoryStore:
    """Products as files under one folder.

    Parameters
    ----------
    root
        The folder; created if it does not exist.
    durable
        Wait for the disk on every write. Off by default: a product can be made again from its raw.
    """

    def __init__(self, root: Path, *, durable: bool = False) -> None:
        self.root = root.absolute()
        self.durable = durable
        try:
            self.root.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise _describe_failure("make the products folder", str(self.root), error) from error

    def _path(self, key: str) -> Path:
        return self.root / key

    def put(self, key: str, data: bytes | memoryview, *, content_type: str = "application/octet-stream") -> None:  # noqa: ARG002 - files have none
        """Write a complete product; it replaces an older one with the same key."""
        path = self._path(check_key(key))
        try:
            write_atomically(path, data, durable=self.durable)
        except OSError as error:
            raise _describe_failure("write", key, error) from error

    def get(self, key: str) -> bytes:
        """Return a product's bytes."""
        if not is_safe_key(key):
            raise NotFoundError("product", key)
        try:
            return self._path(key).read_bytes()
        except (FileNotFoundError, NotADirectoryError, IsADirectoryError) as error:
            raise NotFoundError("product", key) from error
        except OSError as error:
            raise _describe_failure("read", key, error) from error

    def exists(self, key: str) -> bool:
        """Whether a product exists."""
        return is_safe_key(key) and self._path(key).is_file()

    def list(self, prefix: str = "") -> Iterator[str]:
        """Yield the keys that start with a prefix, in order."""
        # The last, perhaps incomplete, part of the prefix selects within its folder.
        folder, _, name_prefix = prefix.rpartition("/")
        if folder and not is_safe_key(folder):
            return
        yield from self._walk(self.root / folder if folder else self.root, f"{folder}/" if folder else "", name_prefix)

    def _walk(self, folder: Path, key_prefix: str, name_prefix: str) -> Iterator[str]:
        try:
            with os.scandir(folder) as entries:
                # Folders are sorted with their trailing slash, as in full keys, so that the order is the same as in S3.
                names = sorted(
                    (entry.name + "/" if entry.is_dir() else entry.name) for entry in entries if entry.name[:1] != "."
                )
        except (FileNotFoundError, NotADirectoryError):
            return
        for name in names:
            if not name.startswith(name_prefix):
                continue
            if name.endswith("/"):
                yield from self._walk(folder / name, key_prefix + name, "")
            else:
                yield key_prefix + name

    def delete(self, key: str) -> None:
        """Remove a product; no error if it does not exist."""
        path = self._path(check_key(key))
        try:
            path.unlink(missing_ok=True)
        except NotADirectoryError:
            return
        except OSError as error:
            raise _describe_failure("delete", key, error) from error

    def list_folders(self, folder: str) -> Iterator[str]:
        """Yield the names of the folders in a folder, and of the links in it."""
        return (entry.name for entry in self._scan(folder) if entry.is_symlink() or entry.is_dir())

    def _scan(self, folder: str) -> Iterator[os.DirEntry[str]]:
        try:
            with os.scandir(self.root / folder) as entries:
                yield from tuple(entries)
        except (FileNotFoundError, NotADirectoryError):
            return
        except OSError as error:
            raise _describe_failure("list", folder, error) from error

    def list_files(self, folder: str) -> Iterator[StoredFile]:
        """Yield all files below a folder in any order. If a link leads to that folder, only the link is yielded."""
        parts = check_key(folder.removesuffix("/")).split("/")
        for key in ("/".join(parts[: n_parts + 1]) for n_parts in range(len(parts))):
            with suppress(OSError):  # The listing reports a folder that cannot be read.
                if (file := _describe_file(key, self._path(key).lstat())).is_link:
                    return iter((file,))
        return self._list_below("/".join(parts))

    def _list_below(self, folder: str) -> Iterator[StoredFile]:
        for entry in self._scan(folder):
            key = f"{folder}/{entry.name}"
            try:
                status = entry.stat(follow_symlinks=False)
            except FileNotFoundError:
                continue
            except OSError as error:
                raise _describe_failure("list", key, error) from error
            if stat.S_ISDIR(status.st_mode):
                yield from self._list_below(key)
            elif stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
                yield _describe_file(key, status)

    def has_checksum(self, file: StoredFile, algorithm: str, checksum: str) -> bool:
        """Return whether a listed file has a checksum."""
        try:
            with self._path(file.key).open("rb") as stream:
                digest = hashlib.file_digest(stream, lambda: hashlib.new(algorithm, usedforsecurity=False))
        except FileNotFoundError as error:
            raise NotFoundError("product", file.key) from error
        except OSError as error:
            raise _describe_failure("read", file.key, error) from error
        return digest.hexdigest() == checksum

    def delete_file(self, file: StoredFile) -> bool:
        """Remove a listed file, unless it has been changed, or moved behind a link, since it was listed."""
        try:
            with self._open_folder_of(file.key) as folder:
                status = os.stat(file.name, dir_fd=folder, follow_symlinks=False)
                if file.is_link or _describe_file(file.key, status) != file:
                    return False
                os.unlink(file.name, dir_fd=folder)
        except OSError as error:
            if error.errno in {errno.ENOENT, errno.ENOTDIR, errno.ELOOP}:
                return False
            raise _describe_failure("delete", file.key, error) from error
        return True

    @contextmanager
    def _open_folder_of(self, key: str) -> Iterator[int]:
        """Open the folder of a file without following any link below the root."""
        descriptor = os.open(self.root, os.O_RDONLY | os.O_DIRECTORY)
        try:
            for name in key.split("/")[:-1]:
                parent = descriptor
                descriptor = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
                os.close(parent)
            yield descriptor
        finally:
            os.close(descriptor)

    def locate(self, key: str) -> str:
        """Return the absolute path of a listed file."""
        return str(self._path(key))

    def url(self, key: str) -> str:
        """Return a product's location as a ``file:`` URL."""
        return self._path(check_key(key)).as_uri()


def _describe_failure(operation: str, key: str, error: OSError) -> StoreError:
    return StoreError(f"cannot {operation} {key}: {error.strerror}", key=key, errno=error.errno, store=Store.PRODUCTS)
