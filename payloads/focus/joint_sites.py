"""Choose which fitted donuts share a wavefront, and so form one *site* of the joint fit.

A site is either the two halves of a corner wavefront sensor, or one detector in an intra- and an extra-focal exposure.
"""

from collections.abc import Iterable
from typing import TypeVar

from payloads.focus.exposures import find_focus_side
from payloads.focus.joint_documents import STAMPS_PRODUCT
from payloads.focus.pairs import FocusSide
from payloads.measured import MeasuredDetector, MeasuredExposure
from rapid.definitions.camera.models import DetectorPurpose
from rapid.definitions.camera.store import load_camera

MAX_PARTNER_SEQ_DISTANCE = 2
"""Maximum difference of sequence numbers in an intra/extra pair without a common group."""

StampKeys = dict[int, str]
"""The product keys of the files with fitted donuts, by detector id."""

ExposureT = TypeVar("ExposureT", bound=MeasuredExposure)


def find_stamp_keys(results: Iterable[MeasuredDetector]) -> StampKeys:
    """Return the keys of the fitted donuts of an exposure's detectors."""
    return {result.detector: result.products[STAMPS_PRODUCT] for result in results if STAMPS_PRODUCT in result.products}


def corner_sites(camera_name: str, stamps: StampKeys) -> dict[str, tuple[str, str]]:
    """Return, by raft, the files of the extra- and the intra-focal half of every wavefront sensor that has both."""
    keys_by_raft: dict[str, dict[bool, str]] = {}
    camera = load_camera(camera_name)
    for detector_id, key in stamps.items():
        detector = camera.by_id[detector_id]
        if detector.purpose is DetectorPurpose.WAVEFRONT and detector.z_mm:
            # A positive height is towards the incoming light, so the half at -1.5 mm is the extra-focal one.
            keys_by_raft.setdefault(detector.raft, {})[detector.z_mm < 0] = key
    return {
        raft: (key_by_is_extra_focal[True], key_by_is_extra_focal[False])
        for raft, key_by_is_extra_focal in sorted(keys_by_raft.items())
        if len(key_by_is_extra_focal) == 2
    }


def pair_sites(camera_name: str, extra: StampKeys, intra: StampKeys) -> dict[str, tuple[str, str]]:
    """Return, by detector, the files of an extra- and an intra-focal exposure, if both have one."""
    camera = load_camera(camera_name)
    return {
        camera.by_id[detector_id].name: (extra[detector_id], intra[detector_id])
        for detector_id in sorted(extra.keys() & intra.keys())
        if camera.by_id[detector_id].purpose is DetectorPurpose.SCIENCE
    }


def choose_partner(summary: MeasuredExposure, others: Iterable[ExposureT]) -> ExposureT | None:
    """Return the partner of a donut exposure on the other side of focus; None if there is none.

    The partner is the nearest exposure in the same group. If there is none, it is the nearest one within
    `MAX_PARTNER_SEQ_DISTANCE` sequence numbers. It must have the same filter.
    """
    side = find_focus_side(summary)
    partners = []
    for other in others:
        has_equal_group_id = summary.metadata.group_id == other.metadata.group_id
        is_in_same_group = has_equal_group_id and summary.metadata.group_id is not None
        id_distance = abs(other.exposure - summary.exposure)
        if (
            other.exposure != summary.exposure
            and {side, find_focus_side(other)} == set(FocusSide)
            and other.metadata.physical_filter == summary.metadata.physical_filter
            and (is_in_same_group or id_distance <= MAX_PARTNER_SEQ_DISTANCE)
        ):
            partners.append((not is_in_same_group, id_distance, other))
    return min(partners, key=lambda entry: entry[:2])[2] if partners else None
