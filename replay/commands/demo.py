"""`rapid demo`: a simulated night through the whole system."""

import os
from pathlib import Path
from typing import Annotated

import typer


def demo(
    leave: Annotated[
        bool,
        typer.Option(
            "--exit",
            help="Exit after the night, with status 1 if an exposure is incomplete or a verdict is wrong.",
        ),
    ] = False,
    small: Annotated[
        bool, typer.Option("--small", help="Play the night of a small telescope instead of Rubin's nine CCDs.")
    ] = False,
    plan: Annotated[
        Path | None,
        typer.Option(help="YAML file with the plan of the simulated night, or auxtel_day for AuxTel's spectra."),
    ] = None,
    folder: Annotated[Path, typer.Option(help="Folder for all files; emptied first.")] = Path("demo-night"),
    workers: Annotated[int, typer.Option(min=1, help="Number of workers.")] = min(os.cpu_count() or 2, 4),
    port: Annotated[int, typer.Option(help="Port of the display; 0 for a free one.")] = 0,
    full_size: Annotated[
        bool, typer.Option("--full-size", help="Simulate the CCDs at full size instead of binned.")
    ] = False,
) -> None:
    """Play a simulated night through the whole system and watch it."""
    if small and (plan or full_size):
        raise typer.BadParameter("--small has its own plan and camera: leave out --plan and --full-size")
    # These imports take seconds.
    print("Starting the simulated camera and all processes of an installation.", flush=True)
    from rapid.system.first_compilation import run_second_compiler

    with run_second_compiler():
        from replay.demo import run_demo

        if not run_demo(
            plan_path=plan,
            folder=folder,
            workers=workers,
            port=port,
            exit_after_night=leave,
            full_size=full_size,
            small=small,
        ):
            raise typer.Exit(1)
