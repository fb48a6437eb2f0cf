"""Map both errors of the test for stars: sharp stars that are lost, and starless frames that are kept.

    python -m tests.skies.sharp_stars [--copies FOLDER] [--beside COMMIT] [--hits FILE]

Real keepers are binned and dimmed, as a short focal length would show them. The starless frames are real darks under a
simulated sky, and real hits from imSim's ``cosmic_rays_itl_2017.fits.gz`` if ``--hits`` names that file. ``rapid judge``
grades each scene twice: as the only frame of its night, and as one of two.
"""

import argparse
import json
import math
import subprocess
import sys
import tempfile
import warnings
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import sep
from astropy.io import fits
from bench.earlier_commit import list_versions
from numpy.typing import NDArray

from tests.run_all import CACHE
from tests.skies.labels import Frame, FrameSet, load_sets
from tests.skies.pixels import PixelSource

Image = NDArray[np.floating[Any]]

SIDE_PX, PIXEL_ARCSEC = 384, 2.5
SKY_E, NOISE_E = 400.0, 20.0
PIXEL_FWHM = 0.68
"""What a pixel's own size adds to a FWHM, in quadrature."""
WIDTHS_PX = ((1.2, 1.5), (1.5, 1.8), (1.8, 2.4))
PEAKS_SIGMA = (30, 80, 300)
"""Heights of the third highest star, in units of the noise."""
VISIBLE_SIGMA, MANY_STARS = 15.0, 10
FWHM_TOLERANCE = 0.3


class Scene(NamedTuple):
    """The light of two successive frames [electron], the rows of the table that count them, and their stars' FWHM."""

    name: str
    frames: Sequence[Image]
    groups: Sequence[str]
    fwhm_px: float | None = None


def read_light(source: PixelSource, frame_set: FrameSet, frame: Frame) -> Image:
    """Return a frame without its margins and its background."""
    (file,) = source.provide(frame_set.model_copy(update={"frames": (frame,)}))
    with warnings.catch_warnings(action="ignore"):
        image = np.nan_to_num(np.squeeze(fits.getdata(file))[8:-8, 40:-40].astype(np.float32))
    return np.asarray(image - sep.Background(image).back())


def bin_image(image: Image, factor: int) -> Image:
    height, width = (min(side // factor, SIDE_PX) for side in image.shape)
    binned = image[: height * factor, : width * factor].reshape(height, factor, width, factor).sum(axis=(1, 3))
    return np.pad(binned, ((0, SIDE_PX - height), (0, SIDE_PX - width)))


def make_star_scenes(name: str, light: Image, fwhm_px: float) -> Iterator[Scene]:
    """Yield a frame in each width that binning can give, and in each brightness that hides its own noise."""
    for low, high in WIDTHS_PX:
        widths = {n: math.sqrt((fwhm_px**2 - PIXEL_FWHM**2) / n**2 + PIXEL_FWHM**2) for n in range(2, 7)}
        factor = next((n for n, width in widths.items() if low <= width < high), None)
        if factor is None:
            continue
        frames = [bin_image(light[shift:, shift:], factor) for shift in (0, factor + 1)]

        # A median filter before the binning tells stars from hits, independently of the product.
        is_star = bin_image(np.asarray(cv2.medianBlur(light, 3), np.float32), factor) > 0.5 * frames[0]
        is_peak = frames[0] == cv2.dilate(frames[0], np.ones((9, 9), np.uint8))
        peaks = np.sort(frames[0][is_peak & is_star])[::-1]
        own_noise = 1.5 * np.median(np.abs(frames[0][frames[0] != 0]))
        for peak_sigma in PEAKS_SIGMA:
            scale = peak_sigma * NOISE_E / peaks[2]
            if scale * own_noise > 0.6 * NOISE_E:
                continue
            has_many = np.count_nonzero(scale * peaks > VISIBLE_SIGMA * NOISE_E) >= MANY_STARS
            groups = (
                "Stars: all",
                f"Stars: FWHM {low} to {high}",
                f"Stars: peak {peak_sigma:3}",
                f"Stars: {'many' if has_many else 'few'}",
            )
            yield Scene(f"{name}-{low}-{peak_sigma}", [scale * frame for frame in frames], groups, widths[factor])


def make_real_scenes(source: PixelSource, rng: np.random.Generator) -> Iterator[Scene]:
    """Yield the scenes from one keeper of each set, and from its darks."""
    for name, frame_set in load_sets().items():
        keepers = [frame for frame in frame_set.frames if frame.is_keeper and frame.check_fwhm and frame.fwhm_px]
        if keepers:
            keeper = keepers[rng.integers(len(keepers))]
            light = np.ascontiguousarray(np.rot90(read_light(source, frame_set, keeper), int(rng.integers(4))))
            yield from make_star_scenes(name, light, keeper.fwhm_px or 0.0)

        darks = [
            frame for frame in frame_set.frames if "dark" in frame.file.lower() or frame.seen == "calibration: dark"
        ]
        for index in range(0, len(darks) - 1, 3):
            factor = int(rng.integers(1, 4))
            frames = [bin_image(read_light(source, frame_set, dark), factor) for dark in darks[index : index + 2]]
            yield Scene(f"{name}-dark-{index}", frames, ["No stars: darks"])


def make_hit_scenes(library: Path, rng: np.random.Generator) -> Iterator[Scene]:
    """Yield frames with real hits, which the library lists as runs of pixels."""
    runs = defaultdict(list)
    for number, x, y, values in fits.getdata(library):
        runs[number].append((int(x), int(y), values))
    hits = list(runs.values())

    for index, n_hits in enumerate([3, 10, 30, 100] * 8):
        frames = np.zeros((2, SIDE_PX, SIDE_PX))
        for frame in frames:
            for chosen in rng.choice(len(hits), n_hits):
                dx, dy = rng.integers(SIDE_PX, size=2)
                for x, y, values in hits[chosen]:
                    frame[(y + dy) % SIDE_PX, (x + dx + np.arange(len(values))) % SIDE_PX] += values
        yield Scene(f"hits-{n_hits}-{index}", list(frames), ["No stars: hits"])


def write_nights(scenes: Sequence[Scene], folder: Path, rng: np.random.Generator) -> None:
    """Write two nights of each scene. Each has a filter of its own, so that nothing is learned from another."""
    for index, scene in enumerate(scenes):
        first, second = (rng.poisson((light + SKY_E).clip(0)).clip(0, 65_535) for light in scene.frames)
        for role, day, minute, pixels in (("alone", 0, 0, first), ("pair", 1, 0, first), ("next", 1, 2, second)):
            night = 2 * index + day
            begin = datetime(2022, 1, 1, 2, minute, tzinfo=UTC) + timedelta(days=night)
            cards = {
                "INSTRUME": "Short", "IMAGETYP": "LIGHT", "DATE-OBS": f"{begin:%Y-%m-%dT%H:%M:%S}", "EXPTIME": 60.0,
                "FILTER": f"F{night}", "OBJECT": f"Field {night}", "EGAIN": 1.0, "RDNOISE": 2.0, "SECPIX": PIXEL_ARCSEC,
            }  # fmt: skip
            fits.writeto(folder / f"{index}{role}.fits", pixels.astype(np.uint16), fits.Header(cards))


def print_table(scenes: Sequence[Scene], rows: Sequence[dict[str, Any]]) -> None:
    """Print the grades of each group. A frame with stars counts as Good or Usable only with the right FWHM."""
    by_name = {Path(row["file"]).stem: row for row in rows}
    table: dict[str, Counter[str]] = defaultdict(Counter)
    for index, scene in enumerate(scenes):
        for role in ("alone", "pair"):
            row = by_name[f"{index}{role}"]
            outcome = row["grade"]
            if scene.fwhm_px and row["fwhm_px"] and abs(row["fwhm_px"] / scene.fwhm_px - 1.0) > FWHM_TOLERANCE:
                outcome = "wrong FWHM"
            for group in scene.groups:
                table[f"{role:6}{group}"][outcome] += 1

    outcomes = ("good", "usable", "cannot_tell", "bad", "wrong FWHM")
    print(f"{'':30}", *(f"{outcome:>11}" for outcome in outcomes))
    for group, counts in sorted(table.items()):
        print(f"{group:30}", *(f"{counts[outcome]:11}" for outcome in outcomes))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--copies", type=Path, action="append", default=[], help="As for `make skies`.")
    parser.add_argument("--beside", action="append", default=[], metavar="COMMIT", help="Also run this commit.")
    parser.add_argument("--hits", type=Path, help="imSim's library of hits.")
    parser.add_argument("--seed", type=int, default=1, help="It chooses the frames, their orientation and the noise.")
    options = parser.parse_args()

    rng = np.random.default_rng(options.seed)
    scenes = list(make_real_scenes(PixelSource(CACHE / "rapid-skies", options.copies), rng))
    if options.hits:
        scenes += make_hit_scenes(options.hits, rng)

    with tempfile.TemporaryDirectory() as raws, tempfile.TemporaryDirectory() as sources:
        write_nights(scenes, Path(raws), rng)
        versions: dict[str, dict[str, str]] = {}
        for commit in (None, *options.beside):
            versions |= list_versions(commit, Path(sources))
        for version, environment in versions.items():
            command = [sys.executable, "-m", "rapid", "judge", raws, "--json", "--workers", "1"]
            done = subprocess.run(command, cwd=sources, env=environment, capture_output=True, text=True, check=False)
            print(f"\n{version}", flush=True)
            if not done.stdout:
                sys.exit(done.stderr)
            print_table(scenes, json.loads(done.stdout))


if __name__ == "__main__":
    main()
