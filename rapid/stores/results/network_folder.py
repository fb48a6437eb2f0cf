"""Detect folders on a network file system, where several hosts must not share SQLite's write-ahead log."""

import re
from pathlib import Path

MOUNTS_FILE = Path("/proc/self/mounts")
"""Only Linux has this file; on other systems every folder counts as local."""

NETWORK_TYPES = frozenset(
    [
        "9p",
        "afs",
        "beegfs",
        "ceph",
        "cifs",
        "fuse.ceph",
        "fuse.glusterfs",
        "fuse.sshfs",
        "gpfs",
        "lustre",
        "nfs",
        "nfs4",
        "smb3",
        "smbfs",
    ]
)

_OCTAL_ESCAPE = re.compile(r"\\([0-7]{3})")


def find_network_type(folder: Path) -> str | None:
    """Return the type of a folder's network file system ("nfs4"); None for a local folder."""
    try:
        lines = MOUNTS_FILE.read_text(encoding="utf-8", errors="surrogateescape").splitlines()
    except OSError:
        return None
    resolved = folder.resolve()
    file_system, deepest_mount_depth = None, 0
    for line in lines:
        _, mounted_on, mount_type, *_ = line.split(" ")
        # Spaces in a path are written as octal numbers.
        mount_point = Path(_OCTAL_ESCAPE.sub(lambda match: chr(int(match[1], 8)), mounted_on))
        # If two are mounted on the same folder, the later one hides the earlier.
        if resolved.is_relative_to(mount_point) and len(mount_point.parts) >= deepest_mount_depth:
            file_system, deepest_mount_depth = mount_type, len(mount_point.parts)
    return file_system if file_system in NETWORK_TYPES else None
