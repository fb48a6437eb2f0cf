"""Measure how deep a stack gets with the frames and weights of `rapid judge --by-target`.

In each folder, the target with the most frames is used. Without a folder, a project is simulated: a night of haze, one of
moonlight and one of poor seeing. The flux, width and noise of each frame are measured with sep, and not by us. The gains
are those of the signal-to-noise ratio of faint stars over a plain mean of all frames [mag], and count only random noise.
The optimum is that of any weighted mean: of all frames, and of those that are not Bad for the shape of their stars.

With --siril, the manual's script also stacks the frames, and its results are measured in the same way.
"""

import argparse
import csv
import io
import statistics
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import cv2
import numpy as np
import sep
from astropy.io import fits
from scipy.ndimage import gaussian_filter
from scipy.spatial import KDTree

sys.path.insert(0, str(Path(__file__).parent.parent))

from payloads.verdict.causes import SHAPE_GROUPS, CauseKind
from tests.support.siril import stack_with_siril

NIGHTS = {"haze": (0, 0.62, 360.0, 2.8), "moon": (12, 1.0, 1800.0, 2.8), "seeing": (24, 1.0, 360.0, 4.2)}
"""The day, transparency, sky [electron] and FWHM [px] of each simulated night."""
HEADER = {
    "INSTRUME": "Small", "IMAGETYP": "LIGHT", "OBJECT": "M 13", "EXPTIME": 120.0, "FILTER": "r", "AIRMASS": 1.15,
    "EGAIN": 1.0, "RA": 250.4, "DEC": 36.5, "XPIXSZ": 9.0, "FOCALLEN": 2000.0,
}  # fmt: skip
SHAPE_CAUSES = {kind.value for kind in CauseKind if kind.spec.group in SHAPE_GROUPS}
N_STARS, MIN_MATCHES, MATCH_PX = 40, 4, 3.0


def simulate(folder: Path, n_per_night: int) -> None:
    """Write the raws of the simulated project."""
    rng = np.random.default_rng(1)
    points = np.zeros((512, 512))
    points[tuple(rng.integers(25, 487, (2, 70)))] = rng.lognormal(10.8, 0.6, 70)
    folder.mkdir()
    for name, (day, light, sky_e, fwhm_px) in NIGHTS.items():
        for n in range(n_per_night):
            stars = light * gaussian_filter(points, fwhm_px * rng.lognormal(0.0, 0.04) / 2.355)
            pixels = rng.poisson(stars + sky_e) + rng.normal(500.0, 4.0, stars.shape)
            begin = datetime(2026, 6, 18, 4, tzinfo=UTC) + timedelta(days=day, minutes=3 * n)
            header = fits.Header(HEADER | {"DATE-OBS": f"{begin:%Y-%m-%dT%H:%M:%S}"})
            fits.writeto(folder / f"{name}{n}.fits", np.rint(pixels).astype(np.uint16), header)


def measure_stars(path: Path) -> tuple[np.ndarray, float]:
    """Return x, y, flux and half-flux radius of the brightest stars, and the noise of a pixel."""
    image = np.ascontiguousarray(fits.getdata(path), dtype=np.float64)
    background = sep.Background(image)
    image -= background.back()
    sep.set_extract_pixstack(image.size)
    found = sep.extract(cv2.medianBlur(image.astype(np.float32), 3), 3.0 * background.globalrms, deblend_cont=1.0)
    found = np.sort(found, order="flux")[::-1][:N_STARS]
    if len(found) == 0:
        return np.zeros((0, 4)), background.globalrms

    radii = np.full(len(found), 4.0 * np.median(found["a"]))
    flux = sep.sum_circle(image, found["x"], found["y"], radii)[0]
    half_flux_radius = sep.flux_radius(image, found["x"], found["y"], radii, 0.5, normflux=flux)[0]
    return np.column_stack((found["x"], found["y"], flux, half_flux_radius)), background.globalrms


def compare_stars(stars: np.ndarray, reference: np.ndarray) -> tuple[float, float]:
    """Return the flux and the width relative to a reference; no flux if the field is not recognised."""
    best: list[int] = []
    for side in (1, -1) if len(stars) else ():  # A meridian flip turns the field.
        offsets = (side * stars[:, None, :2] - reference[:, :2]).reshape(-1, 2)
        best = max(best, *KDTree(offsets).query_ball_point(offsets, MATCH_PX), key=len)
    if len(best) < MIN_MATCHES:
        return 0.0, 1.0
    own, other = np.divmod(best, len(reference))
    flux, width = np.median(stars[own, 2:] / reference[other, 2:], axis=0)
    return flux, width


def measure_frames(paths: list[Path]) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Return the flux and width relative to the first frame, and the noise."""
    measured = [measure_stars(path) for path in paths]
    flux, width = np.transpose([compare_stars(stars, measured[0][0]) for stars, _ in measured])
    return flux, width, np.array([noise for _, noise in measured])


def predict_gains(
    paths: list[Path], weights: np.ndarray, choices: dict[str, np.ndarray], is_damaged: np.ndarray
) -> dict[str, float]:
    """Return the gains of the keepers, of our weighted choice, and of the best possible weights."""
    flux, width, noise = measure_frames(paths)
    # The squared signal of a matched filter on a sum of Gaussians is a quadratic form in the frames' factors.
    overlap = np.outer(flux, flux) / (width[:, None] ** 2 + width**2)

    def square_snr(factors: np.ndarray) -> float:
        return float(factors @ overlap @ factors / np.sum((factors * noise) ** 2))

    scaled = np.divide(weights, flux, out=np.zeros_like(flux), where=flux > 0)
    squares = {
        "keepers": square_snr(1.0 * choices["keepers"]),
        "ours, weighted": square_snr(scaled * choices["ours"]),
        "optimum, undamaged": np.linalg.eigvalsh(overlap * np.outer(~is_damaged / noise, ~is_damaged / noise))[-1],
        "optimum, all": np.linalg.eigvalsh(overlap / np.outer(noise, noise))[-1],
    }
    return {name: 1.25 * np.log10(square / square_snr(np.ones(len(paths)))) for name, square in squares.items()}


def measure_siril(paths: list[Path], choices: dict[str, np.ndarray], work: Path) -> dict[str, float]:
    """Return the gain of Siril's stack of each choice over its stack of all frames."""
    results = []
    for name, is_chosen in {"all": np.ones(len(paths), bool), **choices}.items():
        (work / name / "lights").mkdir(parents=True)
        for index in np.flatnonzero(is_chosen):
            (work / name / "lights" / f"{index:05}.fits").symlink_to(paths[index].resolve())
        results.append(stack_with_siril(work / name))
    flux, width, noise = measure_frames(results)
    snr = flux / width / noise
    return {f"Siril, {name}": 2.5 * np.log10(value / snr[0]) for name, value in zip(choices, snr[1:], strict=True)}


def report(folder: Path, work: Path, *, with_siril: bool) -> None:
    """Judge a folder, and print its gains."""
    command = [sys.executable, "-m", "rapid", "judge", str(folder), "--csv", "--sky-only", "--workers", "1"]
    table = subprocess.run(command, capture_output=True, text=True, check=True, timeout=3600).stdout
    rows = sorted(csv.DictReader(io.StringIO(table)), key=lambda row: -float(row["weight"] or 0))
    target = statistics.mode(row["target"] for row in rows)
    rows = [row for row in rows if row["target"] == target]
    is_damaged = np.array([row["grade"] == "bad" and row["cause_kind"] in SHAPE_CAUSES for row in rows])
    paths = [Path(row["file"]) for row in rows]
    choices = {
        "keepers": np.array([row["grade"] in {"good", "usable"} for row in rows]),
        "ours": np.array([row["adds_depth"].lower() == "true" for row in rows]),
    }
    gains = predict_gains(
        paths, np.array([float(row["weight"] or 0) for row in rows]), choices, is_damaged & ~choices["ours"]
    )
    print(f"{folder.name}: {len(rows)} frames, {choices['keepers'].sum()} keepers, {choices['ours'].sum()} chosen")
    print_gains(gains)
    if with_siril:
        print_gains(measure_siril(paths, choices, work))


def print_gains(gains: dict[str, float]) -> None:
    """Print a line for each gain."""
    for name, gain in gains.items():
        print(f"  {name:18} {gain:+.3f} mag", flush=True)


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folders", nargs="*", type=Path)
    parser.add_argument("--frames", type=int, default=8, help="number of frames in each simulated night")
    parser.add_argument("--siril", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        simulated = Path(temporary, "simulated")
        if not options.folders:
            simulate(simulated, options.frames)
        for index, folder in enumerate(options.folders or [simulated]):
            report(folder, Path(temporary, str(index)), with_siril=options.siril)


if __name__ == "__main__":
    main()
