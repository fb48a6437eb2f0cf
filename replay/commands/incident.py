"""`rapid replay incident`: record a failure or a slow exposure, so that a replay reproduces it."""

from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError


def incident(
    subject: Annotated[
        str,
        typer.Argument(
            help="Id of a failed job (`rapid jobs failed`), its batch, or an exposure id.", show_default=False
        ),
    ],
    out: Annotated[Path, typer.Option(help="Folder or .zip to write.")],
    camera: Annotated[str | None, typer.Option(help="Name or file of the camera.")] = None,
    data: Annotated[Path | None, typer.Option(help="Data folder that contains the results store.")] = None,
    results: Annotated[str | None, typer.Option(help="URL of the results store, if it is elsewhere.")] = None,
    raws: Annotated[str | None, typer.Option(help="Where raws arrive: a directory or s3://bucket/prefix.")] = None,
    truth: Annotated[
        Path | None, typer.Option(help="The truth/ folder of simulated raws; next to the raws by default.")
    ] = None,
    with_raw: Annotated[
        bool, typer.Option("--with-raw", help="Keep the pixels without loss; otherwise they are simulated.")
    ] = False,
    alone: Annotated[bool, typer.Option("--alone", help="Leave out the other exposures that delayed it.")] = False,
    overwrite: Annotated[bool, typer.Option("--overwrite", help="Replace an existing recording.")] = False,
) -> None:
    """Record what is needed to reproduce a failure.

    Example: rapid replay incident prompt.2026112000017.quicklook.094 --raws raws --out bug.zip
    """
    from rapid.definitions.camera.store import portable_definition
    from rapid.stores.results.location import check_database_exists
    from rapid.stores.results.store import open_results
    from rapid.system.camera import load_and_register_camera
    from rapid.system.settings import make_settings
    from replay.commands.record import find_truth_folder
    from replay.recording.incident import record_incident
    from replay.recording.models import PixelKind
    from replay.recording.recorder import save_recording

    overrides = {"camera": camera, "data": data, "results_url": results, "raws": raws}
    settings = make_settings(inherit_from_running_system=True, uses_camera=True, **overrides)
    if settings.results_url:
        check_database_exists(settings.results_url)
    if not settings.raws:
        raise ConfigurationError("raws", "specify where raws arrive with --raws DIR")
    camera_definition = load_and_register_camera(settings.camera)
    with open_results(settings.results) as store:
        recording, notes = record_incident(
            subject,
            camera=camera_definition,
            results=store,
            raws=settings.raws,
            truth=truth or find_truth_folder(settings.raws),
            alone=alone,
        )
        recording = recording.with_manifest(camera_yaml=portable_definition(settings.camera))
        recording = save_recording(
            recording,
            notes,
            camera_definition,
            out,
            pixels=PixelKind.RICE if with_raw else PixelKind.SEED,
            overwrite=overwrite,
        )
    print(
        f"{out}: {pluralize(recording.n_raws, 'raw')} of {pluralize(recording.exposures, 'exposure')}. {recording.manifest.story}"
    )
    if (
        not recording.manifest.is_exact
        and recording.manifest.incident is not None
        and recording.manifest.incident.errors
    ):
        print("The recording has simulated pixels. If the failure depends on the pixels, use --with-raw.")
    # A delay caused by other exposures is reproduced only if the raws arrive at their original pace.
    was_delayed = recording.manifest.incident is not None and recording.manifest.incident.wait is not None
    speed = "1" if was_delayed else "max"
    print(
        f"rapid replay play {out} --system system --speed {speed} --out again.zip && rapid replay check {out} again.zip"
    )
