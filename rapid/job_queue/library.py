"""Assemble the Lua library with the job queue's server-side functions.

The Lua modules beside this one are joined into one library. The server keeps it over a restart,
and a head replaces it if it differs. While images are rolled out, old and new roles of one format call the same library.
"""

import hashlib
import re
from functools import cache
from graphlib import TopologicalSorter
from importlib import resources

from rapid.job_queue.redis_operation import Command

QUEUE_FORMAT = 2
"""The format of the job queue. Raise it when keys, their content, or the arguments or replies of a function change.

Every function refuses a job queue of another format, and a head rebuilds an older one (`rapid.job_queue.rebuild`).
"""

LIBRARY_NAME = f"rapid_v{QUEUE_FORMAT}"
"""The start of every function's name. It has the format, because the cameras of one server are upgraded one by one."""

_PREAMBLE = f"""#!lua name={LIBRARY_NAME}
local FORMAT, LIBRARY, modules = {QUEUE_FORMAT}, '{LIBRARY_NAME}', {{}}
local function require(name) return modules[name] end
"""


def read_modules() -> dict[str, str]:
    """Return the source of each Lua module by its name, after those that it requires."""
    files = sorted((resources.files("rapid.job_queue") / "lua").iterdir(), key=lambda file: file.name)
    sources = {file.name.removesuffix(".lua"): file.read_text("utf-8") for file in files if file.name.endswith(".lua")}
    required = {name: re.findall(r'require\("(\w+)"\)', source) for name, source in sources.items()}
    return {name: sources[name] for name in TopologicalSorter(required).static_order()}


@cache
def library_source() -> str:
    """Return the whole library, with a function whose name contains its checksum."""
    modules = (f"modules.{name} = (function()\n{source}end)()\n" for name, source in read_modules().items())
    source = _PREAMBLE + "".join(modules)
    name = function_name(f"is_{hashlib.sha256(source.encode()).hexdigest()[:16]}")
    return f"{source}\nredis.register_function('{name}', function() return 1 end)\n"


def make_load_command() -> Command:
    """Return the command that loads the library, in place of any other of this format."""
    return Command(("FUNCTION", "LOAD", "REPLACE", library_source()))


def is_loaded(listing: object) -> bool:
    """Whether a ``FUNCTION LIST`` reply contains exactly this library."""
    name = library_source().rsplit("redis.register_function('", 1)[1].split("'", 1)[0]
    return name.encode() in repr(listing).encode()


def function_name(name: str) -> str:
    """Return the name of a function in the server."""
    return f"{LIBRARY_NAME}_{name}"


def call_function(name: str, prefix: str, *args: object) -> Command:
    """Return the command that calls a function of the library for the job queue with a key prefix."""
    return Command(("FCALL", function_name(name), 1, prefix, *args))
