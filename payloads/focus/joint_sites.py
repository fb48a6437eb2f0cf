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
from rapid.definitions.exposure.purpose import find_series

MAX_PARTNER_SEQ_DISTANCE = 2
"""Maximum difference of sequence numbers in an intra/extra pair if a header has no group."""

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

    It has the same filter, and no other series. If a series has several pairs, they are formed in the order of taking.
    """
    series = _name_series(summary)
    members: dict[int, ExposureT] = {
        other.exposure: other
        for other in others
        if other.exposure != summary.exposure
        and other.image_type == summary.image_type
        and other.metadata.physical_filter == summary.metadata.physical_filter
        and (series is None or _name_series(other) in {series, None})
    }
    in_order: list[MeasuredExposure] = sorted([summary, *members.values()], key=lambda member: member.exposure)

    unpaired: MeasuredExposure | None = None
    for member in in_order:
        if unpaired is None or not _are_pair(unpaired, member):
            unpaired = member
        elif member is summary:
            return members[unpaired.exposure]
        elif unpaired is summary:
            return members[member.exposure]
        else:
            unpaired = None
    return None


def _name_series(summary: MeasuredExposure) -> str | None:
    series = find_series(summary.image_type, summary.info)
    return None if series is None else series.name


def _are_pair(first: MeasuredExposure, second: MeasuredExposure) -> bool:
    names = {_name_series(first), _name_series(second)}
    is_near = second.exposure - first.exposure <= MAX_PARTNER_SEQ_DISTANCE
    belong_together = is_near if None in names else len(names) == 1
    return belong_together and {find_focus_side(first, second), find_focus_side(second, first)} == set(FocusSide)
