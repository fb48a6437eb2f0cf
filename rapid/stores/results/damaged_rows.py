"""Read documents of the results store; a damaged row is reported and does not hide the others.

An unreadable summary is replaced by one made from the row's columns. Its exposure stays in the night as failed, with
the reason. An unreadable detector result is left out. Both raise an alert.
"""

from collections.abc import Iterable
from typing import Any

import structlog
from pydantic import ValidationError
from pydantic_core import from_json

from rapid.base.runtime.progress import Stage, StageProgress
from rapid.base.text.validation_errors import format_first_error
from rapid.definitions.exposure.calib_trials import CalibTrials
from rapid.stores.results.models import DetectorResult, ExposureSummary, GatherReason

log = structlog.get_logger()

IDENTITY_COLUMNS = ("run", "camera", "exposure", "day_obs", "seq_num", "pipeline", "image_type", "version")
"""Columns of summaries that are also in their documents."""

NOTE_METRIC = "summary_note"
"""The metric in which a substitute for a damaged summary says why the original cannot be read."""

ALERT_DURATION_S = 3600.0
"""Time after its last reading for which a damaged row is reported."""

_damaged_rows = StageProgress(Stage.RECORDS, silence_s=ALERT_DURATION_S)


def read_summary(row: Any) -> ExposureSummary:
    """Return the summary of a row with the columns of ``exposure_summary``; a substitute if its document is damaged."""
    try:
        return ExposureSummary.model_validate_json(row.document)
    except (ValidationError, TypeError) as error:
        reason = f"stored summary cannot be read: {_describe_briefly(error)}"
        log.error("summary cannot be read", exposure_id=row.exposure, pipeline=row.pipeline, error=reason)
        _report(f"the summary of exposure {row.exposure}")
        return ExposureSummary(
            **{name: getattr(row, name) for name in IDENTITY_COLUMNS},
            reason=GatherReason.TIMEOUT,
            n_finished=0,
            n_expected=1,  # with 0 of 0 detectors it would count as complete
            is_complete=False,
            detectors={},
            metrics={NOTE_METRIC: reason},
            info={"image_type": row.image_type},
        )


def read_results(rows: Iterable[Any]) -> list[DetectorResult]:
    """Return the detector results of rows; damaged ones are left out."""
    results = []
    for row in rows:
        try:
            result = DetectorResult.model_validate_json(row.document)
            result.areas = from_json(getattr(row, "areas", None) or "{}") or {}
            result.calib_trials = CalibTrials.model_validate_json(getattr(row, "calib_trials", None) or "{}")
            result.has_expired_details = bool(getattr(row, "has_expired_details", None))
            result.raw_revision = getattr(row, "raw_revision", None) or 0
            results.append(result)
        except (ValueError, TypeError) as error:
            log.error(
                "result cannot be read", exposure_id=row.exposure, detector=row.detector, error=_describe_briefly(error)
            )
            _report(f"detector {row.detector} of exposure {row.exposure}")
    return results


def _report(what: str) -> None:
    _damaged_rows.fail(f"{what} cannot be read", waited_s=ALERT_DURATION_S)  # No retry can help, so it counts at once.


def _describe_briefly(error: ValueError | TypeError) -> str:
    return (format_first_error(error) if isinstance(error, ValidationError) else str(error))[:300]
