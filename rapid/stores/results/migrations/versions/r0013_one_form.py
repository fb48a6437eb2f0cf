"""Convert every kind of document to one form.

Versions up to 0.9.0 kept new facts where their predecessors would overlook them, so that they could share a store.
"""

import json
from typing import Any

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import drop_column, list_columns
from rapid.stores.results.migrations.alerts import convert_alert
from rapid.stores.results.migrations.calibs import convert_calib, is_unconfirmed_event
from rapid.stores.results.migrations.progress import Conversion, Document, leaving_damaged_row
from rapid.stores.results.migrations.raws import convert_raws, find_pixel_digest, list_raws_without_uri
from rapid.stores.results.migrations.requests import convert_request
from rapid.stores.results.migrations.verdicts import PLAIN_VERDICT_MARK, convert_verdict_in

revision = "0013"
down_revision = "0012"

REFUSED_METRIC = "calibs_refused"
"""The metric that lists refused calibs, as in ``ID: REASON; ID: REASON``."""

_calib = sa.table("calib", sa.column("id"), sa.column("state"))
_event = sa.table("calib_event", *map(sa.column, ("id", "calib_id", "state", "author", "reason")))
_raws = sa.table("raw_contents", *map(sa.column, ("camera", "exposure", "pixel_digest")))
_result = sa.table(
    "detector_result",
    *map(sa.column, ("id", "camera", "exposure", "pipeline", "detector", "document")),
    sa.column("calib_trials", sa.JSON),
)
_RESULT_TEXT = sa.cast(_result.c.document, sa.Text).label("document")


def upgrade() -> None:
    """Apply the revision."""
    conversion = Conversion(op.get_bind())
    conversion.rewrite_documents(
        "exposure_summary",
        lambda summary, _row: convert_verdict_in(summary),
        select=lambda text: ~text.contains(PLAIN_VERDICT_MARK, autoescape=True),
    )
    conversion.rewrite_documents("request", lambda request, _row: convert_request(request))
    conversion.rewrite_documents("calib", _convert_calib)
    conversion.rewrite_documents("raw_contents", _convert_raws, keys=("camera", "exposure"))
    conversion.rewrite_documents("alert", _convert_alert, columns=sorted({"details"} & list_columns("alert")))
    _fill_calib_trials(conversion)

    conversion.finish()
    drop_column("alert", "details")
    drop_column("night_hindsight", "inputs")


def _convert_alert(alert: Document, row: sa.Row[Any]) -> Document:
    return convert_alert(alert, json.loads(getattr(row, "details", None) or "null") or {})


def _convert_calib(stored: Document, row: sa.Row[Any]) -> Document:
    """Return a calib's new document, and give the state ``unconfirmed`` to its row and its history."""
    connection, calib = op.get_bind(), convert_calib(stored)
    if calib.get("state") != stored.get("state"):
        connection.execute(_calib.update().filter_by(id=row.id).values(state=calib["state"]))
    if stored.get("admission"):
        for event in connection.execute(_event.select().filter_by(calib_id=stored["calib_id"], state="rejected")).all():
            if is_unconfirmed_event(calib, author=event.author, reason=event.reason):
                connection.execute(_event.update().filter_by(id=event.id).values(state="unconfirmed"))
    return calib


def _convert_raws(stored: Document, row: sa.Row[Any]) -> Document:
    """Return the new document of an exposure's raws, and fill the column ``pixel_digest``."""
    connection, exposure = op.get_bind(), {"camera": row.camera, "exposure": row.exposure}
    uris = {}
    if list_raws_without_uri(stored):
        results = sa.select(_result.c.detector, _RESULT_TEXT).filter_by(**exposure)
        for result in connection.execute(results.where(_result.c.pipeline.in_(stored["pipelines"]))):
            with leaving_damaged_row(_result.name, exposure):
                uris[str(result.detector)] = json.loads(result.document)["provenance"]["raw"]

    raws = convert_raws(stored, uris)
    if digest := find_pixel_digest(raws):
        connection.execute(_raws.update().filter_by(**exposure).values(pixel_digest=digest))
    return raws


def _fill_calib_trials(conversion: Conversion) -> None:
    """Fill the column for the results of version 0.6.0 and older, which name their refused calibs only in a metric."""
    has_refusals = _result.c.calib_trials.is_(None) & _RESULT_TEXT.contains(f'"{REFUSED_METRIC}"', autoescape=True)
    for row in conversion.scan(_result, ("id",), [_RESULT_TEXT], has_refusals):
        with leaving_damaged_row(_result.name, row.id):
            text = str(json.loads(row.document)["metrics"].get(REFUSED_METRIC) or "")
            entries = (entry.partition(": ") for entry in text.split("; "))
            if refused := {calib_id: reason for calib_id, _, reason in entries if calib_id}:
                update = _result.update().filter_by(id=row.id).values(calib_trials={"refused": refused})
                conversion.connection.execute(update)
