"""The factor that levels a mosaic after the flat.

A flat that is built here has the mean 1 on each CCD, so the CCDs keep their different responses, and each has its own
zero point. The levels of the build's inputs give the ratios of these responses.
"""

from collections import Counter
from collections.abc import Collection
from statistics import fmean, median

import numpy as np

from payloads.isr.gains import find_gain_change
from payloads.measured import get_number
from payloads.plugin import Frame
from rapid.stores.results.models import CalibRecord, DetectorResult
from rapid.stores.results.store import ResultsStore


def find_flat_scale(frame: Frame, results: ResultsStore) -> float | None:
    """Return the factor that gives a flat-fielded image the median response of the science CCDs; None if it is unknown."""
    flat_id = frame.calib_ids.get("flat")
    if flat_id is None or "flat" not in frame.applied or len(frame.camera.science_ids) < 2:
        return None
    record = results.calib(frame.info.camera, flat_id)
    if record.build_exposure is None:
        return None

    builds = results.results(record.build_exposure, camera=record.camera)
    levels = _read_levels(builds, record, results)
    science_levels = [level for detector, level in levels.items() if detector in frame.camera.science_ids]
    if record.detector not in levels or not science_levels:
        return None

    # A photon transfer curve that is newer than the flat changes the gains of each CCD by another factor.
    amps, flat = frame.detector.amps, frame.calibs.get("flat")
    gains = np.array([get_number(frame.amps.get(amp.name, {}), "gain_electron_per_adu") or amp.gain for amp in amps])
    gain_change = find_gain_change(amps, flat, gains) if flat else 1.0
    return median(science_levels) / levels[record.detector] / gain_change


def _read_levels(builds: Collection[DetectorResult], record: CalibRecord, results: ResultsStore) -> dict[int, float]:
    """Return the levels of a flat's CCD and of those with the usual inputs, as if all had had the light of those inputs."""
    found = {
        build.detector: (frozenset(build.provenance.inputs), level)
        for build in builds
        if build.is_build and (level := get_number(build.metrics, "input_level_mean_electron"))
    }
    own_inputs, own_level = found.get(record.detector, (None, 0.0))
    if own_inputs != frozenset(record.inputs):
        return {}
    [(usual, _)] = Counter(exposures for exposures, _ in found.values()).most_common(1)
    levels = {detector: level for detector, (exposures, level) in found.items() if exposures == usual}
    if own_inputs == usual:
        return levels

    # The other CCDs have seen the light of each input, whether or not it is in their flats.
    lights = {exposure: _read_exposure(results, record.camera, exposure) for exposure in usual | own_inputs}
    witnesses = set(levels).intersection(*lights.values())
    ratios = [
        fmean(lights[one][detector] for one in usual) / fmean(lights[one][detector] for one in own_inputs)
        for detector in witnesses
    ]
    return levels | {record.detector: own_level * median(ratios)} if ratios else {}


def _read_exposure(results: ResultsStore, camera: str, exposure: int) -> dict[int, float]:
    """Return the level of each CCD in one exposure of the flat."""
    return {
        result.detector: level
        for result in results.results(exposure, camera=camera)
        if not result.is_build and (level := get_number(result.metrics, "image_median_electron") or 0.0) > 0
    }
