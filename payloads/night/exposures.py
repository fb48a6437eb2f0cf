"""The fields of an exposure that night reports need."""

from datetime import datetime
from typing import Protocol

from payloads.measured import MeasuredExposure, get_number
from payloads.verdict.verdict import Check, LimitedQuantity, Verdict
from rapid.definitions.exposure.times import tai_to_utc


class NightExposure(MeasuredExposure, Protocol):
    """The summary of an exposure, with its metrics, verdict and products."""

    is_complete: bool
    verdict: Verdict | None
    products: dict[str, str]

    @property
    def is_sky(self) -> bool:
        """Whether the exposure is of the sky."""

    @property
    def kept_note(self) -> str:
        """Why it keeps an earlier result; usually empty."""


def begin_utc(summary: NightExposure) -> datetime | None:
    """Return the start of an exposure in UTC, or None if its header has no time."""
    return tai_to_utc(summary.metadata.begin)


def get_exposure_time(summary: NightExposure) -> float:
    """Return the exposure time [s], or 0 if the header has none."""
    return summary.metadata.exposure_time_s or 0.0


def get_filter(summary: NightExposure) -> str | None:
    """Return the physical filter from the header."""
    return summary.metadata.physical_filter or None


def find_check(summary: NightExposure, quantity: LimitedQuantity) -> Check | None:
    """Return the verdict's check of a quantity; None if it has none."""
    checks = summary.verdict.checks if summary.verdict is not None else ()
    return next((check for check in checks if check.requirement == quantity), None)


def measured_transparency(summary: NightExposure) -> float | None:
    """Return the transparency that was graded, or without one the flux relative to the catalogue's prediction."""
    graded = check.value if (check := find_check(summary, LimitedQuantity.TRANSPARENCY)) else None
    return get_number(summary.metrics, "transparency_median") if graded is None else graded
