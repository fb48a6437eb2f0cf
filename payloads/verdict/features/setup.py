"""Read how an exposure was taken from its metadata."""

from collections.abc import Sequence

from payloads.measured import get_number
from payloads.quality.bands import find_band, find_wavelength_nm, standardise_fwhm
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.inputs import DetectorLike, SummaryLike, read_gain
from payloads.verdict.grades import LimitedQuantity
from payloads.verdict.identity_cache import cache_by_identity
from rapid.definitions.camera.geometry import extent_mm
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.purpose import find_purpose
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.exposure.times import tai_to_utc

_find_extent_mm = cache_by_identity(extent_mm)


def read_setup(summary: SummaryLike, camera: Camera, rows: Sequence[DetectorLike] = ()) -> ExposureSetup:
    """Return how an exposure was taken."""
    header = StoredMetadata(summary.info)
    unbinned_pixel_arcsec, camera = camera.pixel_scale_arcsec, camera_in_mode(camera, header.readout_mode)
    band = find_band(header.band, header.physical_filter)
    zenith_factor = standardise_fwhm(1.0, airmass=header.airmass, band=band, physical_filter=header.physical_filter)
    monitor_seeing = header.seeing_arcsec
    x_min, x_max, y_min, y_max = _find_extent_mm(camera)
    limits = {**header.requirements, **StoredControl(summary.control).requirements}
    provenance = getattr(rows[0], "provenance", None) if rows else None
    has_coordinates = bool(header.ra_deg or header.dec_deg)  # Software without a mount writes zeros.
    is_in_sweep = summary.image_type == ImageType.FOCUS
    return ExposureSetup(
        camera=camera.name,
        image_type=summary.image_type,
        purpose=find_purpose(summary.image_type, summary.info),
        sweep_group=header.group_id if is_in_sweep else None,
        is_sweep_unfinished=is_in_sweep and header.is_group_unfinished,
        is_said_closed=header.is_dome_said_closed,
        begin=tai_to_utc(header.begin),
        exposure_time_s=header.exposure_time_s,
        physical_filter=header.physical_filter or "",
        band=band,
        wavelength_nm=find_wavelength_nm(band, header.physical_filter),
        readout_mode=header.readout_mode,
        program=header.program,
        target=header.object_name,
        is_moving_target=header.is_moving_target,
        is_deliberately_defocused=header.is_deliberately_defocused,
        ra_deg=header.ra_deg if has_coordinates else None,
        dec_deg=header.dec_deg if has_coordinates else None,
        airmass=header.airmass,
        is_airmass_from_clock=header.is_airmass_from_clock,
        zenith_factor=zenith_factor or 1.0,
        monitor_arcsec=monitor_seeing / zenith_factor
        if monitor_seeing and zenith_factor and monitor_seeing > 0
        else None,
        focus_position_mm=header.focus_z_mm,
        focuser_unit=camera.headers.focus and (camera.headers.focus.unit_name, camera.headers.focus.unit_mm),
        temperature_c=get_number(summary.info, "temperature_c"),
        temperature_key=header.temperature_key,
        pixel_arcsec=header.pixel_scale_arcsec or camera.pixel_scale_arcsec,
        unbinned_pixel_arcsec=unbinned_pixel_arcsec,
        gain=read_gain(rows, camera),
        is_gain_of_camera=True,
        n_planes=get_number(summary.metrics, "n_planes_median"),
        n_measured_planes=get_number(summary.metrics, "n_measured_planes_median"),
        assumed_scale=get_number(summary.metrics, "assumed_scale_median"),
        has_pixel_scale=camera.has_pixel_scale,
        field_arcsec=min(x_max - x_min, y_max - y_min) * camera.plate_scale_arcsec_per_mm,
        has_hexapod=camera.has_hexapod,
        corrections=None if provenance is None else tuple(sorted({*provenance.calibs, *header.applied_calibs})),
        calib_problem=next((str(text) for row in rows if (text := row.metrics.get("calib_problem"))), None),
        limits={name: limit for name in LimitedQuantity if (limit := get_number(limits, name)) is not None},
        header_conflicts={conflict.code: conflict.message for conflict in header.header_conflicts},
    )
