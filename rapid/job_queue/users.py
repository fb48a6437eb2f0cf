"""Redis users, one for each role (kind of process or client). The ``.acl`` files in this package list their permissions.

Redis checks every key that a Lua function uses against the caller's permissions, so the keys that a user may access decide
which functions it can call. `render_users` makes an ACL file of all users, for ``aclfile`` in the server's configuration.
"""

import hashlib
import re
from collections.abc import Mapping
from importlib import resources

from rapid.errors import ConfigurationError, NotFoundError
from rapid.job_queue.keys import prefix

ROLES = ("head", "worker", "gather", "publish", "ingest", "display", "script", "rubintv", "operator", "admin")

NEIGHBOURS = "neighbours"
"""The role of the observatory's programs that log in with a password alone. It has a user only if it is asked for."""

MIN_PASSWORD_LENGTH = 16
"""Minimum length of a password. It must be long, because Redis does not throttle attempts to guess it."""


def user_name(role: str) -> str:
    """Return the name of a role's user.

    Examples
    --------
    >>> user_name("worker")
    'rapid-worker'
    >>> user_name(NEIGHBOURS)
    'default'
    """
    return "default" if role == NEIGHBOURS else f"rapid-{role}"


def make_caseless_pattern(name: str) -> str:
    """Return a glob pattern that matches a name regardless of case.

    Examples
    --------
    >>> make_caseless_pattern("TS8")
    '[Tt][Ss]8'
    """
    return "".join(f"[{letter.upper()}{letter.lower()}]" if letter.isalpha() else letter for letter in name)


def read_acl_rules(role: str, instrument: str) -> list[str]:
    """Return the ACL rules of a role's user for an instrument, in the form that ``ACL SETUSER`` takes.

    Raises
    ------
    NotFoundError
        Raised for a role that has no user.
    ConfigurationError
        Raised if the instrument's name cannot be part of a key.
    """
    if role not in (known_roles := (*ROLES, NEIGHBOURS)):
        raise NotFoundError("role", role, ", ".join(known_roles))
    text = (resources.files("rapid.job_queue") / "acl" / f"{role}.acl").read_text(encoding="utf-8")
    rules = re.findall(r"\(.*?\)|\S+", re.sub(r"(?m)^#.*", "", text))  # a selector in brackets is one rule
    # $PREFIX is directly followed by the rest of the key, so it is replaced as a substring.
    return [
        rule.replace("$PREFIX", prefix(instrument)).replace("$INSTRUMENT", make_caseless_pattern(instrument))
        for rule in rules
    ]


def render_users(instruments: list[str], passwords: Mapping[str, str]) -> str:
    """Return an ACL file with a user for each role that has a password, and no other users.

    Parameters
    ----------
    instruments
        The cameras whose keys the users may access.
    passwords
        By role. Only their SHA-256 is in the file.

    Raises
    ------
    ConfigurationError
        Raised, naming the role, for a password that is too short or not one word.
    NotFoundError
        Raised for a role that has no user.
    """
    # Nobody can log in as this user, but the server replays its append-only file with this user's rights.
    lines = [] if NEIGHBOURS in passwords else ["user default off resetpass allkeys allchannels allcommands"]
    for role, password in passwords.items():
        if len(password) < MIN_PASSWORD_LENGTH or re.search(r"\s", password):
            raise ConfigurationError(
                role, f"its password must be one word of at least {MIN_PASSWORD_LENGTH} characters"
            )
        # The rules of each instrument start by resetting all permissions. Keep only the first instrument's resets,
        # because later ones would revoke the permissions for the earlier instruments.
        first_instrument_rules, *other_instruments_rules = (
            read_acl_rules(role, instrument) for instrument in instruments
        )
        rules = dict.fromkeys(
            [
                *first_instrument_rules,
                *(
                    rule
                    for other_rules in other_instruments_rules
                    for rule in other_rules
                    if not _removes_permissions(rule)
                ),
            ]
        )
        digest = hashlib.sha256(password.encode()).hexdigest()
        lines.append(f"user {user_name(role)} on #{digest} {' '.join(rules)}")
    return "\n".join(lines) + "\n"


def _removes_permissions(rule: str) -> bool:
    return rule in {"resetkeys", "resetchannels", "nocommands"} or rule.startswith("-")
