"""Find the settings file in the current folder, and decide whether it can be trusted.

Settings can name programs, such as ``redis_server``. A file that nobody has named is therefore used only if no other user
can have written it.
"""

import contextlib
import grp
import os
import pwd
import stat
from pathlib import Path

CONFIG_VARIABLE = "RAPID_CONFIG"
"""Environment variable that names the settings file. If it is empty, there is none, and none is looked for."""

FOUND_VARIABLE = "_RAPID_FOUND_CONFIG"
"""Environment variable with the path of a file that was found, so that child processes check it again."""

FILE_NAMES = ("rapid.yaml", "rapid.yml")


def find_settings_file() -> Path | None:
    """Return the absolute path of the settings file in the current folder; None if there is none."""
    with contextlib.suppress(OSError):  # the current folder may have been deleted
        return next((Path(name).absolute() for name in FILE_NAMES if os.path.lexists(name)), None)
    return None


def explain_distrust(path: Path) -> str | None:
    """Return why a file that was found must not be loaded; None if it is the user's own, and only theirs to write."""
    try:
        link_status, status = path.lstat(), path.stat()
    except OSError as error:
        return f"it cannot be read ({error.strerror})"
    if not stat.S_ISREG(status.st_mode):
        return "it is not a regular file"
    if {link_status.st_uid, status.st_uid} != {os.geteuid()}:
        return "another user owns it"
    is_shared = status.st_mode & stat.S_IWGRP and (_has_access_list(path) or not _is_own_group(status.st_gid))
    if is_shared or status.st_mode & stat.S_IWOTH:
        return f"other users may write it (`chmod go-w {path.name}` corrects that)"
    return None


def _is_own_group(group_id: int) -> bool:
    """Return whether a group has no other member. Many systems give each user such a group, and let it write new files."""
    try:
        user, group = pwd.getpwuid(os.geteuid()), grp.getgrgid(group_id)
    except KeyError:
        return False
    members = {*group.gr_mem, *(other.pw_name for other in pwd.getpwall() if other.pw_gid == group_id)}
    # A directory service may not list its users, so the group must also be named after the user.
    return group.gr_name == user.pw_name and members <= {user.pw_name}


def _has_access_list(path: Path) -> bool:
    """Return whether a file has a POSIX ACL. The group's permissions then stand for those of the users in that list."""
    try:
        return "system.posix_acl_access" in os.listxattr(path)
    except OSError:
        return False
