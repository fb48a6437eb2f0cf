"""Find out from a night's exposures whether an order has been carried out. After that, the same order is a new one."""

from collections.abc import Iterable

from payloads.verdict.actions import Action, Advice
from payloads.verdict.grades import Judgement
from rapid.alerts.exposures import AlertExposure
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.stores.alerts.models import Order

MAX_REMAINING_FRACTION = 0.5
"""Fraction of an ordered move by which the position may miss it. A hexapod also moves to follow the elevation."""


def note_carried_out(order: Order, exposures: Iterable[AlertExposure], focuser_unit_mm: float) -> Order:
    """Return an order with the newest exposure that shows an earlier one of its code carried out.

    Only orders that concern the focus leave a trace in the headers. Any other is done once its fault has gone.
    """
    carried_out_in = 0
    last_sign = 0
    pending: tuple[Action, AlertExposure] | None = None
    for exposure in exposures:
        if pending and _is_carried_out(*pending, exposure, focuser_unit_mm):
            last_sign = exposure.exposure_id
            pending = None
        for action in exposure.actions:
            if action.code == order.code:
                pending = action, exposure
                carried_out_in = last_sign  # A sign after the newest order is about that order, not an earlier one.
    return order.model_copy(update={"carried_out_in": carried_out_in})


def _is_carried_out(action: Action, ordering: AlertExposure, later: AlertExposure, focuser_unit_mm: float) -> bool:
    if later.is_defocused:
        return action.code in {Advice.SWEEP_FOCUS.code, Advice.TAKE_DONUT_PAIR.code}

    before_mm = StoredMetadata(ordering.values).focus_z_mm
    after_mm = StoredMetadata(later.values).focus_z_mm
    if action.value is None or before_mm is None or after_mm is None:
        is_good = later.values["verdict"] == Judgement.GOOD and later.is_sky is ordering.is_sky
        return is_good and not later.actions

    ordered_mm = action.value / 1000.0
    if action.code == Advice.SET_FOCUSER.code:
        ordered_mm = action.value * focuser_unit_mm - before_mm
    return abs(after_mm - before_mm - ordered_mm) < MAX_REMAINING_FRACTION * abs(ordered_mm)
