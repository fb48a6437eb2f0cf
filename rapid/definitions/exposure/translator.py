"""Read the keys of a header that all cameras share. `rubin_translators` and `ordinary_translator` add the dialects."""

import re
from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from rapid.base.runtime.mappings import drop_none
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.camera.readout import Readout
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.airmass_check import CheckedAirmass, TimeAndPointing, check_airmass, site_in_header
from rapid.definitions.exposure.deliberate_defocus import is_deliberately_defocused
from rapid.definitions.exposure.focuser_keys import SENSOR_KEY
from rapid.definitions.exposure.header_corrections import corrected_comcam, corrected_lsstcam
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import EMPTY_SLOT, filter_to_band, parse_image_type
from rapid.definitions.exposure.identity import ExposureIdentity, identify_detector, identify_exposure
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.moving_target import is_moving_target
from rapid.definitions.exposure.naming import RawName
from rapid.definitions.exposure.sky_position import Site
from rapid.definitions.exposure.stale_cards import (
    Position,
    read_position,
)
from rapid.definitions.exposure.times import tai_to_utc

Fields = dict[str, Any]
"""Some fields of an `ExposureInfo`, by name."""

Conflicts = dict[str, str]
"""Sentences on the contradictions within a header, by code. Each check adds those that it finds."""

REQUIREMENT_KEYS = {
    "REQIQ": "image_quality",
    "REQELL": "ellipticity",
    "REQTRANS": "transparency",
    "REQSKY": "sky",
    "REQUSABL": "usable",
}
"""Header keys with the observer's quality limits for the exposure, and the name of the requirement that each sets."""

_FOCUS_TARGET = re.compile(r"(auto)?[ _-]?focus(?![a-z])", re.IGNORECASE)
"""Matches target names of focus sweeps. Most programs have no image type for them, so observers use the name."""

MAX_FOCUS_MM = 10_000.0
"""Maximum focuser position. It is large because the zero point of a focuser is arbitrary."""

_FIRST_LIGHT_DAY_OBS = {"LSSTCam": 20250301, "LSSTComCam": 20240824, "LATISS": 20200101}
"""First observing day of a camera on its telescope. Before, in the laboratory, it saw no sky."""


@dataclass(frozen=True)
class Observation:
    """A header, with the facts on which the meaning of its other keys depends."""

    values: HeaderValues
    camera: Camera
    detector: Detector
    image_type: ImageType
    begin: datetime | None
    can_see_sky: bool | None
    is_simulated: bool

    @property
    def is_real_sky(self) -> bool:
        """Whether nothing speaks against an image of the real sky."""
        return self.image_type.is_sky and self.can_see_sky is not False and not self.is_simulated

    @property
    def angle_deg(self) -> float | None:
        """The angle of the rotator."""
        return self.values.number("ROTPA", "ROTANGLE", low=-720.0, high=720.0)

    @property
    def position(self) -> Position | None:
        """Right ascension and declination. An image of the sky keeps them whatever TRACKSYS says, which can be stale."""
        is_tracking = (self.values.text("TRACKSYS") or "RADEC").upper() in {"RADEC", "SIDEREAL"}
        if self.image_type in {ImageType.BIAS, ImageType.FLAT} or not (is_tracking or self.image_type.is_sky):
            return None
        key_pairs = ("RASTART", "DECSTART"), ("RA", "DEC"), ("RATEL", "DECTEL")
        return next(filter(None, (read_position(self.values, *keys) for keys in key_pairs)), None)


class Translator(ABC):
    """What all dialects of headers have in common."""

    always_has_pointing = False
    """Whether a header without coordinates shows that the camera was tested without the telescope."""

    image_type_keys: tuple[str, ...] = ("IMGTYPE", "OBSTYPE", "TESTTYPE", "IMAGETYP")
    exposure_time_keys: tuple[str, ...] = ("EXPTIME", "EXPOSURE")

    def correct(self, header: Mapping[str, Any], camera: Camera, name: RawName | None) -> Mapping[str, Any]:
        """Return the header with its known errors corrected."""
        if camera.name == "LSSTComCam":
            return corrected_comcam(header)
        if camera.name != "LSSTCam":
            return header
        identity = identify_exposure(header, camera=camera, name=name, begin=self.begin(HeaderValues(header)))
        return corrected_lsstcam(header, identity.day_obs, identity.seq_num)

    def begin(self, values: HeaderValues) -> datetime | None:
        """Return the start of the exposure, TAI."""
        return values.timestamp_tai("BEG", "OBS")

    def exposure_time_s(self, values: HeaderValues) -> float | None:
        """Return the time the shutter was open: the measured one, otherwise the requested one."""
        measured = values.number("SHUTTIME", low=0.0, high=1e5)
        return measured or values.number(*self.exposure_time_keys, low=0.0, high=1e5)

    def image_type(self, values: HeaderValues) -> ImageType:
        """Return the image type of the exposure."""
        image_type = parse_image_type(*(values.text(key) for key in self.image_type_keys))
        if values.number("EXPTIME") != 0.0 or values.has("N_STAMPS"):
            return image_type
        # Some programs call every exposure with a closed shutter a dark.
        is_instant_dark = image_type is ImageType.DARK and not values.number("DARKTIME")
        return ImageType.BIAS if is_instant_dark or image_type is ImageType.UNKNOWN else image_type

    def physical_filter(self, values: HeaderValues) -> str | None:
        """Return the filters in the beam, joined by ``~``, empty slots at the end left out."""
        names = [name for key in ("FILTER", "FILTER1", "FILTER2") if (name := values.text(key))]
        names = ["empty" if EMPTY_SLOT.fullmatch(name) else name for name in names]
        while len(names) > 1 and names[-1] == "empty":
            names.pop()
        if not names and (position := values.integer("FILTPOS", "FILPOS")) is not None:
            return {2: "g", 3: "r", 4: "i", 5: "z", 6: "y"}.get(position)
        return "~".join(names) or None

    def can_see_sky(
        self, values: HeaderValues, image_type: ImageType, identity: ExposureIdentity, camera: Camera
    ) -> bool | None:
        """Whether light of the sky could reach the detector; None if unknown."""
        is_simulated = identity.controller in "HPQS"  # the controllers of simulators
        if identity.day_obs < _FIRST_LIGHT_DAY_OBS.get(camera.name, 0) and not is_simulated:
            return False
        if values.number("SHUTTIME") == 0.0:
            return False
        vignetted = (values.text("VIGN_MIN") or "").upper()
        if vignetted:
            return {"FULLY": False, "UNKNOWN": None}.get(vignetted, True)
        if camera.code == "TS" or image_type.is_calibration:  # TS is a laboratory test stand
            return False
        return True if image_type is ImageType.SCIENCE and (is_simulated or camera.name != "LSSTCam") else None

    def translate(self, header: Mapping[str, Any], *, camera: Camera, name: RawName | None) -> ExposureInfo:
        """Return the metadata of a raw whose camera is known."""
        header = self.correct(header, camera, name)
        values = HeaderValues(header)
        begin = self.begin(values)
        identity = identify_exposure(header, camera=camera, name=name, begin=begin)
        detector_id = identify_detector(header, camera=camera, name=name).id

        readout = _describe_readout(self.read_readout(values, camera), camera)
        detector = camera_in_mode(camera, readout["readout_mode"]).by_id[detector_id]

        conflicts: Conflicts = {}
        image_type = _recognise_focus_sweep(self.check_image_type(values, conflicts), values, camera)
        observation = Observation(
            values=values,
            camera=camera,
            detector=detector,
            image_type=image_type,
            begin=begin,
            can_see_sky=self.can_see_sky(values, image_type, identity, camera),
            is_simulated=_is_simulated(values, identity),
        )

        exposure_time_s = self.check_exposure_time(observation, conflicts)
        physical_filter = self.check_filter(observation, conflicts)
        pointing = self.read_pointing(observation, conflicts)
        airmass = self._check_airmass(observation, exposure_time_s, pointing)

        return ExposureInfo(
            camera=camera.name,
            **vars(identity),
            **_describe_detector(observation, name),
            **_describe_purpose(observation),
            **_describe_times(observation, exposure_time_s),
            physical_filter=physical_filter,
            band=filter_to_band(physical_filter) or filter_to_band(values.text("FILTBAND")),
            **pointing,
            **_describe_telescope(values, airmass),
            **_describe_weather(values),
            **readout,
            **self.describe_equipment(values),
            header_conflicts=conflicts | airmass.conflicts,
        )

    def _check_airmass(
        self, observation: Observation, exposure_time_s: float | None, pointing: Fields
    ) -> CheckedAirmass:
        """Return the cross-checked airmass. Only for the real sky can it be computed from the time and the pointing."""
        if observation.image_type.is_calibration:
            return CheckedAirmass()

        ra_deg, dec_deg = pointing["ra_deg"], pointing["dec_deg"]
        is_without_telescope = self.always_has_pointing and ra_deg is None
        site = _find_site(observation) if observation.is_real_sky and not is_without_telescope else None
        time_and_pointing = TimeAndPointing(tai_to_utc(observation.begin), exposure_time_s, ra_deg, dec_deg)
        return check_airmass(observation.values, time_and_pointing, site)

    @abstractmethod
    def read_readout(self, values: HeaderValues, camera: Camera) -> Readout:
        """Return the settings with which the camera was read out."""

    @abstractmethod
    def check_image_type(self, values: HeaderValues, conflicts: Conflicts) -> ImageType:
        """Return the image type that agrees with the other keys."""

    @abstractmethod
    def check_exposure_time(self, observation: Observation, conflicts: Conflicts) -> float | None:
        """Return the exposure time that agrees with the other keys."""

    @abstractmethod
    def check_filter(self, observation: Observation, conflicts: Conflicts) -> str | None:
        """Return the filter that agrees with the other keys."""

    @abstractmethod
    def read_pointing(self, observation: Observation, conflicts: Conflicts) -> Fields:
        """Return ``ra_deg``, ``dec_deg`` and the other fields on the image's place on the sky."""

    @abstractmethod
    def describe_equipment(self, values: HeaderValues) -> Fields:
        """Return the fields on equipment that may change between exposures."""


def _recognise_focus_sweep(image_type: ImageType, values: HeaderValues, camera: Camera) -> ImageType:
    may_be_sweep = image_type in {ImageType.SCIENCE, ImageType.ACQ} and camera.headers.focus is not None
    if may_be_sweep and _FOCUS_TARGET.match(values.text("OBJECT") or ""):
        return ImageType.FOCUS
    return image_type


def _is_simulated(values: HeaderValues, identity: ExposureIdentity) -> bool:
    return (
        identity.controller in "HPQS"
        or values.has_true_key_containing("SIMULATE")
        or (values.text("INSTRUME") or "").lower().endswith("sim")
    )


def _find_site(observation: Observation) -> Site | None:
    camera = observation.camera
    if camera.latitude_deg and camera.longitude_deg:
        return Site(camera.latitude_deg, camera.longitude_deg)
    return site_in_header(observation.values)


def _describe_readout(readout: Readout, camera: Camera) -> Fields:
    mode = readout.differences_from(camera.readout)
    return {
        "readout_mode": mode.name,
        "pixel_scale_arcsec": camera_in_mode(camera, mode.name).pixel_scale_arcsec if mode.binning else None,
        "dark_temperature_c": mode.temperature_c,
        "optics": readout.optics,
    }


def _describe_detector(observation: Observation, name: RawName | None) -> Fields:
    values = observation.values
    detector = observation.detector
    return {
        "detector": detector.id,
        "detector_name": detector.name,
        "detector_serial": (values.text("LSST_NUM", "DETSER") or detector.serial).removesuffix("-Dev") or None,
        "is_guider": values.has("N_STAMPS") or (name is not None and name.is_guider),
    }


def _describe_purpose(observation: Observation) -> Fields:
    values = observation.values
    image_type = observation.image_type
    return {
        "image_type": image_type,
        "reason": _lower(values.text("REASON", "TESTTYPE")),
        "program": values.text("PROGRAM", "RUNNUM"),
        "object_name": values.text("OBJECT"),
        "annotation": values.text("OBSANNOT"),
        "group_id": values.text("GROUPID"),
        "group_index": values.integer("CURINDEX", low=1),
        "group_size": values.integer("MAXINDEX", low=1),
        "requirements": _read_requirements(values),
        "is_deliberately_defocused": image_type.is_sky
        and is_deliberately_defocused(values, observation.camera.headers.defocus),
        "is_moving_target": image_type.is_sky and is_moving_target(values),
        "can_see_sky": observation.can_see_sky,
        "simulated": observation.is_simulated,
    }


def _describe_times(observation: Observation, exposure_time_s: float | None) -> Fields:
    values = observation.values
    begin = observation.begin
    end = values.timestamp_tai("END")
    if begin and (end is None or end < begin):
        end = begin + timedelta(seconds=exposure_time_s) if exposure_time_s is not None else None

    return {
        "begin": begin,
        "end": end,
        "exposure_time_s": exposure_time_s,
        "requested_time_s": values.number("EXPTIME", low=0.0, high=1e5),
        # For a while, LATISS wrote dark times shorter than the exposure time; these are impossible and dropped.
        "dark_time_s": values.number("DARKTIME", low=max(0.0, (exposure_time_s or 0.0) - 0.5), high=1e5),
    }


def _describe_telescope(values: HeaderValues, airmass: CheckedAirmass) -> Fields:
    azimuth_deg = values.number("AZSTART", "AZ", low=-360.0, high=720.0)
    elevation_deg = values.number("ELSTART", "EL", low=-5.55, high=95.55)
    if elevation_deg is None or "altitude" in airmass.conflicts:
        elevation_deg = airmass.altitude_deg

    return {
        "airmass": airmass.airmass,
        "is_airmass_from_clock": airmass.is_from_clock,
        "azimuth_deg": None if azimuth_deg is None else azimuth_deg % 360.0,
        "elevation_deg": elevation_deg,
        "rotator_frame": _lower(values.text("ROTCOORD")),
        "focus_z_mm": values.number("FOCUSZ", low=-MAX_FOCUS_MM, high=MAX_FOCUS_MM),
        "vignetting": None if values.text("VIGN_MIN") == "NO" else values.text("VIGN_MIN"),
        "max_vignetting": None if values.text("VIGNETTE") == "NO" else values.text("VIGNETTE"),
    }


def _describe_weather(values: HeaderValues) -> Fields:
    pressure = values.number("PRESSURE", low=1.0, high=2e5)
    return {
        "seeing_arcsec": values.number("SEEING", "DIMMSEE", low=0.0, high=100.0),
        "temperature_c": values.number("AIRTEMP", low=-100.0, high=100.0),
        "temperature_key": values.text(SENSOR_KEY),
        "pressure_pa": None if pressure is None else pressure * (1.0 if pressure > 10_000 else 100.0),
        "humidity_percent": values.number("HUMIDITY", low=0.0, high=100.0),
    }


def _read_requirements(values: HeaderValues) -> dict[str, float] | None:
    """Return the limits that a header sets for its own exposure; None if there are none."""
    limits = {name: values.number(key, low=1e-6, high=1e6) for key, name in REQUIREMENT_KEYS.items()}
    return drop_none(limits) or None


def _lower(text: str | None) -> str | None:
    return text.lower() if text else None
