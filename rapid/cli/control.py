"""`rapid control`: show and change the control state, the operators' settings for processing the next exposures.

Its field ``pattern`` is the CCD selection: an expression that says which CCDs are processed first.
"""

import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
import yaml

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.plain_text import one_line
from rapid.base.text.site_files import read_yaml
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.yaml_text import parse_yaml
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.options import AsJson
from rapid.cli.output import print_json, print_list, print_note
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores, Stores, whoami
from rapid.definitions.exposure.identifier_parsing import parse_exposures
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError, RefusedError

if TYPE_CHECKING:
    from rapid.coordination.control.store import ControlStore

MAX_FILE_BYTES = 1024 * 1024
EXIT_REFUSED = 3
"""Exit status of a valid change that is not possible now, for example because the state has changed meanwhile."""

TEXT_FIELDS = (
    "pattern",
    "visit_mode",
    "worker_mode",
    "wavefront_pipeline",
    "guaranteed_header",
    "pipelines.",
    "patterns.",
)
"""Prefixes of the fields whose values are text and not YAML: `pattern=94` is a CCD selection, not a number."""


control_app = CommandGroup(
    "Show and change how the next exposures are processed: pattern, modes, pipelines, timeouts, load shedding."
)


def open_control_store(stores: Stores) -> "ControlStore":
    """Return the control state of the camera."""
    from rapid.coordination.control.store import ControlStore

    return ControlStore(stores.job_queue.connection, stores.camera, default_pipeline_registry())


def flatten(document: Mapping[str, Any], path: str = "") -> dict[str, Any]:
    """Flatten a nested document into values by dotted path. An empty mapping counts as a value."""
    rows: dict[str, Any] = {}
    for name, value in document.items():
        if isinstance(value, Mapping) and value:
            rows |= flatten(value, f"{path}{name}.")
        else:
            rows[f"{path}{name}"] = value
    return rows


def _format_value(value: Any) -> str:
    if value is None:
        return "-"
    if isinstance(value, list | tuple):
        return ", ".join(map(str, value)) or "(none)"
    return "(none)" if value == {} else str(value)


def _format_time(at_ms: int) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(at_ms / 1000))


def _print_state(document: Any, *, as_json: bool) -> None:
    if as_json:
        print_json(document)
        return
    if document.version:
        reason_suffix = f": {one_line(document.reason)}" if document.reason else ""
        print(
            f"version {document.version}, by {one_line(document.changed_by)} at {_format_time(document.changed_ms)} UTC{reason_suffix}"
        )
    else:
        print("version 0: the defaults")
    rows = flatten(document.state.model_dump(mode="json"))
    width = max(map(len, rows))
    for path, value in rows.items():
        print(f"  {path:{width}}  {_format_value(value)}")


def parse_assignments(assignments: list[str], stores: Stores) -> tuple[dict[str, Any], dict[str, list[int]]]:
    """Parse FIELD=VALUE arguments. Return the values by dotted path, and the guaranteed ids to add (+) and remove (-).

    Raises
    ------
    ConfigurationError
        Raised for text that is not an assignment.
    """
    values: dict[str, Any] = {}
    id_changes: dict[str, list[int]] = {}
    for text in assignments:
        name, separator, value = text.partition("=")
        path = name.strip().rstrip("+-").strip()
        if not separator or not path:
            raise ConfigurationError(
                text[:64], "is not an assignment: write FIELD=VALUE, for example pattern=ccd_checkerboard"
            )
        if name.strip().endswith(("+", "-")):
            id_changes[name.strip()[-1]] = _parse_exposure_ids(path, value, stores)
        elif path in values:
            raise ConfigurationError(path, "is given twice")
        elif path.startswith(TEXT_FIELDS):
            values[path] = None if value.strip() in {"", "null"} else value.strip()
        else:
            try:
                values[path] = parse_yaml(value)
            except yaml.YAMLError as error:
                raise ConfigurationError(path, f"{value[:64]!r} is not a value") from error
    return values, id_changes


MAX_GUARANTEED_EXPOSURES = 10_000
"""Maximum number of guaranteed exposures: those that are processed completely, even under a high load."""


def _parse_exposure_ids(path: str, text: str, stores: Stores) -> list[int]:
    if path != "guaranteed":
        raise ConfigurationError(path, "+= and -= can only be used with the field `guaranteed`")
    exposure_ids: list[int] = []
    for item in resolve_exposures(filter(None, map(str.strip, text.split(","))), stores):
        with attribute_to_field(path, ConfigurationError):
            first, last = parse_exposures(item)
        if last - first >= MAX_GUARANTEED_EXPOSURES:
            raise ConfigurationError(path, f"{item[:64]} has more than {MAX_GUARANTEED_EXPOSURES} exposures")
        exposure_ids += range(first, last + 1)
    return exposure_ids


def _read_file(path: Path) -> dict[str, Any]:
    from rapid.coordination.control.models import ControlState

    document = read_yaml(path, model=ControlState, max_bytes=MAX_FILE_BYTES)
    if not isinstance(document, dict):
        raise ConfigurationError(str(path), "must contain a mapping of fields to values")
    # Also accept the output of `rapid control get --json`, in which the fields are under "state".
    state = document.get("state")
    return dict(state) if isinstance(state, dict) and "version" in document else document


@control_app.command("get")
def get(
    stores: LiveStores,
    field: Annotated[str | None, typer.Argument(help="Show only this field, such as timeouts.gather_s.")] = None,
    as_json: AsJson = False,
) -> None:
    """Show the current control state.

    Example: rapid control get pattern
    """
    document = open_control_store(stores).read()
    if field is None:
        _print_state(document, as_json=as_json)
        return
    value: Any = document.state.model_dump(mode="json")
    for key in field.split("."):
        if not isinstance(value, dict) or key not in value:
            raise ConfigurationError(field, "there is no such field")
        value = value[key]
    print_json(value) if as_json or isinstance(value, dict) else print(_format_value(value))


@control_app.command("set")
def set_(
    stores: LiveStores,
    assignments: Annotated[
        list[str] | None,
        typer.Argument(
            help="FIELD=VALUE, such as timeouts.gather_s=8. An empty VALUE restores the default, and guaranteed+=ID adds "
            "an exposure to the guaranteed ones."
        ),
    ] = None,
    reason: Annotated[str, typer.Option("--reason", "-m", help="Reason, for the audit log.")] = "",
    file: Annotated[
        Path | None, typer.Option("--file", "-f", help="YAML or JSON file with the fields to change.")
    ] = None,
    if_version: Annotated[
        int | None, typer.Option(min=0, help="Apply the change only if the control state still has this version.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Change the control state from the next exposure on, and print the new state.

    Example: rapid control set pattern=ccd_checkerboard visit_mode=alternating timeouts.gather_s=8 --reason "clouds"

    The exit status is 1 if the change is invalid, and 3 if it is valid but not possible now. Nothing changes in either case.
    """
    from rapid.coordination.control.models import ControlState
    from rapid.coordination.control.rules import as_patch, merge

    values, id_changes = parse_assignments(assignments or [], stores)
    if file is None and not (values or id_changes):
        raise typer.BadParameter("nothing to change: give FIELD=VALUE or --file")
    if misreading := find_misreading(ControlState, as_patch(values)):
        raise ConfigurationError(misreading.field, misreading.reason)
    patch = _read_file(file) if file is not None else {}
    # A plain merge would drop null values, which must stay in the patch to restore defaults.
    for name, value in as_patch(values).items():
        is_mapping = isinstance(value, dict) and isinstance(patch.get(name), dict)
        patch[name] = merge(patch[name], value) | value if is_mapping else value
    store = open_control_store(stores)
    try:
        document = _apply_change(store, patch, id_changes, reason=reason, if_version=if_version)
    except RefusedError as error:
        print_note(error.message)
        raise typer.Exit(EXIT_REFUSED) from error
    _print_state(document, as_json=as_json)


def _apply_change(
    store: Any, patch: dict[str, Any], id_changes: dict[str, list[int]], *, reason: str, if_version: int | None
) -> Any:
    from rapid.coordination.control.store import VersionChangedError

    change = partial(store.change, by=whoami(), door="cli", reason=reason)
    if not id_changes:
        return change(patch, expected_version=if_version)
    for attempt in range(10):
        current_document = store.read()
        guaranteed_ids = {*current_document.state.guaranteed, *id_changes.get("+", ())} - {*id_changes.get("-", ())}
        version = current_document.version if if_version is None else if_version
        try:
            return change({**patch, "guaranteed": sorted(guaranteed_ids)}, expected_version=version)
        except VersionChangedError:
            if if_version is not None or attempt == 9:
                raise
    return None


@control_app.command("history")
def history(
    stores: LiveStores,
    limit: Annotated[int, typer.Option(min=1, max=500, help="Maximum number of changes, newest first.")] = 20,
    as_json: AsJson = False,
) -> None:
    """Show who changed what, newest first.

    Example: rapid control history --limit 5
    """
    changes = open_control_store(stores).history(limit)
    print_list(changes, _format_change, as_json=as_json, if_empty="never changed")


def _format_change(change: Any) -> str:
    reason_suffix = f"  ({one_line(change.reason)})" if change.reason else ""
    heading = f"{change.version:>5}  {_format_time(change.changed_ms)}  {one_line(change.changed_by)} via {change.door}{reason_suffix}"
    return "\n".join(
        [
            heading,
            *(
                f"       {path}: {_format_value(change.before.get(path))} -> {_format_value(new_value)}"
                for path, new_value in change.after.items()
            ),
        ]
    )
