"""Find the camera, exposure and detector of a raw from its header, and from the file's name where keys are missing."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import lru_cache
from typing import Any

from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.camera.store import list_camera_names, list_cameras, load_camera
from rapid.definitions.exposure.detector_files import read_detector_key
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.ids import CONTROLLERS, exposure_id_for, make_exposure_id
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import RawName, make_obs_id
from rapid.definitions.exposure.optics_keys import read_optics, read_rig
from rapid.definitions.exposure.times import tai_minus_utc
from rapid.errors import HeaderError, NotFoundError, UndatedRawError, WrongCameraError

_OBS_ID = re.compile(r"([A-Z]{2})_([A-Z])_(\d{8})_(\d{1,6})")
_RAFT_AND_SLOT = re.compile(r"(R[0-9X]{2})[-_]?(S[0-9GW][0-9])")
_GENERIC_INSTRUMENTS = {"lsstcamera", "camera"}
"""Values of INSTRUME that several cameras share; the two-letter camera code (such as MC) then identifies the camera."""

_TEST_STAND_DATE_IDS_END = datetime.fromisoformat("2023-05-24T23:00:00")
"""Test stand 8 numbered its exposures by date until this time (the next one was TS_C_20230524_000906)."""


@dataclass(frozen=True)
class ExposureIdentity:
    """The identifiers of the exposure that a raw belongs to; `ExposureInfo` describes them."""

    exposure_id: int
    obs_id: str
    controller: str
    day_obs: int
    seq_num: int


def _normalise(text: str) -> str:
    return re.sub(r"[^a-z0-9]", "", text.lower())


@lru_cache(maxsize=64)
def _normalise_names(names: tuple[str, ...]) -> frozenset[str]:
    return frozenset(map(_normalise, names))


def _normalised_camera_names(camera: Camera) -> frozenset[str]:
    return _normalise_names((camera.name, *camera.aliases))


def _read_camera_code(values: HeaderValues, name: RawName | None) -> str | None:
    code = values.text("CAMCODE", "TELCODE")
    if code is None and (match := _OBS_ID.match(values.text("OBSID", "IMGNAME") or "")):
        code = match[1]
    return code or (name.code if name else None)


def _guess_instrument(values: HeaderValues, code: str | None) -> str | None:
    """Return the instrument from other keys, for a header without a usable INSTRUME."""
    test_stand = values.text("TSTAND") or ""
    if test_stand.upper().startswith("TS8") or (
        code is None and "RTM" in (values.text("RAFTNAME") or "") and test_stand == ""
    ):
        return "LSST-TS8"
    if values.text("DETNAME") == "RXX_S00" or "aux" in (values.text("TELESCOP") or "").lower():
        return "LATISS"
    return None


def choose_camera(header: Mapping[str, Any], *, camera: Camera | None = None, name: RawName | None = None) -> Camera:
    """Return the camera that took a raw.

    Parameters
    ----------
    camera
        The camera that is expected, if any.
    name
        Metadata from the file's name.

    Raises
    ------
    WrongCameraError
        Raised if the header names another camera than ``camera``, or one that is not defined. Another camera of the same
        model counts too; see `Rig`.
    """
    values = HeaderValues(header)
    camera = _choose_model(values, camera, name)
    if camera.rig.telescopes or camera.rig.camera_ids:
        optics, default = read_optics(values), camera.readout.optics
        has_other_optics = bool(optics and default and optics.has_other_focal_length(default))
        if difference := camera.rig.find_difference(read_rig(values), has_other_optics=has_other_optics):
            raise WrongCameraError(
                f"this raw is from another camera or telescope than {camera.name}: {difference}. If only the name has "
                "changed, add it to `rig` in the camera's definition and restart. A second telescope needs a `rapid up` "
                "with its own folder and --data",
                camera=camera.name,
            )
    return camera


def _choose_model(values: HeaderValues, camera: Camera | None, name: RawName | None) -> Camera:
    """Return the camera that a header's INSTRUME or code names. Raises like `choose_camera`."""
    code = _read_camera_code(values, name)
    instrument = values.text("INSTRUME")
    if instrument is None or _normalise(instrument) in _GENERIC_INSTRUMENTS:
        is_expected = (
            camera is not None and instrument is not None and _normalise(instrument) in _normalised_camera_names(camera)
        )
        instrument = _guess_instrument(values, code) or (
            instrument if is_expected and code in {None, camera and camera.code} else None
        )
    if camera is not None:
        header_camera = instrument or code
        matches = (
            _normalise(instrument) in _normalised_camera_names(camera) if instrument else code in {None, camera.code}
        )
        if not matches:
            raise WrongCameraError(
                f"this raw was taken with {header_camera}, not with {camera.name}",
                camera=camera.name,
                instrument=str(header_camera),
            )
        return camera
    if instrument is not None:
        try:
            return load_camera(instrument)
        except NotFoundError:
            for candidate in list_cameras():
                if _normalise(instrument) in _normalise_names(list_camera_names(candidate)):
                    return load_camera(candidate)
            raise WrongCameraError(
                f"No description of camera {instrument!r}. `rapid camera new FILE` writes one.", instrument=instrument
            ) from None
    for candidate in list_cameras():
        if load_camera(candidate).code == code:
            return load_camera(candidate)
    raise WrongCameraError("the header does not name a camera: no INSTRUME, CAMCODE or OBSID", code_found=code or "")


def _seconds_of_night(begin: datetime, camera: Camera) -> int:
    """Return the whole seconds from the start of the observing day to ``begin``, which is in TAI."""
    shifted = begin - tai_minus_utc(begin) - camera.night_turn
    return shifted.hour * 3600 + shifted.minute * 60 + shifted.second


def has_id_from_time(info: ExposureInfo, camera: Camera) -> bool:
    """Whether an exposure's id was derived from its start time. Another one of the same second would get the same id."""
    return (
        camera.headers.is_numbered_by_time
        and info.begin is not None
        and info.seq_num == _seconds_of_night(info.begin, camera)
    )


def has_guessed_counter(header: Mapping[str, Any], camera: Camera, name: RawName | None) -> bool:
    """Whether an exposure's number comes from a key that may restart, because no person has said otherwise."""
    keys, values = camera.headers, HeaderValues(header)
    has_name = (name and name.exposure_id) or _OBS_ID.match(values.text("OBSID", "IMGNAME") or "")
    if has_name or keys.preset in {"rubin", "decam"} or camera.translator != "lsst":
        return False
    if keys.seq_num is not None:
        return keys.number_by == "counter"
    return values.integer("EXPNUM", "SEQNUM") is not None


def with_seq_num(info: ExposureInfo, seq_num: int, *, day_obs: int | None = None) -> ExposureInfo:
    """Return a copy of an exposure's metadata with another sequence number or day, and the ids that follow from them."""
    day_obs = day_obs or info.day_obs
    exposure_id = exposure_id_for(info.controller, day_obs, seq_num)
    obs_id = make_obs_id(info.obs_id[:2], info.controller, day_obs, seq_num)
    return info.model_copy(
        update={"day_obs": day_obs, "seq_num": seq_num, "exposure_id": exposure_id, "obs_id": obs_id}
    )


def _parse_day_obs(digits: object) -> int | None:
    """Return an observing day, written as YYYYMMDD; None if there is no such date since 1990."""
    try:
        return int(str(digits)) if date.fromisoformat(str(digits)).year >= 1990 else None
    except ValueError:
        return None


def _read_day_obs(values: HeaderValues, begin: datetime | None, camera: Camera) -> int | None:
    for key in ("DAYOBS", "OBS-NITE"):
        day = _parse_day_obs(re.sub(r"\D", "", (values.text(key) or "").split("T")[0].removesuffix(".0")))
        if day is not None:
            return day
    return None if begin is None else camera.day_obs_at(begin - tai_minus_utc(begin))


def identify_exposure(
    header: Mapping[str, Any], *, camera: Camera, name: RawName | None, begin: datetime | None
) -> ExposureIdentity:
    """Return the ids of the exposure that a raw belongs to.

    The keys DAYOBS, SEQNUM and CONTRLLR have priority. Missing values are taken from OBSID, then from the file's name.

    Raises
    ------
    HeaderError
        Raised, naming the key, if neither the header nor the name has a value. It is an `UndatedRawError` if the raw can
        be read under a URI with assigned numbers.
    """
    if name is not None and name.is_stand_in and name.day_obs is not None and name.seq_num is not None:
        day, number = name.day_obs, name.seq_num
        return ExposureIdentity(
            make_exposure_id(day, number), make_obs_id(camera.code, "O", day, number), "O", day, number
        )
    values = HeaderValues(header)
    obs_id = values.text("OBSID", "IMGNAME")
    parsed_id = _OBS_ID.match(obs_id or "") or _OBS_ID.match((name.obs_id if name else None) or "")
    if camera.translator == "ts8" and begin is not None and (begin < _TEST_STAND_DATE_IDS_END or parsed_id is None):
        return _test_stand_identity(values, begin, obs_id, camera)
    controller = (values.text("CONTRLLR") or (parsed_id[2] if parsed_id else "O")).upper()
    if len(controller) != 1 or controller not in CONTROLLERS:
        raise HeaderError("CONTRLLR", f"is {controller!r}, not one of {', '.join(CONTROLLERS)}")
    day_obs = (
        _read_day_obs(values, None, camera)
        or _parse_day_obs(parsed_id[3] if parsed_id else None)
        or _parse_day_obs(name.day_obs if name else None)
    )
    day_obs = day_obs or _read_day_obs(values, begin, camera)
    has_number = bool(parsed_id) or values.integer("SEQNUM") is not None or bool(name and name.seq_num is not None)
    lacks_number = camera.headers.is_numbered_by_time and not has_number
    if begin is None and (lacks_number or (day_obs is None and camera.headers.preset != "rubin")):
        raise UndatedRawError(camera.name, day_obs)
    if day_obs is None:
        raise HeaderError("DAYOBS", "missing, and neither OBSID nor a date gives the day")
    seq_num = values.integer("SEQNUM", high=99_999)
    if seq_num is None and parsed_id:
        seq_num = int(parsed_id[4])
    if seq_num is None and name:
        seq_num = name.seq_num
    if seq_num is None and begin is not None and camera.headers.is_numbered_by_time:
        seq_num = _seconds_of_night(begin, camera)
    if seq_num is None or seq_num > 99_999:
        raise HeaderError("SEQNUM", "missing or not a number from 0 to 99999, and OBSID does not give it")
    default_obs_id = make_obs_id(parsed_id[1] if parsed_id else camera.code, controller, day_obs, seq_num)
    return ExposureIdentity(
        exposure_id=exposure_id_for(controller, day_obs, seq_num),
        obs_id=obs_id if obs_id and _OBS_ID.fullmatch(obs_id) else default_obs_id,
        controller=controller,
        day_obs=day_obs,
        seq_num=seq_num,
    )


def _test_stand_identity(values: HeaderValues, begin: datetime, obs_id: str | None, camera: Camera) -> ExposureIdentity:
    # The test stand took several series a day and restarted its sequence numbers for each, so they are not unique. The
    # id is therefore the header's date to a tenth of a second, whether that is the start or the end of the exposure.
    date = values.text("DATE-OBS", "DATE-BEG") or begin.isoformat()
    exposure_id = int(re.sub(r"\D", "", date[:21]) or 0)
    day_obs = _read_day_obs(values, begin + timedelta(hours=4), camera)  # the stand's day began at 8 h UTC
    if exposure_id == 0 or day_obs is None:
        raise HeaderError("DATE-OBS", "missing, but this test stand derives exposure ids from it")
    seq_num = values.integer("SEQNUM", high=99_999) or 0
    file_name = (values.text("FILENAME") or "").removesuffix(".fits")
    return ExposureIdentity(
        exposure_id=exposure_id,
        obs_id=obs_id or file_name or str(make_exposure_id(day_obs, seq_num)),
        controller=(values.text("CONTRLLR") or "C")[:1].upper(),
        day_obs=day_obs,
        seq_num=seq_num,
    )


def identify_detector(header: Mapping[str, Any], *, camera: Camera, name: RawName | None) -> Detector:
    """Return the detector that a raw belongs to.

    For cameras of other observatories, the detector in the URI or in the images' headers comes first.
    Then come RAFTBAY and CCDSLOT, CHIPID, the file's name, and the CCD's serial number. A camera with one raft accepts
    any raft name, because test stands use arbitrary names for the raft's position.

    Raises
    ------
    HeaderError
        Raised if no detector is given, or one that this camera does not have.
    """
    if len(camera.detectors) == 1:
        return camera.detectors[0]
    if camera.headers.preset != "rubin":
        number = name.detector if name else None
        if matching_detector := camera.by_id.get(-1 if number is None else number) or read_detector_key(header, camera):
            return matching_detector
    values = HeaderValues(header)
    header_raft, header_slot = values.text("RAFTBAY", "RAFTNAME"), values.text("CCDSLOT", "SENSNAME")
    candidates: list[str] = []
    if header_raft and header_slot:
        candidates.append(f"{header_raft}_{header_slot}")
    if match := _RAFT_AND_SLOT.search(values.text("CHIPID", "DETNAME", "CCDNAME") or ""):
        candidates.append(f"{match[1]}_{match[2]}")
    if name and name.detector_name:
        candidates.append(name.detector_name)
    for candidate in candidates:
        if candidate in camera.by_name:
            return camera.by_name[candidate]
    if len({detector.raft for detector in camera.detectors}) == 1:
        by_slot = {detector.slot: detector for detector in camera.detectors}
        for slot in (header_slot, *(candidate.rsplit("_", 1)[-1] for candidate in candidates)):
            if slot in by_slot:
                return by_slot[slot]
        if matching_detector := by_slot.get(_find_slot_by_serial(values)):
            return matching_detector
    serial = _read_serial(values)
    for detector in camera.detectors:
        if serial and detector.serial == serial:
            return detector
    if not candidates and name and name.detector is not None and name.detector in camera.by_id:
        return camera.by_id[name.detector]
    if candidates:
        raise HeaderError(
            "RAFTBAY, CCDSLOT", f"{candidates[0]} is not a detector of {camera.name}", detector_name=candidates[0]
        )
    raise HeaderError("RAFTBAY, CCDSLOT", "missing, and no other key gives the detector")


def _read_serial(values: HeaderValues) -> str | None:
    serial = values.text("LSST_NUM", "DETSER")
    return serial.removesuffix("-Dev") if serial else None


def _find_slot_by_serial(values: HeaderValues) -> str:
    """Return the slot of a CCD from its position in LSSTCam or ComCam, where the rafts were moved unchanged."""
    serial = _read_serial(values)
    for camera_name in ("LSSTCam", "LSSTComCam"):
        for detector in load_camera(camera_name).detectors:
            if serial and detector.serial == serial:
                return detector.slot
    return ""


def identify_ccd_type(header: Mapping[str, Any], segment: Mapping[str, Any]) -> str | None:
    """Return the CCD type of a raw, E2V or ITL; None if the headers do not give it.

    The result selects the variant in `Camera.detector`, for test stands that tested CCDs of both vendors.

    Parameters
    ----------
    header, segment
        Primary header, and header of the first image segment.
    """
    for text in (HeaderValues(header).text("CCD_MANU"), _read_serial(HeaderValues(header))):
        for vendor in ("E2V", "ITL"):
            if (text or "").upper().startswith(vendor):
                return vendor
    section = re.sub(r"\s", "", HeaderValues(segment).text("DATASEC") or "")
    return {"[11:522,1:2002]": "E2V", "[4:512,1:2000]": "ITL"}.get(section)
