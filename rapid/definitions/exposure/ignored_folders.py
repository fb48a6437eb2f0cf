"""Recognise the folders in which no raws are searched: hidden ones, recycle bins and snapshots."""

import re

_SYSTEM_FOLDER = re.compile(
    r"\$recycle\.bin|recycler|recycled|system volume information"  # Windows
    r"|@gmt-\d{4}\.\d\d\.\d\d-\d\d\.\d\d\.\d\d"  # previous versions on an SMB share
    r"|#recycle|#snapshot|@eadir|@sharesnap"  # Synology
    r"|@recycle|@recently-snapshot|network recycle bin( \d+)?"  # QNAP
    r"|~snapshot|~snapsht"  # NetApp
    r"|trashbox"  # Buffalo
    r"|network trash folder|__macosx"  # macOS
    r"|lost\+found",
    re.IGNORECASE,
)


def is_ignored_folder(name: str) -> bool:
    """Return whether a folder below the searched one is skipped, because it has only deleted files or copies.

    Examples
    --------
    >>> [is_ignored_folder(name) for name in (".snapshot", "#recycle", "$RECYCLE.BIN", "M33", "snapshot")]
    [True, True, True, False, False]
    """
    return name.startswith(".") or _SYSTEM_FOLDER.fullmatch(name) is not None
