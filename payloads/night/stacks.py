"""Sort exposures into the groups that can be stacked, weigh them, and choose those that add depth.

A grade tells the observer whether to act. What an exposure adds to a stack is another question: haze makes it Bad and
moonlight does not, yet the hazy one may be worth more.
"""

import math
import statistics
from bisect import bisect
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from payloads.night.fields import number_fields
from payloads.night.season import GradedExposure
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.photometry import MIN_OTHER_FILTER_MAG
from payloads.verdict.grades import KEPT_GRADES, Judgement
from rapid.base.runtime.iterables import group_by
from rapid.definitions.camera.readout import Optics, Readout
from rapid.definitions.exposure.filter_names import normalise_filter
from rapid.definitions.exposure.target_names import normalise_target

MIN_USEFUL_WEIGHT = 0.05
"""Weight of a Bad exposure, relative to the median keeper, from which it is worth stacking.

If half of all exposures are left out just below it, the stack loses less than 0.03 mag.
"""


class StackKey(NamedTuple):
    """What the exposures of one stack have in common.

    Attributes
    ----------
    field
        A number for their position on the sky; None if neither coordinates nor stars give one.
    geometry
        The binning, size and optics, as far as they differ from the camera's definition.
    unnamed_filter
        A number that tells apart the filters which no header names; 0 for that of the brightest night.
    """

    target: str
    field: int | None
    physical_filter: str
    geometry: str
    unnamed_filter: int = 0


@dataclass(frozen=True)
class StackPlan:
    """The stacks of one camera's exposures of the sky.

    Attributes
    ----------
    weights
        By exposure id. The best exposure of each stack has 1, and one without an effective exposure time has none.
    useful_rejects
        The weights of the Bad exposures that are only fainter, and deepen their stack.
    first_of_panels
        The keepers with which a field begins. A new field is no pointing error if further exposures show it.
    """

    stacks: dict[StackKey, list[GradedExposure]]
    weights: dict[int, float]
    useful_rejects: dict[int, float]
    first_of_panels: frozenset[int] = frozenset()

    def is_chosen(self, exposure: GradedExposure, grades: Collection[Judgement]) -> bool:
        """Return whether an exposure has one of some grades; without any, whether it adds depth.

        The exposures of a focus sweep are no keepers.
        """
        if exposure.is_sky and not grades:
            return self.adds_depth(exposure)
        if exposure.is_for_focus and set(grades) <= KEPT_GRADES:
            return False
        return exposure.grade in (grades or KEPT_GRADES) and not exposure.is_doubtful_reject

    def choose_lights(self, grades: Collection[Judgement] = ()) -> dict[StackKey, list[GradedExposure]]:
        """Return the chosen exposures of each stack, without snapshots and those of focus sweeps."""
        lights = {}
        for key, exposures in self.stacks.items():
            chosen = [
                exposure
                for exposure in exposures
                if self.is_chosen(exposure, grades) and not (exposure.is_for_focus or exposure.is_snapshot)
            ]
            if chosen:
                lights[key] = chosen
        return lights

    def adds_depth(self, exposure: GradedExposure) -> bool:
        """Return whether an exposure deepens its stack without damaging it."""
        is_useful = exposure.exposure_id in self.useful_rejects or exposure.exposure_id in self.first_of_panels
        return _is_sound_keeper(exposure) or is_useful


def plan_stacks(exposures: Iterable[GradedExposure]) -> StackPlan:
    """Return the stacks of some exposures, which are given in time order."""
    sky = [exposure for exposure in exposures if exposure.is_sky]
    n_matched = Counter(exposure.placement.origin for exposure in sky if exposure.placement)
    stacks = _group(sky)
    weights: dict[int, float] = {}
    useful_rejects: set[int] = set()
    for members in stacks.values():
        measured = [exposure for exposure in members if exposure.effective_fraction is not None]
        if measured:
            weights |= _weigh(measured)
            useful_rejects |= _find_useful_rejects(measured, weights)
    panels = frozenset(exposure.exposure_id for exposure in sky if _begins_panel(exposure, n_matched))
    return StackPlan(stacks, weights, {exposure_id: weights[exposure_id] for exposure_id in useful_rejects}, panels)


def _begins_panel(exposure: GradedExposure, n_matched: Counter[int]) -> bool:
    """Return whether a keeper has other stars than the exposures before it, and later ones have stayed on these."""
    return exposure.grade in KEPT_GRADES and not exposure.is_for_focus and n_matched[exposure.exposure_id] > 1


def _is_sound_keeper(exposure: GradedExposure) -> bool:
    shows_other_stars = exposure.cause == CauseKind.WRONG_FIELD and not exposure.is_overridden
    return exposure.is_sky and exposure.grade in KEPT_GRADES and not (exposure.is_for_focus or shows_other_stars)


def _group(exposures: Sequence[GradedExposure]) -> dict[StackKey, list[GradedExposure]]:
    fields = number_fields(exposures)
    fields_of_targets = defaultdict(set)
    for exposure in exposures:
        if exposure.exposure_id in fields and _is_sound_keeper(exposure):
            fields_of_targets[normalise_target(exposure.target)].add(fields[exposure.exposure_id])

    geometries = {mode: _name_geometry(mode) for mode in {exposure.readout_mode for exposure in exposures}}
    stacks = defaultdict(list)
    for exposure in exposures:
        target = normalise_target(exposure.target)
        field = fields.get(exposure.exposure_id)
        if field is None and len(fields_of_targets[target]) == 1:
            (field,) = fields_of_targets[target]
        key = StackKey(target, field, normalise_filter(exposure.physical_filter), geometries[exposure.readout_mode])
        stacks[key].append(exposure)
    return {
        key._replace(unnamed_filter=number): members
        for key, of_key in stacks.items()
        for number, members in _split_by_unnamed_filter(of_key).items()
    }


def _split_by_unnamed_filter(exposures: Sequence[GradedExposure]) -> dict[int, list[GradedExposure]]:
    """Return the exposures by the number of their filter. Nights whose loss of light agrees share one."""
    levels_mag = [0.0]
    for step_mag in sorted({exposure.filter_step_mag for exposure in exposures}):
        if step_mag > levels_mag[-1] + MIN_OTHER_FILTER_MAG:
            levels_mag.append(step_mag)
    return group_by(exposures, lambda exposure: bisect(levels_mag, exposure.filter_step_mag) - 1)


def _name_geometry(readout_mode: str) -> str:
    readout = Readout.geometry_from_name(readout_mode)
    return Readout(binning=readout.binning, size=readout.size, optics=Optics.from_mode_name(readout_mode)).name


def _weigh(exposures: Sequence[GradedExposure]) -> dict[int, float]:
    """Return weights in proportion to the effective exposure time, for one FWHM and one background in all nights."""
    sound = [exposure for exposure in exposures if _is_sound_keeper(exposure) or exposure.is_only_fainter] or exposures
    typical_fwhm = statistics.median([exposure.usual_fwhm for exposure in sound if exposure.usual_fwhm] or [1.0])
    darkest = min((exposure.sky_variance for exposure in sound if exposure.sky_variance), default=None)

    depths = {exposure.exposure_id: _measure_depth(exposure, typical_fwhm, darkest) for exposure in exposures}
    best = max(depths[exposure.exposure_id] for exposure in sound) or 1.0
    return {exposure_id: round(min(depth / best, 1.0), 3) for exposure_id, depth in depths.items()}


def _measure_depth(exposure: GradedExposure, typical_fwhm: float, darkest: float | None) -> float:
    fwhm = exposure.fwhm or typical_fwhm
    # The verdict gives no credit for stars that are sharper than usual.
    graded = (exposure.effective_fraction or 0.0) / min(fwhm, exposure.usual_fwhm or typical_fwhm) ** 2
    if not graded and exposure.grade in KEPT_GRADES:
        graded = math.inf  # An observer has overruled the verdict's total loss, so only the measurements count.

    # The verdict also leaves out moonlight, and any loss on which the user has set a limit.
    measured = 1.0 / fwhm**2
    if exposure.transparency is not None:
        measured *= min(exposure.transparency, 1.0) ** 2
    if darkest and exposure.sky_variance:
        measured *= darkest / exposure.sky_variance
    return (exposure.exposure_time_s or 1.0) * min(graded, measured)


def _find_useful_rejects(exposures: Sequence[GradedExposure], weights: dict[int, float]) -> set[int]:
    of_keepers = [weights[exposure.exposure_id] for exposure in exposures if _is_sound_keeper(exposure)]
    min_weight = MIN_USEFUL_WEIGHT * statistics.median(of_keepers or [1.0])
    fainter = [exposure.exposure_id for exposure in exposures if exposure.is_only_fainter]
    return {exposure_id for exposure_id in fainter if weights[exposure_id] > min_weight}
