"""Regenerate the raws of a recording from the stored pixels, or simulate them from the exposure and the seed.

The primary header is always the recorded one.
"""

from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from payloads.focus.intended_defocus import find_camera_defocus_mm
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.naming import make_obs_id, raw_key
from rapid.errors import ConfigurationError
from replay.recording.events import RawsEvent
from replay.recording.file_finder import FileFinder
from replay.recording.files import read_pixels
from replay.recording.kept_pixels import read_binned, read_stamps
from replay.recording.models import PixelKind, Recording
from replay.simulated.fits_writer import DetectorCounts, mosaic_bytes, raw_bytes
from replay.simulated.night import expected_sensors, mosaic_key
from replay.simulated.plan import PlannedExposure
from replay.simulated.render import Renderer
from replay.simulated.truth import make_rng

TRUNCATION_FRACTION = 0.6
"""Fraction of a truncated raw that is delivered: more than its header, less than all pixels."""

DEFAULT_SKY_E_S = 30.0
DEFAULT_FLAT_E = 20_000.0
"""Sky and flat levels for exposures of which only the header is known [electron/px/s, electron/px]."""

MAX_SWEEP_OFFSET_MM = 0.5
"""Largest focus position of a sweep that is simulated as a defocus."""
STARS_PER_MM2 = 0.08
"""Density of stars for exposures of which only the header is known: about 130 on a CCD of 4 cm."""


@dataclass(frozen=True)
class RegeneratedRaw:
    """A raw to deliver."""

    key: str
    data: bytes
    is_whole: bool = True
    sha256: str = ""
    """The checksum that its result must have, if that is not the one of `data`."""
    is_shared: bool = False
    """Whether the file has other detectors too."""


def plan_exposure_from_header(info: ExposureInfo, detectors: tuple[int, ...], camera: Camera) -> PlannedExposure:
    """Return the simulation parameters of an exposure from its header.

    Raises
    ------
    ConfigurationError
        Raised if the header has no time.
    """
    if info.begin is None:
        raise ConfigurationError("exposures", f"{info.obs_id}: its header has no time")
    sees_sky = not info.image_type.is_calibration and info.can_see_sky is not False
    time_s = info.exposure_time_s or 0.0
    level_e = DEFAULT_SKY_E_S * time_s if sees_sky else DEFAULT_FLAT_E if info.image_type is ImageType.FLAT else 0.0
    area_mm2 = float(np.median([np.prod(detector.focal_plane_size_mm) for detector in camera.detectors]))
    is_donut = info.image_type is ImageType.CWFS
    is_sweep_about_zero = info.image_type is ImageType.FOCUS and abs(info.focus_z_mm or 0.0) < MAX_SWEEP_OFFSET_MM
    return PlannedExposure(
        exposure_id=info.exposure_id,
        obs_id=info.obs_id,
        day_obs=info.day_obs,
        seq_num=info.seq_num,
        image_type=info.image_type,
        header_type=info.image_type.value.upper(),
        begin=info.begin,
        exposure_time_s=time_s,
        dark_time_s=info.dark_time_s or time_s,
        physical_filter=info.physical_filter,
        group_id=info.group_id or info.obs_id,
        group_index=info.group_index or 1,
        group_size=info.group_size or 1,
        object_name=info.object_name,
        ra_deg=info.ra_deg,
        dec_deg=info.dec_deg,
        elevation_deg=info.elevation_deg,
        azimuth_deg=info.azimuth_deg,
        sees_sky=sees_sky,
        level_e=level_e,
        seeing_arcsec=info.seeing_arcsec if info.seeing_arcsec and info.seeing_arcsec > 0 else 0.8,
        focus_z_mm=info.focus_z_mm or 0.0,
        # FOCUSZ is a position, which says nothing about the sharpness of an image.
        best_focus_mm=0.0 if is_sweep_about_zero else info.focus_z_mm or 0.0,
        defocus_mm=find_camera_defocus_mm(info, camera) if camera.has_hexapod else (info.focus_z_mm or 0.0) * is_donut,
        # Seed the stars with the target's name, so that exposures of one field have the same stars.
        field_seed=stable_hash(info.object_name or info.group_id or info.obs_id),
        stars_per_detector=max(round(STARS_PER_MM2 * area_mm2), 12) if sees_sky else 0,
        detectors=detectors,
    )


def stable_hash(text: str) -> int:
    """Return a hash of a text that is the same in every process."""
    return int.from_bytes(text.encode()[-6:].rjust(6, b"\0"), "big") % (1 << 31)


class RawRegenerator:
    """Makes the raws of one recording; each thread needs its own object.

    Parameters
    ----------
    seed
        Seed in place of the recording's, for other noise and electronics.
    """

    def __init__(self, recording: Recording, *, seed: int | None = None, compress: bool = True) -> None:
        self.recording = recording
        self.camera = recording.camera()
        self._seed = recording.manifest.seed if seed is None else seed
        self._renderer = Renderer(self.camera, self._seed)
        self._compress = compress
        self._raw_files = recording.inputs.raws if recording.inputs else {}
        self._read_file = lru_cache(maxsize=1)(FileFinder(recording).read)
        self._get_mosaic = lru_cache(maxsize=1)(self._make_mosaic)

    def exposure(self, exposure_id: int) -> PlannedExposure:
        """Return the simulation parameters of an exposure.

        Raises
        ------
        ConfigurationError
            Raised if the recording does not describe the exposure.
        """
        planned = self.recording.exposures.get(exposure_id)
        if planned is None:
            raise ConfigurationError(
                "exposures.jsonl", f"exposure {exposure_id} arrives, but the recording does not describe it"
            )
        return planned

    def _describe_unread(self, exposure_id: int) -> PlannedExposure:
        """Return the parameters of an exposure. If it had no readable raw, they are those of its nearest neighbour."""
        described = self.recording.exposures
        if exposure_id in described or not described:
            return self.exposure(exposure_id)

        nearest = described[min(described, key=lambda other: abs(other - exposure_id))]
        day_obs, seq_num = exposure_id_to_day_obs(exposure_id), exposure_id_to_seq_num(exposure_id)
        code, controller, *_ = nearest.obs_id.split("_")
        obs_id = make_obs_id(code, controller, day_obs, seq_num)
        return nearest.model_copy(
            update={"exposure_id": exposure_id, "obs_id": obs_id, "day_obs": day_obs, "seq_num": seq_num}
        )

    def sidecar(self, exposure_id: int, detectors: tuple[str, ...]) -> RegeneratedRaw:
        """Return the sidecar file that lists the detectors of an exposure."""
        exposure = self._describe_unread(exposure_id)
        base = raw_key(self.camera.name, exposure.obs_id, "R").rsplit("/", 1)[0]
        numbers = tuple(self._detector(name).id for name in detectors)
        listed = exposure.model_copy(update={"detectors": numbers})
        return RegeneratedRaw(f"{base}/{exposure.obs_id}_expectedSensors.json", expected_sensors(listed, self.camera))

    def raw(self, exposure_id: int, detector_name: str, *, problem: str = "") -> RegeneratedRaw:
        """Return a raw.

        Parameters
        ----------
        problem
            Code of the recorded quarantine, if any; the raw is then damaged in the same way.
        """
        if detector_name in self._raw_files.get(exposure_id, {}):
            return self._read_original(exposure_id, detector_name, problem)
        exposure = self._describe_unread(exposure_id) if problem else self.exposure(exposure_id)
        detector = self._detector(detector_name)
        key = raw_key(self.camera.name, exposure.obs_id, detector_name)
        if not problem and not self.recording.headers.has(exposure_id, detector_name):
            raise ConfigurationError("headers.txt", f"there is no header for exposure {exposure_id}")

        if mosaic := self._get_mosaic(exposure_id):
            data, checksums = mosaic
            key = mosaic_key(self.camera, exposure)
            return RegeneratedRaw(key, data, sha256=checksums[detector_name], is_shared=True)
        data = self._make_fits_bytes(exposure, detector, must_be_stored=not problem)
        return RegeneratedRaw(key, damage_raw(data, problem), is_whole=False) if problem else RegeneratedRaw(key, data)

    def _make_mosaic(self, exposure_id: int) -> tuple[bytes, dict[str, str]] | None:
        """Return the result of `mosaic_bytes`; None if each detector has a file, so that it can be late or damaged alone."""
        if not self.camera.has_one_file or self.recording.manifest.pixels is PixelKind.RICE:
            return None
        events = self.recording.events
        first, *later = (event for event in events if isinstance(event, RawsEvent) and event.exposure == exposure_id)
        if later or first.quarantined or len(first.detectors) == 1:
            return None
        exposure = self.exposure(exposure_id)
        counts = [self._make_counts(exposure, self._detector(name), must_be_stored=True) for name in first.detectors]
        return mosaic_bytes(counts, compress=self._compress, readout=self.camera.readout)

    def _read_original(self, exposure_id: int, detector_name: str, problem: str) -> RegeneratedRaw:
        raws = self._raw_files[exposure_id]
        raw = raws[detector_name]
        key = f"{self.camera.name}/{raw.file.name.removeprefix('raws/')}"
        data = self._read_file(raw.file)
        if problem:
            return RegeneratedRaw(key, damage_raw(data, problem), is_whole=False)
        is_shared = sum(other.file.name == raw.file.name for other in raws.values()) > 1
        return RegeneratedRaw(key, data, sha256=raw.raw_sha256, is_shared=is_shared)

    def _detector(self, name: str) -> Detector:
        detector = self.camera.by_name.get(name)
        if detector is None:
            raise ConfigurationError("events.jsonl", f"{self.camera.name} has no detector {name}")
        return detector

    def _read_stored(self, exposure: PlannedExposure, detector: Detector, *, must_be_stored: bool) -> bytes | None:
        kind = self.recording.manifest.pixels
        key = raw_key(self.camera.name, exposure.obs_id, detector.name)
        stored_pixels = None if kind is PixelKind.SEED else read_pixels(self.recording, key)
        if (
            stored_pixels is None
            and kind is not PixelKind.SEED
            and must_be_stored
            and detector.purpose is not DetectorPurpose.GUIDER
        ):
            # Do not silently fall back to simulated pixels when the recording should have stored ones.
            raise ConfigurationError(f"pixels/{key}", f"is missing: the recording says that pixels are kept as {kind}")
        return stored_pixels

    def _make_fits_bytes(self, exposure: PlannedExposure, detector: Detector, *, must_be_stored: bool) -> bytes:
        is_complete = self.recording.manifest.pixels is PixelKind.RICE
        if is_complete and (stored := self._read_stored(exposure, detector, must_be_stored=must_be_stored)):
            return stored
        _, keys, stack = self._make_counts(exposure, detector, must_be_stored=must_be_stored)
        return raw_bytes(keys, stack, detector, compress=self._compress, readout=self.camera.readout)

    def _make_counts(self, exposure: PlannedExposure, detector: Detector, *, must_be_stored: bool) -> DetectorCounts:
        stored_pixels = self._read_stored(exposure, detector, must_be_stored=must_be_stored)
        if stored_pixels is None:
            stack, _ = self._renderer.render(exposure, detector)
        else:
            rng = make_rng(self._seed, exposure.exposure_id, detector.id, 5)
            read = read_binned if self.recording.manifest.pixels is PixelKind.BINNED else read_stamps
            stack = read(stored_pixels, detector, rng)
        keys = self.recording.headers.get_header(exposure.exposure_id, exposure.obs_id, detector.name)
        return DetectorCounts(detector, keys, stack)


def damage_raw(data: bytes, problem: str) -> bytes:
    """Damage a raw so that it causes the given error code, if that is possible."""
    if problem == "raw_empty":
        return b""
    if problem == "raw_not_fits":
        return b"no FITS file\n" * 300
    if problem == "raw_corrupt":
        return data[:80] + b"\0" * 80 + data[160:]
    return data[: int(len(data) * TRUNCATION_FRACTION)]
