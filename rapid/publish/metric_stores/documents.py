"""Build the metric documents that are sent to InfluxDB and similar stores, from results and summaries. Pure functions."""

import math
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from rapid.definitions.exposure.times import as_utc, tai_to_utc
from rapid.definitions.metrics import find_unit
from rapid.publish.metric_stores.models import IDENTITY_FIELDS, MetricDocument
from rapid.stores.results.models import DetectorResult, ExposureSummary, Scalar

NOT_MEASURED = "not measured"
NOT_FINITE = "not a finite number"


def make_documents(summary: ExposureSummary, results: Iterable[DetectorResult]) -> list[MetricDocument]:
    """Return the metric documents of one pipeline on one exposure: for the exposure, each detector and each amplifier.

    Parameters
    ----------
    summary
        The newest summary of the batch. All documents have the start time of its exposure, so that repeated processing
        replaces the earlier documents.
    """
    begin = tai_to_utc(summary.metadata.begin)
    common_fields = {name: getattr(summary, name) for name in IDENTITY_FIELDS}
    common_fields["version"] = summary.version
    common_fields["physical_filter"] = summary.metadata.physical_filter or ""
    timestamp = begin or summary.gathered_at or datetime(1970, 1, 1, tzinfo=UTC)
    values: dict[str, Scalar] = {"n_finished": summary.n_finished, "n_expected": summary.n_expected, **summary.metrics}
    if (verdict := summary.verdict) is not None:
        verdict_fields = {
            "verdict": verdict.judgement.value,
            "verdict_cause": verdict.main_cause,
            "verdict_text": verdict.text,
        }
        values |= {name: text for name, text in verdict_fields.items() if text}
    documents = [_make_document("exposure", common_fields, timestamp, values, _format_summary_provenance(summary))]
    for result in results:
        identity = {**common_fields, "detector": result.detector, "detector_name": result.detector_name}
        provenance = _format_result_provenance(result)
        result_time = begin or result.finished_at or timestamp
        documents.append(_make_document("detector", identity, result_time, result.metrics, provenance))
        documents += [
            _make_document("amp", {**identity, "amp": amp}, result_time, values, provenance)
            for amp, values in result.amps.items()
        ]
    return documents


def _format_result_provenance(result: DetectorResult) -> dict[str, str]:
    """Return the provenance of a detector's metrics as strings."""
    provenance = result.provenance
    fields = {
        "software_version": provenance.software_version,
        "pipeline_version": provenance.pipeline_version,
        "config_hash": provenance.config_hash,
        "payloads": _format_versions({name: [version] for name, version in provenance.payloads.items()}),
        "applied": " ".join(provenance.applied),
        "raw_sha256": provenance.raw_sha256,
        "calibs": " ".join(sorted(provenance.calibs.values())),
    }
    if provenance.inputs:
        fields["inputs"] = " ".join(map(str, provenance.inputs))
        fields["input_sha256"] = " ".join(
            provenance.input_sha256.get(str(exposure), "unknown") for exposure in provenance.inputs
        )
    if (afterburner := provenance.afterburner) is not None:
        fields |= {
            "afterburner_software_version": afterburner.software_version,
            "afterburner_pipeline_version": afterburner.pipeline_version,
            "afterburner_config_hash": afterburner.config_hash,
            "afterburner_payloads": _format_versions(
                {name: [version] for name, version in afterburner.payloads.items()}
            ),
            "afterburner_metrics": " ".join(sorted({*afterburner.metrics, *afterburner.amp_metrics})),
        }
    return fields


def _format_summary_provenance(summary: ExposureSummary) -> dict[str, str]:
    """Return the provenance of an exposure's metrics as strings. Different versions are listed together."""
    provenance = summary.provenance
    if provenance is None:  # from before provenance was recorded
        return {}
    fields = {
        "software_version": provenance.software_version,
        "results_software_version": " ".join(provenance.results),
        "pipeline_version": " ".join(provenance.pipeline_versions),
        "config_hash": " ".join(provenance.config_hashes),
        "payloads": _format_versions(provenance.payloads),
        "raws_sha256": provenance.raws_sha256,
        "calibs": " ".join(sorted({calib_id for used in provenance.calibs.values() for calib_id in used})),
    }
    if provenance.inputs:
        fields["inputs"] = " ".join(map(str, provenance.inputs))
    if provenance.afterburners:
        fields["afterburner_config_hash"] = " ".join(provenance.afterburners)
    return fields


def _format_versions(payloads: Mapping[str, Sequence[str]]) -> str:
    return " ".join(f"{name}={'/'.join(versions)}" for name, versions in sorted(payloads.items()))


def _make_document(
    level: str,
    identity: Mapping[str, Any],
    timestamp: datetime,
    values: Mapping[str, Scalar],
    provenance: dict[str, str],
) -> MetricDocument:
    finite_values: dict[str, Scalar] = {}
    reasons: dict[str, str] = {}
    for name, value in values.items():
        if value is None:
            finite_values[name] = None
            # Payloads give the reason in a second value, e.g. zero_point_mag_note.
            note = values.get(f"{name}_note")
            reasons[name] = note if isinstance(note, str) and note else NOT_MEASURED
        elif isinstance(value, float) and not math.isfinite(value):
            finite_values[name], reasons[name] = None, NOT_FINITE
        else:
            finite_values[name] = value
    units = {
        name: unit for name, value in finite_values.items() if not isinstance(value, str) and (unit := find_unit(name))
    }
    return MetricDocument(
        level=level,
        **identity,
        time=as_utc(timestamp),
        values=finite_values,
        units=units,
        reasons=reasons,
        provenance=provenance,
    )
