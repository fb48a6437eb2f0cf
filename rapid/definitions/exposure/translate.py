"""Translate the headers of a raw into an `ExposureInfo`.

Each translator serves a family of cameras, and a camera definition names one in ``translator``. All of them use
`rapid.definitions.exposure.identity` and `rapid.definitions.exposure.header_values`. If the exposure or the detector is missing,
they raise `HeaderError`; any other missing or impossible value becomes None.

Units: FOCUSZ, the position of the hexapod or the focuser, is in millimetres. PRESSURE is in hectopascal if it is below 10000, and in
pascal otherwise. Dates are TAI.
"""

import re
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from pydantic import ValidationError

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.purposes import match_purpose
from rapid.definitions.camera.readout import Readout
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.airmass_check import CheckedAirmass, TimeAndPointing, check_airmass, site_in_header
from rapid.definitions.exposure.common_keys import BIAS_NAME, describe_early_date, has_rubin_headers, with_standard_keys
from rapid.definitions.exposure.deliberate_defocus import is_deliberately_defocused
from rapid.definitions.exposure.focuser_keys import with_focuser_keys
from rapid.definitions.exposure.header_corrections import corrected_latiss, corrected_lsstcam
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.identity import ExposureIdentity, choose_camera, identify_detector, identify_exposure
from rapid.definitions.exposure.masters import as_master_header, find_master_type
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.moving_target import is_moving_target
from rapid.definitions.exposure.naming import RawName
from rapid.definitions.exposure.processed_files import find_origin
from rapid.definitions.exposure.purpose import read_labels
from rapid.definitions.exposure.raw_wcs import WCS_KEY, angle_from_wcs, read_wcs
from rapid.definitions.exposure.readout_keys import (
    read_readout,
    read_rotator_position_deg,
    read_row_order,
    sensor_temperature_c,
)
from rapid.definitions.exposure.sky_position import Site
from rapid.definitions.exposure.stale_cards import (
    Position,
    check_exposure_time,
    is_science_with_stale_type,
    list_pointings,
    read_position,
)
from rapid.definitions.exposure.times import tai_to_utc
from rapid.errors import ConfigurationError, HeaderError

_TYPE_SPELLINGS = {
    ImageType.BIAS: ("BIAS", "BIASFRAME", "ZERO", "OFFSET"),
    ImageType.DARK: ("DARK", "DARKFRAME"),
    ImageType.FLAT: (
        *("FLAT", "FLATFIELD", "FLATFRAME", "SUPERFLAT"),
        *("DOMEFLAT", "DOME_FLAT", "DFLAT", "LAMPFLAT", "LAMBDA"),
        *("SKYFLAT", "SKY_FLAT", "SFLAT", "TWIFLAT", "TWILIGHT"),
    ),
    ImageType.SCIENCE: (
        *("SCIENCE", "OBJECT", "TARGET", "EXPOSE", "SKY", "SKYEXP"),
        *("LIGHT", "LIGHTFRAME", "TRICOLOR", "STANDARD", "STD"),
    ),
    ImageType.ACQ: ("ACQ", "ACQUISITION", "SNAPSHOT"),
    # Pocket pumping and Fe-55 X-ray tests resemble flats and darks, but must not go into a master flat or dark.
    ImageType.ENGTEST: ("ENGTEST", "ENGINEERING", "PPUMP", "FE55"),
    ImageType.UNKNOWN: ("INDOME", "CBP"),
    **{kind: (kind.name,) for kind in (ImageType.FOCUS, ImageType.CWFS, ImageType.STUTTERED, ImageType.SPOT)},
}
_IMAGE_TYPES = {spelling: kind for kind, spellings in _TYPE_SPELLINGS.items() for spelling in spellings}

REQUIREMENT_KEYS = {
    "REQIQ": "image_quality",
    "REQELL": "ellipticity",
    "REQTRANS": "transparency",
    "REQSKY": "sky",
    "REQUSABL": "usable",
}
"""Header keys with the observer's quality limits for the exposure, and the name of the requirement that each sets."""

_BAND = re.compile(r"(?:(?i:SDSS|Sloan|LSST)[ _.-]?)?([ugrizy])['ps]?(?:[_~. ].*)?")
_NO_FILTER = re.compile(r"(?:empty|ef|ph|white|clear).*", re.IGNORECASE)
_EMPTY_SLOT = re.compile(r"empty_?\d*", re.IGNORECASE)

_NO_TARGET = re.compile(r"no[ _-]?(target|object|name)|unknown|unnamed|test|dark|cal(ib(ration)?)?|\W*", re.IGNORECASE)
"""Matches values of OBJECT that name no target."""

_FOCUS_TARGET = re.compile(r"(auto)?[ _-]?focus(?![a-z])", re.IGNORECASE)
"""Matches target names of focus sweeps. Most programs have no image type for them, so observers use the name."""

MAX_FOCUS_MM = 10_000.0
"""Maximum focuser position. It is large because the zero point of a focuser is arbitrary."""

_TYPE_REMEDY = "To correct that, write IMAGETYP, or name its key in the camera's definition (headers.image_type)."
_UNTYPED_ASSUMPTION = (
    "The image type (IMAGETYP) is missing or unknown, so it is judged as an exposure of the sky. Calibration frames "
    f"without a type are recognised in folders called biases, darks and flats. {_TYPE_REMEDY}"
)
_STACK_ASSUMPTION = (
    "It is taken for a stack whose sub-frames are not there, so it counts with its total time, and gets no calibs. "
    "Add the sub-frames to have them judged instead. If it is a single exposure, rename it."
)

_FIRST_LIGHT_DAY_OBS = {"LSSTCam": 20250301, "LSSTComCam": 20240824, "LATISS": 20200101}
"""First observing day of a camera on its telescope. Before, in the laboratory, it saw no sky."""


def parse_image_type(*spellings: str | None) -> ImageType:
    """Return the image type of the first known spelling.

    Examples
    --------
    >>> parse_image_type("UNKNOWN", None, "skyexp").value
    'science'
    >>> [parse_image_type(spelling).value for spelling in ("Flat Dark", "FlatDark", "DARKFLAT", "MasterFlat")]
    ['dark', 'dark', 'dark', 'flat']
    """
    for spelling in spellings:
        if spelling is None:
            continue
        normalised = re.sub(r"^MASTER_?|_?MASTER$", "", re.sub(r"[\s,-]+", "_", spelling.strip().upper()))
        if "DARK" in normalised and "FLAT" in normalised:
            return ImageType.DARK  # a dark as long as the flats
        for candidate in (normalised, normalised.split("_")[0]):
            if candidate in _IMAGE_TYPES:
                return _IMAGE_TYPES[candidate]
    return ImageType.UNKNOWN


def filter_to_band(physical_filter: str | None) -> str | None:
    """Return the band of a filter: u, g, r, i, z, y, or white for no filter; None if it is not known.

    Examples
    --------
    >>> filter_to_band("r_57"), filter_to_band("SDSSi_65mm~empty"), filter_to_band("ph_5"), filter_to_band(None)
    ('r', 'i', 'white', None)
    >>> filter_to_band("empty~SDSSy_65mm"), filter_to_band("empty~holo4_003")
    ('y', 'white')
    """
    first, _, second = (physical_filter or "").partition("~")
    is_open = bool(_NO_FILTER.fullmatch(first))
    if match := _BAND.fullmatch(second if is_open else first):  # The grating wheel of LATISS holds a filter too.
        return match[1]
    return "white" if is_open else None


class Translator:
    """Translator for most of the Rubin Observatory's cameras.

    Subclasses handle the differences of other cameras; `TRANSLATORS` lists them by name.
    """

    image_type_keys: tuple[str, ...] = ("IMGTYPE", "OBSTYPE", "TESTTYPE", "IMAGETYP")
    exposure_time_keys: tuple[str, ...] = ("EXPTIME", "EXPOSURE")

    def correct(self, header: Mapping[str, Any], camera: Camera, name: RawName | None) -> Mapping[str, Any]:
        """Return the header with its known errors corrected."""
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

    def _is_bias_doubtful(self, values: HeaderValues, begin: datetime | None) -> bool:
        """Return whether only an exposure time of 0 suggests a bias, and the header suggests that this is a placeholder.

        It does if it names a target, or if the file has lost its start time and the integer pixels of a raw.
        """
        if parse_image_type(*(values.text(key) for key in self.image_type_keys)) is not ImageType.UNKNOWN:
            return False
        target = values.text("OBJECT", "OBJNAME", "TARGNAME")
        if target is not None and not _NO_TARGET.fullmatch(target):
            return not BIAS_NAME.search(target)
        return begin is None and (values.number("ZBITPIX", "BITPIX") or 16) < 16

    def physical_filter(self, values: HeaderValues) -> str | None:
        """Return the filters in the beam, joined by ``~``, empty slots at the end left out."""
        names = [name for key in ("FILTER", "FILTER1", "FILTER2") if (name := values.text(key))]
        names = ["empty" if _EMPTY_SLOT.fullmatch(name) else name for name in names]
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
        detector = identify_detector(header, camera=camera, name=name)
        image_type = self.image_type(values)
        if image_type is ImageType.BIAS and not has_rubin_headers(camera) and self._is_bias_doubtful(values, begin):
            image_type = ImageType.UNKNOWN
        conflicts: dict[str, str] = {}
        if has_rubin_headers(camera) and is_science_with_stale_type(values, conflicts):
            image_type = ImageType.SCIENCE
        is_sky = image_type in {ImageType.SCIENCE, ImageType.ACQ}
        if is_sky and camera.headers.focus is not None and _FOCUS_TARGET.match(values.text("OBJECT") or ""):
            image_type = ImageType.FOCUS
        readout = Readout() if has_rubin_headers(camera) else read_readout(values, camera)
        non_default_readout = readout.differences_from(camera.readout)
        camera_in_readout_mode = camera_in_mode(camera, non_default_readout.name)
        detector = camera_in_readout_mode.by_id[detector.id]
        exposure_time_s = self.exposure_time_s(values)
        if exposure_time_s == 0.0 and image_type.is_sky and not has_rubin_headers(camera):
            exposure_time_s = None  # no image of the sky is that short
        physical_filter = self.physical_filter(values)
        pointings = []
        if has_rubin_headers(camera) and image_type.is_sky:
            exposure_time_s = check_exposure_time(values, exposure_time_s, conflicts)
            physical_filter = _check_filter(values, physical_filter, camera, conflicts)
            pointings = list_pointings(values, conflicts)
        end = values.timestamp_tai("END")
        if begin and (end is None or end < begin):
            end = begin + timedelta(seconds=exposure_time_s) if exposure_time_s is not None else None
        ra_deg, dec_deg = next(iter(pointings), None) or _read_pointing(values, image_type) or (None, None)
        wcs = None if has_rubin_headers(camera) or image_type.is_calibration else read_wcs(values, camera, detector)
        if wcs is not None and ra_deg is None:
            ra_deg, dec_deg = wcs.boresight_deg
        elevation_deg = values.number("ELSTART", "EL", low=-5.55, high=95.55)
        pressure = values.number("PRESSURE", low=1.0, high=2e5)
        angle_deg = values.number("ROTPA", "ROTANGLE", low=-720.0, high=720.0)
        # The convention of ROTANGLE differs between telescopes, so the WCS is preferred.
        if not has_rubin_headers(camera) and values.number("ROTPA") is None:
            wcs_angle_deg = angle_from_wcs(values, detector, camera.parity)
            angle_deg = angle_deg if wcs_angle_deg is None else wcs_angle_deg
        can_see_sky = self.can_see_sky(values, image_type, identity, camera)
        is_simulated = (
            identity.controller in "HPQS"
            or values.has_true_key_containing("SIMULATE")
            or (values.text("INSTRUME") or "").lower().endswith("sim")
        )
        checked_airmass = CheckedAirmass()
        if not image_type.is_calibration:
            observation = TimeAndPointing(tai_to_utc(begin), exposure_time_s, ra_deg, dec_deg)
            is_idle = has_rubin_headers(camera) and ra_deg is None  # The camera is tested without the telescope.
            is_real_sky = image_type.is_sky and can_see_sky is not False and not (is_simulated or is_idle)
            checked_airmass = _checked_airmass(values, observation, camera, is_real_sky=is_real_sky)
        if elevation_deg is None or "altitude" in checked_airmass.conflicts:
            elevation_deg = checked_airmass.altitude_deg
        azimuth_deg = values.number("AZSTART", "AZ", low=-360.0, high=720.0)
        return ExposureInfo(
            camera=camera.name,
            **vars(identity),
            detector=detector.id,
            detector_name=detector.name,
            is_guider=values.has("N_STAMPS") or (name is not None and name.is_guider),
            image_type=image_type,
            reason=_lower(values.text("REASON", "TESTTYPE")),
            program=values.text("PROGRAM", "RUNNUM"),
            object_name=values.text("OBJECT"),
            annotation=values.text("OBSANNOT"),
            vignetting=None if values.text("VIGN_MIN") == "NO" else values.text("VIGN_MIN"),
            max_vignetting=None if values.text("VIGNETTE") == "NO" else values.text("VIGNETTE"),
            group_id=values.text("GROUPID"),
            group_index=values.integer("CURINDEX", low=1),
            group_size=values.integer("MAXINDEX", low=1),
            begin=begin,
            end=end,
            exposure_time_s=exposure_time_s,
            requested_time_s=values.number("EXPTIME", low=0.0, high=1e5),
            # For a while, LATISS wrote dark times shorter than the exposure time; these are impossible and dropped.
            dark_time_s=values.number("DARKTIME", low=max(0.0, (exposure_time_s or 0.0) - 0.5), high=1e5),
            physical_filter=physical_filter,
            band=filter_to_band(physical_filter) or filter_to_band(values.text("FILTBAND")),
            ra_deg=ra_deg,
            dec_deg=dec_deg,
            other_pointings_deg=tuple(pointings[1:]),
            azimuth_deg=None if azimuth_deg is None else azimuth_deg % 360.0,
            elevation_deg=elevation_deg,
            rotator_angle_deg=angle_deg,
            rotator_frame=_lower(values.text("ROTCOORD")),
            wcs=wcs,
            airmass=checked_airmass.airmass,
            focus_z_mm=values.number("FOCUSZ", low=-MAX_FOCUS_MM, high=MAX_FOCUS_MM),
            can_see_sky=can_see_sky,
            seeing_arcsec=values.number("SEEING", "DIMMSEE", low=0.0, high=100.0),
            requirements=_read_requirements(values),
            temperature_c=values.number("AIRTEMP", low=-100.0, high=100.0),
            pressure_pa=None if pressure is None else pressure * (1.0 if pressure > 10_000 else 100.0),
            humidity_percent=values.number("HUMIDITY", low=0.0, high=100.0),
            detector_serial=(values.text("LSST_NUM", "DETSER") or detector.serial).removesuffix("-Dev") or None,
            simulated=is_simulated,
            header_conflicts=conflicts | checked_airmass.conflicts,
            is_deliberately_defocused=image_type.is_sky and is_deliberately_defocused(values, camera.headers.defocus),
            is_moving_target=image_type.is_sky and is_moving_target(values),
            readout_mode=non_default_readout.name,
            pixel_scale_arcsec=camera_in_readout_mode.pixel_scale_arcsec if non_default_readout.binning else None,
            dark_temperature_c=non_default_readout.temperature_c,
            sensor_temperature_c=None if has_rubin_headers(camera) else sensor_temperature_c(values),
            row_order=None if has_rubin_headers(camera) else read_row_order(values),
            rotator_position_deg=None if has_rubin_headers(camera) else read_rotator_position_deg(values),
            telescope=None if has_rubin_headers(camera) else values.text("TELESCOP"),
            optics=readout.optics,
        )


def _read_requirements(values: HeaderValues) -> dict[str, float] | None:
    """Return the limits that a header sets for its own exposure; None if there are none."""
    limits = {name: values.number(key, low=1e-6, high=1e6) for key, name in REQUIREMENT_KEYS.items()}
    return {name: limit for name, limit in limits.items() if limit is not None} or None


class LatissTranslator(Translator):
    """The Auxiliary Telescope's spectrograph: it has a grating beside the filter, and its header format has changed."""

    image_type_keys = ("OBSTYPE", "IMGTYPE", "TESTTYPE")

    def correct(self, header: Mapping[str, Any], camera: Camera, name: RawName | None) -> Mapping[str, Any]:  # noqa: ARG002 - as the base class
        """Return the header with its known errors corrected."""
        return corrected_latiss(header)

    def exposure_time_s(self, values: HeaderValues) -> float | None:
        """Return the requested exposure time; LATISS does not measure its shutter time."""
        return values.number("EXPTIME", low=0.0, high=1e5)

    def physical_filter(self, values: HeaderValues) -> str | None:
        """Return filter and grating joined by ``~``, or None if neither is given."""
        filter_name, grating = values.text("FILTER"), values.text("GRATING")
        if filter_name is None and grating is None:
            return None
        parts = ["unknown" if part is None else part for part in (filter_name, grating)]
        return "~".join("empty" if _EMPTY_SLOT.fullmatch(part) else part for part in parts)


class Ts8Translator(Translator):
    """Test stand 8: the date of a raw is the end of its exposure. Early ids were made from that date."""

    def begin(self, values: HeaderValues) -> datetime | None:
        """Return the start of the exposure, TAI."""
        trigger_time = values.text("DATE-TRG")
        if trigger_time is not None and trigger_time == values.text("DATE-OBS"):
            end = values.timestamp_tai("OBS")
            return end and end - timedelta(seconds=self.exposure_time_s(values) or 0.0)
        return super().begin(values)


TRANSLATORS: dict[str, Callable[[], Translator]] = {
    "lsst": Translator,
    "latiss": LatissTranslator,
    "ts8": Ts8Translator,
}
"""Translators by the name that a camera definition gives."""


def _lower(text: str | None) -> str | None:
    return text.lower() if text else None


def _read_pointing(values: HeaderValues, image_type: ImageType) -> Position | None:
    """Return right ascension and declination. An image of the sky keeps them whatever TRACKSYS says, which can be stale."""
    is_tracking = (values.text("TRACKSYS") or "RADEC").upper() in {"RADEC", "SIDEREAL"}
    if image_type in {ImageType.BIAS, ImageType.FLAT} or not (is_tracking or image_type.is_sky):
        return None
    key_pairs = ("RASTART", "DECSTART"), ("RA", "DEC"), ("RATEL", "DECTEL")
    return next(filter(None, (read_position(values, *keys) for keys in key_pairs)), None)


def _check_filter(
    values: HeaderValues, physical_filter: str | None, camera: Camera, conflicts: dict[str, str]
) -> str | None:
    """Return the filter, or else the camera's filter of the band FILTBAND. If the two disagree, add that to ``conflicts``."""
    band = values.text("FILTBAND")
    filter_of_band = next((name for name in camera.filters if band and filter_to_band(name) == band), None)
    if filter_of_band and physical_filter in camera.filters and filter_to_band(physical_filter) != band:
        conflicts["filter"] = f"FILTER is {physical_filter}, but FILTBAND is {band}."
    return physical_filter or filter_of_band


def _checked_airmass(
    values: HeaderValues, observation: TimeAndPointing, camera: Camera, *, is_real_sky: bool
) -> CheckedAirmass:
    """Return the cross-checked airmass, for the site in the camera's definition or else for that in the header."""
    has_site = bool(camera.latitude_deg and camera.longitude_deg)
    site = Site(camera.latitude_deg, camera.longitude_deg) if has_site else site_in_header(values)
    return check_airmass(values, observation, site if is_real_sky else None)


def merge_headers(primary: Mapping[str, Any], segment: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the primary header with that of the first image, which supplies its WCS and any missing or blank keys."""
    non_blank = {key: value for key, value in primary.items() if value is not None and value != ""}
    return {**segment, **non_blank, **{key: value for key, value in segment.items() if WCS_KEY.fullmatch(key)}}


def translate(
    primary: Mapping[str, Any],
    *,
    segment: Mapping[str, Any] | None = None,
    camera: Camera | None = None,
    name: RawName | None = None,
    file_name: str = "",
) -> ExposureInfo:
    """Return the metadata of one raw.

    Parameters
    ----------
    segment
        Header of the first image, where some test stands wrote a few of their keys; the primary header has precedence.
    camera
        The camera that is expected; chosen by the header if not given.
    name
        Metadata from the file's name, used where the header has none.
    file_name
        The name itself, with or without its folders. It may show what another program has made of the file.

    Raises
    ------
    WrongCameraError
        Raised if the raw is from another camera, or from one that is not defined.
    HeaderError
        Raised, naming the key, if the exposure or the detector cannot be determined.
    ConfigurationError
        Raised if the camera names a translator that does not exist.
    """
    if segment is not None and not primary.get("INSTRUME") and "INSTRUME" in segment:
        primary = {**primary, "INSTRUME": segment["INSTRUME"]}
    camera = choose_camera(primary, camera=camera, name=name)
    if camera.translator not in TRANSLATORS:
        raise ConfigurationError(f"{camera.name}: translator", f"no translator named {camera.translator}")
    header = primary
    if segment is not None:
        if has_rubin_headers(camera):
            header = {**{key: segment[key] for key in ("LSST_NUM", "FILTER") if key in segment}, **primary}
        else:
            header = merge_headers(primary, segment)  # primary headers of other observatories may be almost empty
    early_date_warning = describe_early_date(header, camera)
    path, file_name = file_name, file_name.rpartition("/")[2]
    header = with_standard_keys(with_focuser_keys(header, camera.headers.focus, file_name), camera, name)
    changes: dict[str, Any] = {}
    if not has_rubin_headers(camera):
        header, changes = _apply_origin(header, path, camera)
    try:
        info = TRANSLATORS[camera.translator]().translate(header, camera=camera, name=name)
    except ValidationError as error:
        # Each value was checked as it was read, so only an id out of range can fail here.
        first_error = error.errors()[0]
        raise HeaderError(
            str(first_error["loc"][0]), f"{first_error['input']!r} is impossible: {first_error['msg']}"
        ) from error
    if "n_stacked" in changes:  # a mode of their own keeps stacks out of the baselines of single exposures
        changes["readout_mode"] = f"stack,{info.readout_mode}".removesuffix(",")
    elif info.image_type is ImageType.UNKNOWN and not has_rubin_headers(camera):
        changes["assumption"] = _UNTYPED_ASSUMPTION
    if declared := match_purpose(camera.purposes, read_labels(info.image_type.value, vars(info))):
        changes["declared_purpose"] = declared
    if early_date_warning is not None:
        changes["header_conflicts"] = {"early_date": early_date_warning, **info.header_conflicts}
    return info.model_copy(update=changes) if changes else info


def _apply_origin(header: Mapping[str, Any], path: str, camera: Camera) -> tuple[Mapping[str, Any], dict[str, Any]]:
    """Return the header of a file that another program may have made, and the changes to its `ExposureInfo`."""
    origin = find_origin(header, path)
    values = HeaderValues(header := {**header, **origin.keys})
    image_type = parse_image_type(*(values.text(key) for key in Translator.image_type_keys))
    if not (origin.is_stack or (origin.is_coadd and camera.headers.skip_stacks)):
        guess = f"The header has no image type (IMAGETYP), so a name makes it a {image_type.value}. {_TYPE_REMEDY}"
        return header, {"assumption": guess} if origin.is_guess else {}
    file_name, target = path.rpartition("/")[2], values.text("OBJECT") or ""
    has_target = not _NO_TARGET.fullmatch(target) and len(target) > len("flat") and target.lower() in file_name.lower()
    if master_type := find_master_type(image_type, file_name, has_target=has_target):
        guess = "Its name makes it a master calibration. If it is a single exposure, rename it."
        return as_master_header(header, master_type, camera), {"is_master": True} | (
            {"assumption": guess} if origin.is_guess else {}
        )
    changes: dict[str, Any] = {"n_stacked": origin.n_stacked or 1, "assumption": _STACK_ASSUMPTION}
    return header, changes | ({"exposure_time_s": origin.total_s} if origin.total_s else {})
