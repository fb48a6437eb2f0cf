"""`rapid template`: make and list templates, the coadded reference images that image subtraction uses."""

from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.exposure_names import EXPOSURES_HELP, resolve_exposures
from rapid.cli.options import AsJson, CameraName, DataFolderOption
from rapid.cli.output import print_json
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import Stores
from rapid.errors import ConfigurationError

if TYPE_CHECKING:
    from payloads.difference.align import RejectedImage
    from payloads.difference.build import TileReport
    from payloads.difference.template_file import TemplateRecord
    from rapid.definitions.camera.models import Camera
    from rapid.system.settings import RoleSettings

app = CommandGroup("Make sky templates, for difference images.")

DEFAULT_PIXEL_SCALE_ARCSEC = 0.4
"""Default pixel scale of new templates [arcsec]. Subtracting one from a 4000 x 4000 detector then takes a second."""
MAX_LINES_SHOWN = 200

Templates = Annotated[Path | None, typer.Option("--templates", help="Folder of templates [RAPID_TEMPLATES].")]


def _require_folder(settings: "RoleSettings") -> Path:
    if settings.templates is None:
        raise ConfigurationError("templates", "give the template folder with --templates or RAPID_TEMPLATES")
    return settings.templates


@app.command("build")
def build(
    exposures: Annotated[list[str], typer.Option("--exposure", "-e", help=EXPOSURES_HELP)],
    templates: Templates = None,
    band: Annotated[str | None, typer.Option(help="Only this band; all bands by default.")] = None,
    detectors: Annotated[
        str | None,
        typer.Option(help="Detectors, as a CCD selection expression (see `rapid patterns`); all detectors by default."),
    ] = None,
    run: Annotated[str, typer.Option(help="Run whose results are used.")] = "prompt",
    min_exposures: Annotated[int, typer.Option(min=1, max=50, help="Minimum number of exposures for a template.")] = 3,
    max_exposures: Annotated[
        int,
        typer.Option(
            min=1, max=50, help="Maximum number of exposures for a template; those with the best seeing are used."
        ),
    ] = 20,
    max_fwhm: Annotated[float | None, typer.Option(min=0.1, help="Maximum FWHM [arcsec].")] = None,
    scale: Annotated[
        float | None, typer.Option(min=0.02, max=10, help="Pixel scale, if the template folder is new [arcsec].")
    ] = None,
    camera: CameraName = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
) -> None:
    """Make templates from processed exposures.

    Example: rapid template build -e 2026112000010-2026112000030

    The exposures need calibrated images, which the pipeline step keep_calibrated stores. A new version supersedes an
    existing template, and the old version is kept. The exit status is 1 if no template was made.
    """
    from payloads.difference.align import align_images
    from payloads.difference.build import build_templates
    from payloads.difference.inputs import find_inputs
    from payloads.difference.store import make_store
    from rapid.coordination.requests.reading import read_spec
    from rapid.stores.products.store import open_products

    stores = Stores(camera, data=data, templates=templates)
    folder, camera_definition = _require_folder(stores.settings), stores.camera
    if max_exposures < min_exposures:
        raise ConfigurationError("max_exposures", f"{max_exposures} is less than the {min_exposures} of min_exposures")
    exposure_ids = read_spec({"select": {"exposures": resolve_exposures(exposures, stores)}}).select.listed()
    with stores:
        results = stores.results  # fails before the folder is created if there is no store
        store = make_store(folder, scale_arcsec=_choose_scale(folder, scale, camera_definition))
        inputs = find_inputs(
            results,
            open_products(stores.settings.products),
            camera_definition,
            exposure_ids,
            run=run,
            band=band,
            detectors=_parse_detectors(detectors, camera_definition),
            max_fwhm_arcsec=max_fwhm,
        )
    rejected_images = list(inputs.left_out)
    reports: list[TileReport] = []
    for band_name in sorted(inputs.by_band):
        aligned, unaligned = align_images(inputs.by_band[band_name])
        rejected_images += unaligned
        for report in build_templates(
            aligned, store, band=band_name, min_exposures=min_exposures, max_exposures=max_exposures
        ):
            reports.append(report)
            if not as_json:
                print(_format_tile(report))
    if as_json:
        print_json(
            {
                "tiles": [_serialize_tile(report) for report in reports],
                "left_out": [vars(image) for image in rejected_images],
            }
        )
    else:
        _print_rejected_images(rejected_images)
        n_made = sum(report.version is not None for report in reports)
        n_new = sum(report.is_new for report in reports)
        print(f"{pluralize(n_made, 'template')} in {folder}, {n_new} of them new")
    if not any(report.version is not None for report in reports):
        raise typer.Exit(1)


def _choose_scale(folder: Path, scale: float | None, camera: "Camera") -> float:
    """Return the pixel scale: the requested one, that of the folder, or a multiple of the camera's pixel scale."""
    from payloads.difference.store import METADATA_FILE, TemplateStore

    if scale is not None:
        return scale
    if (folder / METADATA_FILE).exists():
        return TemplateStore(folder).metadata.scale_arcsec
    pixel_scale_arcsec = camera.plate_scale_arcsec_per_mm * camera.detectors[0].pixel_mm
    return round(pixel_scale_arcsec * max(1, round(DEFAULT_PIXEL_SCALE_ARCSEC / pixel_scale_arcsec)), 4)


def _parse_detectors(detectors: str | None, camera: "Camera") -> frozenset[int] | None:
    if detectors is None:
        return None
    from rapid.definitions.patterns.pattern import parse_pattern

    return frozenset(parse_pattern(detectors).detectors(camera))


def _format_tile(report: "TileReport") -> str:
    if report.version is None:
        return f"{report.band} {report.tile.name}  none: {report.reason}"
    state = "new" if report.is_new else "unchanged"
    return (
        f"{report.band} {report.tile.name}  v{report.version:04d} {state:9} {len(report.exposures):3} exposures  "
        f"{report.covered_fraction:6.1%} covered  {report.fwhm_arcsec:.2f} arcsec"
    )


def _serialize_tile(report: "TileReport | TemplateRecord") -> dict[str, Any]:
    """Return the fields of a tile's report or template under their names in JSON."""
    fields = {"fraction" if name == "covered_fraction" else name: value for name, value in vars(report).items()}
    return fields | {"tile": report.tile.name}


def _print_rejected_images(rejected_images: "list[RejectedImage]") -> None:
    exposures_by_reason: dict[str, set[int]] = {}
    for image in rejected_images:
        exposures_by_reason.setdefault(image.reason, set()).add(image.exposure_id)
    for reason, n_images in Counter(image.reason for image in rejected_images).most_common():
        first_exposure_id = min(exposures_by_reason[reason])
        print(
            f"left out: {pluralize(n_images, 'image')} of {pluralize(exposures_by_reason[reason], 'exposure')}, first {first_exposure_id}: {reason}"
        )


@app.command("list")
def list_templates(
    templates: Templates = None,
    band: Annotated[str | None, typer.Option(help="Only this band.")] = None,
    as_json: AsJson = False,
) -> None:
    """List templates.

    Example: rapid template list --templates /data/templates --band r
    """
    from payloads.difference.store import TemplateStore
    from rapid.system.settings import make_settings

    store: TemplateStore = TemplateStore(_require_folder(make_settings(templates=templates)))
    records = store.records(band=band)
    if as_json:
        print_json([_serialize_tile(record) for record in records])
        return
    print(f"{pluralize(records, 'template')}, pixels of {store.metadata.scale_arcsec} arcsec, in {store.directory}")
    if n_mirrored := sum(record.is_mirrored for record in records):
        print(f"{n_mirrored} of them have a mirrored sky and are not used: build them again")
    for record in records[:MAX_LINES_SHOWN]:
        zero_point = f"{record.zero_point_mag:.2f} mag" if record.zero_point_mag is not None else "no zero point"
        print(
            f"{record.band:3} {record.tile.name}  v{record.version:04d}  {record.ra_deg:9.4f} {record.dec_deg:+9.4f}  "
            f"{len(record.exposures):3} exposures  {record.covered_fraction:6.1%}  {record.fwhm_arcsec:.2f} arcsec  {zero_point}"
            + ("  mirrored" if record.is_mirrored else "")
        )
    if len(records) > MAX_LINES_SHOWN:
        print(f"  ... {len(records) - MAX_LINES_SHOWN} more (--json prints all)")
