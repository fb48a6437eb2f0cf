"""Raws and mount telemetry of a short night of each of the summit's cameras, with something for every RubinTV channel."""

from datetime import UTC, timedelta
from pathlib import Path

import numpy as np
from astropy.io import fits

from rapid.definitions.camera.store import load_camera
from replay.simulated.night import NightSimulator, directory_sink, primary_header
from replay.simulated.plan import PlannedExposure, make_plan
from tests.support.examples.skies import make_sky
from tests.support.guider import make_guider_raw, make_stamps
from tests.support.influx import Influx
from tests.support.telemetry import write_series

DAY = 20261120
GUIDERS = ("R00_SG0", "R44_SG1")
LSSTCAM_DEFINITION = f"base: LSSTCam\nonly: [R22_S11, R00_SW0, R00_SW1, {', '.join(GUIDERS)}]\n"


def write_lsstcam(raws: Path, influx: Influx) -> None:
    """Write an exposure of the central CCD, a corner and two guiders, and a focus sweep of the central CCD."""
    blocks = [
        {"kind": "science", "n": 1, "physical_filter": "r_57", "exposure_time_s": 300.0, "sky_e_s": 0.5},
        {"kind": "focus_sweep", "physical_filter": "r_57", "positions_mm": [-0.06, 0.0, 0.06, 0.12]},
    ]
    plan = {"camera": "LSSTCam", "day_obs": DAY, "seed": 5, "detectors": [94, 191, 192], "blocks": blocks}
    simulator = NightSimulator(make_plan(plan), directory_sink(raws))
    science, *sweep = simulator.exposures
    list(simulator.take(science))
    for exposure in sweep:
        list(simulator.take(exposure.model_copy(update={"detectors": (94,), "stars_per_detector": 100})))
    simulator.close()

    camera, x_px = load_camera("LSSTCam"), 25 + 0.1 * np.arange(20)
    for name in GUIDERS:
        header = {key: value for key, value in primary_header(science, camera, camera.by_name[name]).items() if value}
        data = make_guider_raw(make_stamps(x_px, 50 + 0 * x_px), detector=name, more=header)
        (raws / f"{science.obs_id}_{name}_guider.fits").write_bytes(data)

    begin, time_s = _sample_around(science, step_s=0.2)
    path_deg = 60.0 + 0.003 * time_s
    positions = {"actualPosition": path_deg + 1e-6 * np.sin(time_s), "demandPosition": path_deg}
    for topic in ("MTMount.azimuth", "MTMount.elevation", "MTRotator.rotation"):
        write_series(influx, f"lsst.sal.{topic}", begin, time_s, **positions)


def write_latiss(raws: Path, influx: Influx) -> None:
    """Write an image of stars, and one through the hologram with the trace of a spectrum."""
    filters = ("SDSSr_65mm~empty", "SDSSr_65mm~holo4_003")
    blocks = [{"kind": "science", "n": 1, "physical_filter": name, "seeing_arcsec": 1.0} for name in filters]
    plan = {"camera": "LATISS", "day_obs": DAY, "seed": 5, "stars_per_detector": 100, "blocks": blocks}
    simulator = NightSimulator(make_plan(plan), directory_sink(raws))
    stars, spectrum = simulator.exposures
    for exposure in (stars, spectrum):
        list(simulator.take(exposure))
    simulator.close()
    (path,) = raws.rglob(f"{spectrum.obs_id}*.fits")
    with fits.open(path, mode="update") as hdus:
        for hdu in hdus[1:17]:
            columns = np.arange(hdu.data.shape[1])
            hdu.data = hdu.data + (3000 * np.exp(-0.5 * ((columns - 257) / 4.0) ** 2)).astype(hdu.data.dtype)

    begin, time_s = _sample_around(stars, step_s=1.0)
    for topic, axes in (("AzEl", ("azimuth", "elevation")), ("Nasmyth", ("nasmyth2",))):
        fields = {f"{axis}CalculatedAngle{n}": 60.0 + 0.003 * (time_s + n / 100) for axis in axes for n in range(100)}
        write_series(influx, f"lsst.sal.ATMCS.mount_{topic}_Encoders", begin, time_s, cRIO_timestamp=time_s, **fields)


def write_allsky(raws: Path, _influx: Influx) -> None:
    """Write one picture of the example's all-sky camera."""
    (raws / f"allsky_{DAY}_000001.jpg").write_bytes(make_sky(cloudy_columns=400))


def _sample_around(exposure: PlannedExposure, *, step_s: float):
    """Return a start time and offsets that cover an exposure with a margin larger than TAI - UTC."""
    begin = exposure.begin.replace(tzinfo=UTC) - timedelta(seconds=60)
    return begin, np.arange(0.0, exposure.exposure_time_s + 120.0, step_s)
