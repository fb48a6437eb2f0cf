"""Collect the focus and wavefront results from a night's summaries, without I/O.

These results were computed when each exposure's detector results were combined into its summary. Only the plotted curve
and the astigmatism are fitted here, with the functions of `payloads.focus`, which takes milliseconds.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from payloads.focus.astigmatism import fit_astigmatism
from payloads.focus.recognition import Sweep
from payloads.focus.sweep import MIN_SWEEP_POINTS, FocusFit, fit_focus_sweep
from payloads.measured import as_finite_float
from rapid.definitions.camera.headers import UNKNOWN_STEP_UM
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.names import short_name_exposure
from rapid.display.api.focus.models import (
    Astigmatism,
    DefocusedExposure,
    DonutPair,
    FieldPositionWavefront,
    FocusMeasurement,
    FocusNight,
    FocusSweep,
    SweepPoint,
    WavefrontDetail,
    WavefrontView,
)
from rapid.documents import from_attributes
from rapid.errors import PayloadError
from rapid.stores.results.models import ExposureSummary

N_CURVE_POINTS = 49
"""Number of points in a plotted curve, enough to look smooth at any page width."""

MAX_NOLL = 66
"""Largest Noll index that is read; pipelines fit far fewer terms."""


def make_focus_night(
    day_obs: int, summaries: Iterable[ExposureSummary], recognised: Iterable[Sweep] = (), *, unit_mm: float = 1.0
) -> FocusNight:
    """Return a night's focus and wavefront, newest first.

    Parameters
    ----------
    recognised, unit_mm
        The sweeps that were recognised among the exposures, and the size of the unit of their positions.
    """
    sorted_summaries = sorted(summaries, key=lambda summary: (summary.exposure, summary.pipeline))
    sweeps = [
        _make_sweep(group, members)
        for group, members in _group_exposures(sorted_summaries, ImageType.FOCUS, "psf_fwhm_arcsec_median")
    ]
    by_exposure = {summary.exposure: summary for summary in sorted_summaries}
    sweeps += [
        _make_recognised_sweep(sweep, by_exposure, unit_mm)
        for sweep in recognised
        # The summaries of labelled sweeps have their results already.
        if not sweep.points[0].is_labelled and sweep.points[0].exposure_id in by_exposure
    ]
    sweeps.sort(key=lambda sweep: sweep.points[0].exposure_id)
    pairs = [
        _make_pair(group, members)
        for group, members in _group_exposures(sorted_summaries, ImageType.CWFS, "donut_diameter_px_median")
    ]
    wavefronts = [_make_wavefront_view(summary) for summary in sorted_summaries if has_wavefront(summary)]
    return FocusNight(
        day_obs=day_obs,
        sweeps=sweeps[::-1],
        pairs=pairs[::-1],
        wavefronts=wavefronts[::-1],
        history=_make_history(sweeps, pairs, wavefronts),
    )


def has_wavefront(summary: ExposureSummary) -> bool:
    """Return whether a summary has a wavefront fit, or a note that explains why it has none."""
    return "wavefront_n_pairs" in summary.metrics or "wavefront_note" in summary.metrics


def make_wavefront_detail(summary: ExposureSummary, report: dict[str, Any]) -> WavefrontDetail:
    """Return a summary's wavefront at each field position.

    Parameters
    ----------
    report
        The stored fit of all field positions together (`payloads.focus.joint.JointReport`); empty if there is none.
    """
    field_fit = report.get("field") or {}
    field_positions = [
        FieldPositionWavefront(
            name=str(position["name"]),
            x_deg=position["thx_deg"],
            y_deg=position["thy_deg"],
            zernikes_um=position["zernikes_um"],
            errors_um=position["errors_um"],
            n_pairs=position["n_pairs"],
            chi2_per_dof=position.get("chi2_per_dof"),
            blur_arcsec=position.get("blur_arcsec"),
            aberration_fwhm_arcsec=position.get("aberration_fwhm_arcsec"),
        )
        for position in report.get("sites", [])
    ]
    view = _make_wavefront_view(summary).model_dump()
    if report.get("noll"):
        view["noll"] = report["noll"]
        view["zernikes_um"] = _read_metrics(summary, [f"wavefront_z{j}_um" for j in report["noll"]])
        view["errors_um"] = _read_metrics(summary, [f"wavefront_z{j}_error_um" for j in report["noll"]])
    return WavefrontDetail(
        **view,
        sites=field_positions,
        field_terms_um=field_fit.get("coefficients_um", []),
        field_errors_um=field_fit.get("errors_um", []),
    )


def _read_metrics(summary: ExposureSummary, keys: Iterable[str]) -> list[float | None]:
    return [as_finite_float(summary.metrics.get(key)) for key in keys]


def _as_text(value: object) -> str | None:
    return None if value is None or value == "" else str(value)


def _group_exposures(
    summaries: list[ExposureSummary], image_type: ImageType, required_metric: str
) -> list[tuple[str, list[ExposureSummary]]]:
    """Return the exposures of one image type, by group id.

    An exposure without a group id forms a group of its own, except that consecutive focus exposures form one sweep. If
    several pipelines processed an exposure, the alphabetically first one that has ``required_metric`` is used.
    """
    groups: dict[str, dict[int, ExposureSummary]] = {}
    default_group = ""
    for summary in summaries:
        if summary.image_type != image_type.value:
            default_group = ""
            continue
        # Acquisition software that sets no group id takes the exposures of a sweep consecutively.
        default_group = default_group if default_group and image_type is ImageType.FOCUS else str(summary.exposure)
        group = summary.metadata.group_id or default_group
        by_exposure = groups.setdefault(group, {})
        if summary.exposure not in by_exposure or (
            required_metric in summary.metrics and required_metric not in by_exposure[summary.exposure].metrics
        ):
            by_exposure[summary.exposure] = summary
    return [(group, [members[exposure] for exposure in sorted(members)]) for group, members in groups.items()]


def _make_sweep_point(summary: ExposureSummary) -> SweepPoint:
    return SweepPoint(
        exposure_id=summary.exposure,
        seq_num=summary.seq_num,
        short_name=short_name_exposure(summary.exposure, summary.info),
        begin=summary.metadata.begin_text,
        z_mm=summary.metadata.focus_z_mm,
        fwhm_arcsec=as_finite_float(summary.metrics.get("psf_fwhm_arcsec_median")),
        fwhm_scatter_arcsec=as_finite_float(summary.metrics.get("psf_fwhm_arcsec_scatter")),
        e1=as_finite_float(summary.metrics.get("psf_e1_median")),
        e2=as_finite_float(summary.metrics.get("psf_e2_median")),
        n_finished=summary.n_finished,
        n_expected=summary.n_expected,
    )


def _make_recognised_sweep(sweep: Sweep, summaries: Mapping[int, ExposureSummary], unit_mm: float) -> FocusSweep:
    best, first = sweep.best, summaries[sweep.points[0].exposure_id]
    used = {point for point, is_used in zip(sweep.fitted_points, best.used, strict=True) if is_used} if best else set()
    view = FocusSweep(
        group_id=str(first.exposure),
        physical_filter=first.metadata.physical_filter or None,
        object_name=first.metadata.object_name or None,
        points=[
            _make_sweep_point(summary).model_copy(update={"fwhm_arcsec": point.size, "is_used": point in used})
            for point in sweep.points
            if (summary := summaries.get(point.exposure_id)) is not None
        ],
    )
    if best is None:
        view.note = f"the minimum is not bracketed: extend the sweep to {sweep.open_side} positions"
        return view
    view.best_focus_mm, view.best_focus_error_mm = best.best_focus_mm * unit_mm, best.total_error_mm * unit_mm
    view.best_fwhm_arcsec = sweep.best_size
    view.curve = [(z * unit_mm, fwhm) for z, fwhm in _sample_curve(best, [point.position for point in sweep.points])]
    return view


def _make_sweep(group: str, summaries: list[ExposureSummary]) -> FocusSweep:
    points = [_make_sweep_point(summary) for summary in summaries]
    # Each exposure's summary has a fit of the sweep so far. Use the newest fit, which has the most points.
    fitted_summary = next(
        (candidate for candidate in reversed(summaries) if _best_focus_mm(candidate)[0] is not None), None
    )
    latest_note = next(
        (note for candidate in reversed(summaries) if (note := _as_text(candidate.metrics.get("focus_note")))), None
    )
    sweep = FocusSweep(
        group_id=group,
        physical_filter=summaries[0].metadata.physical_filter or None,
        object_name=summaries[0].metadata.object_name or None,
        points=points,
        plot=next((key for candidate in reversed(summaries) if (key := candidate.products.get("focus_sweep"))), None),
    )
    measured_points = [point for point in points if point.z_mm is not None and point.fwhm_arcsec is not None]
    if fitted_summary is None:
        sweep.note = latest_note or f"{len(measured_points)} of at least {MIN_SWEEP_POINTS} points measured"
        return sweep
    sweep.note = _as_text(fitted_summary.metrics.get("focus_note"))
    sweep.best_focus_mm, sweep.best_focus_error_mm = _best_focus_mm(fitted_summary)
    sweep.best_fwhm_arcsec = as_finite_float(fitted_summary.metrics.get("best_fwhm_arcsec"))
    sweep.is_outside_sweep = bool(fitted_summary.metrics.get("best_focus_outside_sweep"))
    positions = [point.z_mm or 0.0 for point in measured_points]
    fwhms_arcsec = [point.fwhm_arcsec or 0.0 for point in measured_points]
    try:
        fit = fit_focus_sweep(positions, fwhms_arcsec)
    except (PayloadError, ValueError) as error:
        sweep.note = str(error)
        return sweep
    for point, is_used in zip(measured_points, fit.used, strict=True):
        point.is_used = bool(is_used)
    sweep.curve = _sample_curve(fit, positions)
    sweep.astigmatism = _fit_astigmatism(measured_points)
    return sweep


def _sample_curve(fit: FocusFit, positions: list[float]) -> list[tuple[float, float]]:
    low, high = min(*positions, fit.best_focus_mm), max(*positions, fit.best_focus_mm)
    z = [low + (high - low) * index / (N_CURVE_POINTS - 1) for index in range(N_CURVE_POINTS)]
    return [(x, float(y)) for x, y in zip(z, fit.fwhm_at(z), strict=True)]


def _fit_astigmatism(points: list[SweepPoint]) -> Astigmatism | None:
    with_ellipticity = [point for point in points if point.e1 is not None and point.e2 is not None]
    if not with_ellipticity:
        return None
    try:
        fit = fit_astigmatism(
            *([getattr(p, name) for p in with_ellipticity] for name in ("z_mm", "fwhm_arcsec", "e1", "e2"))
        )
    except PayloadError:
        return None
    return Astigmatism(
        slope_arcsec2_per_mm=list(fit.slope_arcsec2_per_mm),
        slope_error_arcsec2_per_mm=list(fit.slope_error_arcsec2_per_mm),
        zero_mm=list(fit.zero_mm),
    )


def _make_pair(group: str, summaries: list[ExposureSummary]) -> DonutPair:
    sides = [
        DefocusedExposure(
            exposure_id=summary.exposure,
            seq_num=summary.seq_num,
            short_name=short_name_exposure(summary.exposure, summary.info),
            begin=summary.metadata.begin_text,
            z_mm=summary.metadata.focus_z_mm,
            diameter_px=as_finite_float(summary.metrics.get("donut_diameter_px_median")),
            defocus_residual_um=as_finite_float(summary.metrics.get("defocus_residual_um_median")),
            defocus_residual_scatter_um=as_finite_float(summary.metrics.get("defocus_residual_um_scatter")),
            n_donuts=as_finite_float(summary.metrics.get("n_donuts_median")),
            n_finished=summary.n_finished,
            n_expected=summary.n_expected,
        )
        for summary in summaries
    ]
    measured_sides = {side.z_mm > 0 for side in sides if side.z_mm and side.diameter_px is not None}
    offsets = [
        value
        for candidate in summaries
        if (value := as_finite_float(candidate.metrics.get("focus_offset_um"))) is not None
    ]
    return DonutPair(
        group_id=group,
        physical_filter=summaries[0].metadata.physical_filter or None,
        sides=sides,
        focus_offset_um=offsets[-1] if offsets else None,
        is_complete=len(measured_sides) == 2,
    )


def _make_wavefront_view(summary: ExposureSummary) -> WavefrontView:
    metrics = summary.metrics
    noll = [j for j in range(2, MAX_NOLL + 1) if f"wavefront_z{j}_um" in metrics]
    counts = {
        name: as_finite_float(metrics.get(f"wavefront_{name}")) for name in ("n_pairs", "n_pairs_possible", "n_sites")
    }
    partner_exposure_id = as_finite_float(metrics.get("wavefront_partner"))
    return WavefrontView(
        exposure_id=summary.exposure,
        partner_id=None if partner_exposure_id is None else int(partner_exposure_id),
        seq_num=summary.seq_num,
        short_name=short_name_exposure(summary.exposure, summary.info),
        pipeline=summary.pipeline,
        version=summary.version,
        begin=summary.metadata.begin_text,
        physical_filter=summary.metadata.physical_filter or None,
        focus_offset_um=as_finite_float(metrics.get("wavefront_focus_offset_um")),
        focus_offset_error_um=as_finite_float(metrics.get("wavefront_focus_offset_error_um")),
        aberration_fwhm_arcsec=as_finite_float(metrics.get("wavefront_field_fwhm_arcsec")),
        **{name: None if value is None else int(value) for name, value in counts.items()},
        noll=noll,
        zernikes_um=_read_metrics(summary, [f"wavefront_z{j}_um" for j in noll]),
        errors_um=_read_metrics(summary, [f"wavefront_z{j}_error_um" for j in noll]),
        note=_as_text(metrics.get("wavefront_note")),
        report=summary.products.get("wavefront"),
        plots={kind: key for kind, key in summary.products.items() if kind.startswith("wavefront_")},
    )


def _best_focus_mm(summary: ExposureSummary) -> tuple[float | None, float | None]:
    """Return the best focus and its uncertainty, in mm like the sweep's points.

    If the focuser's step size is unknown, the summary gives them in steps, which are scaled here by the same nominal step
    size as the points. The page converts them back to steps.
    """
    metrics = summary.metrics
    position_steps, error_steps = (
        as_finite_float(metrics.get("best_focus_position")),
        as_finite_float(metrics.get("best_focus_position_error")),
    )
    if position_steps is None or "best_focus_mm" in metrics:
        return as_finite_float(metrics.get("best_focus_mm")), as_finite_float(metrics.get("best_focus_error_mm"))
    return position_steps * UNKNOWN_STEP_UM / 1000.0, error_steps and error_steps * UNKNOWN_STEP_UM / 1000.0


def _make_history(
    sweeps: list[FocusSweep], pairs: list[DonutPair], wavefronts: list[WavefrontView]
) -> list[FocusMeasurement]:
    points = []
    for sweep in sweeps:
        if sweep.best_focus_mm is not None and not sweep.is_outside_sweep:
            error = sweep.best_focus_error_mm
            points.append(
                from_attributes(
                    FocusMeasurement,
                    sweep.points[-1],
                    kind="sweep",
                    focus_offset_um=1000.0 * sweep.best_focus_mm,
                    error_um=None if error is None else 1000.0 * error,
                )
            )
    points += [
        from_attributes(FocusMeasurement, pair.sides[-1], kind="pair", focus_offset_um=pair.focus_offset_um)
        for pair in pairs
        if pair.focus_offset_um is not None
    ]
    points += [
        from_attributes(FocusMeasurement, wavefront, kind="wavefront", error_um=wavefront.focus_offset_error_um)
        for wavefront in wavefronts
        if wavefront.focus_offset_um is not None
    ]
    return sorted(points, key=lambda point: (point.exposure_id, point.kind))
