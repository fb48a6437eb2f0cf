"""Read what the features of exposures tell about the focus, in the form that `payloads.focus` uses."""

import statistics
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, pairwise, starmap
from typing import cast

from payloads.focus.points import FocuserUnit, FocusPoint
from payloads.focus.recognition import MAX_EXPOSURES_PER_POSITION
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.models import Features
from payloads.verdict.star_shapes import has_doubles, has_flat_tops, has_rings, has_trails
from rapid.definitions.camera.purposes import Purpose
from rapid.definitions.camera.readout import Optics
from rapid.definitions.exposure.models import ImageType

MAX_COMPENSATION_MM = 0.01
"""Largest move between two exposures by which a hexapod only follows the elevation of its field."""


def _only_follows_elevation(own: ExposureSetup, previous: ExposureSetup) -> bool:
    """Return whether a move leaves the focus as it is. Worsening seeing would otherwise look like a sweep."""
    move_mm = abs((own.focus_position_mm or 0.0) - (previous.focus_position_mm or 0.0))
    return own.has_hexapod and not own.is_defocused and move_mm < MAX_COMPENSATION_MM


def _select_with_focuser(records: Iterable[Features], setup: ExposureSetup) -> Iterator[Features]:
    """Yield the records that tell where the focuser of a setup's telescope was."""
    optics = Optics.from_mode_name(setup.readout_mode)
    for record in records:
        own = record.setup
        if own.focus_position_mm is None or own.is_deliberately_defocused or own.image_type == ImageType.CWFS:
            continue
        if own.purpose is Purpose.ALIGNMENT:  # A closed loop moves the focus too, but makes no sweep.
            continue
        if Optics.from_mode_name(own.readout_mode) == optics:  # Another telescope has another focuser.
            yield record


def _keeps_focus(previous: ExposureSetup, own: ExposureSetup) -> bool:
    if previous.has_hexapod:
        return _only_follows_elevation(own, previous)
    return (own.focus_position_mm, own.focuser_unit) == (previous.focus_position_mm, previous.focuser_unit)


def may_be_in_sweep(setup: ExposureSetup, earlier: Sequence[Features], later: Sequence[Features]) -> bool:
    """Return whether an exposure is labelled as part of a sweep, or is near enough to a move of the focuser to be in one.

    This reads only a few of the other exposures, which are oldest first. Finding the sweeps needs all of them.
    """
    if setup.image_type == ImageType.FOCUS:
        return True

    def list_nearest(records: Iterable[Features]) -> list[ExposureSetup]:
        return [record.setup for record in islice(_select_with_focuser(records, setup), MAX_EXPOSURES_PER_POSITION)]

    before = list_nearest(reversed(earlier))
    nearby = [*reversed(before), setup, *list_nearest(later)]
    return not all(starmap(_keeps_focus, pairwise(nearby)))


def read_focuser_unit(setup: ExposureSetup) -> FocuserUnit:
    """Return the unit of an exposure's focuser."""
    return FocuserUnit(setup.focuser_unit[0]) if setup.focuser_unit else FocuserUnit()


def read_focus_points(records: Sequence[Features], setup: ExposureSetup | None = None) -> list[FocusPoint]:
    """Return the points of the exposures that have a position of the focuser, without donuts and deliberate defocus.

    Parameters
    ----------
    records
        Oldest first.
    setup
        It gives the focuser's unit to records that have none; by default that of the last record.
    """
    if not records:
        return []
    setup = setup or records[-1].setup

    # Two sensors differ by degrees, so one that stands in for a failed one would feign a change of the focus.
    sensor = statistics.mode(
        [record.setup.temperature_key for record in records if record.setup.temperature_key] or [None]
    )

    points: list[FocusPoint] = []
    previous: ExposureSetup | None = None
    field = 0
    for record in _select_with_focuser(records, setup):
        own = record.setup
        field += previous is not None and not own.has_same_pointing(previous)
        is_compensation = previous is not None and _only_follows_elevation(own, previous)
        previous, psf = own, None if has_trails(record) or has_doubles(record) else record.psf
        _, unit_mm = own.focuser_unit or setup.focuser_unit or ("mm", 1.0)
        points.append(
            FocusPoint(
                exposure_id=record.exposure_id,
                position=points[-1].position
                if is_compensation
                else round(cast("float", own.focus_position_mm) / unit_mm, 6),
                fwhm=psf.fwhm_arcsec.value if psf else None,
                round_fwhm=psf.budget.undiagnosed_fwhm if psf and psf.budget and psf.budget.motion else None,
                ring_diameter=record.sources.ring_diameter_arcsec if record.sources and has_rings(record) else None,
                has_flat_tops=has_flat_tops(record),
                begin=own.begin,
                exposure_time_s=own.exposure_time_s,
                temperature_c=own.temperature_c if own.temperature_key in {sensor, None} else None,
                physical_filter=own.physical_filter,
                readout_mode=own.readout_mode,
                field=field,
                is_labelled=own.image_type == ImageType.FOCUS,
                group=own.sweep_group,
                announces_more=own.is_sweep_unfinished,
            )
        )
    return points
