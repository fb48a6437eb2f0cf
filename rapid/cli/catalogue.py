"""`rapid catalogue`: make and show the reference star catalogues from which photometric zero points are measured."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.plurals import pluralize
from rapid.cli.options import AsJson
from rapid.cli.output import print_json
from rapid.cli.shared_options import CommandGroup
from rapid.errors import ConfigurationError

app = CommandGroup("Make and show reference catalogues, which give zero points.")


def _parse_magnitude_columns(magnitudes: list[str]) -> dict[str, str]:
    columns = {}
    for text in magnitudes:
        band, _, column = text.partition("=")
        if not band or not column:
            raise ConfigurationError("--mag", f"{text!r} is not BAND=COLUMN, e.g. r=rMag")
        columns[band] = column
    return columns


@app.command("make")
def make(
    table: Annotated[Path, typer.Argument(help="Table with stars: FITS, VOTable, ECSV, CSV or TSV.")],
    into: Annotated[Path, typer.Option(help="New directory of the catalogue.")],
    mag: Annotated[
        list[str], typer.Option(help="Column of the magnitudes in a band, as BAND=COLUMN; may be repeated.")
    ],
    ra: Annotated[str, typer.Option(help="Column of the right ascension, ICRS [deg].")] = "ra",
    dec: Annotated[str, typer.Option(help="Column of the declination, ICRS [deg].")] = "dec",
    name: Annotated[str | None, typer.Option(help="Name of the catalogue; the table's name by default.")] = None,
) -> None:
    """Make a reference catalogue from a table of stars with AB magnitudes, split into sky tiles for fast look-up.

    Example: rapid catalogue make monster.fits --into /data/monster --mag r=rMag --mag i=iMag
    """
    import numpy as np

    from payloads.astrometry.catalogue import write_catalogue
    from payloads.astrometry.star_table import read_stars

    stars = read_stars(table, ra=ra, dec=dec, magnitudes=_parse_magnitude_columns(mag))
    for band, magnitudes in stars.magnitudes.items():
        if n_missing := int(np.isnan(magnitudes).sum()):
            print(f"{band}: {n_missing} of {len(magnitudes)} stars have no magnitude")
    with attribute_to_field("table", ConfigurationError):
        n_tiles = write_catalogue(
            into,
            stars.ra_deg,
            stars.dec_deg,
            stars.magnitudes,
            name=name or table.stem,
            system="AB",
            made_on=datetime.now(UTC).date(),
            source=table.name,
        )
    print(f"wrote {pluralize(stars.ra_deg, 'star')} in {pluralize(n_tiles, 'tile')} to {into}")


@app.command("learn")
def learn(
    files: Annotated[list[Path], typer.Argument(help="Raws from a good night; each must have a single filter.")],
    into: Annotated[Path, typer.Option(help="New directory of the catalogue.")],
    calibs: Annotated[
        Path | None, typer.Option(help="Apply the certified calibs in this data folder of `rapid up`.")
    ] = None,
    name: Annotated[str, typer.Option(help="Name of the catalogue.")] = "own",
) -> None:
    """Make a reference catalogue from your own exposures. Transparency is then measured relative to them.

    Example: rapid catalogue learn MC_O_20261120_0001*.fits.fz --into /data/deep_f12

    Positions come from the pointing in the headers, and magnitudes are instrumental at airmass 1. One exposure per field
    is enough; overlapping exposures produce duplicate stars.
    """
    from payloads.astrometry.catalogue import write_catalogue
    from payloads.quality.reference_stars import collect_reference_stars
    from rapid.cli.process.command import open_calibs, split_raws
    from rapid.definitions.pipeline.store import load_pipeline
    from rapid.worker.run import PipelineRunner, RawInput

    runner = PipelineRunner(calibs_for=open_calibs(calibs) if calibs else None, needs_all_rows=True)
    pipeline = load_pipeline("quicklook")
    raws = (raw for path in files for raw in split_raws(path, None, set()))
    frames = (runner.run(RawInput(uri, read()), pipeline=pipeline, camera=camera).frame for uri, read, camera in raws)
    ra, dec, magnitudes, n_frames, parity = collect_reference_stars(frames)
    if len(ra) == 0:
        raise ConfigurationError("files", "no raw has stars with a position, a filter and an exposure time")
    n_tiles = write_catalogue(
        into,
        ra,
        dec,
        magnitudes,
        name=name,
        system="instrument",
        made_on=datetime.now(UTC).date(),
        source=f"{pluralize(n_frames, 'raw')}, first {files[0].name}",
        parity=parity,
    )
    print(f"found {pluralize(ra, 'star')} in {pluralize(n_frames, 'raw')}, {pluralize(n_tiles, 'tile')} in {into}")


@app.command("show")
def show(
    directory: Annotated[Path, typer.Argument(help="Directory of the catalogue.")],
    ra: Annotated[
        float | None, typer.Option(help="With --dec: list the stars around this right ascension [deg].")
    ] = None,
    dec: Annotated[float | None, typer.Option(help="With --ra: list the stars around this declination [deg].")] = None,
    radius: Annotated[float, typer.Option(min=0.0, max=10.0, help="Radius [deg].")] = 0.05,
    band: Annotated[str | None, typer.Option(help="Band; the catalogue's first by default.")] = None,
    as_json: AsJson = False,
) -> None:
    """Show a catalogue, and its stars around a position.

    Example: rapid catalogue show /data/monster --ra 60 --dec -30
    """
    from payloads.astrometry.catalogue import ReferenceCatalogue

    catalogue = ReferenceCatalogue(directory)
    metadata = catalogue.metadata.model_dump(mode="json")
    rows: list[dict[str, float]] = []
    if ra is not None and dec is not None:
        stars = catalogue.stars_around(ra, dec, radius, band or catalogue.metadata.bands[0])
        rows = [
            {"ra_deg": float(star_ra_deg), "dec_deg": float(star_dec_deg), "mag": round(float(star_mag), 3)}
            for star_ra_deg, star_dec_deg, star_mag in zip(stars.ra_deg, stars.dec_deg, stars.mag, strict=True)
        ]
    if as_json:
        print_json({**metadata, "stars": rows})
        return
    print("\n".join(f"{key:8} {value}" for key, value in metadata.items()))
    if ra is not None and dec is not None:
        print(f"{pluralize(rows, 'star')} within {radius} deg")
        for row in rows[:20]:
            print(f"{row['ra_deg']:11.6f} {row['dec_deg']:+10.6f} {row['mag']:7.3f}")
