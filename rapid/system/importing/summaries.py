"""Convert the values of a visit to a summary and to the results of its detectors, in our units."""

import math
from collections.abc import Mapping
from datetime import timedelta
from typing import Any

import rapid
from payloads.focal_plane.field import field_metrics
from payloads.focal_plane.sky_angles import moon_metrics, sky_brightness
from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.gaussian import SIGMA_TO_FWHM
from payloads.quality.bands import find_band, standardise_fwhm
from payloads.quality.zero_point import compute_transparency, load_reference_values
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.header_words import filter_to_band, parse_image_type
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.sky_position import airmass_at
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc
from rapid.definitions.metrics import metric_catalogue
from rapid.stores.results.models import (
    IMPORTED_PIPELINE,
    DetectorResult,
    DetectorState,
    DetectorStatus,
    ExposureSummary,
    GatherReason,
    Provenance,
)
from rapid.system.importing.quantities import METRIC_NAMES, QUANTITIES, Values
from rapid.system.importing.visits import Visit, find_begin

_FINISHED = DetectorStatus(state=DetectorState.FINISHED)
_PROVENANCE = Provenance(
    software_version=rapid.__version__,
    pipeline=IMPORTED_PIPELINE,
    pipeline_version="",
    config_hash="",
    payloads={},
    raw="",
    raw_sha256="",
)
_INFO_NAMES = {
    "exposure_s": "exposure_time_s",
    "target": "object_name",
    "monitor_seeing_arcsec": "seeing_arcsec",
    **{name: name for name in ("program", "reason", "group_id", "group_index", "group_size", "dec_deg", "focus_z_mm")},
    **{name: name for name in ("azimuth_deg", "elevation_deg", "rotator_angle_deg")},
}
"""The quantities that are stored unchanged, with their fields of `ExposureInfo`."""
_NOT_METRICS = QUANTITIES.keys() - {*METRIC_NAMES, "psf_sigma_px", "zero_point_mag"}


def make_summary(
    exposure: int, visit: Visit, camera: Camera, *, with_ccds: bool
) -> tuple[ExposureSummary, list[DetectorResult]]:
    """Return the summary of a visit without a verdict, and ``with_ccds`` the results of its science CCDs.

    If CCDs have measurements, the summary's metrics are computed from them. Those that a table lacks are not expected,
    because it does not say whether they were read out.
    """
    info = _make_info(exposure, visit.shared_values)
    info["imported_from"] = ", ".join(visit.sources)
    metadata, pixel_arcsec = StoredMetadata(info), visit.values.get("pixel_arcsec", camera.pixel_scale_arcsec)
    convert = _MetricConverter(camera, metadata, pixel_arcsec).convert
    by_detector = {
        detector: converted for detector, values in sorted(visit.detectors.items()) if (converted := convert(values))
    }
    catalogue = metric_catalogue()
    metrics: dict[str, Any] = {
        name if name in catalogue and catalogue[name].of_exposure else f"{name}_median": value
        for name, value in convert(visit.values).items()
    }
    if len(camera.science_ids) > 1 and "ellipticity" not in visit.values:
        # The directions differ over the field, so the medians of the components cancel where those of the CCDs do not.
        metrics.pop("psf_e_median", None)
    metrics |= focal_plane_metrics(by_detector)
    if ImageType(info["image_type"]).is_sky:
        metrics |= field_metrics(camera, by_detector) | moon_metrics(info, camera)
        metrics |= sky_brightness(metrics, info, pixel_scale_arcsec=pixel_arcsec)
    shared = {name: info[name] for name in ("day_obs", "seq_num", "image_type")}
    shared |= {"camera": camera.name, "exposure": exposure, "pipeline": IMPORTED_PIPELINE}
    detectors = dict.fromkeys(by_detector or sorted(camera.science_ids), _FINISHED)
    summary = ExposureSummary(
        **shared,
        version=1,
        reason=GatherReason.COMPLETE,
        n_finished=len(detectors),
        n_expected=len(detectors),
        is_complete=True,
        detectors=detectors,
        metrics=metrics,
        info=info,
        gathered_at=tai_to_utc(metadata.end),
    )
    shared |= {name: getattr(metadata, name) for name in ("physical_filter", "exposure_time_s", "begin")}
    results = [
        DetectorResult(
            **shared, detector=number, detector_name=camera.by_id[number].name, metrics=values, provenance=_PROVENANCE
        )
        for number, values in by_detector.items()
        if with_ccds
    ]
    return summary, results


def _make_info(exposure: int, values: Values) -> dict[str, Any]:
    """Return the metadata of a visit, as `ExposureInfo` stores them."""
    image_type = parse_image_type(values.get("image_type", "science"))
    physical_filter = values.get("physical_filter") or values.get("band")
    vignetting = values.get("vignetting", "").upper()
    info = {field: values[name] for name, field in _INFO_NAMES.items() if name in values} | {
        "exposure_id": exposure,
        "day_obs": exposure_id_to_day_obs(exposure),
        "seq_num": exposure_id_to_seq_num(exposure),
        "image_type": image_type.value,
        "physical_filter": physical_filter,
        "band": values.get("band") or filter_to_band(physical_filter) or find_band(None, physical_filter),
        "can_see_sky": values.get("can_see_sky", vignetting != "FULLY" and not image_type.is_calibration),
    }
    if vignetting not in {"", "NO"}:
        info["vignetting"] = vignetting
    if "ra_deg" in values:
        info["ra_deg"] = values["ra_deg"] % 360.0
    if "airmass" in values:
        info["airmass"] = max(values["airmass"], 1.0)
    elif values.get("elevation_deg", 0.0) > 5.0:
        info["airmass"] = airmass_at(min(values["elevation_deg"], 90.0))
    if (begin := find_begin(values)) is not None:
        end = begin + timedelta(seconds=values.get("exposure_s", 0.0))
        info |= {"begin": begin.isoformat(timespec="milliseconds"), "end": end.isoformat(timespec="milliseconds")}
        if (end_utc := tai_to_utc(end)) is not None:
            info |= ArrivalStamp(arrived_at=end_utc, observed_at=end_utc, is_archival=True).to_info()
    return info


class _MetricConverter:
    """Derives our metrics from the quantities in the rows of one visit."""

    def __init__(self, camera: Camera, metadata: StoredMetadata, pixel_arcsec: float) -> None:
        self._pixel_arcsec, self._exposure_s, self._airmass = pixel_arcsec, metadata.exposure_time_s, metadata.airmass
        band = find_band(metadata.band, metadata.physical_filter)
        self._clear = load_reference_values().lookup(camera.name, band, metadata.day_obs or 0)
        self._zenith_factor = standardise_fwhm(
            1.0, airmass=self._airmass, band=band, physical_filter=metadata.physical_filter
        )

    def convert(self, values: Values) -> dict[str, Any]:
        """Return the metrics of a row. One that the row has itself is never replaced by a derived one."""
        metrics = {METRIC_NAMES.get(name, name): value for name, value in values.items() if name not in _NOT_METRICS}
        metrics = _derive_shape(metrics) | metrics
        fwhm_px = values.get("fwhm_px") or SIGMA_TO_FWHM * metrics.get("psf_sigma_px", 0.0)
        if fwhm_px:
            metrics.setdefault("psf_sigma_px", fwhm_px / SIGMA_TO_FWHM)
            metrics.setdefault("psf_fwhm_arcsec", fwhm_px * values.get("pixel_arcsec", self._pixel_arcsec))
        if "psf_fwhm_arcsec" in metrics and self._zenith_factor:
            metrics.setdefault("psf_fwhm_zenith_arcsec", metrics["psf_fwhm_arcsec"] * self._zenith_factor)
        if "exposure_zero_point_mag" in values and self._exposure_s:
            metrics.setdefault("zero_point_mag", values["exposure_zero_point_mag"] - 2.5 * math.log10(self._exposure_s))
        if "zero_point_mag" in metrics and "transparency" not in metrics and self._clear and self._airmass:
            metrics["transparency"] = compute_transparency(
                metrics["zero_point_mag"],
                clear_mag=self._clear.zero_point_mag,
                extinction_mag=self._clear.extinction_mag,
                airmass=self._airmass,
            )
        if "n_psf_stars" in metrics:
            metrics["n_psf_stars"] = round(metrics["n_psf_stars"])
        return metrics


def _derive_shape(metrics: Mapping[str, float]) -> dict[str, float]:
    """Return the size and the ellipticity that follow from the second moments, or from the ellipticity's components.

    Examples
    --------
    >>> _derive_shape({"psf_ixx_px2": 8.0, "psf_iyy_px2": 2.0, "psf_ixy_px2": 0.0})
    {'psf_sigma_px': 2.0, 'psf_e1': 0.6, 'psf_e2': 0.0, 'psf_e': 0.6}
    """
    ixx, iyy, ixy = (metrics.get(f"psf_{name}_px2", math.nan) for name in ("ixx", "iyy", "ixy"))
    shape = {}
    if ixx > 0 and (determinant := ixx * iyy - ixy * ixy) > 0:
        shape = {
            "psf_sigma_px": determinant**0.25,
            "psf_e1": (ixx - iyy) / (ixx + iyy),
            "psf_e2": 2 * ixy / (ixx + iyy),
        }
    e1, e2 = (metrics.get(name, shape.get(name)) for name in ("psf_e1", "psf_e2"))
    return shape if e1 is None or e2 is None else shape | {"psf_e": math.hypot(e1, e2)}
