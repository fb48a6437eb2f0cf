"""Extensions from installed packages: entry points by group, and folders of definitions.

A package registers Python objects in the entry-point groups below, and its own name in ``rapid.definitions``. Its
folders ``cameras``, ``metrics`` and ``pipelines`` are then read like those that an observatory configures. Packages are imported
only at their first use.
"""

import math
import sys
from contextlib import suppress
from functools import lru_cache
from importlib.metadata import EntryPoint, distributions
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.errors import ConfigurationError, NotFoundError

__all__ = [
    "ADAPTERS",
    "ALERT_CHANNELS",
    "ANALYSES",
    "COMMANDS",
    "DEFINITIONS",
    "DESTINATIONS",
    "FORMATS",
    "GATHER_STEPS",
    "PAYLOADS",
    "REQUEST_LISTS",
    "ROUTES",
    "SOURCES",
]

# Names of the entry-point groups.
DEFINITIONS = "rapid.definitions"  # packages with folders of YAML definitions
PAYLOADS = "rapid.payloads"  # steps of science code that run on one detector
FORMATS = "rapid.formats"  # readers of raw image files
ANALYSES = "rapid.analyses"  # analyses of a time span, run on request or for an alert
ALERT_CHANNELS = "rapid.alert_channels"  # ways to send alert notifications
DESTINATIONS = "rapid.destinations"  # external systems to which results are published
GATHER_STEPS = "rapid.gather_steps"  # steps that run on the combined results of an exposure's detectors
ADAPTERS = "rapid.adapters"  # connections to other systems, each with its settings and its duty
SOURCES = "rapid.sources"  # places where raws arrive, other than folders and buckets
COMMANDS = "rapid.commands"  # commands of `rapid`
ROUTES = "rapid.routes"  # HTTP routes of the display
REQUEST_LISTS = "rapid.request_lists"  # Redis lists to which the observatory's scripts push requests

OWN_PACKAGES = ("rapid", "payloads")

_unusable: dict[tuple[str, str], StageProgress] = {}


@lru_cache(maxsize=1)
def _read_entry_points(_search_path: tuple[Path, ...]) -> tuple[EntryPoint, ...]:
    """Return the entry points of all installed packages. ``_search_path`` is only the cache key."""
    # Read all distributions. importlib.metadata.entry_points reads only the first of each name, so that metadata left
    # by a build in the working directory would hide the installed package.
    entries = (entry for distribution in distributions() for entry in distribution.entry_points)
    return tuple(entry for entry in entries if not _is_left_out(entry))


def _is_left_out(entry: EntryPoint) -> bool:
    """Return whether an entry point names one of our folders that this installation does without."""
    parts = entry.value.partition(":")[0].split(".")
    return (
        parts[0] == "rapid" and len(parts) > 2 and not (Path(__file__).parents[2] / parts[1] / "__init__.py").exists()
    )


@lru_cache(maxsize=16)
def list_entry_points(group: str) -> dict[str, EntryPoint]:
    """Return a group's entry points by name, in order of name."""
    entries = _read_entry_points(tuple(Path(folder).absolute() for folder in sys.path))
    # Of two entries with one name, the first on the path wins.
    return dict(sorted({entry.name: entry for entry in reversed(entries) if entry.group == group}.items()))


@lru_cache(maxsize=256)
def describe_package(group: str, name: str) -> dict[str, str]:
    """Return the version of the distribution that supplies a plugin, by the distribution's name; nothing for our own.

    The answer stays the same for the life of a process, as the code that it has imported does.
    """
    entry = list_entry_points(group).get(name)
    if entry is None or entry.dist is None or is_packaged(group, name):
        return {}
    return {entry.dist.name: entry.dist.version}


def is_packaged(group: str, name: str) -> bool:
    """Return whether a name belongs to our own code, and not to another package."""
    entry = list_entry_points(group).get(name)
    return entry is None or entry.module.partition(".")[0] in OWN_PACKAGES


def load_entry(group: str, name: str) -> Any:
    """Import and return the object of an entry point.

    Raises
    ------
    NotFoundError
        Raised for a name that no installed package registers; the message lists the known ones.
    ConfigurationError
        Raised if it cannot be imported.
    """
    entry = list_entry_points(group).get(name)
    if entry is None:
        raise NotFoundError(_name_kind(group), name, ", ".join(list_entry_points(group)))
    try:
        loaded = entry.load()
    except (Exception, SystemExit) as error:
        # Not only ImportError, because a third-party module may raise any exception during its import.
        raise report_unusable(group, name, f"cannot import {entry.value}: {type(error).__name__}: {error}") from error
    _unusable.pop((group, name), None)
    return loaded


def load_usable_entries(group: str) -> dict[str, Any]:
    """Return the objects of a group by name. One that cannot be imported is among the findings, and is left out."""
    loaded = {}
    for name in list_entry_points(group):
        with suppress(ConfigurationError):
            loaded[name] = load_entry(group, name)
    return loaded


def find_source_name(location: str) -> str | None:
    """Return the name of the source of raws with which a location such as ``butler:/repo`` begins; None for others."""
    name, colon, _ = location.partition(":")
    return name if colon and name in list_entry_points(SOURCES) else None


def report_unusable(group: str, name: str, reason: str) -> ConfigurationError:
    """Record for the findings that a plugin cannot be used, and return an error that says so."""
    title = f"{_name_kind(group)} {name}"
    _unusable.setdefault((group, name), StageProgress(Stage.PLUGINS, title, silence_s=math.inf)).fail(reason)
    return ConfigurationError(title, reason)


def _name_kind(group: str) -> str:
    return "analysis" if group == ANALYSES else group.removeprefix("rapid.").removesuffix("s").replace("_", " ")


@lru_cache(maxsize=4)
def definition_folders(kind: str) -> tuple[Path, ...]:
    """Return the folders of one kind (``cameras``, ``metrics`` or ``pipelines``) in all registered packages.

    Raises
    ------
    ConfigurationError
        Raised if a registered package cannot be found.
    """
    folders: list[Path] = []
    for name, entry in list_entry_points(DEFINITIONS).items():
        spec = find_spec(entry.value.split(":")[0])
        if spec is None or not spec.submodule_search_locations:
            raise ConfigurationError(f"definitions {name}", f"the package {entry.value} cannot be found")
        folders += [path for location in spec.submodule_search_locations if (path := Path(location) / kind).is_dir()]
    return tuple(folders)
