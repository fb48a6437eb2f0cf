"""Count the right causes for faults of single CCDs, and the false accusations, for `bench_faults.py --ccds`."""

import json
import os
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date
from itertools import groupby, product
from operator import itemgetter
from pathlib import Path
from typing import Any

import numpy as np
from astropy.io import fits
from recorded_faults import judge_recorded_night

from payloads.astrometry.catalogue import ReferenceCatalogue, write_catalogue
from tests.skies.storage import read_plain_image
from tests.support.ccd_faults import CAMERA_CAUSES, CHANGES, DEC_DEG, FIRST_RA_DEG, RA_STEP_DEG, Field, write_night

MOSAICS = ((2, 2), (3, 3), (5, 9))
N_FRAMES = 5
"""Number of frames that are used in turn. It is odd, so that each is used both with and without a change."""

Night = list[tuple[str, dict[str, Any]]]
"""The change and the verdict of each exposure."""


def run_rapid(folder: Path, *arguments: str) -> str:
    """Return the output of a command, which uses the cameras and pipelines of a folder."""
    command = [str(Path(sys.executable).with_name("rapid")), *arguments]
    settings = {"RAPID_CAMERA_PATH": str(folder), "RAPID_PIPELINE_PATH": str(folder / "pipelines")}
    done = subprocess.run(
        command, cwd=folder, env=os.environ | settings, capture_output=True, text=True, check=False, timeout=7200
    )
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout


def configure_quality(folder: Path, **config: object) -> None:
    """Write a pipeline with some settings of the payload `quality`."""
    pipeline = {"name": "quicklook", "extends": "quicklook", "steps": [{"payload": "quality", "config": config}]}
    (folder / "pipelines/site.yaml").write_text(json.dumps({"pipelines": [pipeline]}))


def add_catalogue(folder: Path, n_fields: int) -> None:
    """Make a catalogue that has the stars of the first exposure in every field, and a pipeline that uses it."""
    run_rapid(folder, "camera", "new", "raws/00.fits")
    configure_quality(folder, min_snr=10.0)
    run_rapid(folder, "catalogue", "learn", "raws/00.fits", "--into", "first")
    stars = ReferenceCatalogue(folder / "first").stars_around(FIRST_RA_DEG, DEC_DEG, RA_STEP_DEG / 2, "r")

    ra_deg = np.add.outer(RA_STEP_DEG * np.arange(n_fields), stars.ra_deg).ravel()
    dec_deg, mag = (np.tile(column, n_fields) for column in (stars.dec_deg, stars.mag))
    day = date(2026, 11, 21)
    write_catalogue(folder / "all", ra_deg, dec_deg, {"r": mag}, name="own", system="instrument", made_on=day)
    configure_quality(folder, reference_catalogue=str(folder / "all"))


def judge_cut_night(frames: Sequence[fits.PrimaryHDU], shape: tuple[int, int], field: Field) -> Night:
    """Cut real frames into CCDs, change them, and judge them."""
    with tempfile.TemporaryDirectory(prefix="bench-faults-") as name:
        folder = Path(name)
        for part in ("raws", "pipelines"):
            (folder / part).mkdir()
        changes = write_night(frames, folder / "raws", shape, field)
        if field is Field.CATALOGUED:
            add_catalogue(folder, len(changes))
        rows = json.loads(run_rapid(folder, "judge", "raws", "--json", "--workers", "1"))
    return [(changes[Path(row["file"]).name], row["verdict"]) for row in rows]


def judge_nights(folders: Sequence[Path], recording: Path | None) -> Iterator[tuple[str, Night]]:
    """Yield each night with the row of the table in which it counts."""
    for shape, field, folder in product(MOSAICS, Field, folders):
        frames = list(filter(None, map(read_plain_image, sorted(folder.iterdir())[:N_FRAMES])))
        yield f"{shape[0] * shape[1]} | {field}", judge_cut_night(frames, shape, field)
    for field in (Field.CATALOGUED, Field.REPEATED) if recording else ():
        yield f"189 | {field}", list(judge_recorded_night(recording, field))


def grade_night(night: Night) -> Iterator[bool]:
    """Yield whether each verdict is right. A frame may keep the causes that it has without any change."""
    kinds = [{cause["kind"] for cause in verdict["causes"] if cause["is_significant"]} for _, verdict in night]
    own = defaultdict(set)
    for number, (change, _) in enumerate(night):
        if change == "healthy":
            own[number % N_FRAMES] |= kinds[number] - CAMERA_CAUSES

    for number, (change, _) in enumerate(night):
        right = CHANGES[change][1]
        if right in CAMERA_CAUSES:
            yield kinds[number] - own[number % N_FRAMES] == {right}
        else:
            yield kinds[number].isdisjoint(CAMERA_CAUSES) and (right is None or right in kinds[number])


def report_ccd_faults(folders: Sequence[Path], recording: Path | None, *, lists_mistakes: bool) -> None:
    """Print how often each change of a mosaic gets the right cause, and no wrong one."""
    mistakes = []
    print(f"| CCDs | Field | {' | '.join(CHANGES)} |\n|---|---|{'---|' * len(CHANGES)}")
    for title, nights in groupby(judge_nights(folders, recording), key=itemgetter(0)):
        row = defaultdict(list)
        for _, night in nights:
            for (change, verdict), is_right in zip(night, grade_night(night), strict=True):
                row[change].append(is_right)
                if not is_right:
                    mistakes.append(f"{title} | {change}: {verdict['judgement']}: {verdict['reason']}")
        counts = (f"{sum(row[change])} of {len(row[change])}" for change in CHANGES)
        print(f"| {title} | {' | '.join(counts)} |", flush=True)

    if lists_mistakes:
        print("", *mistakes, sep="\n")
