"""`rapid judge`: grade the exposures in files or folders, without a server or a camera definition."""

import contextlib
import os
import signal
import sys
import tempfile
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.cli.stores import register_site_camera

if TYPE_CHECKING:
    from rapid.cli.judge_cameras import CameraFiles
    from rapid.cli.judge_output import GradeOutput
    from rapid.system.settings import RoleSettings


def judge(
    paths: Annotated[
        list[Path], typer.Argument(metavar="FILES_OR_FOLDERS...", help="Raws, or folders with raws at any depth.")
    ],
    camera: Annotated[
        str | None, typer.Option(help="Name or definition file of the camera; inferred from the headers by default.")
    ] = None,
    requirements: Annotated[
        Path | None, typer.Option(help="YAML file with your own limits [RAPID_REQUIREMENTS].")
    ] = None,
    as_csv: Annotated[bool, typer.Option("--csv", help="Print CSV.")] = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print JSON, with the complete verdicts.")] = False,
    keep: Annotated[
        bool, typer.Option("--keep", help="Print only the files worth keeping: the Good and the Usable ones.")
    ] = False,
    null: Annotated[
        bool, typer.Option("--null", "-0", help="Like --keep, but end each file name with NUL, for xargs -0.")
    ] = False,
    sky_only: Annotated[
        bool, typer.Option("--sky-only", help="Apply biases, darks and flats, but list only the sky exposures.")
    ] = False,
    workers: Annotated[
        int | None, typer.Option(min=1, help="Number of files processed at a time; one per core by default.")
    ] = None,
) -> None:
    """Grade the exposures in files or folders: one line each, with file, grade, FWHM, cause and action.

    Example: rapid judge /data/tonight

    Biases, darks and flats among the files are combined and applied. Nothing is written to your folders. The exit status
    is 1 if a file could not be judged, whatever the grades are.
    """
    from rich.console import Console

    from rapid.cli.judge_cameras import sort_by_camera
    from rapid.cli.judge_output import CsvOutput, GradeOutput, JsonOutput, KeptFilesOutput, TableOutput
    from rapid.system.logs import configure_logs
    from rapid.system.run import check_requirements
    from rapid.system.settings import make_settings

    if as_csv + as_json + (keep or null) > 1:
        raise typer.BadParameter("choose only one of --csv, --json and --keep")
    configure_logs(format_="text", level="ERROR")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the temporary folder is removed
    register_site_camera()
    settings = make_settings(inherit_from_running_system=False, requirements=requirements)
    with tempfile.TemporaryDirectory(prefix="rapid-judge-") as temporary_folder:
        with Console(stderr=True).status("Reading headers") if sys.stderr.isatty() else contextlib.nullcontext():
            cameras, file_problems = sort_by_camera(paths, Path(temporary_folder) / "cameras", camera=camera)
        check_requirements(settings)  # only now, because they may name the filters of an inferred camera
        output: GradeOutput
        if keep or null:
            output = KeptFilesOutput(terminator=b"\0" if null else b"\n", sky_only=sky_only)
        elif as_csv or as_json:
            output = CsvOutput(sky_only=sky_only) if as_csv else JsonOutput(sky_only=sky_only)
        else:
            output = TableOutput(cameras, file_problems, sky_only=sky_only)
        for problem in file_problems:
            output.add_problem(problem)
        _judge_cameras(
            cameras, settings, output, folder=Path(temporary_folder), n_workers=workers or os.cpu_count() or 1
        )
    output.finish()
    if output.has_errors:
        raise typer.Exit(1)


def _judge_cameras(
    cameras: "Sequence[CameraFiles]", settings: "RoleSettings", output: "GradeOutput", *, folder: Path, n_workers: int
) -> None:
    """Judge the exposures of each camera in turn, with a progress bar if standard error is a terminal."""
    import asyncio

    from rich.console import Console
    from rich.progress import MofNCompleteColumn, Progress

    from payloads.kernel import store
    from rapid.cli.judge_notes import describe_missing_metadata
    from rapid.cli.judge_output import print_note
    from rapid.system.standalone.judge import ResultCallbacks, judge_exposures

    for note in describe_missing_metadata(cameras):
        print_note(note)
    if cameras and store.count_kernels() == 0:
        print_note("Kernels are compiled once on this machine, which takes a minute or so.")
    progress = Progress(
        *Progress.get_default_columns(),
        MofNCompleteColumn(),
        console=Console(stderr=True, soft_wrap=True),
        transient=True,
        redirect_stdout=sys.stdout.isatty(),  # lines then appear above the bar
    )
    task = progress.add_task("Judging", total=sum(len(camera_files.exposures) for camera_files in cameras))
    with progress if sys.stderr.isatty() else contextlib.nullcontext():
        for camera_files in cameras:
            add_exposure = partial(output.add_exposure, has_pixel_scale=camera_files.camera.has_pixel_scale)
            callbacks = ResultCallbacks(add_exposure, output.add_problem, partial(progress.advance, task), print_note)
            data_folder = Path(tempfile.mkdtemp(dir=folder))
            asyncio.run(
                judge_exposures(camera_files.exposures, settings, callbacks, folder=data_folder, n_workers=n_workers)
            )
