"""Send all science CCDs of LSSTCam through the whole system, each with its own calibs, and compare with the peers.

    python bench/bench_focal_plane.py [--ccds N] [--rows F ...] [--only-cached] [--inputs DIR] [--beside COMMIT]

Head, workers, gather and display run as separate processes, as under `rapid up`. A raw has 4k x 4k pixels in 16
Rice-compressed amplifiers, with 2000 stars. All raws of an exposure arrive at once, and the clock runs until the verdict
on all CCDs. For each fraction of the rows, a new installation gets three exposures:

1. one without calibs, which also pays for the memory of every role;
2. one whose bias, dark, flat and defects are not in the page cache;
3. one whose calibs have just been read into the page cache. The bytes read from the disk show whether they stayed there.

With ``--only-cached``, the first exposure has only a few CCDs, and the second is left out.

Pixels and calibs are computed for a few CCDs and shared by the others, but every CCD has its own files. The peers
process a sample of the raws without any system around them. They read the same calibs and apply the same corrections,
except that they neither flag cosmic rays nor compute a variance plane.

For 189 CCDs the temporary folder needs 32 GB, and the page cache needs 21 GB for the calibs.
Raws are removed from the page cache once they have been processed.
"""

import argparse
import os
import resource
import statistics
import tempfile
import time
import warnings
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import datetime
from functools import partial
from itertools import product
from pathlib import Path
from unittest import mock

import yaml
from earlier_commit import list_versions
from peer_quick_look import calibrate_with_ccdproc, measure_with_peers
from sky_raws import CAMERA_NAME, FILTER, SharedPixelRaws, make_calibration_blocks, make_science_block, plan_exposures
from whole_system import (
    StagedExposure,
    System,
    Timing,
    evict_from_page_cache,
    require_full_work,
    stage_exposure,
    start_system,
    wait_until_idle,
)

from payloads.calib_packing import PackedCalib, pack_calib
from payloads.plugin import CalibPlane
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import load_pipeline
from rapid.stores.calibs.store import CalibCache, CalibStore
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import ResultsStore, open_results
from rapid.worker.builds import run_build
from rapid.worker.run import PipelineRunner, RawInput
from replay.simulated.job_costs import BUILT_IN_COSTS, fit_costs

N_FRAMES = 3
"""Number of exposures in each master. It does not change the size of a calib."""

N_WARM_UP_CCDS = 8
"""Number of CCDs in a short first exposure, which still reaches every worker."""

CASES = ("first exposure, without calibs", "calibs not in the page cache", "calibs in the page cache")


def build_calibs(raws: SharedPixelRaws, detector_id: int) -> dict[str, PackedCalib]:
    """Return bias, dark, flat and defects of a CCD, built by the workers' pipelines from simulated exposures."""
    exposures = plan_exposures(make_calibration_blocks(N_FRAMES, N_FRAMES, N_FRAMES))
    runner, inputs = PipelineRunner(), {}
    for exposure in exposures:
        raw = RawInput(f"{exposure.obs_id}.fits", raws.make_raw(exposure, detector_id))
        inputs.setdefault(exposure.image_type.value, []).append((exposure.exposure_id, lambda raw=raw: raw))
    inputs["defects"] = inputs["dark"] + inputs["flat"]
    planes: dict[str, CalibPlane] = {}
    calibs = {}
    for kind, members in inputs.items():
        pipeline, newest = load_pipeline(f"build_{kind}"), members[-1][1]()
        prepared = runner.prepare(newest, pipeline=pipeline, camera=raws.camera, calibs=planes)
        frame = run_build(runner, prepared, dict(members), camera=raws.camera).frame
        calib = calibs[kind] = pack_calib(kind, frame.image, frame.variance, frame.counts)
        planes[kind] = CalibPlane(
            kind,
            calib.image,
            calib.variance,
            inputs=frame.input_ids,
            missing_bits=calib.missing_bits,
            calib_ids=frame.calib_ids,
        )
    return calibs


def write_calibs(folder: Path, raws: SharedPixelRaws, valid_from: datetime) -> list[CalibRecord]:
    """Write four calib files for every CCD, and return their records."""
    built = {number: build_calibs(raws, number) for number in {donor.id for donor in raws.pixel_donors.values()}}
    with closing(open_results(f"{folder}.sqlite")) as results:
        store = CalibStore(folder, results)
        return [
            store.certify(
                kind=kind,
                camera=CAMERA_NAME,
                detector=number,
                image=calib,
                valid_from=valid_from,
                physical_filter=FILTER if kind == "flat" else None,
            )
            for number, donor in raws.pixel_donors.items()
            for kind, calib in built[donor.id].items()
        ]


def prepare_inputs(folder: Path, arguments: argparse.Namespace) -> tuple[dict[str, StagedExposure], list[CalibRecord]]:
    """Return the exposure of each case and the calibs. Their files are written into a folder, unless it has them."""
    plan = partial(plan_exposures, [make_science_block(len(CASES))], stars_per_detector=arguments.stars)
    first, uncached, cached = plan(n_detectors=arguments.ccds)
    planned = dict(zip(CASES, (first, uncached, cached), strict=True))
    if arguments.only_cached:
        warm_up = first.model_copy(update={"detectors": first.detectors[:N_WARM_UP_CCDS]})
        planned = {CASES[0]: warm_up, CASES[-1]: cached}
    raws = SharedPixelRaws(cached.detectors, arguments.distinct)

    folder.mkdir(parents=True, exist_ok=True)
    listing = folder / "calibs.jsonl"
    if not listing.exists():
        written = write_calibs(folder / "calibs", raws, valid_from=uncached.begin)
        listing.write_text("\n".join(record.model_dump_json() for record in written))
    records = [CalibRecord.model_validate_json(line) for line in listing.read_text().splitlines()]
    return {case: stage_exposure(folder, raws, exposure) for case, exposure in planned.items()}, records


def report(system: System, exposure: StagedExposure, timing: Timing, case: str) -> None:
    """Print the times and the verdict of an exposure."""
    exposure_id = exposure.planned.exposure_id
    results, summary = system.results.results(exposure_id), system.results.latest_summary(CAMERA_NAME, exposure_id)
    payloads_s, total_s = sum(result.timings["cpu_s"] for result in results), timing.cpu_s.total()
    metrics = summary.metrics
    costs = fit_costs(BUILT_IN_COSTS["quicklook"], [result.timings for result in results], (), source="")
    print(
        f"{100 * metrics.get('measured_fraction', 1):.0f} % of the rows, {case}: "
        f"verdict {timing.summary_s:.1f} s after the last raw, all {len(results)} CCDs after {timing.detectors_s:.1f} s\n"
        f"  {total_s:.1f} core-s: payloads {payloads_s:.1f}, outside them {total_s - payloads_s:.1f}\n"
        f"  by role: {', '.join(f'{role} {value:.1f}' for role, value in sorted(timing.cpu_s.items()) if value > 0.05)}\n"
        f"  a job, for `rapid cluster plan`: core_s {costs.core_s:.3f}, spread {costs.spread:.2f}, fixed_s {costs.fixed_s:.3f}\n"
        f"  {sum(len(result.provenance.calibs) for result in results)} calibs applied, "
        f"{timing.disk_bytes / 1e9:.2f} GB read from the disk; "
        f"own memory of a payload process {max(result.resources['anon_mb'] for result in results):.0f} MiB\n"
        f"  summary {summary.version}: FWHM {metrics['psf_fwhm_arcsec_median']:.3f} arcsec, "
        f"sky {metrics['sky_level_e_median']:.1f} electron, {metrics['n_stars_total']} stars. {summary.verdict.text}",
        flush=True,
    )


@contextmanager
def keep_in_page_cache(store: CalibStore, results: ResultsStore, records: list[CalibRecord]) -> Iterator[None]:
    """Read the parts of the calibs that workers use, and keep them mapped: some virtual machines drop unused pages."""
    max_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    cache = CalibCache(store, results, max_loaded=len(records))
    for record in records * 2:  # The first ones have been idle for a while when the last one has been read.
        cache.prepare(record)
    yield
    cache.release([record.calib_id for record in records])


def run_system(
    folder: Path,
    exposures: dict[str, StagedExposure],
    records: list[CalibRecord],
    *,
    calibs: Path,
    n_workers: int,
    rows: float,
) -> dict[str, float]:
    """Send the exposures through a new installation and print their times; return the CPU time of each case [s]."""
    folder.mkdir()
    quicklook = load_pipeline("quicklook").with_config({"isr": {"row_fraction": rows}})
    document = quicklook.model_dump(mode="json", exclude={"kind"})  # The steps imply it, and earlier commits refuse it.
    (folder / "pipelines.yaml").write_text(yaml.safe_dump({"pipelines": [document]}))
    os.environ["RAPID_PIPELINE_PATH"] = str(folder)
    if CASES[1] in exposures:
        evict_from_page_cache(calibs.parent)
    cpu_s = {}
    with start_system(folder, n_workers=n_workers, calibs=calibs) as system:
        for record in records:
            system.results.add_calib(lambda _, record=record: record)
        for case, exposure in exposures.items():
            cached = records if case == CASES[-1] else []
            with keep_in_page_cache(CalibStore(calibs, system.results), system.results, cached):
                wait_until_idle(system.supervisor)
                timing = system.deliver(exposure)
            report(system, exposure, timing, case)
            if case != CASES[0]:
                require_full_work(system, exposure, records)
            cpu_s[case] = timing.cpu_s.total()
            evict_from_page_cache(system.raws)
    return cpu_s


def run_peers(calibs: Path, exposure: StagedExposure, records: list[CalibRecord], n_sample: int) -> float:
    """Return the peers' median CPU time for one CCD whose files are in the page cache [s]."""
    camera, times_s = load_camera(CAMERA_NAME), []
    raws = list(zip(exposure.planned.detectors, exposure.paths, strict=True))
    for number, raw in raws[:: max(len(raws) // n_sample, 1)][:n_sample]:
        paths = {record.kind: calibs / record.path for record in records if record.detector == number}
        for path in (raw, *paths.values()):
            path.read_bytes()
        begin_s = time.process_time()
        image, mask = calibrate_with_ccdproc(raw, paths, camera.by_id[number], exposure.planned.dark_time_s)
        sky_e, sigma_px, n_sources = measure_with_peers(image, mask)
        times_s.append(time.process_time() - begin_s)
        print(
            f"peers, CCD {number}: {times_s[-1]:.2f} core-s; sky {sky_e:.1f} electron, sigma {sigma_px:.2f} px, {n_sources} sources"
        )
    return statistics.median(times_s)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--ccds", type=int, default=189, help="number of CCDs that are read out")
    parser.add_argument("--workers", type=int, default=min(2, os.cpu_count() or 2), help="number of workers")
    parser.add_argument("--distinct", type=int, default=2, help="number of CCDs whose pixels are rendered")
    parser.add_argument("--stars", type=int, default=2000, help="number of stars on a CCD")
    parser.add_argument("--sample", type=int, default=5, help="number of raws that the peers process")
    parser.add_argument("--folder", type=Path, help="parent of the temporary folder")
    parser.add_argument("--rows", type=float, nargs="+", default=[1.0, 0.25], help="fractions of the rows")
    parser.add_argument("--only-cached", action="store_true", help="measure only with calibs in the page cache")
    parser.add_argument("--inputs", type=Path, help="folder that keeps raws and calibs, on the same file system")
    parser.add_argument("--beside", metavar="COMMIT", help="measure the roles of this commit too")
    arguments = parser.parse_args()
    warnings.simplefilter("ignore")

    with tempfile.TemporaryDirectory(prefix="rapid-focal-plane-", dir=arguments.folder) as name:
        folder = Path(name).resolve()
        inputs = (arguments.inputs or folder) / f"{CAMERA_NAME}-{arguments.ccds}-{arguments.distinct}-{arguments.stars}"
        exposures, records = prepare_inputs(inputs, arguments)
        calibs = inputs.resolve() / "calibs"
        paths = exposures[CASES[-1]].paths
        print(
            f"{len(paths)} raws of {sum(path.stat().st_size for path in paths) / 1e9:.2f} GB, {len(records)} calibs of "
            f"{sum((calibs / record.path).stat().st_size for record in records) / 1e9:.2f} GB, "
            f"{arguments.workers} workers",
            flush=True,
        )

        cpu_s = {}
        versions = list_versions(arguments.beside, folder)
        for rows, version in product(arguments.rows, versions):
            print(f"{version}:", flush=True)
            with mock.patch.dict(os.environ, versions[version]):
                cpu_s[version, rows] = run_system(
                    folder / f"{version}-{rows}",
                    exposures,
                    records,
                    calibs=calibs,
                    n_workers=arguments.workers,
                    rows=rows,
                )
        peers_s = len(paths) * run_peers(calibs, exposures[CASES[-1]], records, arguments.sample)

    print(f"astropy, ccdproc, sep and galsim without any system, extrapolated to all CCDs: {peers_s:.0f} core-s")
    for (version, rows), cases in cpu_s.items():
        ratios = "; ".join(f"{peers_s / cases[case]:.1f} times ours with {case}" for case in cases if case != CASES[0])
        print(f"  {version}, {100 * rows:.0f} % of the rows: {ratios}")


if __name__ == "__main__":
    main()
