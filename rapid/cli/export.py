"""`rapid export`: write the calibrated image of an exposure as one FITS file."""

import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.runtime.atomic_files import replacing
from rapid.cli.exposure_names import resolve_exposure
from rapid.cli.output import print_note
from rapid.cli.output_files import ForceOption, check_output
from rapid.cli.stores import DataStores, Stores
from rapid.errors import NotFoundError, RapidError, RefusedError

if TYPE_CHECKING:
    from rapid.display.images.fits_file import Plane
    from rapid.stores.results.models import DetectorResult


def export(
    stores: DataStores,
    exposure: Annotated[str, typer.Argument(help="Its id, file name, time or number.")],
    output: Annotated[
        Path | None, typer.Option("--output", "-o", help="The file; CAMERA_ID.fits by default.", dir_okay=False)
    ] = None,
    mask: Annotated[bool, typer.Option("--mask", help="Add the mask of each CCD.")] = False,
    variance: Annotated[bool, typer.Option("--variance", help="Add the variance of each CCD.")] = False,
    force: ForceOption = False,
) -> None:
    """Write the calibrated image of an exposure as a FITS file, with an extension for each CCD.

    Example: rapid export 2107 -o m31.fits --mask

    The exit status is 1 if the image of a processed CCD cannot be made. Its extension is then empty.
    """
    from rapid.display.images.fits_file import OWN_FILE_PATTERN, Plane
    from rapid.system.logs import configure_logs

    configure_logs(format_="text", level="WARNING")
    exposure_id = resolve_exposure(exposure, stores)
    results = _read_results(stores, exposure_id)
    path = output or Path(f"{stores.camera.name}_{exposure_id}.fits")
    check_output(path, force=force, pattern=OWN_FILE_PATTERN)

    planes = [Plane.IMAGE, *[Plane.MASK] * mask, *[Plane.VARIANCE] * variance]
    failures: dict[str, RapidError] = {}
    try:
        with replacing(path) as temporary, temporary.open("wb") as file:
            file.writelines(_encode_exposure(stores, results, planes, failures))
    except OSError as error:
        raise RefusedError(f"cannot write {path}: {error.strerror}") from error

    print(path)
    for name, failure in failures.items():
        print_note(f"{name} is missing: {failure.message}")
    if failures:
        raise typer.Exit(1)


def _read_results(stores: Stores, exposure_id: int) -> list["DetectorResult"]:
    """Return one result with an image for each CCD."""
    results = stores.results.results(exposure_id, camera=stores.camera.name, run="prompt")
    by_detector = {result.detector: result for result in results if "binned" in result.products and not result.is_build}
    if not by_detector:
        raise NotFoundError("processed image of exposure", exposure_id, owner=stores.camera.name)
    return list(by_detector.values())


def _encode_exposure(
    stores: Stores, results: Sequence["DetectorResult"], planes: Sequence["Plane"], failures: dict[str, RapidError]
) -> Iterator[bytes]:
    """Yield the file, and collect the CCDs that fail. If all do, raise the first error."""
    from rapid.display.images.fits_file import Plane, encode_exposure_header, encode_missing_ccd
    from rapid.display.images.image_cache import CachedImage
    from rapid.display.images.image_process import ImageMaker
    from rapid.display.images.models import ImageTask, ProcessingStage
    from rapid.display.images.wcs import WcsSources, read_stars
    from rapid.outside.arrival.raw_locator import RawLocator
    from rapid.stores.products.store import open_products

    settings, camera, maker = stores.settings, stores.camera, ImageMaker()
    locator, products = RawLocator.for_role(camera, stores.results, settings.raws), open_products(settings.products)
    has_header = False
    for result in results:
        with tempfile.TemporaryDirectory(prefix="rapid-export-") as folder:
            (raw,) = locator.describe([result])
            file = locator.locate(raw)
            task = ImageTask(
                results_url=settings.results,
                calibs_path=settings.calibs,
                raw_uri=file and raw.uri_in(file),
                camera=camera.name,
                pipeline=result.pipeline,
                correction=ProcessingStage.POST_ISR,
                has_variance=Plane.VARIANCE in planes,
                is_for_file=True,
                target=Path(folder) / "image",
            )
            try:
                frame, data = maker.read_frame(task)
                image = CachedImage.open(task.target, maker.make_image(task, (frame, data)))
            except RapidError as error:
                failures[result.detector_name] = error
                continue

            if not has_header:
                has_header = True
                yield encode_exposure_header(image.metadata.cards)
            stars = read_stars(products, result.products, camera, result.detector)
            sky_grid = WcsSources.of(frame, result.metrics, stars).sample_known()
            ccd = image.metadata.to_fits(sky_grid, result, is_alone=False)
            yield from ccd.encode({plane: getattr(image, plane) for plane in planes})

    if not has_header:
        raise next(iter(failures.values()))
    yield from (encode_missing_ccd(name, error.message) for name, error in failures.items())
