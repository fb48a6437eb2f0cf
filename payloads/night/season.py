"""Add up and compare the exposures of a target over several nights."""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence

from pydantic import Field

from payloads.measured import get_number
from payloads.night.exposures import NightExposure, find_check
from payloads.night.graded import ReportedExposure, describe_exposure, get_star_shape, measured_fwhm
from payloads.night.models import ReportModel
from payloads.night.targets import CountedExposure, TargetTime, add_up_targets, is_survey, make_target_test
from payloads.night.totals import NightOfExposures, get_computed_grade
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.groups.photometry import Placement
from payloads.verdict.features.groups.setup import SAME_FIELD_FRACTION
from payloads.verdict.verdict import Judgement, LimitedQuantity
from rapid.base.runtime.memo import Memo
from rapid.definitions.camera.geometry import extent_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.target_names import normalise_target, select_targets

MIN_POINTING_TOLERANCE_ARCSEC = 60.0
"""Offset below which headers never show two fields. A mount's reported position drifts even while it is guided."""

DEPTH_QUANTITIES = frozenset({LimitedQuantity.TRANSPARENCY, LimitedQuantity.SKY, LimitedQuantity.EFFECTIVE_TIME})
"""The quantities whose loss a weight makes up for."""

DAMAGING_CAUSES = frozenset({
    CauseKind.OVEREXPOSED, CauseKind.READ_OUT_FAILED, CauseKind.WRONG_FIELD, CauseKind.PATCHY_CLOUDS, CauseKind.DARK_PART,
    CauseKind.STRAY_LIGHT, CauseKind.EXCESS_NOISE,
})  # fmt: skip
"""The causes that leave a pattern in a stack, although the stars have their usual shape."""
CAUSES_OF_SKY = frozenset({CauseKind.OVEREXPOSED, CauseKind.TRACKING, CauseKind.FOCUS, CauseKind.DOUBLE_STARS})
HIDDEN_BY_CLOUD = CauseKind.NO_STARS, "cloud"
"""The causes that no usable dark or flat has."""


class GradedExposure(ReportedExposure):
    """An exposure of any type, with the numbers of its verdict from which its weight follows."""

    grade: Judgement = Field(description="The observer's grade, else the one with hindsight.")
    is_sky: bool
    is_overridden: bool
    may_be_calibration: bool = Field(default=False, description="Whether it has neither an image type nor stars.")
    grade_at_the_time: Judgement = Field(description="The grade of the stored verdict, which the observers saw.")
    effective_fraction: float | None = Field(description="The effective exposure time over the exposure time.")
    usual_fwhm: float | None = Field(description="The FWHM to which `effective_fraction` refers.")
    sky_variance: float | None = Field(description="Of the background, per second and per square of the FWHM's unit.")
    is_only_fainter: bool = Field(
        default=False,
        description="Whether it is Bad only for faint stars or a bright sky, and no observer has said so.",
    )
    ra_deg: float | None = None
    dec_deg: float | None = None
    pointing_tolerance_deg: float = Field(default=0.0, description="Maximum offset between exposures of one field.")
    placement: Placement | None = Field(default=None, description="Its position by its matched stars.")
    readout_mode: str = ""
    is_snapshot: bool = Field(default=False, description="Whether it only served to frame or acquire the target.")
    filter_step_mag: float = Field(default=0.0, description="The light that a filter takes which no header names.")

    @property
    def is_doubtful_reject(self) -> bool:
        """Whether it is Bad, but may be a dark or a flat. No list has it, because a script may delete the rejects."""
        return self.may_be_calibration and self.grade is Judgement.BAD and not self.is_overridden

    @property
    def is_regraded(self) -> bool:
        """Whether hindsight has changed the grade, and no observer has overridden it."""
        return not self.is_overridden and self.grade is not self.grade_at_the_time

    @property
    def effective_time_s(self) -> float | None:
        """The effective exposure time."""
        return self.effective_fraction and round(self.effective_fraction * self.exposure_time_s, 3)


class NightYield(ReportModel):
    """What one night has added."""

    day_obs: int
    targets: list[TargetTime] | None = Field(description="Null while the night has not been graded with hindsight.")


class Season(ReportModel):
    """The time of each target over several nights."""

    camera: str
    is_survey: bool = Field(description="Whether the targets are programs, and the filters bands.")
    fwhm_unit: str = Field(description="Unit of the FWHM: ″, or px if the pixel scale is unknown.")
    targets: list[TargetTime] = Field(description="Time by target and filter, over all graded nights.")
    nights: list[NightYield] = Field(description="Oldest first. Each target is spelled as in `targets`.")


def may_be_calibration(exposure: NightExposure) -> bool:
    """Return whether an exposure has neither an image type nor stars. It may be a dark or a flat, so it is no reject."""
    causes = exposure.verdict.causes_to_correct if exposure.verdict else ()
    shows_sky = any(cause.kind in CAUSES_OF_SKY or (cause.kind, cause.variant) == HIDDEN_BY_CLOUD for cause in causes)
    has_stars = get_star_shape(exposure, "psf_sigma_px_median") is not None
    return exposure.image_type == "unknown" and not has_stars and not shows_sky


def grade_exposures(
    night: NightOfExposures[NightExposure],
    camera: Camera,
    stored: Iterable[NightExposure] = (),
    observer_limits: Collection[tuple[str, float]] = (),
    *,
    memo: Memo | None = None,
) -> list[GradedExposure]:
    """Return the exposures of a night in the order of their start.

    Parameters
    ----------
    stored
        The exposures with the verdicts that observers saw.
    observer_limits
        The quantity and the value of each limit that an observer has set for the night.
    memo
        What an earlier call has computed for this night.
    """
    at_the_time = {exposure.exposure: exposure for exposure in stored}
    modes = {exposure.metadata.readout_mode for exposure in night.exposures}
    tolerances_deg = {mode: _find_pointing_tolerance_deg(camera_in_mode(camera, mode)) for mode in modes}

    graded, memo = [], memo or Memo()
    for exposure in night.exposures:
        exposure_id, tolerance_deg = exposure.exposure, tolerances_deg[exposure.metadata.readout_mode]
        inputs = night.select_one(exposure), at_the_time.get(exposure_id, exposure), observer_limits
        graded.append(memo.call(("grade", exposure_id), _grade_one, *inputs, camera.has_pixel_scale, tolerance_deg))
    return sorted(graded, key=lambda exposure: str(exposure.begin or ""))


def _grade_one(
    night: NightOfExposures[NightExposure],
    stored: NightExposure,
    observer_limits: Collection[tuple[str, float]],
    has_pixel_scale: bool,
    tolerance_deg: float,
) -> GradedExposure:
    (exposure,) = night.exposures
    header = exposure.metadata
    has_coordinates = bool(header.ra_deg or header.dec_deg)  # Software without a mount writes zeros.
    reported = describe_exposure(exposure, night, has_pixel_scale=has_pixel_scale)
    grade, fwhm = reported.grade or Judgement.CANNOT_TELL, reported.fwhm
    on_fwhm = find_check(exposure, LimitedQuantity.IMAGE_QUALITY)
    usual_ratio = on_fwhm.baseline / on_fwhm.value if on_fwhm and on_fwhm.baseline and on_fwhm.value else 1.0
    return GradedExposure(
        **dict(reported) | {"grade": grade},
        is_sky=exposure.is_sky,
        may_be_calibration=may_be_calibration(exposure),
        is_overridden=grade is not _read_grade(exposure),
        grade_at_the_time=_read_grade(stored),
        effective_fraction=_read_effective_fraction(exposure),
        usual_fwhm=fwhm and fwhm * usual_ratio,
        sky_variance=_read_sky_variance(exposure, reported),
        is_only_fainter=exposure.exposure not in night.observer_overrides
        and _is_only_fainter(exposure, reported, observer_limits),
        ra_deg=header.ra_deg if has_coordinates else None,
        dec_deg=header.dec_deg if has_coordinates else None,
        pointing_tolerance_deg=tolerance_deg,
        placement=exposure.verdict.placement if exposure.verdict else None,
        readout_mode=header.readout_mode,
        is_snapshot=exposure.image_type == ImageType.ACQ,
        filter_step_mag=_read_filter_step_mag(exposure),
    )


def _read_filter_step_mag(exposure: NightExposure) -> float:
    causes = exposure.verdict.causes if exposure.verdict else ()
    return next((cause.size or 0.0 for cause in causes if cause.kind is CauseKind.UNNAMED_FILTER), 0.0)


def _find_pointing_tolerance_deg(camera: Camera) -> float:
    x_min, x_max, y_min, y_max = extent_mm(camera)
    side_arcsec = min(x_max - x_min, y_max - y_min) * camera.plate_scale_arcsec_per_mm
    return max(SAME_FIELD_FRACTION * side_arcsec, MIN_POINTING_TOLERANCE_ARCSEC) / 3600.0


def _is_only_fainter(
    exposure: NightExposure, reported: ReportedExposure, observer_limits: Collection[tuple[str, float]]
) -> bool:
    verdict = exposure.verdict
    if verdict is None or reported.grade is not Judgement.BAD or reported.fwhm is None or reported.is_for_focus:
        return False

    failed = [check for check in verdict.checks if check.judgement is Judgement.BAD]
    is_rejected_by_observer = any((check.requirement, check.limit) in observer_limits for check in failed)
    if is_rejected_by_observer or any(check.requirement not in DEPTH_QUANTITIES for check in failed):
        return False

    for cause in verdict.causes_to_correct:
        has_halos = (cause.kind, cause.variant) == (CauseKind.LIGHT_MISSING, "dew")
        if cause.grade is Judgement.BAD or cause.kind in DAMAGING_CAUSES or has_halos:
            return False
    return True


def _read_effective_fraction(exposure: NightExposure) -> float | None:
    if check := find_check(exposure, LimitedQuantity.EFFECTIVE_TIME):
        return check.value
    # A verdict omits this check if another one gives the same grade. Its causes still have their losses.
    costs = [cause.cost for cause in exposure.verdict.causes if cause.cost] if exposure.verdict else []
    return math.prod(1.0 - cost for cost in costs) if costs else None


def _read_sky_variance(exposure: NightExposure, reported: ReportedExposure) -> float | None:
    noise_e = get_number(exposure.metrics, "sky_noise_e_median")
    fwhm_px = measured_fwhm(exposure, has_pixel_scale=False)
    if not (noise_e and fwhm_px and reported.fwhm and reported.exposure_time_s):
        return None
    return (noise_e * fwhm_px / reported.fwhm) ** 2 / reported.exposure_time_s


def _read_grade(exposure: NightExposure) -> Judgement:
    return get_computed_grade(exposure) or Judgement.CANNOT_TELL


def add_up_season(
    nights: Mapping[int, Sequence[GradedExposure | CountedExposure] | None],
    camera: Camera,
    *,
    target: str | None = None,
) -> Season:
    """Return the time of all targets, or of one in the nights that have it. A night that is None is not graded yet."""
    is_selected = make_target_test(target, (one for night in nights.values() for one in night or () if one.is_sky))
    sky = {
        day_obs: [exposure for exposure in exposures or () if exposure.is_sky and is_selected(exposure)]
        for day_obs, exposures in sorted(nights.items())
    }
    exposures = [exposure for of_night in sky.values() for exposure in of_night]
    by_program = is_survey(exposures, is_mosaic=len(camera.detectors) > 1)
    if target is not None and not target.strip().startswith("!"):
        keys = select_targets(target, (name for exposure in exposures for name in (exposure.target, exposure.program)))
        by_program = keys.isdisjoint(normalise_target(exposure.target) for exposure in exposures)
    targets = add_up_targets(exposures, by_program=by_program)
    spellings = {normalise_target(row.target): row.target for row in targets}
    yields = []
    for day_obs, of_night in sky.items():
        rows = add_up_targets(of_night, by_program=by_program)
        for row in rows:
            row.target = spellings[normalise_target(row.target)]
        if rows or target is None:
            yields.append(NightYield(day_obs=day_obs, targets=None if nights[day_obs] is None else rows))
    unit = "″" if camera.has_pixel_scale else "px"
    return Season(camera=camera.name, is_survey=by_program, fwhm_unit=unit, targets=targets, nights=yields)
