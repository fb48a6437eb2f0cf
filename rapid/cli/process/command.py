"""`rapid process`: run a pipeline on raw files in this process, without Redis or workers."""

import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.runtime.atomic_files import replacing, write_atomically
from rapid.cli.output import print_json
from rapid.cli.output_files import ForceOption, check_output
from rapid.cli.process.table import format_result
from rapid.cli.progress import show_compilation_progress
from rapid.cli.stores import register_site_camera
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_hdus, split_uri
from rapid.definitions.exposure.formats import choose_format
from rapid.definitions.exposure.identity import has_id_from_time
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import split_stand_in_uri
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline.store import load_pipeline
from rapid.definitions.pipeline_kinds import JobKind
from rapid.errors import (
    HeaderError,
    NotFoundError,
    PayloadError,
    RapidError,
    SharedBeginError,
    StoreError,
    UndatedRawError,
    WrongCameraError,
)
from rapid.outside.arrival.decide import FileKind
from rapid.stores.results.store import ResultsStore, open_results_in

if TYPE_CHECKING:
    from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner
    from rapid.worker.run import PipelineRun, PipelineRunner, RawInput


def process(
    files: Annotated[list[Path], typer.Argument(help="Raws: FITS files, also compressed ones.")],
    pipeline: Annotated[
        str | None, typer.Option("--pipeline", "-p", help="Pipeline; chosen by image type by default.")
    ] = None,
    as_json: Annotated[
        bool,
        typer.Option("--json", help="Print one line of JSON per raw; the default if the output is not a terminal."),
    ] = False,
    write_images: Annotated[
        Path | None, typer.Option(help="Write the processed images (FITS) and other products to this folder.")
    ] = None,
    camera: Annotated[
        str | None, typer.Option(help="Camera that took the raws; by default it is read from the headers.")
    ] = None,
    calibs: Annotated[
        Path | None, typer.Option(help="Apply the certified calibs in this data folder of `rapid up`.")
    ] = None,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Print all metrics, with their names.")] = False,
    force: ForceOption = False,
) -> None:
    """Run a pipeline on raws and print the results.

    Example: rapid process raw.fits --pipeline assemble --write-images out/

    The exit status is 1 if a raw could not be processed. Its JSON object then has "error" instead of results.
    """
    from rapid.system.logs import configure_logs
    from rapid.worker.run import PipelineRunner, RawInput

    configure_logs(format_="text", level="WARNING")  # By default, warnings would go among the results.
    runner = PipelineRunner(calibs_for=open_calibs(calibs) if calibs else None, needs_all_rows=write_images is not None)
    results = open_results_in(calibs) if calibs and write_images else None
    selected_pipeline = load_pipeline(pipeline) if pipeline else None
    if not camera or not Path(camera).is_file():
        register_site_camera()
    expected_camera = load_camera(camera) if camera else None
    has_failed = False
    first_raw_by_id: dict[tuple[str, int, int], tuple[str, Any, str]] = {}
    reported_cameras: set[str] = set()
    sequence_assigners: dict[str, SequenceNumberAssigner] = {}
    for uri, read_data, raw_camera in (
        raw for path in files for raw in split_raws(path, expected_camera, reported_cameras)
    ):
        try:
            data = read_data()
            numbered_uri = _assign_sequence_number(uri, raw_camera, data, sequence_assigners)
            with show_compilation_progress():
                run = _run(runner, RawInput(uri=numbered_uri, data=data), selected_pipeline, raw_camera)
            _check_unique_exposure_id(
                run.frame.info, uri, run.result.provenance.raw_sha256, first_raw_by_id, camera=raw_camera
            )
            if write_images is not None:
                run.result.products.update(_write_images(run, write_images, results, force=force))
        except Exception as error:  # noqa: BLE001 - this raw has failed, but the others are still processed
            has_failed = True
            from rapid.worker.job_errors import describe_error

            is_explained = isinstance(error, RapidError) and not (verbose and isinstance(error, PayloadError))
            details = error.to_dict() if isinstance(error, RapidError) and is_explained else describe_error(error)
            _print_result({"file": uri, "error": details}, as_json=as_json)
            continue
        _print_result(
            {"file": split_stand_in_uri(uri)[0], **run.result.model_dump(mode="json")}, as_json=as_json, verbose=verbose
        )
    if has_failed:
        raise typer.Exit(1)


def _run(runner: "PipelineRunner", raw: "RawInput", pipeline: Pipeline | None, camera: Camera | None) -> "PipelineRun":
    if pipeline is None or pipeline.job_kind is not JobKind.AFTERBURNER:
        return runner.run(raw, pipeline=pipeline, camera=camera)

    from rapid.worker.afterburners import run_afterburner

    return run_afterburner(runner, runner.prepare(raw, pipeline=pipeline, camera=camera))


def split_raws(
    path: Path, camera: Camera | None, reported_cameras: set[str]
) -> Iterator[tuple[str, Callable[[], bytes], Camera | None]]:
    """Yield the URI, a function that reads the data, and the camera of each raw in a file (one per detector)."""
    from rapid.outside.arrival.inspect_file import inspect_file

    def read_uris(camera: Camera | None) -> tuple[str, list[str]]:
        try:
            return str(path), list(choose_format(str(path), camera).read(data, uri=str(path), camera=camera).parts)
        except UndatedRawError:
            snapshot = inspect_file(str(path), kind=FileKind.RAW, camera=camera)
            if snapshot is None or snapshot.header is None:
                raise
            return snapshot.header.uri, [part.uri for part in snapshot.header.parts]

    try:
        data = read_file(path)
        try:
            file_uri, detector_uris = read_uris(camera)
        except WrongCameraError:
            camera = camera or _load_preset_camera(path, reported_cameras)
            file_uri, detector_uris = read_uris(camera)
    except Exception:  # noqa: BLE001 - the caller reads the file again and reports the error
        yield str(path), lambda: read_file(path), camera
        return
    if not detector_uris:
        yield file_uri, lambda: data, camera
    for uri in detector_uris:
        yield uri, partial(extract_hdus, data, split_uri(uri)[2]), camera


def _assign_sequence_number(
    uri: str, camera: Camera | None, data: bytes, sequence_assigners: "dict[str, SequenceNumberAssigner]"
) -> str:
    """Return a raw's URI, marked with a new sequence number if an earlier exposure began in the same second.

    This concerns cameras without an exposure counter, whose exposure ids are derived from the start time.
    """
    from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner

    camera = camera or load_camera(choose_format(uri).read(data, uri=uri, camera=None).info.camera)
    return sequence_assigners.setdefault(camera.name, SequenceNumberAssigner(camera)).resolve_uri(uri)


def _load_preset_camera(path: Path, reported_cameras: set[str]) -> Camera | None:
    """Return a raw's camera if settings for its instrument are built in. Print the guessed values once per camera."""
    from rapid.cli.camera.new import camera_from_preset

    preset_camera = camera_from_preset(path)
    if preset_camera is None:
        return None
    camera, guesses = preset_camera
    if camera.name not in reported_cameras:
        reported_cameras.add(camera.name)
        note = f"{camera.name} is read with a preset. `rapid camera new RAW` writes a definition that you can correct."
        print("\n  guessed ".join([note, *guesses]), file=sys.stderr)
    return camera


def _check_unique_exposure_id(
    info: ExposureInfo,
    uri: str,
    sha256: str,
    first_raw_by_id: dict[tuple[str, int, int], tuple[str, Any, str]],
    *,
    camera: Camera | None,
) -> None:
    """Reject a raw that has the exposure id of a different exposure, because one would replace the other."""
    key = (info.camera, info.exposure_id, info.detector)
    earlier_uri, earlier_begin, earlier_sha256 = first_raw_by_id.setdefault(key, (uri, info.begin, sha256))
    if info.is_guider:
        return
    advice = (
        f"specify the header key with their sequence number, `headers: {{seq_num: KEY}}` in {info.camera}'s definition"
    )
    if earlier_begin != info.begin:
        raise HeaderError(
            "SEQNUM", f"exposure {info.exposure_id} is also {earlier_uri}, which began at another time: {advice}"
        )
    if earlier_sha256 != sha256 and has_id_from_time(info, camera or load_camera(info.camera)):
        raise SharedBeginError(
            f"exposure {info.exposure_id} is also {earlier_uri}, which began at the same time: {advice}"
        )


def read_file(path: Path) -> bytes:
    """Return a file's bytes. Raise a `RapidError` if the file is missing or cannot be read."""
    try:
        return path.read_bytes()
    except FileNotFoundError as error:
        raise NotFoundError("file", path) from error
    except OSError as error:
        raise StoreError(f"{path} cannot be read: {error.strerror}") from error


def _print_result(document: dict[str, Any], *, as_json: bool, verbose: bool = False) -> None:
    if as_json or not sys.stdout.isatty():
        print_json(document)
        return
    if "error" in document:
        print(f"{document['file']}: {document['error']['message']}  [{document['error']['code']}]")
        print(document["error"].get("traceback", ""), end="")
        return
    print(format_result(document, verbose=verbose))


def open_calibs(data: Path) -> Any:
    """Return a function that looks up an exposure's calibs in a data folder."""
    from rapid.client.frames import look_up_calibs

    return look_up_calibs(data / "calibs", open_results_in(data))


def _write_images(run: Any, folder: Path, results: "ResultsStore | None", *, force: bool) -> dict[str, str]:
    """Write the image, mask, variance and the payloads' files. Return their paths."""
    from payloads.isr.colours import with_sky_colour
    from payloads.mask import MASK_PLANES
    from rapid.display.images.fits_cards import describe_frame
    from rapid.display.images.fits_file import OWN_FILE_PATTERN, FitsCcd, Plane, add_zero_point
    from rapid.display.images.wcs import WcsSources
    from rapid.stores.calibs.flat_levels import find_flat_scale

    frame, result = with_sky_colour(run.frame), run.result
    stem = f"{result.exposure}_{result.detector_name}_{result.pipeline}"
    paths_by_name: dict[str, str] = {}
    # The payloads' files have no mark of their own, so the image beside them shows that they are ours.
    image_path = folder / f"{stem}.fits"
    check_output(image_path, force=force, pattern=OWN_FILE_PATTERN)
    for name, file in frame.files.items():
        path = folder / f"{stem}_{name}.{file.extension}"
        if frame.image is not None and not image_path.exists():
            check_output(path, force=force, pattern=OWN_FILE_PATTERN)
        write_atomically(path, file.data)
        paths_by_name[name] = str(path)
    if frame.image is None:
        return paths_by_name

    cards = {"RAWSHA": result.provenance.raw_sha256, "PIPELINE": result.pipeline}
    cards |= describe_frame(frame, flat_scale=find_flat_scale(frame, results) if results else None)
    sky_grid = WcsSources.of(frame, result.metrics, frame.tables.get("stars", {})).sample_known()
    ccd = FitsCcd(add_zero_point(cards, result.metrics), sky_grid, MASK_PLANES, is_alone=True)
    planes = zip(Plane, (frame.image, frame.mask, frame.variance), strict=True)
    with replacing(image_path) as temporary, temporary.open("wb") as output:
        output.writelines(ccd.encode({plane: pixels for plane, pixels in planes if pixels is not None}))
    return {**paths_by_name, "image": str(image_path)}
