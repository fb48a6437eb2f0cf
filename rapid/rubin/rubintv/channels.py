"""Read a camera's RubinTV channels (series of images) and table columns from packaged data or a site's own file."""

from importlib import resources
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from rapid.base.text.site_files import read_yaml
from rapid.base.text.typed_values import find_misreading
from rapid.base.text.validation_errors import format_first_error
from rapid.definitions.metrics import metric_catalogue, metric_name_in_summary
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.errors import ConfigurationError
from rapid.rubin.rubintv.models import ChannelSpec, RubinTVConfig

PACKAGED_FILE = "channels.yaml"
MEASURED_PLACEHOLDER = "measured"
"""Placeholder in a group of columns for the metrics that `rapid.definitions.metrics` assigns to it."""


def load_catalogue(camera: str, file: Path | None = None) -> RubinTVConfig:
    """Return the channels and columns of a camera.

    Parameters
    ----------
    camera
        The name of our camera. One that is not listed uses the entry ``ANY``, under its own name in lower case.
    file
        A site's own YAML file, which replaces the packaged one.

    Raises
    ------
    ConfigurationError
        Raised, naming the file and field, if it cannot be used.
    """
    name = str(file) if file is not None else PACKAGED_FILE
    document = read_yaml(file or Path(str(resources.files(__package__) / PACKAGED_FILE)))
    if not isinstance(document, dict) or not isinstance(document.get("cameras"), dict):
        raise ConfigurationError(name, "has no mapping 'cameras'")
    cameras: dict[str, Any] = document["cameras"]
    entry = cameras.get(camera)
    if entry is None and "ANY" in cameras:
        entry = _rename_camera(cameras["ANY"], camera)
    if entry is None:
        raise ConfigurationError(name, f"has no camera {camera!r} and none named ANY")
    if misreading := find_misreading(RubinTVConfig, entry):
        raise ConfigurationError(name, f"camera {camera}, {misreading.field}: {misreading.reason}")
    try:
        config = RubinTVConfig.model_validate({**entry, "columns": _expand_measured(document.get("columns") or {})})
    except ValidationError as error:
        raise ConfigurationError(name, f"camera {camera}, {format_first_error(error)}") from error
    return _add_channels_of_steps(config)


def _add_channels_of_steps(config: RubinTVConfig) -> RubinTVConfig:
    """Give the first camera the channels that focal-plane steps name. A step replaces the picture of an existing one."""
    steps = (step for pipeline in default_pipeline_registry().pipelines for step in pipeline.gather)
    channels = {step.rubintv_channel: ChannelSpec(products=(step.step,)) for step in steps if step.rubintv_channel}
    cameras = [one.model_copy(update={"channels": one.channels | channels}) for one in config.cameras[:1]]
    return config.model_copy(update={"cameras": (*cameras, *config.cameras[1:])})


def _expand_measured(groups: dict[str, Any]) -> dict[str, Any]:
    """Return the column groups, with each ``measured`` placeholder replaced by the group's metrics from the catalogue."""
    measured: dict[str, dict[str, dict[str, Any]]] = {}
    for metric, definition in metric_catalogue().items():
        for group, column in definition.rubintv.items():
            merged = measured.setdefault(group, {}).setdefault(column.name, column.model_dump() | {"sources": []})
            merged["sources"].append(f"metrics.{metric_name_in_summary(metric)}")
    return {
        group: [
            spec
            for column in columns
            for spec in (measured.get(group, {}).values() if column == MEASURED_PLACEHOLDER else [column])
        ]
        if isinstance(columns, list)
        else columns
        for group, columns in groups.items()
    }


def _rename_camera(entry: dict[str, Any], camera: str) -> dict[str, Any]:
    """Return an entry with its first camera renamed to ours, because two cameras must not share a table."""
    name = "".join(letter if letter.isalnum() else "_" for letter in camera.lower())
    first, *_ = entry["cameras"]
    return {**entry, "cameras": [{**first, "name": name}], "consdb": ""}
