"""Store real frames as another camera or program would, and count the right verdicts that become wrong.

This needs no further labels, so it finds faults that the few real frames do not show.
"""

import json
import warnings
from collections.abc import Callable, Iterator, Sequence
from itertools import product
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np
from astropy.io import fits

from tests.skies.labels import Frame, FrameSet
from tests.skies.observe import Answer
from tests.skies.score import Score, list_mistakes
from tests.support.environment import make_clean_environment
from tests.support.fork_server import run_rapid

MAX_PIXELS, MAX_KEEPERS, MAX_REJECTS = 5_000_000, 5, 3
NEEDED_KEYS = ("DATE-OBS", "TIME-OBS", "UT", "EXPTIME", "EXPOSURE", "FILTER", "OBJECT")
USUAL_KEYS = (*NEEDED_KEYS, "IMAGETYP", "EGAIN", "GAIN", "RDNOISE", "AIRMASS", "XPIXSZ", "FOCALLEN", "RA", "DEC")
UNCHANGED = "unchanged"

Image: TypeAlias = fits.PrimaryHDU | fits.HDUList


def _with_pixels(change: Callable[[np.ndarray], np.ndarray], **cards: object) -> Callable[[fits.PrimaryHDU], Image]:
    return lambda hdu: fits.PrimaryHDU(change(hdu.data).astype(np.float32), fits.Header(dict(hdu.header) | cards))


def _dim_sky(pixels: np.ndarray) -> np.ndarray:
    return pixels - float(np.nanmedian(pixels) - 0.3 * np.nanmedian(np.abs(np.diff(pixels[::4]))))


def _strip_header(hdu: fits.PrimaryHDU) -> Image:
    return fits.PrimaryHDU(hdu.data, fits.Header({key: hdu.header[key] for key in NEEDED_KEYS if key in hdu.header}))


def cut_into_ccds(pixels: np.ndarray, header: fits.Header, n_rows: int, n_columns: int) -> fits.HDUList:
    """Return an image as the file of a mosaic."""
    height, width = pixels.shape[0] // n_rows, pixels.shape[1] // n_columns
    hdus = fits.HDUList([fits.PrimaryHDU(header=header)])
    for number, (row, column) in enumerate(product(range(n_rows), range(n_columns)), start=1):
        y, x = row * height, column * width
        cards = fits.Header({"CCDNUM": number, "DETSEC": f"[{x + 1}:{x + width},{y + 1}:{y + height}]"})
        hdus.append(fits.ImageHDU(pixels[y : y + height, x : x + width].copy(), cards))
    return hdus


CHANGES: dict[str, Callable[[fits.PrimaryHDU], Image]] = {
    UNCHANGED: _with_pixels(lambda pixels: pixels),
    "with a higher bias": _with_pixels(lambda pixels: pixels + 1000),
    "without the sky": _with_pixels(lambda pixels: pixels - np.nanmedian(pixels)),
    "with a faint sky above a pedestal": _with_pixels(lambda pixels: _dim_sky(pixels) + 100, CALSTAT="D", PEDESTAL=100),
    "as fractions": _with_pixels(lambda pixels: pixels / 65535),
    "turned": _with_pixels(np.rot90),
    "with few keys": _strip_header,
    "cut into CCDs": lambda hdu: cut_into_ccds(hdu.data, hdu.header, 2, 2),
}


def read_plain_image(file: Path) -> fits.PrimaryHDU | None:
    """Return a monochrome image of one amplifier with the usual keys; None for any other file."""
    with warnings.catch_warnings(action="ignore"), fits.open(file, ignore_missing_simple=True) as hdus:
        hdus.verify("silentfix+ignore")
        images = [hdu for hdu in hdus if hdu.is_image and hdu.data is not None]
        pixels, header = images[0].data, images[0].header
        is_special = "BAYERPAT" in header or "BIASSEC" in header or header.get("COVER")
        if len(images) > 1 or pixels.ndim != 2 or pixels.size > MAX_PIXELS or is_special:
            return None
        cards = {key: header[key] for key in USUAL_KEYS if key in header}
        return fits.PrimaryHDU(pixels.astype(np.float32), fits.Header(cards))


def _choose_frames(frame_set: FrameSet, files: Sequence[Path]) -> Iterator[tuple[Frame, fits.PrimaryHDU]]:
    """Yield the first keepers and rejects of the sky that have one size."""
    sky = {
        frame: file
        for frame, file in zip(frame_set.frames, files, strict=True)
        if frame.fwhm_px or frame.must_lead_with
    }
    keepers = [frame for frame in sky if frame.is_keeper][:MAX_KEEPERS]
    rejects = [frame for frame in sky if frame.is_reject and not frame.is_keeper][:MAX_REJECTS]

    shape = None
    for frame in keepers + rejects:
        if (image := read_plain_image(sky[frame])) is not None and image.data.shape == (shape or image.data.shape):
            shape = image.data.shape
            yield frame, image


def _to_answer(row: dict[str, Any]) -> Answer:
    kinds = tuple(cause["kind"] for cause in row["verdict"]["causes"] if cause["is_significant"])
    text = f"{row['cause']} {row['action']}"
    return Answer(row["grade"], row["verdict"]["reason"], text, row["cause_kind"] or "", kinds, row["fwhm_px"])


def score_storage(frame_set: FrameSet, files: Sequence[Path], folder: Path) -> Score:
    """Return the score of each change on a set. Only the frames that are right when unchanged count."""
    is_plain = not (frame_set.camera_edits or frame_set.pipelines or frame_set.cutout_hdu is not None)
    frames = list(_choose_frames(frame_set, files)) if is_plain else []
    score = Score()
    if not frames:
        return score

    for (camera, change), (number, (_, image)) in product(enumerate(CHANGES.values()), enumerate(frames)):
        hdus = fits.HDUList(change(image))
        hdus[0].header["INSTRUME"] = f"Cam{camera}"
        hdus.writeto(folder / f"{camera}_{number}.fits")
    done = run_rapid("judge", ".", "--json", "--workers", "1", cwd=folder, env=make_clean_environment())
    answers = {Path(row["file"]).stem: _to_answer(row) for row in json.loads(done.stdout) if row["verdict"]}

    def find_mistakes(camera: int, number: int) -> list[str]:
        answer = answers.get(f"{camera}_{number}")
        return list(list_mistakes(frames[number][0], answer)) if answer else ["is not judged"]

    right = [number for number in range(len(frames)) if not find_mistakes(0, number)]
    for camera, name in list(enumerate(CHANGES))[1:]:
        wrong = [frames[number][0].file for number in right if find_mistakes(camera, number)]
        score.results[name] = f"wrong: {', '.join(wrong)}" if wrong else "right"
        score.counts.update({"frames stored differently": len(right), "of these wrong": len(wrong)})
    return score
