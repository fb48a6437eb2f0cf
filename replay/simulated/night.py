"""Simulate a night: render planned exposures and write them like the camera."""

import json
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import numpy as np

from rapid.base.text.json_text import encode_json
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.naming import raw_key
from rapid.errors import ConfigurationError
from replay.simulated.fits_writer import CardValue, DetectorCounts, mosaic_bytes, raw_bytes, write_atomically
from replay.simulated.guider_files import make_guider_file
from replay.simulated.plan import NightPlan, PlannedExposure
from replay.simulated.render import Renderer, StarTruth
from replay.simulated.rubin_headers import describe_vignetting, make_rubin_cards
from replay.simulated.site_headers import make_site_cards

PLAN_FILE = "plan.json"
"""Name of the file with the night's plan, in the folder that holds the ground truth of its exposures."""

HEADER_INSTRUMENT_NAMES = {"LSSTComCam": "ComCam"}
"""Cameras that have another name in the headers of their raws."""
GUIDER_SUFFIX = "_guider.fits"
READ_OUT_S = 2.4
"""Time from the end of an exposure to the writing of its raws."""

Sink = Callable[[str, bytes], None]
"""Receives a raw: its key below the root of the raw store, and its bytes."""


def directory_sink(root: Path) -> Sink:
    """Return a sink that writes files atomically below a directory."""

    def put(key: str, data: bytes) -> None:
        # Drop the first part of the key, the camera's name, because ``root`` is already that camera's folder.
        write_atomically(root / key.split("/", 1)[1], data)

    return put


def primary_header(exposure: PlannedExposure, camera: Camera, detector: Detector) -> dict[str, CardValue]:
    """Return the primary header's keys as the camera writes them."""
    begin = exposure.begin.isoformat(timespec="milliseconds")
    airmass = None
    if exposure.elevation_deg is not None:
        airmass = float(1.0 / np.sin(np.radians(exposure.elevation_deg)))
    monitor_arcsec = exposure.scene.zenith_seeing_arcsec if exposure.scene else exposure.seeing_arcsec
    return {
        "INSTRUME": HEADER_INSTRUMENT_NAMES.get(camera.name, camera.name),
        "TELESCOP": "Simonyi Survey Telescope",
        "CAMCODE": camera.code,
        "CONTRLLR": exposure.obs_id.split("_")[1],
        "DAYOBS": str(exposure.day_obs),
        "SEQNUM": exposure.seq_num,
        "OBSID": exposure.obs_id,
        "FILENAME": f"{exposure.obs_id}_{detector.name}.fits",
        "IMGTYPE": exposure.header_type,
        "TESTTYPE": exposure.header_type,
        "REASON": exposure.reason or exposure.image_type.value,
        "PROGRAM": exposure.program or "SIMULATED",
        "OBJECT": exposure.object_name,
        "GROUPID": exposure.group_id,
        "CURINDEX": exposure.group_index,
        "MAXINDEX": exposure.group_size,
        "TIMESYS": "TAI",
        "DATE": _format_end_time(exposure, READ_OUT_S),
        "DATE-OBS": begin,
        "DATE-BEG": begin,
        "DATE-END": exposure.begin.replace(microsecond=0).isoformat()
        if not exposure.exposure_time_s
        else _format_end_time(exposure),
        "MJD-OBS": round(_compute_mjd(exposure), 9),
        "EXPTIME": float(exposure.exposure_time_s),
        "SHUTTIME": float(exposure.exposure_time_s),
        "DARKTIME": float(exposure.dark_time_s),
        "FILTER": exposure.physical_filter,
        "RA": exposure.ra_deg,
        "DEC": exposure.dec_deg,
        "RASTART": exposure.ra_deg,
        "DECSTART": exposure.dec_deg,
        "ROTPA": exposure.sky_angle_deg if exposure.sees_sky else None,
        "ROTCOORD": "sky" if exposure.sees_sky else None,
        "ELSTART": exposure.elevation_deg,
        "AZSTART": exposure.azimuth_deg,
        "ELEND": exposure.elevation_deg,
        "AZEND": exposure.azimuth_deg,
        "AMSTART": airmass,
        "FOCUSZ": exposure.hexapod_mm + exposure.focus_z_mm,
        "VIGN_MIN": describe_vignetting(exposure),
        "SEEING": round(monitor_arcsec, 3) if exposure.sees_sky else None,
        "AIRTEMP": 8.5,
        "PRESSURE": 743.0,
        "HUMIDITY": 22.0,
        "RAFTBAY": detector.raft,
        "CCDSLOT": detector.slot,
        "LSST_NUM": detector.serial or None,
        "CCD_MANU": detector.vendor or None,
        "SIMULATE": True,
        **make_rubin_cards(exposure, camera),
        **make_site_cards(exposure, camera, detector),
    }


def _compute_mjd(exposure: PlannedExposure) -> float:
    epoch = exposure.begin.replace(year=1858, month=11, day=17, hour=0, minute=0, second=0, microsecond=0)
    return (exposure.begin - epoch).total_seconds() / 86400.0


def _format_end_time(exposure: PlannedExposure, later_s: float = 0.0) -> str:
    return (exposure.begin + timedelta(seconds=exposure.exposure_time_s + later_s)).isoformat(timespec="milliseconds")


def mosaic_key(camera: Camera, exposure: PlannedExposure) -> str:
    """Return the key of the file that has all detectors of an exposure."""
    return raw_key(camera.name, exposure.obs_id, "").removesuffix("_.fits") + ".fits"


def expected_sensors(exposure: PlannedExposure, camera: Camera) -> bytes:
    """Return the sidecar file that lists the detectors that were read out."""
    return encode_json({"expectedSensors": [camera.by_id[number].name for number in exposure.detectors]})


def _serialize_truth(exposure: PlannedExposure, stars: dict[int, StarTruth | None], camera: Camera) -> bytes:
    document = exposure.model_dump(mode="json")
    document["by_detector"] = {
        camera.by_id[number].name: {
            "fwhm_px": truth.fwhm_px,
            "e1": truth.e1,
            "e2": truth.e2,
            "n_stars": len(truth.x),
            "x": np.round(truth.x, 3).tolist(),
            "y": np.round(truth.y, 3).tolist(),
            "flux_e": np.round(truth.flux_e, 1).tolist(),
        }
        for number, truth in stars.items()
        if truth is not None
    }
    return encode_json(document)


class NightSimulator:
    """Renders a plan's exposures, several CCDs at a time.

    Parameters
    ----------
    plan
        The plan of the night.
    sink
        Receives the raws.
    truth_dir
        Folder for the ground truth of each exposure; None to write none.
    n_threads
        Number of CCDs simulated in parallel. The kernels release the GIL.
    """

    def __init__(
        self, plan: NightPlan, sink: Sink, *, truth_dir: Path | None = None, n_threads: int = 1, compress: bool = True
    ) -> None:
        self.plan = plan
        self.exposures = plan.exposures()
        self.camera = load_camera(plan.camera)
        self._sink = sink
        self._truth_dir = truth_dir
        self._compress = compress
        self.renderer = Renderer(self.camera, plan.seed)
        self._pool = ThreadPoolExecutor(max_workers=n_threads, thread_name_prefix="render")
        if truth_dir is not None:
            write_atomically(truth_dir / PLAN_FILE, plan.model_dump_json(indent=1).encode())
            truth = {
                detector.name: self.renderer.get_truth(detector).to_dict(detector)
                for detector in self.camera.detectors
                if detector.id in set(self.exposures[0].detectors)
            }
            write_atomically(truth_dir / f"camera_{self.camera.name}.json", encode_json(truth))

    def close(self) -> None:
        """Stop the threads."""
        self._pool.shutdown(wait=True, cancel_futures=True)

    def _render(self, exposure: PlannedExposure, detector: Detector) -> tuple[DetectorCounts, StarTruth | None]:
        stack, stars = self.renderer.render(exposure, detector)
        keys = primary_header(exposure, self.camera, detector) | self.plan.header_cards
        return DetectorCounts(detector, keys, stack), stars

    def _make_file(
        self, exposure: PlannedExposure, detectors: Sequence[Detector]
    ) -> tuple[str, bytes, dict[int, StarTruth | None]]:
        """Return the key and the bytes of a file with some detectors, and their stars."""
        rendered = [self._render(exposure, detector) for detector in detectors]
        stars = {counts.detector.id: truth for counts, truth in rendered}
        readout = self.camera.readout
        if len(detectors) > 1:
            data, _ = mosaic_bytes([counts for counts, _ in rendered], compress=self._compress, readout=readout)
            return self._place(mosaic_key(self.camera, exposure)), data, stars
        detector, keys, stack = rendered[0][0]
        data = raw_bytes(keys, stack, detector, compress=self._compress, readout=readout)
        return self._make_key(exposure, detector), data, stars

    def raws(self, exposure: PlannedExposure) -> Iterator[tuple[str, bytes]]:
        """Yield the key and bytes of each file of an exposure: the sidecar first, then each raw."""
        base = raw_key(self.camera.name, exposure.obs_id, "R").rsplit("/", 1)[0]
        if not self.plan.one_folder:
            yield f"{base}/{exposure.obs_id}_expectedSensors.json", expected_sensors(exposure, self.camera)
        if self.plan.with_guiders and exposure.sees_sky and not exposure.defocus_mm:
            yield from self._make_guider_files(exposure)
        stars: dict[int, StarTruth | None] = {}
        jobs = [self._pool.submit(self._make_file, exposure, group) for group in self._group_by_file(exposure)]
        for job in jobs:
            key, data, truth = job.result()
            stars |= truth
            yield key, data
        if self._truth_dir is not None:
            path = self._truth_dir / f"{exposure.obs_id}.json"
            write_atomically(path, _serialize_truth(exposure, stars, self.camera))

    def _group_by_file(self, exposure: PlannedExposure) -> list[list[Detector]]:
        detectors = [self.camera.by_id[number] for number in exposure.detectors]
        return [detectors] if self.camera.has_one_file else [[detector] for detector in detectors]

    def _make_key(self, exposure: PlannedExposure, detector: Detector) -> str:
        return self._place(raw_key(self.camera.name, exposure.obs_id, detector.name))

    def _place(self, key: str) -> str:
        camera_folder, *_, file_name = key.split("/")
        return f"{camera_folder}/{file_name}" if self.plan.one_folder else key

    def _make_guider_files(self, exposure: PlannedExposure) -> Iterator[tuple[str, bytes]]:
        for detector in self.camera.detectors:
            if detector.purpose is DetectorPurpose.GUIDER:
                key = self._make_key(exposure, detector).removesuffix(".fits") + GUIDER_SUFFIX
                yield key, make_guider_file(exposure, self.camera, detector, seed=self.plan.seed)

    def take(self, exposure: PlannedExposure) -> Iterator[int]:
        """Take one exposure: yield each detector's number once its raw is delivered."""
        groups = iter(self._group_by_file(exposure))
        for key, data in self.raws(exposure):
            self._sink(key, data)
            if not key.endswith((".json", GUIDER_SUFFIX)):
                yield from (detector.id for detector in next(groups))


def read_truth(folder: Path) -> tuple[dict[int, PlannedExposure], int | None]:
    """Return the exposures with stored truth by id, and the simulator's seed.

    Raises
    ------
    ConfigurationError
        Raised, naming the file, if one cannot be read.
    """
    exposures: dict[int, PlannedExposure] = {}
    seed: int | None = None
    for path in sorted(folder.glob("*.json")):
        if path.name.startswith("camera_"):
            continue
        try:
            document = json.loads(path.read_text(encoding="utf-8"))
            if path.name == PLAN_FILE:
                seed = int(document["seed"])
                continue
            document.pop("by_detector", None)
            exposure = PlannedExposure.model_validate(document)
        except (OSError, ValueError, KeyError, TypeError) as error:
            raise ConfigurationError("truth", f"{path}: {error}") from error
        exposures[exposure.exposure_id] = exposure
    return exposures, seed
