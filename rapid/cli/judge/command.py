"""`rapid judge`: grade the exposures in files or folders, without a server or a camera definition."""

import signal
import tempfile
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from payloads.verdict.grades import KEPT_GRADES, Judgement
from rapid.base.runtime.process_start import with_startup
from rapid.base.runtime.scratch import make_scratch_folder
from rapid.cli.file_choice import (
    AsCsv,
    ByTargetOption,
    GradesOption,
    KeepOption,
    LinkOption,
    RejectsOption,
    SkyOnlyOption,
    check_options,
    choose_grades,
    link_files,
)
from rapid.cli.file_lists import NullOption
from rapid.cli.output import print_note
from rapid.cli.output_files import ForceOption, check_output, is_own_output
from rapid.cli.progress import show_progress, show_status
from rapid.cli.stores import register_site_camera

if TYPE_CHECKING:
    from rapid.cli.judge.cameras import CameraFiles
    from rapid.cli.judge.output import GradeOutput
    from rapid.definitions.camera.models import Camera
    from rapid.reports.page import IllustratedReport
    from rapid.system.settings import RoleSettings
    from rapid.system.standalone.cache_folder import CacheFolder
    from rapid.system.standalone.reporting import JudgedExposure

    JudgedCamera = tuple[Camera, Sequence[JudgedExposure], Path]
    """A camera, its exposures, and the folder with their results and products."""


@with_startup()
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
    report: Annotated[
        bool,
        typer.Option(
            "--report", help="Write the report of the night into the current folder, or into a given FILE.html."
        ),
    ] = False,
    force: ForceOption = False,
    keep: KeepOption = False,
    rejects: RejectsOption = False,
    grades: GradesOption = None,
    sky_only: SkyOnlyOption = None,
    link: LinkOption = None,
    by_target: ByTargetOption = False,
    null: NullOption = False,
    as_csv: AsCsv = False,
    as_json: Annotated[bool, typer.Option("--json", help="Print JSON, with the complete verdicts.")] = False,
    solve: Annotated[
        bool, typer.Option("--solve", help="Check the pointing of each field with astrometry.net, if it is installed.")
    ] = False,
    workers: Annotated[
        int | None, typer.Option(min=1, help="Number of processes; by default one per core, as memory allows.")
    ] = None,
    cache: Annotated[
        bool, typer.Option(help="Keep measurements and masters in your cache folder, and use those of earlier runs.")
    ] = True,
    verbose: Annotated[
        bool, typer.Option("--verbose", help="Print every note and skipped file, and which flats were applied.")
    ] = False,
) -> None:
    """Grade the exposures in files or folders, and summarise each night.

    Example: rapid judge /data/tonight --report

    Biases, darks and flats among the files are combined and applied. Your files are not changed. The exit status
    is 1 only if a file could not be judged.
    """
    from rapid.cli.camera.new import describe_other_files
    from rapid.cli.judge.cameras import sort_by_camera
    from rapid.cli.judge.nights import arrange_judged, describe_nights
    from rapid.cli.judge.output import FileListOutput, GradeOutput, RowOutput, TableOutput
    from rapid.system.limit_files import check_fwhm_limit, check_requirements
    from rapid.system.logs import configure_logs
    from rapid.system.settings import make_settings
    from rapid.system.standalone.cache_folder import CacheFolder

    check_options(null, as_csv, as_json, link=link, by_target=by_target)
    chosen_grades: frozenset[Judgement] | None = choose_grades(grades, keep=keep, rejects=rejects)
    if not (chosen_grades or by_target):
        chosen_grades = KEPT_GRADES if null or link else None
    # A pattern such as tonight/* may add other pages to the one that the user has typed after --report.
    pages = [path for path in paths if path.suffix.lower() in {".html", ".htm"} and (report or is_own_output(path))]
    if report_path := pages[-1] if report and pages else None:
        check_output(report_path, force=force)
    if not (paths := [path for path in paths if path not in pages]):
        raise typer.BadParameter("give the files or folders to judge")
    configure_logs(format_="text", level="ERROR")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the temporary folder is removed
    register_site_camera()
    settings = make_settings(inherit_from_running_system=False, requirements=requirements)
    cache_folder = CacheFolder.of_user(settings.judge_cache_mb) if cache else None
    others: list[Path] = []
    with make_scratch_folder("rapid-judge-") as temporary_folder:
        with show_status("Reading headers"):
            cameras, file_problems = sort_by_camera(
                paths, temporary_folder / "cameras", camera=camera, others=others, cache=cache_folder
            )
        for note in describe_other_files(others):
            print_note(note)
        check_requirements(settings)  # only now, because they may name the filters of an inferred camera
        for camera_files in cameras:
            check_fwhm_limit(settings, camera_files.camera)
        output: GradeOutput
        if as_csv or as_json:
            output = RowOutput(as_csv=as_csv, sky_only=sky_only, grades=chosen_grades)
        elif chosen_grades is not None:
            output = FileListOutput(null=null, sky_only=sky_only, grades=chosen_grades)
        else:
            output = TableOutput(cameras, file_problems, sky_only=sky_only, is_verbose=verbose)
        for problem in file_problems:
            output.add_problem(problem)
        judged = _judge_cameras(
            cameras,
            settings,
            output,
            folder=temporary_folder,
            n_workers=workers,
            solves=solve,
            cache=cache_folder,
            is_verbose=verbose,
        )
        is_described = report or isinstance(output, TableOutput)
        descriptions = [lines for of_camera in judged if is_described for lines in describe_nights(*of_camera)]
        nights = _report_nights(judged, settings) if report else []
        arranged: dict[str, list[str]] = {}
        for of_camera in judged if by_target else ():
            parent = f"{of_camera[0].name}/" if len(judged) > 1 else ""
            folders = arrange_judged(*of_camera, plan=output.plans[of_camera[0].name], grades=chosen_grades or ())
            arranged |= {parent + name: files for name, files in folders.items()}
    output.finish(descriptions)
    if nights:
        from rapid.cli.judge.report import write_report

        print_note(f"the report is in {write_report(nights, output.problems, report_path, force=force)}")
    if link is not None:
        link_files(arranged if by_target else output.chosen_files, link)
    if output.has_errors:
        raise typer.Exit(1)


def _report_nights(judged: "Sequence[JudgedCamera]", settings: "RoleSettings") -> "list[IllustratedReport]":
    from rapid.cli.judge.report import report_nights

    return [night for of_camera in judged for night in report_nights(*of_camera, requirements=settings.requirements)]


def _judge_cameras(
    cameras: "Sequence[CameraFiles]",
    settings: "RoleSettings",
    output: "GradeOutput",
    *,
    folder: Path,
    n_workers: int | None,
    solves: bool,
    cache: "CacheFolder | None",
    is_verbose: bool,
) -> "list[JudgedCamera]":
    """Judge the exposures of each camera in turn, with a progress bar if standard error is a terminal."""
    import asyncio

    from payloads.kernel import store
    from rapid.cli.judge.notes import (
        NotePrinter,
        describe_doubtful_scale,
        describe_missing_metadata,
        describe_pixel_guesses,
        describe_unsolved,
    )
    from rapid.cli.judge.observers import find_observer_decisions
    from rapid.system.standalone.judge import judge_exposures
    from rapid.system.standalone.reporting import ResultCallbacks

    notes = NotePrinter(is_verbose=is_verbose)
    for note in describe_missing_metadata(cameras):
        notes.add(note)
    if cameras and not store.count_kernels(limit=1):
        print_note("Kernels are compiled once on this machine, which takes a minute or so.")
    judged: list[JudgedCamera] = []
    with show_progress("Judging", sum(len(camera_files.exposures) for camera_files in cameras)) as advance:
        for camera_files in cameras:
            add_exposure = partial(output.add_exposure, has_pixel_scale=camera_files.camera.has_pixel_scale)
            callbacks = ResultCallbacks(add_exposure, output.add_problem, advance, notes.add, notes.add_detail)
            data_folder, n_earlier = Path(tempfile.mkdtemp(dir=folder)), len(output.exposures)
            observers = find_observer_decisions(camera_files.camera.name, camera_files.exposures)
            if any(observers.limits.values()):
                print_note("the limits that were set on the Night page apply")
            asyncio.run(
                judge_exposures(
                    camera_files.exposures,
                    settings,
                    callbacks,
                    folder=data_folder,
                    n_workers=n_workers,
                    solves=solves,
                    observers=observers,
                    cache=cache,
                )
            )
            output.finish_camera(camera_files.camera)
            judged.append((camera_files.camera, output.exposures[n_earlier:], data_folder))
            for note in describe_doubtful_scale(camera_files.camera, output.exposures[n_earlier:]):
                notes.add(note)
    for note in describe_pixel_guesses(output.exposures):
        notes.add(note)
    for note in describe_unsolved(cameras, output.exposures) if solves else ():
        notes.add(note)
    notes.finish()
    return judged
