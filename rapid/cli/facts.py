"""`rapid camera`, `rapid pipeline`, `rapid config`: cameras, pipelines and settings of the installation."""

import json
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.cli.options import AsJson
from rapid.cli.output import print_json
from rapid.cli.stores import find_site_camera

if TYPE_CHECKING:
    from rapid.definitions.pipeline.models import Pipeline, PipelineBook


def camera(
    name: Annotated[
        str,
        typer.Argument(
            help="Name, alias, or path of a YAML file; 'new' describes one from raws. Lists all cameras by default."
        ),
    ] = "",
    as_json: Annotated[bool, typer.Option("--json", help="Print the whole definition as JSON.")] = False,
    plot: Annotated[Path | None, typer.Option(help="Write a picture of the focal plane (PNG).")] = None,
    raws: Annotated[list[Path] | None, typer.Argument(help="After 'new': raws of the new camera.")] = None,
    new_name: Annotated[str, typer.Option("--name", help="After 'new': its name; default: from INSTRUME.")] = "",
) -> None:
    """Show a camera: its detectors and amplifiers. Example: rapid camera LSSTCam --plot focal_plane.png

    Describe a new camera from the headers of its raws: rapid camera new night/*.fits
    """
    if raws:
        _describe_new(name, raws, new_name)
        return
    from rapid.definitions.camera.describe import camera_to_json, describe
    from rapid.definitions.camera.store import list_cameras, load_camera

    find_site_camera()
    if not name:
        print_json(list_cameras()) if as_json else print("\n".join(list_cameras()))
        return
    definition = load_camera(name)
    if plot is not None:
        from payloads.focal_plane.detectors import plot_camera

        plot.write_bytes(plot_camera(definition))
        print(f"wrote {plot}")
    if as_json:
        print_json(camera_to_json(definition))
    elif plot is None:
        print(describe(definition))


def _describe_new(name: str, raws: list[Path], new_name: str) -> None:
    """Write the definition of a new camera, and list the values that its raws do not have."""
    from rapid.cli.new_camera import choose_raws, find_unreadable, needs_camera_option, write_new_camera

    if name != "new":
        raise typer.BadParameter(f"give raws only after 'new', not after {name!r}")
    missing = next((raw for raw in raws if not raw.is_file()), None)
    if missing is not None:
        raise typer.BadParameter(f"there is no file {missing}")
    raws = choose_raws(raws)
    path, questions = write_new_camera(raws, name=new_name)
    print(f"wrote {path}")
    if questions:
        print("The headers do not have these values. Check and correct them:")
        print("\n".join(f"  {question}" for question in questions))
    if unreadable := find_unreadable(path, raws):
        print(f"The raws cannot be read until you have corrected {path.name}: {unreadable}")
        return
    option = f" --camera {path.stem}" if needs_camera_option(raws[0]) else ""
    folder, raw = shlex.quote(str(path.resolve().parent)), shlex.quote(str(raws[0]))
    print(f"Then: RAPID_CAMERA_PATH={folder} rapid process{option} {raw}")


def pipeline(
    name: Annotated[str, typer.Argument(help="Name of a pipeline; lists all by default.")] = "",
    as_json: AsJson = False,
) -> None:
    """Show a pipeline: its payloads and their settings. Example: rapid pipeline quicklook"""
    from rapid.definitions.pipeline.store import default_book, load_pipeline
    from rapid.worker.registry import check_book, resolved_hash, resolved_steps

    book = default_book()
    check_book(book)
    if not name:
        if as_json:
            print_json([_facts_of(found, book) for found in book.pipelines])
        else:
            for found in book.pipelines:
                payloads = ", ".join(step.payload for step in found.steps)
                print(f"{found.name:14} {found.version:4} {payloads:24} {found.description}")
        return
    found = load_pipeline(name, book)
    steps = resolved_steps(found)
    document = {**_facts_of(found, book), "config_hash": resolved_hash(found), "steps": steps}
    if as_json:
        print_json(document)
        return
    print(f"{found.name} (version {found.version}): {found.description}")
    print(f"pool {found.pool}, time limit {found.time_limit_s:g} s, configuration {document['config_hash'][:12]}")
    print(f"defined in {found.source.split(':')[0]}")
    for rule in document["rules"]:
        print(f"  for {rule}")
    for step in steps:
        print(f"  {step['payload']} {step['version']}")
        for key, value in step["config"].items():
            print(f"      {key}: {json.dumps(value)}")
    if found.after is not None:
        payloads = ", ".join(step.payload for step in found.afterburner)
        runs = ", only in the run prompt" if found.after_runs == "night" else ""
        print(f"  after the summary, as backlog{runs}: {payloads} (rapid pipeline {found.after.name})")


def _facts_of(pipeline: "Pipeline", book: "PipelineBook") -> dict[str, Any]:
    """Return a pipeline as JSON facts, with its file and its image types."""
    rules = [str(rule) for rule in book.rules if rule.pipeline == pipeline.name]
    return {**pipeline.model_dump(mode="json"), "source": pipeline.source.split(":")[0], "rules": rules}


def config(as_json: AsJson = False) -> None:
    """List every setting with its environment variable, default and meaning."""
    from rapid.system.settings import settings_table

    rows = settings_table()
    if as_json:
        print_json([{"name": name, "default": default, "description": text} for name, default, text in rows])
        return
    for name, default, text in rows:
        print(f"{name}\n    {text}\n    default: {default or '(empty)'}")
