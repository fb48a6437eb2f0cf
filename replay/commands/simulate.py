"""`rapid replay simulate`: simulate a night from a plan or from a few options, or add faults to a recorded one."""

import os
import sys
import threading
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.errors import ConfigurationError
from replay.commands.arguments import read_day

DEFAULT_DAY_OBS = 20261120
"""The observing day of a night without a plan."""


@dataclass(frozen=True)
class CameraOptions:
    """The options that describe a night without a plan. Each field has the name of its option."""

    exposures: int = 10
    filter: str | None = None
    seeing: float = 0.8
    calibs: int = 0
    stars: int = 100

    def list_changed(self) -> list[str]:
        """Return the options that differ from their defaults, as they are typed."""
        defaults = asdict(CameraOptions())
        return [f"--{name}" for name, value in asdict(self).items() if value != defaults[name]]


def simulate(
    plan: Annotated[
        Path | None,
        typer.Argument(
            help="YAML file with the plan of the night, or a packaged plan: every_kind (the default), demo, small_demo, survey or small_telescope."
        ),
    ] = None,
    out: Annotated[
        Path | None, typer.Option(help="Folder for raws/ and truth/, and for catalogue/ and telemetry/.")
    ] = None,
    recording: Annotated[
        Path | None, typer.Option(help="Write a recording of the night, folder or .zip, instead of its raws.")
    ] = None,
    camera: Annotated[
        str | None,
        typer.Option(help="Simulate science exposures of this camera, without a plan; or the camera of --from."),
    ] = None,
    exposures: Annotated[
        int, typer.Option("--exposures", "-n", min=1, help="With --camera: number of exposures.")
    ] = CameraOptions.exposures,
    physical_filter: Annotated[
        str | None, typer.Option("--filter", help="With --camera: the filter; an r filter by default.")
    ] = None,
    seeing: Annotated[float, typer.Option(min=0.1, help="With --camera: the seeing [arcsec].")] = CameraOptions.seeing,
    calibs: Annotated[
        int, typer.Option(min=0, help="With --camera: number of biases, of darks and of flats at the start.")
    ] = CameraOptions.calibs,
    day_obs: Annotated[
        int | None,
        typer.Option(
            parser=read_day, metavar="DAY", help="The observing day, such as 20261120; overrides the one in the plan."
        ),
    ] = None,
    stars: Annotated[int, typer.Option(min=0, help="With --camera: stars per detector.")] = CameraOptions.stars,
    cadence: Annotated[float, typer.Option(min=0, help="Seconds between exposures; 0 for as fast as possible.")] = 0.0,
    seed: Annotated[int | None, typer.Option(help="Random seed; overrides the one in the plan.")] = None,
    threads: Annotated[int, typer.Option(min=1, help="Number of CCDs simulated in parallel.")] = os.cpu_count() or 2,
    plain: Annotated[bool, typer.Option("--uncompressed", help="Write raws without tile compression.")] = False,
    s3: Annotated[str, typer.Option(help="Put raws into s3://bucket/prefix instead of out/raws.")] = "",
    source: Annotated[
        Path | None, typer.Option("--from", help="Copy the recorded raws in this folder, and add faults to some.")
    ] = None,
    faults: Annotated[
        list[str] | None,
        typer.Option(
            "--fault",
            help="With --from: a fault such as cloud, cloud=0.5 or drift=4+satellite. Several are used in turn; by "
            "default, all kinds.",
        ),
    ] = None,
    every: Annotated[int, typer.Option(min=1, help="With --from: one of this many exposures gets a fault.")] = 3,
) -> None:
    """Write the raws of a simulated night, or those of a recorded night with simulated faults.

    Example: rapid replay simulate night.yaml --out night --cadence 34
    """
    if source is not None or faults:
        from replay.commands.inject import write_faulty_copy

        if source is None or camera is None or out is None or plan or recording or s3:
            raise ConfigurationError("from", "faults need --from, --camera and --out, and no plan, --recording or --s3")
        write_faulty_copy(source, out, camera=camera, faults=faults or (), every=every, seed=abs(seed or 0))
        return
    from replay.simulated.plan import PACKAGED_PLANS, NightPlan, load_plan, make_plan

    if camera is not None and plan is not None:
        raise ConfigurationError("plan", "use a plan or --camera, not both")
    night: NightPlan
    options = CameraOptions(exposures, physical_filter, seeing, calibs, stars)
    if camera is not None:
        night = _make_simple_plan(camera, options, day_obs=day_obs or DEFAULT_DAY_OBS, cadence=cadence)
    else:
        night = load_plan(plan or PACKAGED_PLANS / "every_kind.yaml")
        if ignored := options.list_changed():
            print(f"rapid: ignored without --camera: {', '.join(ignored)}. Change the plan instead.", file=sys.stderr)
    if overrides := {name: value for name, value in (("seed", seed), ("day_obs", day_obs)) if value is not None}:
        night = make_plan(night.model_dump() | overrides)
    if recording is not None:
        if out is not None or s3:
            raise ConfigurationError("recording", "a recording is written instead of raws: omit --out and --s3")
        _write_recording(night, recording)
        return
    if out is None:
        raise ConfigurationError("out", "specify where the raws go: --out DIR, or --recording FILE")
    _write_raws(night, out, s3=s3, cadence=cadence, threads=threads, plain=plain)


def _make_simple_plan(camera: str, options: CameraOptions, *, day_obs: int, cadence: float) -> Any:
    from rapid.system.camera import load_and_register_camera
    from replay.simulated.plan import choose_default_filter, make_plan

    camera_definition = load_and_register_camera(camera)
    physical_filter = options.filter or choose_default_filter(camera_definition)
    blocks: list[dict[str, Any]] = []
    if calibs := options.calibs:
        blocks = [
            {"kind": "bias", "n": calibs},
            {"kind": "dark", "n": calibs, "exposure_time_s": 30},
            {"kind": "flat", "n": calibs, "physical_filter": physical_filter},
        ]
    blocks.append(
        {"kind": "science", "n": options.exposures, "physical_filter": physical_filter, "seeing_arcsec": options.seeing}
    )
    fields: dict[str, Any] = {
        "camera": camera_definition.name,
        "day_obs": day_obs,
        "stars_per_detector": options.stars,
        "telescope": "as_built" if camera_definition.name == "LSSTCam" else None,
        "blocks": blocks,
    }
    return make_plan(fields | ({"cadence_s": cadence} if cadence else {}))


def _write_recording(night: Any, path: Path) -> None:
    from replay.recording.files import write_recording
    from replay.simulated.recording_of_plan import recording_of_plan

    recording = recording_of_plan(night, title=path.stem)
    write_recording(recording, path, overwrite=True)
    size = path.stat().st_size if path.is_file() else sum(file.stat().st_size for file in path.iterdir())
    print(
        f"{path}: {pluralize(recording.exposures, 'exposure')}, {pluralize(recording.n_raws, 'raw')}, {size / 1000:.0f} kB"
    )


def _write_raws(night: Any, out: Path, *, s3: str, cadence: float, threads: int, plain: bool) -> None:
    from replay.playing.targets import BucketTarget, DirectoryTarget
    from replay.simulated.night import NightSimulator

    sink = (BucketTarget(s3) if s3 else DirectoryTarget(out / "raws")).put
    simulator = NightSimulator(night, sink, truth_dir=out / "truth", n_threads=threads, compress=not plain)
    sleep_event = threading.Event()
    try:
        if night.with_catalogue and any(exposure.sees_sky for exposure in simulator.exposures):
            _write_catalogue(simulator, out / "catalogue")
        for index, exposure in enumerate(simulator.exposures):
            if index and cadence:
                sleep_event.wait(cadence)
            if night.with_telemetry and exposure.sees_sky:
                _write_telemetry(exposure, out / "telemetry")
            n_raws = sum(1 for _ in simulator.take(exposure))
            print(f"{exposure.obs_id}  {exposure.image_type.value:8} {pluralize(n_raws, 'raw')}", flush=True)
    finally:
        simulator.close()


def _write_catalogue(simulator: Any, folder: Path) -> None:
    from replay.simulated.reference_catalogue import write_reference_catalogue

    n_stars = write_reference_catalogue(folder, simulator.exposures, simulator.camera)
    print(f"{folder}: {pluralize(n_stars, 'star')}", flush=True)


def _write_telemetry(exposure: Any, folder: Path) -> None:
    from replay.simulated.fits_writer import write_atomically
    from replay.simulated.telemetry import format_line_protocol

    write_atomically(folder / f"{exposure.obs_id}.txt", format_line_protocol(exposure).encode())
