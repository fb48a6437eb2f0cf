"""Count both kinds of error in the alerts on LSSTCam's calibrations: false ones on healthy days, and missed faults.

    python bench/bench_calib_alerts.py [--days N] [--scale-down N] [--drawn-ccds N] [--faults N] [--seed N]

An e2v and an ITL CCD with the imperfections of real sensors take three biases, darks and flats each day. The pixels go
through the product's jobs, summaries and alert rules. After the healthy days, four days have one fault each.

The pixels of 189 CCDs would take many hours. Their metrics are therefore drawn with the covariance between the simulated
exposures, and with each CCD's own wandering amplifiers, and are then verified. A single failure would be a serious alert.
"""

import argparse
import asyncio
import json
import shutil
import tempfile
from collections import Counter
from contextlib import closing
from datetime import date, timedelta
from pathlib import Path
from typing import Any

import numpy as np

from payloads.verification.decide import VerificationTarget, verify_detector
from payloads.verification.models import Subject
from payloads.verification.thresholds import load_thresholds
from rapid.alerts.past import try_rules
from rapid.alerts.site_file import load_alerts
from rapid.cli.judge.cameras import sort_by_camera
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.camera import load_and_register_camera
from rapid.system.settings import make_settings
from rapid.system.standalone.judge import judge_exposures
from rapid.system.standalone.reporting import ResultCallbacks
from replay.simulated.fits_writer import raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan
from replay.simulated.real_sensors import draw_bias_offsets_e
from replay.simulated.render import Renderer

FIRST_DAY = date(2026, 6, 1)
CCDS = ("R22_S11", "R10_S12")
N_FRAMES = 3
BLOCKS: dict[str, dict[str, Any]] = {
    "bias": {"reason": "daily_bias"},
    "dark": {"reason": "daily_dark", "exposure_time_s": 30},
    "flat": {"reason": "daily_flat", "physical_filter": "r_57", "level_e": 25_000},
}
FAULTS: dict[str, dict[str, dict[str, Any]]] = {
    "a light leak of 1.2 e-/s": {"dark": {"light_leak_e_s": 1.2}},
    "flats shaded by up to 30 %": {"flat": {"shade": 0.3}},
    "a dead amplifier": {kind: {"dead_amps": {CCDS[0]: ["C13"]}} for kind in BLOCKS},
    "doubled noise": {kind: {"noisy_amps": {CCDS[1]: ["C04"]}, "noise_factor": 2} for kind in BLOCKS},
}
"""The causes of each faulty day, by the kind of exposure that has them."""

DRAWN_METRICS = ("residual_mean_e", "amp_corner_e", "residual_stdev_e", "read_noise_electron", "mean_e")


def play_day(folder: Path, renderer: Renderer, index: int, causes: dict[str, dict[str, Any]]) -> int:
    """Simulate and process a day, and return its ``day_obs``."""
    camera, raws = renderer.camera, folder / "raws"
    day_obs = int(f"{FIRST_DAY + timedelta(days=index):%Y%m%d}")
    blocks = [block | {"kind": kind, "n": N_FRAMES, "causes": causes.get(kind, {})} for kind, block in BLOCKS.items()]
    plan = NightPlan.model_validate(
        {"camera": camera.name, "day_obs": day_obs, "with_real_sensors": True, "blocks": blocks}
    )

    raws.mkdir()
    for exposure in plan.exposures():
        for detector in camera.detectors:
            counts, _ = renderer.render(exposure, detector)
            data = raw_bytes(primary_header(exposure, camera, detector), counts, detector, compress=False)
            (raws / f"{exposure.obs_id}_{detector.name}.fits").write_bytes(data)

    (files,), _ = sort_by_camera([raws], folder / "cameras", camera=camera.name)
    callbacks = ResultCallbacks(lambda _: None, print, lambda: None, lambda _: None)
    settings = make_settings(inherit_from_running_system=False)
    asyncio.run(judge_exposures(files.exposures, settings, callbacks, folder=folder, n_workers=1))
    shutil.rmtree(raws)
    return day_obs


def list_alerts(results: ResultsStore, camera: Camera, day_obs: int) -> list[str]:
    """Return the severity and the text of each alert on a day's calibrations."""
    rules = [rule for rule in load_alerts(None).alerts if rule.image_types]
    trials = try_rules(rules, results, camera, day_obs, telemetry=lambda *_: [])
    return [f"{rule.severity.value}: {alert.text}" for rule in rules for alert in trials[rule.name].calls]


def verify_drawn_ccds(
    examples: list[DetectorResult], camera: Camera, full_camera: Camera, *, n_ccds: int, n_exposures: int, seed: int
) -> Counter[str]:
    """Return the outcomes of the first ``n_ccds`` that have the type of the examples, which are of one CCD and kind."""
    template, detector = examples[-1], camera.by_id[examples[-1].detector]
    values = np.array([[[row[name] for name in DRAWN_METRICS] for row in one.amps.values()] for one in examples], float)
    means = values.mean(axis=0)
    covariance = np.cov((values - means).reshape(-1, len(DRAWN_METRICS)).T)
    target = VerificationTarget(
        camera.name, template.pipeline, Subject.EXPOSURE, template.exposure, template.day_obs, detector,
        dark_time_s=template.exposure_time_s, n_detectors=len(full_camera.science_ids),
    )  # fmt: skip

    random, outcomes = np.random.default_rng(seed), Counter[str]()
    ccds = [full_camera.by_id[number] for number in sorted(full_camera.science_ids)[:n_ccds]]
    for ccd in (ccd for ccd in ccds if ccd.physical_type == detector.physical_type):
        offsets = np.array([draw_bias_offsets_e(ccd, seed=seed, exposure_id=n) for n in range(n_exposures + N_FRAMES)])
        for n in range(n_exposures):
            drawn = means + random.multivariate_normal(np.zeros(len(DRAWN_METRICS)), covariance, len(means))
            drawn[:, :2] += (offsets[n + N_FRAMES] - offsets[n : n + N_FRAMES].mean(axis=0))[:, None]
            rows = zip(template.amps.items(), drawn.tolist(), strict=True)
            amps = {amp: row | dict(zip(DRAWN_METRICS, new, strict=True)) for (amp, row), new in rows}
            verification = verify_detector(target, template.metrics, amps, load_thresholds())
            outcomes[" ".join((verification.outcome.value, *verification.failures[:1]))] += 1
    return outcomes


def main() -> None:
    """Play the days, and print their alerts."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--days", type=int, default=30, help="number of healthy days; at least 2")
    parser.add_argument("--scale-down", type=int, default=3, help="factor by which the sides of a CCD are reduced")
    parser.add_argument("--drawn-ccds", type=int, default=189)
    parser.add_argument("--faults", type=int, default=len(FAULTS), help="number of faulty days")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()

    full_camera = load_camera("LSSTCam")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "LSSTCam.yaml").write_text(
            json.dumps({"base": "LSSTCam", "only": CCDS, "scale_down": options.scale_down})
        )
        camera = load_and_register_camera(str(folder / "LSSTCam.yaml"))
        renderer = Renderer(camera, options.seed)
        healthy = [play_day(folder, renderer, index, {}) for index in range(options.days)]
        faults = dict(list(FAULTS.items())[: options.faults])
        faulty = [play_day(folder, renderer, options.days + n, causes) for n, causes in enumerate(faults.values())]

        with closing(open_results(str(folder / "results.sqlite"))) as results:
            false_alerts = [alert for day_obs in healthy for alert in list_alerts(results, camera, day_obs)]
            print(f"alerts in {options.days} healthy days: {len(false_alerts)}", *false_alerts, sep="\n  ")
            summaries = [one for day in healthy for one in results.summaries(camera.name, day_obs=day, limit=None)]
            grades = Counter(one.verdict.judgement.value for one in summaries if one.verdict)
            print(f"grades of their exposures and masters: {dict(grades)}")
            for fault, day_obs in zip(faults, faulty, strict=True):
                alerts = list_alerts(results, camera, day_obs)
                print(f"alerts for {fault}: {len(alerts)}", *alerts, sep="\n  ")

            examples: dict[tuple[str, int], list[DetectorResult]] = {}
            for summary in (one for one in summaries if one.pipeline in BLOCKS and one.day_obs > healthy[0]):
                for result in results.results_of(summary):
                    examples.setdefault((result.pipeline, result.detector), []).append(result)

    sizes = {"n_ccds": options.drawn_ccds, "n_exposures": options.days * N_FRAMES, "seed": options.seed}
    outcomes = sum(
        (verify_drawn_ccds(each, camera, full_camera, **sizes) for each in examples.values()), Counter[str]()
    )
    print(f"verifications of {options.drawn_ccds} drawn CCDs: {dict(outcomes)}")


if __name__ == "__main__":
    main()
