"""List the public interfaces outside Python: commands, HTTP routes, settings, entry points and Redis keys."""

import asyncio
import contextlib
import tomllib
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any
from unittest import mock

import typer
from fastapi import APIRouter, FastAPI

ROOT = Path(__file__).parents[2]


def list_commands() -> Iterator[str]:
    """Yield every command with its arguments and options. ``--out:value`` is an option that takes a value."""
    from rapid.cli import app

    yield from _commands(typer.main.get_command(app), "rapid")


def _commands(command: Any, name: str) -> Iterator[str]:
    # They are distinguished by their attributes, because typer may bundle its own copy of click.
    if hasattr(command, "commands"):
        for word, one in command.commands.items():
            yield from _commands(one, f"{name} {word}")
        return
    arguments = [one for one in command.params if one.param_type_name == "argument"]
    options = [one for one in command.params if one.param_type_name == "option"]
    words = [f"{one.name}{'' if one.required else '='}" for one in arguments]
    words += ["*"] if options else []
    for option in options:
        kind = "" if option.is_flag else ":value"
        first, *others = [f"{word}{kind}" for word in (*option.opts, *option.secondary_opts)]
        words += [first if option.required else f"{first}=", *(f"{other}=" for other in others)]
    yield f"{name}({', '.join(words)})"


def list_routes(folder: Path) -> Iterator[str]:
    """Yield every route of the display, head and ingest roles, with its parameters, request fields and response fields.

    Parameters
    ----------
    folder
        A folder for an empty results store.
    """
    # People bookmark the URLs of pages too, but the OpenAPI document normally omits them.
    with _shown("__init__"), _shown("add_api_route"):
        apps = {"display": _display(folder), "head": _head(), "ingest": _ingest()}
    for role, app in apps.items():
        document = app.openapi()
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                yield from _route(f"{role} {method.upper()} {path}", operation, document)


def _shown(method: str) -> contextlib.AbstractContextManager[object]:
    """Make a method of `APIRouter` include every route in the OpenAPI document."""
    add = getattr(APIRouter, method)

    def add_shown(*arguments: Any, **options: Any) -> None:
        add(*arguments, **options | {"include_in_schema": True})

    return mock.patch.object(APIRouter, method, add_shown)


def _display(folder: Path) -> FastAPI:
    from rapid.display.app import create_app
    from rapid.display.settings import DisplaySettings

    settings = DisplaySettings(
        camera="TestCam205",
        redis_url="redis://127.0.0.1:1/0",
        results_url=str(folder / "results.sqlite"),
        products_url=str(folder / "products"),
    )
    return create_app(settings)


def _head() -> FastAPI:
    from rapid.base.http.access import Access, AccessSettings
    from rapid.base.http.health import HealthChecks, make_health_app
    from rapid.head.visit_routes import visit_router
    from rapid.outside.arrival.webhook import notify_router

    routers = (notify_router(mock.Mock()), visit_router(mock.Mock(), Access(AccessSettings())))
    return make_health_app(HealthChecks(mock.Mock(), asyncio.Event(), routers=routers))


def _ingest() -> FastAPI:
    from rapid.base.http.health import HealthChecks, make_health_app
    from rapid.ingest.http import ingest_router

    return make_health_app(HealthChecks(mock.Mock(), asyncio.Event(), routers=(ingest_router(mock.Mock()),)))


def _route(name: str, operation: dict[str, Any], document: dict[str, Any]) -> Iterator[str]:
    words = [f"{one['name']}{'' if one.get('required') else '='}" for one in operation.get("parameters", ())]
    body = operation.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema", {})
    for schema in _plain(body, document):
        needed = schema.get("required", ())
        words += [f"{field}{'' if field in needed else '='}" for field in schema.get("properties", ())]
    yield f"{name}({', '.join(['*', *sorted(set(words))] if words else [])})"
    fields: set[str] = set()
    for status, answer in operation["responses"].items():
        if status.startswith("2"):
            for kind, content in answer.get("content", {}).items():
                fields.add(kind)
                fields |= set(_fields(content.get("schema", {}), document, "", ()))
    if fields:
        yield f"{name} has {' '.join(sorted(fields))}"


def _plain(schema: dict[str, Any], document: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the concrete schemas of a schema, following references and alternatives."""
    if reference := schema.get("$ref"):
        yield from _plain(document["components"]["schemas"][reference.rsplit("/", 1)[1]], document)
    several = [*schema.get("anyOf", ()), *schema.get("oneOf", ()), *schema.get("allOf", ())]
    for one in several:
        yield from _plain(one, document)
    if not several and not reference:
        yield schema


def _fields(schema: dict[str, Any], document: dict[str, Any], path: str, above: tuple[Any, ...]) -> Iterator[str]:
    """Yield the fields of a response as paths, such as ``detectors[].metrics``."""
    for one in _plain(schema, document):
        if one in above:
            continue  # The schema is recursive.
        if "items" in one:
            yield from _fields(one["items"], document, f"{path}[]", (*above, one))
        for name, field in one.get("properties", {}).items():
            here = f"{path}.{name}" if path else name
            yield here
            yield from _fields(field, document, here, (*above, one))


def list_settings() -> Iterator[str]:
    """Yield the environment variables of all settings."""
    from rapid.config import CONFIG_VARIABLE, PREFIX
    from rapid.system.role_settings import settings_table

    yield from (variable for variable, _, _ in settings_table())
    yield from (f"{PREFIX}{name.upper()}" for name in getattr(import_module("rapid.config"), "FORMER_NAMES", ()))
    yield from (CONFIG_VARIABLE, f"{PREFIX}CAMERA_PATH", f"{PREFIX}PIPELINE_PATH")


def list_entry_points() -> Iterator[str]:
    """Yield the registered entry points, and the groups in which other packages can register theirs."""
    from rapid.base.runtime.plugins import DEFINITIONS, FORMATS, GATHER_STEPS, PAYLOADS
    from rapid.ingest.files import HANDLERS

    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    yield from (f"program {name}" for name in project["scripts"])
    yield from (f"group {name}" for name in (DEFINITIONS, FORMATS, GATHER_STEPS, HANDLERS, PAYLOADS))
    for group, entries in project["entry-points"].items():
        yield from (f"{group} {name}" for name in entries)


def list_keys() -> Iterator[str]:
    """Yield the Redis keys of the job queue, of RubinTV, and of the lists that observing scripts push to."""
    from rapid.board.control.rubintv_protocol import KNOWN_KEYS
    from rapid.board.requests.pushed import PUSHED_LISTS
    from rapid.job_queue.keys import KEYS, prefix
    from rapid.publish.rubintv.cluster_status import STREAM_KEY_PREFIX

    yield from (f"{prefix('CAMERA')}{key.name} {key.type}" for key in KEYS)
    yield from KNOWN_KEYS
    yield from (one.key("CAMERA") for one in PUSHED_LISTS)
    yield f"{STREAM_KEY_PREFIX}NAME"
