"""The sky exposures of a night as every report lists them: name, grade, reason and the main numbers."""

import statistics
from datetime import datetime

from pydantic import Field

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.measured import get_number
from payloads.night.exposures import (
    NightExposure,
    begin_utc,
    find_check,
    get_exposure_time,
    get_filter,
    measured_transparency,
)
from payloads.night.models import ReportModel
from payloads.night.totals import DEGRADED_GRADES, NightOfExposures, is_for_focus
from payloads.verdict.verdict import Judgement, LimitedQuantity
from rapid.definitions.exposure.names import name_exposure, short_name_exposure


class ReportedExposure(ReportModel):
    """An exposure of the sky."""

    exposure_id: int
    name: str = Field(description="Its real sequence number, or else its file name.")
    short_name: str
    file_name: str | None = Field(description="File name of the raw; * replaces the detector if each has a file.")
    begin: datetime | None = Field(description="UTC.")
    exposure_time_s: float
    target: str | None
    program: str | None
    physical_filter: str | None
    band: str | None
    is_for_focus: bool = Field(description="Whether it is out of focus on purpose, to measure the focus.")
    grade: Judgement | None = Field(description="The observer's grade, else the computed one; null without a verdict.")
    cause: str = Field(description="Kind of the main cause if it is Usable or Bad; empty if none was found.")
    reason: str
    fwhm: float | None = Field(
        description="In arcseconds, or in pixels of the night's usual binning without a pixel scale."
    )
    fwhm_limit: float | None = Field(description="The limit that applied to it, converted to its airmass and filter.")
    ellipticity: float | None
    ellipticity_limit: float | None
    transparency: float | None
    transparency_limit: float | None
    picture: str | None = Field(description="Key of its mosaic among the products.")


def list_reported_exposures(night: NightOfExposures[NightExposure], *, has_pixel_scale: bool) -> list[ReportedExposure]:
    """Return the exposures of the sky in the order in which they were taken."""
    exposures = [describe_exposure(exposure, night, has_pixel_scale=has_pixel_scale) for exposure in night.sky]
    if not has_pixel_scale:
        exposures = _convert_to_one_binning(exposures, night)
    # A counter may have been set back during the night.
    is_dated = all(exposure.begin is not None for exposure in exposures)
    return sorted(exposures, key=lambda exposure: str(exposure.begin)) if is_dated else exposures


def _convert_to_one_binning(
    exposures: list[ReportedExposure], night: NightOfExposures[NightExposure]
) -> list[ReportedExposure]:
    """Return the exposures with their sizes in pixels of the night's median binning, so that they can be compared."""
    # Without a pixel scale, that of the camera's default mode counts as 1 arcsec.
    pixel_sizes = [get_number(exposure.info, "pixel_scale_arcsec") or 1.0 for exposure in night.sky]
    if len(set(pixel_sizes)) < 2:
        return exposures

    usual_size, converted = statistics.median_low(pixel_sizes), []
    for exposure, pixel_size in zip(exposures, pixel_sizes, strict=True):
        sizes = {"fwhm": exposure.fwhm, "fwhm_limit": exposure.fwhm_limit}
        changes = {name: size * pixel_size / usual_size for name, size in sizes.items() if size}
        converted.append(exposure.model_copy(update=changes))
    return converted


def get_star_shape(exposure: NightExposure, metric: str) -> float | None:
    """Return a metric of the shape of an exposure's stars; None if its verdict does not take the sources for stars."""
    return None if exposure.verdict and exposure.verdict.lacks_fwhm else get_number(exposure.metrics, metric)


def measured_fwhm(exposure: NightExposure, *, has_pixel_scale: bool) -> float | None:
    """Return an exposure's FWHM in arcseconds, or in pixels if the camera's pixel scale is unknown."""
    if has_pixel_scale:
        return get_star_shape(exposure, "psf_fwhm_arcsec_median")
    sigma_px = get_star_shape(exposure, "psf_sigma_px_median")
    return sigma_px and SIGMA_TO_FWHM * sigma_px


def describe_exposure(
    exposure: NightExposure, night: NightOfExposures[NightExposure], *, has_pixel_scale: bool
) -> ReportedExposure:
    """Return one exposure of a night as the reports list it."""
    metadata, grade = exposure.metadata, night.get_grade(exposure)
    fwhm = measured_fwhm(exposure, has_pixel_scale=has_pixel_scale)
    fwhm_check = find_check(exposure, LimitedQuantity.IMAGE_QUALITY)
    transparency_check = find_check(exposure, LimitedQuantity.TRANSPARENCY)
    ellipticity_check = find_check(exposure, LimitedQuantity.ELLIPTICITY)
    return ReportedExposure(
        exposure_id=exposure.exposure,
        name=name_exposure(exposure.exposure, exposure.info),
        short_name=short_name_exposure(exposure.exposure, exposure.info),
        file_name=metadata.file_name,
        begin=begin_utc(exposure),
        exposure_time_s=get_exposure_time(exposure),
        target=metadata.object_name or None,
        program=metadata.program or None,
        physical_filter=get_filter(exposure),
        band=metadata.band,
        is_for_focus=is_for_focus(exposure),
        grade=grade,
        cause=night.find_main_cause(exposure).kind if grade in DEGRADED_GRADES else "",
        reason=night.explain_grade(exposure),
        fwhm=fwhm,
        fwhm_limit=fwhm_check.limit * fwhm / fwhm_check.value if fwhm and fwhm_check and fwhm_check.value else None,
        ellipticity=get_star_shape(exposure, "psf_e_median"),
        ellipticity_limit=ellipticity_check.limit if ellipticity_check else None,
        transparency=measured_transparency(exposure),
        transparency_limit=transparency_check.limit if transparency_check else None,
        picture=exposure.products.get("mosaic_calibrated") or exposure.products.get("mosaic"),
    )
