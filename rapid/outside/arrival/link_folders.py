"""Keep a folder of symbolic links equal to a list of raws, and recognise those links when raws are searched.

A hidden file in the folder records each link that we have made, with its target. Only such a link is ever removed.
"""

import contextlib
import json
import os
from collections.abc import Mapping, Sequence
from functools import lru_cache
from pathlib import Path

from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.runtime.iterables import drop_repeats
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.exposure.ignored_folders import is_ignored_folder
from rapid.errors import RefusedError
from rapid.outside.arrival.decide import FileKind, classify_file

RECORD_NAME = ".rapid-links.json"


def update_links(files: Sequence[str] | Mapping[str, Sequence[str]], folder: Path) -> tuple[list[Path], list[Path]]:
    """Link to each file from a folder, and remove our other links. If names repeat, the links get subfolders too.

    ``files`` may be a mapping, which has the files of each subfolder.

    Returns
    -------
    removed
        Our earlier links to files that are no longer listed.
    others
        The folder's raws and links to raws that are not ours and not listed. They are left alone.

    Raises
    ------
    RefusedError
        Raised before anything is changed, if a file is not on this machine or a link would replace something else.
    """
    by_subfolder = files if isinstance(files, Mapping) else {"": files}
    wanted = {
        str(Path(sub, name)): target
        for sub, members in by_subfolder.items()
        for name, target in _name_links(members, is_flat=bool(sub))
    }
    ours = {name: target for name, target in _read_record(folder).items() if _is_link(folder, name, target)}
    stale = {name for name, target in ours.items() if wanted.get(name) != target}
    new = {
        name: target for name, target in wanted.items() if name in stale or os.path.realpath(folder / name) != target
    }
    for name in new:
        for part in (Path(name), *Path(name).parents[:-1]):
            is_subfolder = str(part) != name and (folder / part).is_dir() and not (folder / part).is_symlink()
            if os.path.lexists(folder / part) and str(part) not in stale and not is_subfolder:
                raise RefusedError(
                    f"{folder / part} exists and is not our link; nothing is linked. Choose another folder"
                )
    folder.mkdir(parents=True, exist_ok=True)
    for name in stale:
        (folder / name).unlink()
        with contextlib.suppress(OSError):  # a subfolder with other files stays
            for subfolder in Path(name).parents[:-1]:
                (folder / subfolder).rmdir()
    # Record the links before they are made, so that none is unknown to a watcher, or after an interruption.
    record = drop_keys(ours, stale) | new
    write_atomically(folder / RECORD_NAME, json.dumps(record, indent=1).encode())
    for name, target in new.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).symlink_to(target)
    present = (Path(parent, name) for parent, _, names in os.walk(folder) for name in names)
    others = [path for path in present if str(path.relative_to(folder)) not in wanted]
    return (
        [folder / name for name in sorted(stale) if ours[name] not in wanted.values()],
        sorted(path for path in others if classify_file(path.name) is FileKind.RAW),
    )


def _name_links(files: Sequence[str], *, is_flat: bool) -> list[tuple[str, str]]:
    """Return the name and the target of each link. In a flat folder, which stackers need, subfolders become prefixes."""
    if remote := next((file for file in files if not Path(file).is_file()), None):
        raise RefusedError(f"{remote} is not a local file; nothing is linked")
    targets = drop_repeats(Path(file).absolute() for file in files)
    has_duplicate_names = len({target.name for target in targets}) < len(targets)
    root = os.path.commonpath(targets) if has_duplicate_names else None
    names = (("_" if is_flat else os.sep).join(one.relative_to(root or one.parent).parts) for one in targets)
    # The targets are resolved, because a link to another link, such as latest.fits, would change with it.
    links = {name: str(target.resolve()) for name, target in zip(names, targets, strict=True)}
    return list(links.items()) if len(links) == len(targets) else _name_links(files, is_flat=False)


def find_link_folder(path: Path) -> Path | None:
    """Return the folder of links to which a path belongs; None if it is not a link that `update_links` has made."""
    for folder in path.absolute().parents if path.is_symlink() else ():
        name = str(path.absolute().relative_to(folder))
        if (target := _read_record(folder).get(name)) and _is_link(folder, name, target):
            return folder
    return None


def is_redundant_link(path: Path, root: Path) -> bool:
    """Return whether a search of ``root`` skips a path: a link to another raw in it, or ours in one of its subfolders."""
    if not path.is_symlink():
        return False
    target, real_root = Path(os.path.realpath(path)), root.resolve()
    if (folder := find_link_folder(path)) is not None and not real_root.is_relative_to(folder.resolve()):
        return True
    if not target.is_relative_to(real_root) or classify_file(target.name) is not FileKind.RAW:
        return False
    return not any(map(is_ignored_folder, target.relative_to(real_root).parent.parts))


def _is_link(folder: Path, name: str, target: str) -> bool:
    """Return whether a recorded link is unchanged, and lies inside the folder."""
    link = folder / name
    is_inside = link.is_symlink() and link.parent.resolve().is_relative_to(folder.resolve())
    return is_inside and link.readlink() == Path(target)


def _read_record(folder: Path) -> Mapping[str, str]:
    """Return the target of each link, by its path in the folder. Without a readable record, no link is ours."""
    try:
        status = (folder / RECORD_NAME).stat()
        return _parse_record(folder.absolute() / RECORD_NAME, (status.st_ino, status.st_ctime_ns, status.st_size))
    except (OSError, ValueError, AttributeError):
        return {}


@lru_cache(maxsize=8)
def _parse_record(path: Path, _version: object) -> Mapping[str, str]:
    return {name: str(target) for name, target in json.loads(path.read_bytes()).items()}
