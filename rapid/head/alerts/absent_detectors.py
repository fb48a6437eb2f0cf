"""Find a kind of detector whose raws never arrive, as happens if the camera writes them to a place that is not watched."""

import time
from collections.abc import Iterable
from datetime import datetime

from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.head.exposures import ArrivingExposure
from rapid.stores.alerts.models import Reading

KIND_NAMES = {DetectorPurpose.SCIENCE: "science CCDs", DetectorPurpose.WAVEFRONT: "wavefront sensors"}
"""The kinds that are checked. Guiders are not, because they write files only while they guide."""

N_EXPOSURES = 2
"""Number of consecutive exposures that must lack a kind. A single one is more likely a failed transfer."""


def measure_absent_kinds(
    camera: Camera, exposures: Iterable[ArrivingExposure], now: datetime, *, missing_after_s: float
) -> Reading:
    """Return the number and the names of the kinds of which the last live exposures have no raw at all."""
    cutoff_s = time.monotonic() - missing_after_s
    live = [exposure for exposure in exposures if exposure.stamp and not exposure.stamp.is_archival]
    n_settled = sum(exposure.first_arrival_s <= cutoff_s for exposure in live)
    names = []
    if n_settled >= N_EXPOSURES:
        # The newer exposures count too, so that the alert is resolved as soon as a raw arrives.
        settled, newer = live[n_settled - N_EXPOSURES : n_settled], live[n_settled:]
        absent = set.intersection(*(_find_expected_kinds(camera, exposure) for exposure in settled))
        for exposure in (*settled, *newer):
            absent -= {camera.by_id[detector].purpose for detector in _list_arrived(exposure) & camera.by_id.keys()}
        names = [name for kind, name in KIND_NAMES.items() if kind in absent]
    return Reading(at=now, value=len(names), detail=" and the ".join(names))


def _list_arrived(exposure: ArrivingExposure) -> set[int]:
    return {detector for detector, _ in exposure.uris} | exposure.quarantine_reasons.keys()


def _find_expected_kinds(camera: Camera, exposure: ArrivingExposure) -> set[DetectorPurpose]:
    """Return the kinds that the camera has read out. Without its list, that is all kinds if one has arrived in full."""
    if exposure.read_out_names is not None:
        return {camera.by_name[name].purpose for name in exposure.read_out_names & camera.by_name.keys()}
    kinds, arrived = {detector.purpose for detector in camera.detectors}, _list_arrived(exposure)
    incomplete_kinds = {detector.purpose for detector in camera.detectors if detector.id not in arrived}
    return kinds if kinds - incomplete_kinds else set()
