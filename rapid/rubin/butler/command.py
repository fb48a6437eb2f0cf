"""`rapid calib import`: take master calibs from a Butler repository."""

from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from rapid.cli.calib.trend import parse_detector
from rapid.cli.output import print_note
from rapid.cli.stores import LiveStores, whoami
from rapid.definitions.exposure.times import tai_minus_utc
from rapid.errors import ConfigurationError, RapidError


def import_calibs(
    stores: LiveStores,
    repository: Annotated[str, typer.Argument(help="Root or label of the Butler repository.")],
    collection: Annotated[str, typer.Option(help="Calibration collection or chain; CAMERA/calib by default.")] = "",
    kind: Annotated[str | None, typer.Option(help="Only this kind: bias, dark, flat or defects.")] = None,
    detector: Annotated[str | None, typer.Option(help="Only this detector: R22_S11 or 94.")] = None,
    at: Annotated[
        datetime | None, typer.Option(help="Import the calibs valid at this time [TAI]; now by default.")
    ] = None,
) -> None:
    """Import the certified biases, darks, flats and defects of a Butler repository.

    Example: rapid calib import /repo/main --collection LSSTCam/calib
    """
    from rapid.rubin.butler.calib_import import import_calib
    from rapid.rubin.butler.certified_calibs import KINDS, find_certified
    from rapid.rubin.butler.lazy_import import close_butler, daf_butler
    from rapid.rubin.butler.repository import open_reader
    from rapid.stores.calibs.store import CalibStore

    if Path(repository).suffix.lower() in {".fits", ".fit", ".fts", ".fz", ".xisf"}:
        advice = "a master of another program needs no import: copy it into the folder of the raws"
        raise ConfigurationError("repository", f"{repository} is not a Butler repository; {advice}")
    if kind is not None and kind not in KINDS:
        raise ConfigurationError("--kind", f"{kind!r} cannot be imported: use one of {', '.join(KINDS)}")
    store = CalibStore(stores.settings.calibs, stores.results)
    collection = collection or f"{stores.camera.name}/calib"
    detector_id = None if detector is None else parse_detector(stores.camera, detector)
    at = at or stores.now.replace(tzinfo=None) + tai_minus_utc(stores.now)  # now, in TAI
    butler = open_reader(repository)
    imported_ids, n_failed = [], 0
    try:
        certified_calibs = find_certified(butler, collection, stores.camera, kinds=[kind] if kind else KINDS, at=at)
        for calib in (calib for calib in certified_calibs if detector_id in {None, calib.detector.id}):
            try:
                record = import_calib(butler, calib, store, stores.results, camera=stores.camera, author=whoami())
            except (RapidError, OSError, ValueError) as error:
                n_failed += 1
                print_note(f"the {calib.kind} of {calib.detector.name} was not imported: {error}")
                continue
            imported_ids.append(record.calib_id)
            print(f"{record.state.value:11}{record.calib_id}")
    except daf_butler().MissingCollectionError as error:
        raise ConfigurationError("--collection", f"{repository} has no collection {collection}") from error
    finally:
        close_butler(butler)
    if imported_ids:
        stores.notify("calib_certified", what="certify", calibs=imported_ids)
    elif not n_failed:
        raise ConfigurationError(
            "--collection", f"{collection} has no such calib that is valid at {at:%Y-%m-%dT%H:%M:%S}"
        )
    if n_failed:
        raise typer.Exit(1)
