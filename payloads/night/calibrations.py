"""Summarize the verification of a night's calibration exposures, and of the master calibrations built from them."""

from collections.abc import Iterable
from typing import Protocol

from payloads.night.exposures import NightExposure, get_filter
from payloads.night.models import CalibVerdict
from rapid.base.runtime.mappings import get_text
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.names import name_exposure

MAX_FAILURES_SHOWN = 12


class MasterCalib(Protocol):
    """A calib with the outcome of its verification."""

    detector: int
    kind: str
    physical_filter: str | None
    outcome: str | None
    failures: list[str]

    @property
    def state(self) -> str:
        """Whether it is certified, rejected or withdrawn."""

    @property
    def status(self) -> str:
        """Its state, or else spare, unconfirmed or provisional."""


def summarize_calib_exposures(summaries: Iterable[NightExposure]) -> list[CalibVerdict]:
    """Group calibration exposures by kind, filter and outcome. Each failed exposure gets its own line."""
    report_rows: list[CalibVerdict] = []
    counts: dict[tuple[str, str | None, str | None], int] = {}
    for summary in sorted(summaries, key=lambda summary: summary.exposure):
        if summary.is_sky:
            continue
        outcome = summary.metrics.get("verify_outcome")
        outcome_name = str(outcome) if outcome else None
        if outcome_name == "fail":
            failures = [part.strip() for part in get_text(summary.metrics, "verify_failures").split(",")]
            report_rows.append(
                CalibVerdict(
                    subject="exposure",
                    name=name_exposure(summary.exposure, summary.info),
                    kind=summary.image_type,
                    physical_filter=get_filter(summary),
                    outcome=outcome_name,
                    failures=[failure for failure in failures if failure][:MAX_FAILURES_SHOWN],
                )
            )
        else:
            key = (summary.image_type, get_filter(summary), outcome_name)
            counts[key] = counts.get(key, 0) + 1
    for (kind, physical_filter, outcome_name), n in counts.items():
        name = pluralize(n, "exposure")
        report_rows.append(
            CalibVerdict(
                subject="exposure", name=name, kind=kind, physical_filter=physical_filter, outcome=outcome_name, n=n
            )
        )
    return report_rows


def summarize_masters(calibs: Iterable[MasterCalib]) -> list[CalibVerdict]:
    """Group masters by kind, filter, state and outcome, with one line for all detectors of a group."""
    grouped: dict[tuple[str, str | None, str, str, str | None], list[MasterCalib]] = {}
    for calib in calibs:
        key = (calib.kind, calib.physical_filter or None, str(calib.state), calib.status, calib.outcome)
        grouped.setdefault(key, []).append(calib)
    return [
        CalibVerdict(
            subject="master",
            name=pluralize(members, "CCD"),
            kind=kind,
            physical_filter=physical_filter,
            outcome=outcome,
            state=state,
            status=status,
            n=len(members),
            failures=[
                f"{calib_of_detector.detector}: {failure}"
                for calib_of_detector in members
                for failure in calib_of_detector.failures
            ][:MAX_FAILURES_SHOWN],
        )
        for (kind, physical_filter, state, status, outcome), members in sorted(
            grouped.items(), key=lambda item: str(item[0])
        )
    ]
