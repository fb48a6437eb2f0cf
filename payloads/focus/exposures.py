"""Compare several exposures, to find the best focus of a sweep or the focus offset of an intra/extra pair."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from operator import attrgetter
from typing import cast

from payloads.focus.defocus import focus_offset_um
from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ, FocusSide, focus_side
from payloads.focus.points import FocuserUnit, FocusPoint
from payloads.focus.recognition import Sweep, find_sweeps
from payloads.focus.sweep import ASSUMED_SCATTER, MIN_SWEEP_POINTS, FocusFit, fit_focus_sweep
from payloads.measured import MeasuredExposure, Metric, as_finite_float, get_number
from payloads.verdict.features.inputs import SummaryLike
from payloads.verdict.features.setup import read_setup
from payloads.verdict.focus_points import MAX_COMPENSATION_MM
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.headers import FocusKey
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.documents import NoExtraFieldsModel
from rapid.errors import PayloadError

DIAMETER_METRIC = "donut_diameter_px_median"


def focus_position_mm(summary: MeasuredExposure) -> float | None:
    """Return the focus position of an exposure (header keyword FOCUSZ); None if its header does not have it."""
    return summary.metadata.focus_z_mm


def find_focus_side(summary: MeasuredExposure, partner: MeasuredExposure | None = None) -> FocusSide | None:
    """Return the side of focus of an exposure; None if it is not a defocused image."""
    partner_z_mm = None if partner is None else focus_position_mm(partner)
    return focus_side(
        {**summary.info, "image_type": summary.image_type}, camera=summary.camera, partner_z_mm=partner_z_mm
    )


def measure_pair_defocus_mm(summary: MeasuredExposure, partner: MeasuredExposure | None) -> float | None:
    """Return half the distance between the focus positions of a pair; None if one is unknown."""
    own_mm = focus_position_mm(summary)
    partner_mm = None if partner is None else focus_position_mm(partner)
    if own_mm is None or partner_mm is None:
        return None
    return abs((own_mm - partner_mm) * DEFOCUS_PER_FOCUSZ.get(summary.camera, 1.0)) / 2.0


def split_into_sweeps(summaries: Iterable[MeasuredExposure], camera: Camera) -> list[Sweep]:
    """Return the sweeps among exposures that a header or a request declares to be taken for focusing, oldest first."""
    points: list[FocusPoint] = []
    previous = None
    field = 0
    for summary in summaries:
        setup = read_setup(cast("SummaryLike", summary), camera)
        if setup.focus_position_mm is None:
            continue
        field += previous is not None and not setup.has_same_pointing(previous)
        previous = setup
        points.append(
            FocusPoint(
                exposure_id=summary.exposure,
                position=setup.focus_position_mm,
                fwhm=get_number(summary.metrics, "psf_fwhm_arcsec_median"),
                begin=setup.begin,
                physical_filter=setup.physical_filter,
                readout_mode=setup.readout_mode,
                field=field,
                is_labelled=True,
                group=setup.sweep_group,
            )
        )
    return find_sweeps(points)


class SweepPoints(NoExtraFieldsModel):
    """The points of a sweep's fit, stored so that the plot shows the same ones even after further exposures."""

    exposures: list[int]
    z_mm: list[float]
    fwhm_arcsec: list[float]

    @classmethod
    def from_sweep(cls, sweep: Sweep, camera: Camera) -> "SweepPoints":
        """Return the points of a sweep's curve; raises `PayloadError` if a hexapod has not moved along the optical axis."""
        positions = [point.position for point in sweep.points]
        has_moved = any(abs(second - first) >= MAX_COMPENSATION_MM for first, second in pairwise(positions))
        if camera.has_hexapod and len(positions) >= MIN_SWEEP_POINTS and not has_moved:
            raise PayloadError("the focus (FOCUSZ) has hardly moved, and a sweep of another axis cannot be fitted")

        points = sweep.fitted_points
        return cls(
            exposures=[point.exposure_id for point in points],
            z_mm=[point.position for point in points],
            fwhm_arcsec=[point.size for point in points],
        )

    def fit(self) -> FocusFit:
        """Fit a curve to the points; raises `PayloadError` or `ValueError` if that is impossible."""
        return fit_focus_sweep(self.z_mm, self.fwhm_arcsec)

    def metrics(self) -> dict[str, Metric]:
        """Return the metrics of the exposure that ends the sweep.

        They are ``n_sweep_points`` and, if the points have a minimum, ``best_focus_mm``, ``best_focus_error_mm``,
        ``best_fwhm_arcsec`` and ``best_focus_outside_sweep``, which is true unless the minimum is bracketed.
        ``focus_note`` says why there is no best focus, or that its error is assumed.
        """
        n_points = len(self.exposures)
        metrics: dict[str, Metric] = {"n_sweep_points": n_points}
        if n_points < MIN_SWEEP_POINTS:
            # With no points at all, no note is needed: the exposure's verdict already says why no FWHM was measured.
            note = {"focus_note": f"{n_points} of at least {MIN_SWEEP_POINTS} points measured"} if n_points else {}
            return metrics | note
        try:
            fit = self.fit()
        except (PayloadError, ValueError) as error:
            return metrics | {"focus_note": str(error)}
        if fit.is_error_assumed:
            metrics["focus_note"] = (
                f"three points give no error estimate, so the FWHM is assumed to scatter by {ASSUMED_SCATTER:.0%}"
            )
        return metrics | {
            "best_focus_mm": fit.best_focus_mm,
            "best_focus_error_mm": fit.total_error_mm,
            "best_fwhm_arcsec": fit.best_fwhm_arcsec,
            "best_focus_outside_sweep": not fit.is_bracketed,
        }


def convert_to_focuser_unit(metrics: Mapping[str, Metric], focuser: FocusKey | None) -> dict[str, Metric]:
    """Add the best focus and its error in the focuser's unit. The values in mm are removed if the step size is unknown."""
    if focuser is None or focuser.unit == "mm":
        return dict(metrics)
    omitted_names = (
        {"best_focus_mm", "best_focus_error_mm"} if focuser.unit == "step" and not focuser.step_um else set()
    )
    error = (as_finite_float(metrics["best_focus_error_mm"]) or 0.0) / focuser.unit_mm
    return drop_keys(metrics, omitted_names) | {
        "best_focus_position": (as_finite_float(metrics["best_focus_mm"]) or 0.0) / focuser.unit_mm,
        "best_focus_position_error": FocuserUnit(focuser.unit_name).round_error(error),
        "focuser_unit": focuser.unit_name,
    }


def choose_sweep(summaries: Sequence[MeasuredExposure], camera: Camera) -> tuple[Sweep, int]:
    """Return the last sweep among some exposures that has enough points, and the number of their sweeps.

    Raises
    ------
    PayloadError
        Raised if no exposure has a focus position and a FWHM.
    """
    sweeps = split_into_sweeps(sorted(summaries, key=attrgetter("exposure")), camera)
    sweep = max(reversed(sweeps), key=lambda sweep: min(len(sweep.fitted_points), MIN_SWEEP_POINTS), default=None)
    if sweep is None or not sweep.fitted_points:
        raise PayloadError("no exposure of the sweep has both a focus position (FOCUSZ) and a FWHM")
    return sweep, len(sweeps)


def fit_sweep(summaries: Sequence[MeasuredExposure]) -> dict[str, Metric]:
    """Return best focus of a sweep with its error. Of several sweeps, the last one that has enough points is fitted.

    Returns
    -------
    focus
        ``best_focus_mm``, ``best_focus_error_mm``, ``best_fwhm_arcsec``, ``best_fwhm_error_arcsec``, ``n_points`` (used in
        the fit), ``n_exposures``, ``fractional_scatter`` of the points about the curve, ``is_outside_sweep``
        (true unless the minimum is bracketed), ``is_error_assumed`` (true if there are only three points, which do not give a scatter).
        ``focus_note`` names the exposures of the sweep, if there are others.

    Raises
    ------
    PayloadError
        Raised if the headers have no focus position, another axis was swept, there are too few exposures, or there is no
        minimum.
    """
    camera = load_camera(summaries[0].camera)
    sweep, n_sweeps = choose_sweep(summaries, camera)
    points = SweepPoints.from_sweep(sweep, camera)
    try:
        fit = points.fit()
    except ValueError as error:
        raise PayloadError(str(error)) from error

    note: dict[str, Metric] = {}
    if n_sweeps > 1:
        note["focus_note"] = f"of {n_sweeps} sweeps, this is from {points.exposures[0]} to {points.exposures[-1]}"
    return note | {
        "best_focus_mm": fit.best_focus_mm,
        "best_focus_error_mm": fit.total_error_mm,
        "best_fwhm_arcsec": fit.best_fwhm_arcsec,
        "best_fwhm_error_arcsec": fit.best_fwhm_error_arcsec,
        "n_points": int(fit.used.sum()),
        "n_exposures": len(summaries),
        "fractional_scatter": fit.fractional_scatter,
        "is_outside_sweep": not fit.is_bracketed,
        "is_error_assumed": fit.is_error_assumed,
    }


def compare_pair(summaries: Iterable[MeasuredExposure], camera: Camera) -> dict[str, Metric]:
    """Return the offset of the focus from the middle of an intra/extra pair.

    Returns
    -------
    pair
        ``focus_offset_um`` (positive towards extra-focal), and exposure and donut diameter [px] of both sides.

    Raises
    ------
    PayloadError
        Raised if the exposures are not one intra- and one extra-focal exposure with donuts.
    """
    exposure_and_diameter_by_side: dict[FocusSide, tuple[int, float]] = {}
    members = list(summaries)
    for summary in members:
        farthest = max(members, key=lambda other: measure_pair_defocus_mm(summary, other) or 0.0)
        side = find_focus_side(summary, farthest) or find_focus_side(summary)
        diameter = get_number(summary.metrics, DIAMETER_METRIC)
        if side is None:
            raise PayloadError(
                f"exposure {summary.exposure} is neither intra- nor extra-focal", exposure=summary.exposure
            )
        if diameter is None:
            raise PayloadError(f"no donuts were measured in exposure {summary.exposure}", exposure=summary.exposure)
        exposure_and_diameter_by_side[side] = (summary.exposure, diameter)
    if len(exposure_and_diameter_by_side) != 2:
        raise PayloadError("both exposures are on the same side of focus")
    intra, extra = exposure_and_diameter_by_side[FocusSide.INTRA], exposure_and_diameter_by_side[FocusSide.EXTRA]
    offset = focus_offset_um(intra[1], extra[1], f_ratio=camera.f_ratio, pixel_mm=camera.detectors[0].pixel_mm)
    return {
        "focus_offset_um": offset,
        "intra_exposure": intra[0],
        "extra_exposure": extra[0],
        "intra_diameter_px": intra[1],
        "extra_diameter_px": extra[1],
    }
