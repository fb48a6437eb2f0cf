"""List the built-in and saved patterns (CCD selections), for the command line and the web pages."""

from collections.abc import Mapping
from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.definitions.patterns.catalogue import BUILT_INS, BuiltIn
from rapid.definitions.patterns.errors import PatternError
from rapid.definitions.patterns.pattern import parse_pattern


def list_patterns(camera: Camera | None = None) -> tuple[BuiltIn, ...]:
    """Return the built-in patterns: all, or those that select detectors of a camera.

    Patterns with arguments, such as ``raft(RAFT)``, are always included.
    """
    if camera is None:
        return BUILT_INS
    return tuple(
        built_in
        for built_in in BUILT_INS
        if built_in.needs_arguments or _count_detectors_per_phase(built_in.name, camera, {})
    )


def describe_patterns(camera: Camera, named: Mapping[str, str] | None = None) -> list[dict[str, Any]]:
    """Return a description of every built-in and saved pattern, ready for JSON.

    Each has ``name``, ``usage``, ``aliases``, ``description``, ``needs_arguments``, ``saved``, ``expression`` (of
    saved ones), ``sizes`` (detectors in each phase; `None` if it needs arguments or selects nothing here) and ``phases``.
    A phase is one of the sets of detectors that consecutive exposures use in turn. ``named`` has the expressions of
    the saved patterns, by name.
    """
    saved = {} if named is None else named
    rows: list[dict[str, Any]] = [
        {
            "name": built_in.name,
            "usage": built_in.usage,
            "aliases": list(built_in.aliases),
            "description": built_in.description,
            "needs_arguments": built_in.needs_arguments,
            "saved": False,
            "expression": None,
            **_size_fields(None if built_in.needs_arguments else _count_detectors_per_phase(built_in.name, camera, {})),
        }
        for built_in in BUILT_INS
    ]
    rows += [
        {
            "name": name,
            "usage": name,
            "aliases": [],
            "description": "saved by name",
            "needs_arguments": False,
            "saved": True,
            "expression": text,
            **_size_fields(_count_detectors_per_phase(name, camera, saved)),
        }
        for name, text in sorted(saved.items())
    ]
    return rows


def _size_fields(sizes: list[int] | None) -> dict[str, Any]:
    return {"sizes": sizes or None, "phases": len(sizes) if sizes else None}


def _count_detectors_per_phase(text: str, camera: Camera, saved_patterns: Mapping[str, str]) -> list[int]:
    """Return the number of detectors in each phase; an empty list if the pattern is invalid or empty for the camera."""
    try:
        sizes = [len(phase) for phase in parse_pattern(text).cycle(camera, saved_patterns)]
    except PatternError:
        return []
    return sizes if any(sizes) else []
