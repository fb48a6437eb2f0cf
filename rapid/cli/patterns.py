"""`rapid patterns`: show the detectors that a pattern selects. A pattern is a CCD selection expression."""

from pathlib import Path
from typing import Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.options import AsJson
from rapid.cli.output import print_json
from rapid.cli.output_files import ForceOption, write_output
from rapid.definitions.camera.models import Camera
from rapid.definitions.patterns import describe_patterns, parse_pattern
from rapid.definitions.patterns.pattern import find_consecutive_ranges
from rapid.system.settings import make_settings


def patterns(
    expression: Annotated[
        list[str] | None,
        typer.Argument(
            help="A name, or an expression such as 'ccd_checkerboard & e2v | R22'; lists all names by default."
        ),
    ] = None,
    camera: Annotated[str | None, typer.Option(help="Name or definition file of the camera [RAPID_CAMERA].")] = None,
    phase: Annotated[
        int,
        typer.Option(min=0, help="The step to show, if the pattern alternates."),
    ] = 0,
    as_json: AsJson = False,
    plot: Annotated[
        Path | None, typer.Option(help="Write a picture (.png, .svg or .pdf); without an expression, of all patterns.")
    ] = None,
    force: ForceOption = False,
) -> None:
    """Show the detectors that a pattern selects.

    Example: rapid patterns 'all - R22, R33_S11' --plot chosen.png

    Names and expressions are explained in docs/reference/control.md.
    """
    from rapid.definitions.camera.store import load_camera

    _check_plot(plot)
    camera_definition = load_camera(make_settings(camera=camera).camera)
    # Join the arguments, so that a name with spaces needs no quotes, as in `rapid patterns 5 on a die`.
    text = " ".join(expression or [])
    if expression is not None:
        _show_pattern(text, camera_definition, phase, as_json=as_json, plot=plot, force=force)
    elif phase:
        raise typer.BadParameter("needs a pattern", param_hint="--phase")
    else:
        _list_patterns(camera_definition, as_json=as_json, plot=plot, force=force)


def _show_pattern(text: str, camera: Camera, phase: int, *, as_json: bool, plot: Path | None, force: bool) -> None:
    from payloads.focal_plane.detectors import draw_text_map, plot_pattern

    pattern = parse_pattern(text)
    n_phases = pattern.phases(camera)
    if phase >= n_phases:
        valid_phases = f"the phases 0 to {n_phases - 1}" if n_phases > 1 else "phase 0 only"
        raise typer.BadParameter(f"{pattern} has {valid_phases} for {camera.name}", param_hint="--phase")
    detector_ids = pattern.detectors(camera, phase)
    phase_note = f" (phase {phase}, there are {n_phases})" if n_phases > 1 else ""
    document = _describe_selection(str(pattern), camera, phase, n_phases, detector_ids)
    if plot is not None:
        image = plot_pattern(camera, detector_ids, f"{pattern}{phase_note}", format=_get_plot_format(plot))
        write_output(plot, image, force=force)
        document["plot"] = str(plot)
    if as_json:
        print_json(document)
        return
    if plot is not None:
        print(f"wrote {plot}")
        return
    print(f"{pattern}{phase_note}: {len(detector_ids)} of {pluralize(camera.detectors, 'detector')} of {camera.name}\n")
    print(draw_text_map(camera, detector_ids))
    print(f"\nnumbers  {document['ranges']}")
    for raft, slots in document["rafts"].items():
        print(f"{raft:<8} {' '.join(slots)}")


def _describe_selection(
    text: str, camera: Camera, phase: int, n_phases: int, detector_ids: frozenset[int]
) -> dict[str, Any]:
    selected = [detector for detector in camera.detectors if detector.id in detector_ids]
    slots_by_raft: dict[str, list[str]] = {}
    for detector in selected:
        slots_by_raft.setdefault(detector.raft, []).append(detector.slot)
    return {
        "pattern": text,
        "camera": camera.name,
        "phase": phase,
        "phases": n_phases,
        "n_detectors": len(detector_ids),
        "detectors": sorted(detector_ids),
        "names": [detector.name for detector in sorted(selected, key=lambda detector: detector.id)],
        "ranges": _format_ranges(detector_ids),
        "rafts": slots_by_raft,
    }


def _format_ranges(ids: frozenset[int]) -> str:
    return ",".join(str(first) if first == last else f"{first}-{last}" for first, last in find_consecutive_ranges(ids))


def _list_patterns(camera: Camera, *, as_json: bool, plot: Path | None, force: bool) -> None:
    from payloads.focal_plane.detectors import plot_sheet

    if plot is not None:
        write_output(plot, plot_sheet(camera, format=_get_plot_format(plot)), force=force)
    rows = describe_patterns(camera)
    if as_json:
        print_json(rows)
        return
    if plot is not None:
        print(f"wrote {plot}")
        return
    print(f"{'pattern':<26} {'detectors':<10} of {camera.name}")
    for row in rows:
        sizes = "" if row["sizes"] is None else " + ".join(map(str, row["sizes"]))
        print(f"{row['usage']:<26} {sizes or ('' if row['needs_arguments'] else 'none'):<10} {row['description']}")


def _check_plot(plot: Path | None) -> None:
    from payloads.focal_plane.detectors import FORMATS

    if plot is None:
        return
    if _get_plot_format(plot) not in FORMATS:
        raise typer.BadParameter(f"{plot} must end in .{', .'.join(FORMATS)}", param_hint="--plot")
    if not plot.absolute().parent.is_dir():
        raise typer.BadParameter(f"there is no folder {plot.absolute().parent}", param_hint="--plot")


def _get_plot_format(plot: Path) -> str:
    return plot.suffix.removeprefix(".").lower()
