"""Remove the record of inputs, and later fields of verdicts, because version 0.10.0 refuses fields that it does not know."""

import copy
from typing import Any

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.progress import Conversion

ADDED_FIELDS = frozenset(
    {"settings", "packages", "excluded_amps", "failed_steps", "read_results", "step_metrics", "code"}
)
VERDICT_FIELDS = frozenset({"judgement", "reason", "advice", "since", "causes", "checks", "not_measured"})
WRITTEN = sa.table("written_exposure", sa.column("camera"), sa.column("exposure"))

BATCH_EXPOSURES = 5
"""Number of exposures that are converted at a time. One of LSSTCam has two hundred results."""


def _without_added_fields(provenance: dict[str, Any]) -> dict[str, Any]:
    kept = {name: value for name, value in provenance.items() if name not in ADDED_FIELDS}
    return kept | ({"afterburner": _without_added_fields(kept["afterburner"])} if kept.get("afterburner") else {})


def _convert(document: dict[str, Any], _row: sa.Row[Any]) -> dict[str, Any]:
    if verdict := document.get("verdict"):
        document = document | {"verdict": {name: value for name, value in verdict.items() if name in VERDICT_FIELDS}}
    provenance = document.get("provenance")
    return document | {"provenance": _without_added_fields(provenance)} if provenance else document


def _convert_request(document: dict[str, Any], _row: sa.Row[Any]) -> dict[str, Any]:
    converted = copy.deepcopy(document)
    (((converted.get("spec") or {}).get("select") or {}).get("campaign") or {}).pop("outdated", None)
    return converted


def remove_recorded_inputs() -> None:
    """Rewrite the results, the summaries and the calibs that have the record, and the campaigns that select by it."""
    conversion = Conversion(op.get_bind())
    conversion.rewrite_documents("request", _convert_request, select=lambda text: text.contains('"outdated"'))
    conversion.rewrite_documents("calib", _convert, select=lambda text: text.contains('"settings"'))
    if sa.inspect(conversion.connection).has_table(
        WRITTEN.name
    ):  # An upgrade that was interrupted has written nothing.
        for row in conversion.scan(WRITTEN, ("camera", "exposure"), [], sa.true(), n_rows=BATCH_EXPOSURES):
            for table_name in ("exposure_summary", "detector_result"):
                conversion.rewrite_matching(table_name, _convert, camera=row.camera, exposure=row.exposure)
        op.drop_table(WRITTEN.name)
    conversion.finish()
