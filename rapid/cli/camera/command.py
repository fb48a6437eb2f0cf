"""`rapid camera`: show a camera's definition, or define a new camera from its raw FITS files."""

import shlex
from pathlib import Path
from typing import Annotated

import typer

from rapid.cli.output import print_json, print_result
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.stores import register_site_camera


def camera(
    name: Annotated[
        str,
        typer.Argument(
            help="Name, alias or YAML file of a camera, or 'new' to define one from raws. Lists all cameras by default."
        ),
    ] = "",
    as_json: Annotated[bool, typer.Option("--json", help="Print the whole definition as JSON.")] = False,
    plot: Annotated[Path | None, typer.Option(help="Write a picture of the focal plane (PNG).")] = None,
    raws: Annotated[list[Path] | None, typer.Argument(help="With 'new': raws of the new camera, or folders.")] = None,
    new_name: Annotated[str, typer.Option("--name", help="With 'new': the camera's name; INSTRUME by default.")] = "",
    force: ForceOption = False,
) -> None:
    """Show a camera: its detectors and amplifiers.

    Example: rapid camera LSSTCam --plot focal_plane.png

    Define a new camera from the headers of its raws: rapid camera new night/*.fits
    """
    if raws:
        _define_new_camera(name, raws, new_name)
        return
    from rapid.definitions.camera.describe import camera_to_json, describe
    from rapid.definitions.camera.store import list_cameras, load_camera

    register_site_camera()
    if not name:
        print_result(list_cameras(), "\n".join(list_cameras()), as_json=as_json)
        return
    definition = load_camera(name)
    if plot is not None:
        from payloads.focal_plane.detectors import plot_camera

        write_output(plot, plot_camera(definition), force=force)
        print(f"wrote {plot}")
    if as_json:
        print_json(camera_to_json(definition))
    elif plot is None:
        print(describe(definition))


def _define_new_camera(name: str, raws: list[Path], new_name: str) -> None:
    """Write the definition of a new camera, and list the values that had to be guessed."""
    from rapid.cli.camera.new import (
        choose_raws,
        explain_read_failure,
        needs_camera_option,
        sample_raws,
        write_new_camera,
    )

    if name != "new":
        raise typer.BadParameter(f"give raws only after 'new', not after {name!r}")
    missing_path = next((raw for raw in raws if not raw.is_file() and not raw.is_dir()), None)
    if missing_path is not None:
        raise typer.BadParameter(f"there is no file or folder {missing_path}")
    folders = [raw for raw in raws if raw.is_dir()]
    found = [sample_path for sample_path, _ in sample_raws(folders)] if folders else []
    raws = choose_raws([raw for raw in raws if raw.is_file()] + found)
    path, guessed_lines = write_new_camera(raws, name=new_name)
    print(f"wrote {path}")
    if guessed_lines:
        print("These values are not in the headers and were guessed. Check and correct them:")
        print("\n".join(f"  {guessed_line}" for guessed_line in guessed_lines))
    if read_error := explain_read_failure(path, raws):
        print(f"The raws cannot be read until you have corrected {path.name}: {read_error}")
        return
    if "focus:" not in path.read_text(encoding="utf-8"):
        print(
            'If the file names have the focus position, add to `headers`: focus: {file_name: "_F{position}_", unit: step}'
        )
    camera_option = f" --camera {path.stem}" if needs_camera_option(raws[0]) else ""
    folder, raw = shlex.quote(str(path.resolve().parent)), shlex.quote(str(raws[0]))
    print(f"Then: RAPID_CAMERA_PATH={folder} rapid process{camera_option} {raw}")
