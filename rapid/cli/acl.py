"""`rapid acl`: print an access control list (ACL) with one Redis user for each role (head, worker, gather, ...)."""

import os
import secrets
from pathlib import Path
from typing import Annotated

import typer

from rapid.cli.output_files import ForceOption, write_output
from rapid.errors import ConfigurationError


def acl(
    passwords: Annotated[
        Path, typer.Option("--passwords", help="Folder with one password file per role; missing files are created.")
    ],
    cameras: Annotated[
        list[str] | None,
        typer.Option("--camera", help="Camera whose Redis keys the users may access; may be repeated."),
    ] = None,
    roles: Annotated[list[str] | None, typer.Option("--role", help="Only this role; may be repeated.")] = None,
    has_neighbours: Annotated[
        bool,
        typer.Option("--neighbours", help="Also admit OCPS and RubinTV, which send a password without a user name."),
    ] = False,
    output: Annotated[Path | None, typer.Option("--output", help="Write to this file instead of printing.")] = None,
    force: ForceOption = False,
) -> None:
    """Print an ACL file for Redis or Valkey, with one user per role.

    Example: rapid acl --camera LSSTCam --passwords /etc/rapid/redis > users.acl

    Then start the server with --aclfile users.acl, and each role with its own user in the URL:
    RAPID_REDIS_URL=redis://rapid-worker:PASSWORD@host:6379/0
    """
    from rapid.definitions.camera.store import load_camera
    from rapid.job_queue.users import NEIGHBOURS, ROLES, read_acl_rules, render_users
    from rapid.system.settings import make_settings

    selected_roles = [*(roles or ROLES), *([NEIGHBOURS] if has_neighbours else [])]
    camera_names = [load_camera(name).name for name in cameras or [make_settings().camera]]
    for role in selected_roles:
        read_acl_rules(role, camera_names[0])  # rejects an unknown role before any password is written
    text = render_users(camera_names, {role: _read_or_create_password(passwords, role) for role in selected_roles})
    if output is None:
        print(text, end="")
        return
    write_output(output, text, force=force, pattern=rb"(user default .*\n)?(user (rapid-\S+|default) on #.*\n)+\Z")


def _read_or_create_password(folder: Path, role: str) -> str:
    from rapid.base.text.site_files import read_text

    path = folder / role
    try:
        if path.exists():
            return read_text(path, field="passwords").strip()
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        password = secrets.token_urlsafe(32)
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(password + "\n")
    except OSError as error:
        raise ConfigurationError("passwords", f"{path}: {error}") from error
    return password
