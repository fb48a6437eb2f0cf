"""File names and ids of exposures and raws, by the present and former conventions of the Rubin Observatory.

A known file name gives the exposure and detector before the file is read. For other names the header decides.
"""

import re
from functools import lru_cache
from typing import Any

from pydantic import Field

from rapid.definitions.exposure.ids import (  # noqa: F401 - part of this public module
    CONTROLLERS,
    N_SEQ_NUMS,
    controller_offset,
    exposure_id_for,
    exposure_id_to_seq_num,
    make_exposure_id,
)
from rapid.documents import FrozenModel

__all__ = [
    "RawName",
    "parse_raw_name",
]


_OBS_ID = re.compile(r"(?P<code>[A-Z]{2})_(?P<controller>[A-Z])_(?P<day_obs>\d{8})_(?P<seq_num>\d{5,6})")
_SENSOR = re.compile(r"(?P<raft>R[0-9X]{2})[-_](?P<slot>S[0-9GW][0-9])")
_ANY_SENSOR = re.compile(r"(?P<raft>[A-Za-z0-9]+)[-_/](?P<slot>[A-Za-z0-9]+)")
_SENSOR_WITHOUT_RAFT = re.compile(r"[A-Za-z][A-Za-z0-9]*")
_OLD_NAME = re.compile(r"(?P<exposure>\d{13,15})(?:-(?P<raft>R[\dTM-]+)-(?P<slot>S\w\d))?-det(?P<detector>\d{3})")
RAW_ENDING = r"\.(?:xisf|(?:fits?|fts)(?:\.(?:fz|gz|bz2|xz|z|zst|lz4|zip))?)"
"""Pattern for the suffix of a FITS or XISF file. Unsupported compressions match too, so that they are reported."""

_RAW_SUFFIX = re.compile(f"{RAW_ENDING}$", re.IGNORECASE)
_NUMBERED_NAME = re.compile(rf".+{RAW_ENDING}#seq=(?P<seq_num>\d{{1,5}})", re.IGNORECASE)

STAND_IN_FRAGMENT = r"#day=(?P<day_obs>\d{8})&seq=(?P<seq_num>\d{1,5})"
"""Pattern for the part of a URI that numbers a raw without a start time; see `rapid.outside.arrival.undated_files`."""
_STAND_IN = re.compile(rf"(?P<file>.+{RAW_ENDING}){STAND_IN_FRAGMENT}(?P<rest>#detector=.*)?", re.I | re.S)


class RawName(FrozenModel):
    """The metadata in the name of a raw."""

    obs_id: str | None = None
    code: str | None = Field(default=None, description="Two letters of the camera: MC, CC, AT, TS.")
    controller: str | None = None
    day_obs: int | None = None
    seq_num: int | None = None
    exposure_id: int | None = None
    detector_name: str | None = None
    detector: int | None = None
    is_guider: bool = False
    is_stand_in: bool = Field(
        default=False, description="Whether the day and number were assigned, because the header has no start time."
    )


def split_stand_in_uri(uri: str) -> tuple[str, tuple[int, int] | None]:
    """Return a URI without its assigned observing day and sequence number, and these two if it has them.

    Examples
    --------
    >>> split_stand_in_uri("a.fits#day=20261120&seq=7#detector=3&hdu=5"), split_stand_in_uri("a.fits")
    (('a.fits#detector=3&hdu=5', (20261120, 7)), ('a.fits', None))
    """
    match = _STAND_IN.fullmatch(uri) if "#day=" in uri else None
    if match is None:
        return uri, None
    return match["file"] + (match["rest"] or ""), (int(match["day_obs"]), int(match["seq_num"]))


def make_obs_id(code: str, controller: str, day_obs: int, seq_num: int) -> str:
    """Return the observatory's name of an exposure (its OBSID).

    Examples
    --------
    >>> make_obs_id("MC", "O", 20251115, 226)
    'MC_O_20251115_000226'
    """
    return f"{code}_{controller}_{day_obs}_{seq_num:06d}"


def raw_key(camera: str, obs_id: str, detector_name: str, *, guider: bool = False) -> str:
    """Return the path of a raw by the observatory's convention, relative to the bucket or directory.

    Examples
    --------
    >>> raw_key("LSSTCam", "MC_O_20251115_000226", "R22_S11")
    'LSSTCam/20251115/MC_O_20251115_000226/MC_O_20251115_000226_R22_S11.fits'
    """
    day_obs = obs_id.split("_")[2]
    suffix = "_guider" if guider else ""
    return f"{camera}/{day_obs}/{obs_id}/{obs_id}_{detector_name}{suffix}.fits"


# Cached, because the event, the listing, the check and the message of an arriving raw each need its name.
@lru_cache(maxsize=1024)
def parse_raw_name(path: str) -> RawName | None:
    """Return the metadata in a raw's path; None if the name is not that of a raw.

    A FITS file with an unknown kind of name gives an empty `RawName`: its header decides.
    """
    name, stand_in = split_stand_in_uri(path.rsplit("/", 1)[-1])
    if stand_in is not None:
        plain_name = parse_raw_name(name)
        numbers = {"day_obs": stand_in[0], "seq_num": stand_in[1], "is_stand_in": True}
        return plain_name and plain_name.model_copy(update=numbers)
    if numbered_match := _NUMBERED_NAME.fullmatch(name):  # see `rapid.outside.arrival.exposure_numbers`
        return RawName(seq_num=int(numbered_match["seq_num"]))
    name, _, detector_fragment = name.partition("#detector=")  # see `rapid.definitions.exposure.detector_files`
    if name.startswith(".") or not _RAW_SUFFIX.search(name):
        return None
    fields: dict[str, Any] = {"is_guider": "_guider" in name}
    if detector_fragment:
        fields["detector"] = int(detector_fragment.partition("&")[0])
    stem = _RAW_SUFFIX.sub("", name)
    if old_name_match := _OLD_NAME.fullmatch(stem):
        if len(old_name_match["exposure"]) == 13:  # longer ids are test-stand dates, or have six-digit sequence numbers
            exposure_id = int(old_name_match["exposure"])
            fields.update(exposure_id=exposure_id, seq_num=exposure_id_to_seq_num(exposure_id))
        if old_name_match["raft"]:
            fields["detector_name"] = f"{old_name_match['raft']}_{old_name_match['slot']}"
        if not (old_name_match["raft"] or "").startswith("RTM"):  # test stands number detectors across all tested rafts
            fields["detector"] = int(old_name_match["detector"])
        return RawName(**fields)
    if obs_id_match := _OBS_ID.search(stem):
        day_obs, seq_num = int(obs_id_match["day_obs"]), int(obs_id_match["seq_num"])
        fields.update(
            obs_id=make_obs_id(obs_id_match["code"], obs_id_match["controller"], day_obs, seq_num),
            code=obs_id_match["code"],
            controller=obs_id_match["controller"],
            day_obs=day_obs,
            seq_num=seq_num,
            exposure_id=exposure_id_for(obs_id_match["controller"], day_obs, seq_num) if seq_num < N_SEQ_NUMS else None,
        )
    if sensor := _SENSOR.search(stem):
        fields["detector_name"] = f"{sensor['raft']}_{sensor['slot']}"
    return RawName(**fields)


def is_expected_sensors(path: str) -> bool:
    """Whether a path is the file that lists the sensors read out in an exposure."""
    return path.endswith("_expectedSensors.json")


def parse_expected_sensors(document: Any) -> frozenset[str]:
    """Return the detector names that an ``_expectedSensors.json`` document lists.

    Parameters
    ----------
    document
        The decoded JSON; ``expectedSensors`` may be a list of names or a mapping by name.

    Raises
    ------
    ValueError
        Raised if it has no list of valid detector names.
    """
    sensors = document.get("expectedSensors") if isinstance(document, dict) else None
    if isinstance(sensors, dict):
        sensors = list(sensors)
    if not isinstance(sensors, list) or not all(isinstance(name, str) for name in sensors):
        raise ValueError("expectedSensors must be a list of detector names, or a mapping by name")
    names = set()
    for name in sensors:
        if _SENSOR_WITHOUT_RAFT.fullmatch(name):
            names.add(name)
            continue
        match = _ANY_SENSOR.fullmatch(name) or _SENSOR.search(name.replace("/", "_"))
        if match is None:
            raise ValueError(f"expectedSensors: {name!r} is not a detector name")
        names.add(f"{match['raft']}_{match['slot']}")
    return frozenset(names)
