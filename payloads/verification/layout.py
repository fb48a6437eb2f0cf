"""Write verifications as JSON and YAML, in the document layout of cp_verify, the LSST package for verifying calibs.

* Detector: ``{AMP: {C00: {MEAN: ...}}, DET: {...}, METADATA: {...}, VERIFY: {AMP: {C00: {MEAN: true, SUCCESS: true}},
  DET: {...}}, SUCCESS: true}``
* Exposure: ``{R22_S11: {SUCCESS, FAILURES: ["C00 NOISE"]}, EXP: {...}, VERIFY, SUCCESS}``

A value that could not be measured is null, and so is its verdict. Warnings count as success, and are listed.
"""

import json
from typing import Any

import yaml

from payloads.verification.models import ExposureVerification, Outcome, Verification, VerificationValue


def _has_passed(measurement: VerificationValue) -> bool | None:
    return None if measurement.outcome is Outcome.NOT_MEASURED else measurement.outcome.is_success


def detector_layout(verification: Verification, *, calib_id: str | None = None) -> dict[str, Any]:
    """Return one detector's verification in the layout of cp_verify."""
    document: dict[str, Any] = {
        "AMP": {
            amp: {test: measurement.value for test, measurement in row.items()}
            for amp, row in verification.amps.items()
        },
        "DET": {test: measurement.value for test, measurement in verification.tests.items()},
        "CATALOG": {},
        "ISR": {},
        "METADATA": {
            "INSTRUMENT": verification.camera,
            "DETECTOR": verification.detector,
            "DETNAME": verification.detector_name,
            "EXPOSURE": verification.exposure,
            "CALTYPE": verification.kind,
            "SUBJECT": verification.subject.value,
            "FILTER": verification.physical_filter,
            "INPUTS": list(verification.inputs),
            "CALIB": calib_id,
            "THRESHOLDS": verification.thresholds,
            "EXCLUDED": dict(verification.excluded),
        },
        "LIMITS": {
            test: {
                "unit": limits.unit,
                "warn": limits.warn.model_dump() if limits.warn else None,
                "error": limits.error.model_dump() if limits.error else None,
                "reason": limits.reason,
                "valid_from": limits.valid_from,
            }
            for test, limits in {**verification.limits, **verification.amp_limits}.items()
        },
        "VERIFY": {
            "AMP": {amp: _list_successes(row) for amp, row in verification.amps.items()},
            "DET": _list_successes(verification.tests),
        },
        "OUTCOME": verification.outcome.value,
        "SUCCESS": verification.outcome.is_success,
        "FAILURES": list(verification.failures),
        "WARNINGS": list(verification.warnings),
        "NOT_MEASURED": list(verification.not_measured),
    }
    return document


def _list_successes(tests: dict[str, VerificationValue]) -> dict[str, bool | None]:
    successes = {test: _has_passed(measurement) for test, measurement in tests.items()}
    return successes | {"SUCCESS": _all_passed(list(tests.values()))}


def _all_passed(measurements: list[VerificationValue]) -> bool | None:
    """Return whether no test failed, or None if there are tests but none was measured."""
    measured = [measurement for measurement in measurements if measurement.outcome is not Outcome.NOT_MEASURED]
    if not measured:
        return None if measurements else True
    return all(measurement.outcome.is_success for measurement in measured)


def exposure_layout(verdict: ExposureVerification) -> dict[str, Any]:
    """Return an exposure's verdict in the layout of cp_verify."""
    document: dict[str, Any] = {
        name: {
            "SUCCESS": result.outcome.is_success,
            "OUTCOME": result.outcome.value,
            "FAILURES": list(result.failures),
            "WARNINGS": list(result.warnings),
            **({"CALIB": result.calib_id} if result.calib_id else {}),
        }
        for name, result in verdict.detectors.items()
    }
    document |= {
        name: {"SUCCESS": None, "OUTCOME": "not_measured", "NOTE": reason} for name, reason in verdict.without.items()
    }
    document["EXP"] = {test: result.value for test, result in verdict.tests.items()}
    document["VERIFY"] = {"EXP": {test: _has_passed(result) for test, result in verdict.tests.items()}}
    document["OUTCOME"] = verdict.outcome.value
    document["SUCCESS"] = verdict.outcome.is_success
    return document


def as_json(document: dict[str, Any]) -> bytes:
    """Return a document as JSON. It must not contain NaN."""
    return json.dumps(document, indent=1, allow_nan=False).encode()


def as_yaml(document: dict[str, Any]) -> bytes:
    """Return a document as YAML, keeping the order of its keys."""
    return yaml.safe_dump(document, sort_keys=False, allow_unicode=True).encode()
