"""Assemble the Lua library with the job queue's server-side functions.

The Lua files beside this module are one library, joined in order of their names. The server keeps it
over a restart. A process loads it only if the server has another version. During an upgrade, processes of two releases
call the same library, so functions keep their arguments and replies, and new arguments are optional.
"""

import hashlib
from functools import cache
from importlib import resources

from rapid.job_queue.redis_operation import Command

VERSION = "v1"
"""Part of every function's name, so that two versions of the library can be loaded during a roll-out."""

FIRST_PRIVATE_FILE = "55"
"""Files from this number on keep their local names to themselves, because Lua allows only 200 of them at a time."""


def _scope(file_name: str, source: str) -> str:
    return source if file_name < FIRST_PRIVATE_FILE else f"do\n{source}end\n"


@cache
def library_source() -> str:
    """Return the whole library, with a function whose name contains its checksum."""
    folder = resources.files("rapid.job_queue") / "lua"
    files = sorted((item for item in folder.iterdir() if item.name.endswith(".lua")), key=lambda item: item.name)
    source = "\n".join(_scope(item.name, item.read_text(encoding="utf-8")) for item in files)
    name = function_name(f"is_{hashlib.sha256(source.encode()).hexdigest()[:16]}")
    return f"{source}\nredis.register_function('{name}', function() return 1 end)\n"


def make_load_command() -> Command:
    """Return the command that loads the library, in place of that of another release."""
    return Command(("FUNCTION", "LOAD", "REPLACE", library_source()))


def is_loaded(listing: object) -> bool:
    """Whether a ``FUNCTION LIST`` reply contains exactly this library."""
    name = library_source().rsplit("redis.register_function('", 1)[1].split("'", 1)[0]
    return name.encode() in repr(listing).encode()


def function_name(name: str) -> str:
    """Return the name of a function in the server."""
    return f"rapid_{VERSION}_{name}"


def call_function(name: str, prefix: str, *args: object) -> Command:
    """Return the command that calls a function of the library for the job queue with a key prefix."""
    return Command(("FCALL", function_name(name), 1, prefix, *args))
