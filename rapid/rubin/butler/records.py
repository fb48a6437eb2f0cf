"""Make the Butler's dimension records (its metadata rows) for instruments, detectors and exposures.

These are pure functions. An unknown number becomes NULL in the record, never 0.
"""

from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ExposureInfo

MAX_EXPOSURE_ID = 10**15
"""All exposure ids are smaller: an eight-digit day (YYYYMMDD) and a five-digit sequence number."""

UNKNOWN_FILTER = "unknown"
MAX_NAME_LENGTH = 64
MAX_REASON_LENGTH = 68
MAX_TYPE_LENGTH = 16
MAX_FILTER_LENGTH = 32
"""Maximum lengths of the text fields in the Butler's records."""
ONE_TO_ONE_VISIT_SYSTEM = 0
"""Visit system in which each exposure is a visit."""


def instrument_records(camera: Camera, class_name: str) -> list[tuple[str, list[dict[str, Any]]]]:
    """Return the records of a camera, by dimension, in the order in which they refer to each other.

    Parameters
    ----------
    class_name
        Python class of the camera in the observatory's other software; empty if there is none.
    """
    instrument_id = {"instrument": camera.name}
    return [
        (
            "instrument",
            [
                {
                    "name": camera.name,
                    "visit_max": MAX_EXPOSURE_ID,
                    "exposure_max": MAX_EXPOSURE_ID,
                    "visit_system": ONE_TO_ONE_VISIT_SYSTEM,
                    "detector_max": max(detector.id for detector in camera.detectors) + 1,
                    "class_name": class_name,
                }
            ],
        ),
        (
            "detector",
            [
                {
                    **instrument_id,
                    "id": detector.id,
                    "full_name": detector.name,
                    "raft": detector.raft,
                    "name_in_raft": detector.slot,
                    "purpose": detector.purpose.value,
                }
                for detector in camera.detectors
            ],
        ),
    ]


def is_registered_by_rapid(instrument: Any) -> bool:
    """Whether Rapid Analysis (`instrument_records`) made an instrument's record, and not the observatory's software."""
    return not instrument.class_name or instrument.exposure_max == MAX_EXPOSURE_ID


def filter_record(info: ExposureInfo) -> dict[str, Any]:
    """Return the record of an exposure's filter."""
    return {"instrument": info.camera, "name": filter_name(info), "band": info.band or UNKNOWN_FILTER}


def filter_name(info: ExposureInfo) -> str:
    """Return the name of an exposure's filter, truncated to the Butler's length limit."""
    return (info.physical_filter or UNKNOWN_FILTER)[:MAX_FILTER_LENGTH]


def group_name(info: ExposureInfo) -> str:
    """Return the name of an exposure's group (GROUPID); an exposure without one is its own group."""
    return (info.group_id or str(info.exposure_id))[:MAX_NAME_LENGTH]


def day_record(info: ExposureInfo) -> dict[str, Any]:
    """Return the record of an exposure's observing day."""
    return {"instrument": info.camera, "id": info.day_obs}


def group_record(info: ExposureInfo) -> dict[str, Any]:
    """Return the record of an exposure's group."""
    return {"instrument": info.camera, "name": group_name(info)}


def exposure_record(info: ExposureInfo) -> dict[str, Any]:
    """Return the record of an exposure, in the conventions of the Science Pipelines.

    The exposure time is the requested one. ``seq_start`` and ``seq_end`` span the exposures (snaps) of its group. Azimuths
    are 0 to 360 degrees, and the sky angle is NULL unless the rotator followed the sky. Missing texts become "unknown".
    """
    first_seq_num = info.seq_num - ((info.group_index or 1) - 1)
    n_snaps = info.group_size if info.group_index is not None and info.group_size is not None else None
    exposure_time_s = info.exposure_time_s if info.requested_time_s is None else info.requested_time_s
    is_sky_angle = info.image_type.is_sky and info.rotator_frame == "sky" and info.ra_deg is not None
    return {
        "instrument": info.camera,
        "id": info.exposure_id,
        "obs_id": info.obs_id[:MAX_NAME_LENGTH],
        "day_obs": info.day_obs,
        "group": group_name(info),
        "physical_filter": filter_name(info),
        "seq_num": info.seq_num,
        "seq_start": first_seq_num,
        "seq_end": info.seq_num if n_snaps is None else max(first_seq_num + n_snaps - 1, info.seq_num),
        "exposure_time": exposure_time_s,
        "dark_time": exposure_time_s if info.dark_time_s is None else info.dark_time_s,
        "observation_type": info.image_type.value[:MAX_TYPE_LENGTH],
        "observation_reason": (info.reason or "unknown")[:MAX_REASON_LENGTH],
        "science_program": (info.program or "unknown")[:MAX_NAME_LENGTH],
        "target_name": (info.object_name or "UNKNOWN")[:MAX_NAME_LENGTH],
        "tracking_ra": info.ra_deg,
        "tracking_dec": info.dec_deg,
        "sky_angle": info.rotator_angle_deg if is_sky_angle else None,
        "azimuth": None if info.azimuth_deg is None else info.azimuth_deg % 360.0,
        "zenith_angle": None if info.elevation_deg is None else 90.0 - info.elevation_deg,
        "has_simulated": info.simulated,
        "can_see_sky": info.can_see_sky,
    }
