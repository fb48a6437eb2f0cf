"""Compare measurements, fitted wavefronts and the sources of difference images with the truth of their simulations.

    python bench/bench_accuracy.py
    python bench/bench_accuracy.py wavefronts --n 30
    MINI_DONUTS_CHECKOUT=FOLDER python bench/bench_accuracy.py real-stars

The simulations are those of the unit tests, with other seeds. The donuts are traced through the telescope as built, and
are also fitted by danish, with the options that the observatory's ``ts_wep`` gives it. The real stars are those of
LSSTCam's CCDs that people have labelled, in a checkout of ``PFLeget/miniDonutsAnnotation``.
"""

import argparse
import os
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import numpy as np

sys.path.insert(0, str(Path(__file__).parent.parent))

FIRST_SEED = 100
MATCH_RADIUS_PX = 3.0


def fit_with_danish(stamps: list) -> np.ndarray:
    """Return Z4 to Z26 [um] from danish's model of several donuts and SciPy's solver."""
    import danish
    from scipy.optimize import least_squares

    from payloads.focus.optics import intrinsic_zernikes_m, pupil_mask
    from payloads.focus.wavefront import NOLL_INDICES

    places = [{"defocus_mm": stamp.defocus_mm, "thx_rad": stamp.thx_rad, "thy_rad": stamp.thy_rad} for stamp in stamps]
    model = danish.DZMultiDonutModel(
        danish.DonutTriangleFactory(mask_params=pupil_mask("LSSTCam"), pixel_scale=stamps[0].pixel_m),
        z_refs=[intrinsic_zernikes_m("LSSTCam", band="r", **place) for place in places],
        dz_terms=[(1, j) for j in NOLL_INDICES],
        field_radius=np.deg2rad(1.85),
        thxs=[stamp.thx_rad for stamp in stamps],
        thys=[stamp.thy_rad for stamp in stamps],
        npix=len(stamps[0].image),
        bkg_order=0,
    )
    zeros = [0.0] * len(stamps)
    start = model.pack_params(
        fluxes=[stamp.image.sum() for stamp in stamps],
        dxs=zeros,
        dys=zeros,
        fwhm=0.9,
        wavefront_params=np.zeros(len(NOLL_INDICES)),
        bkgs=[(0.0,)] * len(stamps),
    )
    data = [stamp.image for stamp in stamps], [stamp.sky_variance for stamp in stamps]
    options = {"ftol": 1e-3, "xtol": 1e-3, "gtol": 1e-3, "x_scale": "jac"}
    fit = least_squares(model.chi, start, jac=model.jac, args=data, max_nfev=20, **options)
    return 1e6 * np.array(model.unpack_params(fit.x)["wavefront_params"])


def trace_pair(seed: int) -> tuple[np.ndarray, list]:
    """Return the true Z4 to Z26 [um] of a telescope with a bent mirror, and noisy donuts at a place in a corner."""
    import batoid

    from payloads.focus.wavefront import NOLL_INDICES, DonutStamp, bin_stamp
    from tests.support.traced_donuts import nominal_telescope, trace_donut, wavefront_um, with_mirror_figure

    rng = np.random.default_rng(seed)
    figure_um = dict(zip(NOLL_INDICES, rng.normal(0.0, 0.15, len(NOLL_INDICES)), strict=True))
    telescope = with_mirror_figure(batoid.Optic.fromYaml("Rubin_v1000_r.yaml"), figure_um)
    angles, fwhm_arcsec = np.deg2rad(rng.uniform(1.1, 1.22, 2) * rng.choice([-1, 1], 2)), rng.uniform(0.7, 1.1)
    stamps = []
    for defocus_mm in (1.5, -1.5):
        light = 4e6 * trace_donut(telescope, *angles, defocus_mm=defocus_mm, fwhm_arcsec=fwhm_arcsec)[9:-9, 9:-9]
        noisy = rng.normal(light, np.sqrt(np.maximum(light, 0.0) + 1000.0))
        stamps.append(DonutStamp(bin_stamp(noisy, 2), 4000.0, 20e-6, 0.4, defocus_mm, *angles))
    return (wavefront_um(telescope, *angles) - wavefront_um(nominal_telescope(), *angles))[4:], stamps


def measure_wavefronts(n_pairs: int) -> None:
    """Print the root sum square of the Zernike terms' errors and the CPU time, for single donuts and for pairs."""
    from threadpoolctl import threadpool_limits

    from payloads.focus.wavefront import fit_wavefront, warm_up_fit

    fitters = {
        "one donut": lambda stamps: fit_wavefront(stamps[:1]).zernikes_um,
        "a pair": lambda stamps: fit_wavefront(stamps).zernikes_um,
        "a pair, by danish": fit_with_danish,
    }
    results: dict[str, list[tuple[float, float]]] = {name: [] for name in fitters}
    warm_up_fit()
    for truth_um, stamps in map(trace_pair, range(FIRST_SEED, FIRST_SEED + n_pairs)):
        for name, fit in fitters.items():
            with threadpool_limits(1):
                begin_s = time.process_time()
                results[name].append((1e3 * np.linalg.norm(fit(stamps) - truth_um), time.process_time() - begin_s))
    for name, rows in results.items():
        errors_nm, cpu_s = np.transpose(rows)
        if not np.isfinite(errors_nm).all():
            raise SystemExit(f"{name}: a fit has no result")
        print(
            f"{name}: median error {np.median(errors_nm):.0f} nm ({min(errors_nm):.0f} to {max(errors_nm):.0f} nm), "
            f"{np.median(cpu_s):.3f} s of CPU"
        )


def measure_differences(n_exposures: int) -> None:
    """Print how many new sources are detected, how many detections are false, and the errors of positions and fluxes."""
    from tests.support.difference import sky_scene
    from tests.support.difference.difference_payload import FLUX_E, TEMPLATE_INPUTS, make_transients, transient_pixels

    sky, transients = sky_scene.make_stars(seed=FIRST_SEED), make_transients()
    matches: list[tuple[float, float, float]] = []
    n_new = n_false = 0
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name) / "templates"
        sky_scene.build(folder, [sky_scene.simulate_frame(sky, exposure) for exposure in TEMPLATE_INPUTS])
        for number, seeing_arcsec in enumerate(np.linspace(0.6, 1.3, n_exposures), FIRST_SEED):
            exposure = sky_scene.Exposure(number, seeing_arcsec=float(seeing_arcsec), new=transients)
            frame = sky_scene.subtract_from(folder, sky_scene.simulate_frame(sky, exposure))
            if (table := frame.tables.get("difference_sources")) is None:
                print(f"seeing of {seeing_arcsec:.2f} arcsec: not subtracted, {frame.metrics['difference_note']}")
                continue
            n_new += len(transients)
            x, y, flux_e, error_e = (np.array(table[column]) for column in ("x", "y", "flux_e", "flux_error_e"))
            true_x, true_y = transient_pixels(exposure)
            distance_px = np.hypot(true_x[:, None] - x, true_y[:, None] - y)
            is_detected = distance_px.min(axis=1) < MATCH_RADIUS_PX
            nearest = distance_px.argmin(axis=1)[is_detected]
            matches += zip(distance_px.min(axis=1)[is_detected], flux_e[nearest], error_e[nearest], strict=True)
            n_false += len(x) - len(set(nearest.tolist()))
    offset_px, flux_e, error_e = np.transpose(matches)
    low, high = np.percentile(FLUX_E / error_e, [5, 95])
    print(f"{len(matches)} of {n_new} new sources were detected; {n_false} detections are false")
    print(
        f"S/N {low:.0f} to {high:.0f} (5th to 95th percentile), positions {np.sqrt(np.mean(offset_px**2)):.2f} px rms"
    )
    print(f"median error of the fluxes: {100 * (np.median(flux_e) / FLUX_E - 1):+.1f} %")


def measure_quick_look(n_exposures: int) -> None:
    """Print the errors of calibrated pixels, gains and the measurements of stars."""
    from measurement_errors import measure_all

    measure_all(n_exposures, FIRST_SEED)


def judge_real_stars(_n_exposures: int) -> None:
    """Print the grades and main causes of real CCDs, by the label that people gave them."""
    from tests.support.real_stars import paste_stars, read_ccds
    from tests.support.verdict.real_stars import judge_alone

    if not os.environ.get("MINI_DONUTS_CHECKOUT"):
        print("The real stars need MINI_DONUTS_CHECKOUT.")
        return
    for label in ("bad", "good"):
        verdicts = [judge_alone(paste_stars(ccd.stamps), ccd.detector) for ccd in read_ccds(label)]
        counts = Counter(f"{verdict.judgement} ({verdict.main_cause or 'no cause'})" for verdict in verdicts)
        print(f"{len(verdicts)} CCDs labelled {label}:", ", ".join(f"{n} {text}" for text, n in counts.most_common()))


def main() -> None:
    """Measure one part, or all."""
    parts = {
        "quick-look": measure_quick_look,
        "real-stars": judge_real_stars,
        "wavefronts": measure_wavefronts,
        "differences": measure_differences,
    }
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=parts, help="Measure only this part.")
    parser.add_argument("--n", type=int, default=10, help="Number of pairs of donuts, and of exposures.")
    arguments = parser.parse_args()
    for name in [arguments.part] if arguments.part else parts:
        parts[name](arguments.n)


if __name__ == "__main__":
    main()
