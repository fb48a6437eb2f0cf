"""Compare fitted wavefronts and the sources of difference images with the truth of their simulations.

    python bench/bench_accuracy.py
    python bench/bench_accuracy.py wavefronts --n 30

The simulations are those of the unit tests, with other seeds.
"""

import argparse
import sys
import tempfile
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

FIRST_SEED = 100
MATCH_RADIUS_PX = 3.0


def measure_wavefronts(n_pairs: int) -> None:
    """Print the root sum square of the Zernike terms' errors, for single donuts and for pairs."""
    from payloads.focus.wavefront import NOLL_INDICES, fit_wavefront
    from tests.unit.payloads.focus.test_wavefront import rss_nm, simulate

    results: dict[int, list[float]] = {1: [], 2: []}
    for seed in range(FIRST_SEED, FIRST_SEED + n_pairs):
        rng = np.random.default_rng(seed)
        truth_m, fwhm_arcsec = rng.normal(0.0, 0.15e-6, len(NOLL_INDICES)), rng.uniform(0.7, 1.1)
        pair = [simulate(truth_m, rng, defocus_mm=defocus_mm, fwhm=fwhm_arcsec) for defocus_mm in (1.5, -1.5)]
        for stamps in (pair[:1], pair[1:], pair):
            results[len(stamps)].append(rss_nm(fit_wavefront(stamps), truth_m))
    for name, errors_nm in zip(("one donut", "a pair"), results.values(), strict=True):
        print(f"{name}: median error {np.median(errors_nm):.0f} nm ({min(errors_nm):.0f} to {max(errors_nm):.0f} nm)")


def measure_differences(n_exposures: int) -> None:
    """Print how many new sources are detected, how many detections are false, and the errors of positions and fluxes."""
    from tests.unit.payloads.difference import sky_scene
    from tests.unit.payloads.difference import test_difference_payload as scene

    sky, transients = sky_scene.make_stars(seed=FIRST_SEED), scene.make_transients()
    matches: list[tuple[float, float, float]] = []
    n_new = n_false = 0
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name) / "templates"
        sky_scene.build(folder, [sky_scene.simulate_frame(sky, exposure) for exposure in scene.TEMPLATE_INPUTS])
        for number, seeing_arcsec in enumerate(np.linspace(0.6, 1.3, n_exposures), FIRST_SEED):
            exposure = sky_scene.Exposure(number, seeing_arcsec=float(seeing_arcsec), new=transients)
            frame = sky_scene.subtract_from(folder, sky_scene.simulate_frame(sky, exposure))
            if (table := frame.tables.get("difference_sources")) is None:
                print(f"seeing of {seeing_arcsec:.2f} arcsec: not subtracted, {frame.metrics['difference_note']}")
                continue
            n_new += len(transients)
            x, y, flux_e, error_e = (np.array(table[column]) for column in ("x", "y", "flux_e", "flux_error_e"))
            true_x, true_y = scene.transient_pixels(exposure)
            distance_px = np.hypot(true_x[:, None] - x, true_y[:, None] - y)
            is_detected = distance_px.min(axis=1) < MATCH_RADIUS_PX
            nearest = distance_px.argmin(axis=1)[is_detected]
            matches += zip(distance_px.min(axis=1)[is_detected], flux_e[nearest], error_e[nearest], strict=True)
            n_false += len(x) - len(set(nearest.tolist()))
    offset_px, flux_e, error_e = np.transpose(matches)
    low, high = np.percentile(scene.FLUX_E / error_e, [5, 95])
    print(f"{len(matches)} of {n_new} new sources were detected; {n_false} detections are false")
    print(
        f"S/N {low:.0f} to {high:.0f} (5th to 95th percentile), positions {np.sqrt(np.mean(offset_px**2)):.2f} px rms"
    )
    print(f"median error of the fluxes: {100 * (np.median(flux_e) / scene.FLUX_E - 1):+.1f} %")


def main() -> None:
    """Measure one part, or both."""
    parts = {"wavefronts": measure_wavefronts, "differences": measure_differences}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=parts, help="Measure only this part.")
    parser.add_argument("--n", type=int, default=10, help="Number of pairs of donuts, and of exposures.")
    arguments = parser.parse_args()
    for name in [arguments.part] if arguments.part else parts:
        parts[name](arguments.n)


if __name__ == "__main__":
    main()
