"""Keep all marks of due jobs in one table, and the sent reports in their own. An upgrade repeats no work and no report."""

from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import make_camera_column, make_id_column
from rapid.stores.results.migrations.recorded_inputs import remove_recorded_inputs

revision = "0017"
down_revision = "0016"

BATCH = ("camera", "run", "exposure", "pipeline")
DELIVERY = sa.table(
    "alert_delivery", *map(sa.column, ("alert", "destination", "state")), sa.column("sent_at", sa.DateTime)
)
FIRST_NIGHT, MILLENNIUM, N_SEQ_NUMS = 1990_01_01, 1000_00_00, 100_000


def _read(table_name: str, *columns: sa.ColumnClause[Any] | str) -> list[dict[str, Any]]:
    table = sa.table(table_name, *(sa.column(one) if isinstance(one, str) else one for one in columns))
    return [dict(row) for row in op.get_bind().execute(sa.select(table)).mappings()]


def _find_night(exposure: int) -> int:
    """Return the night of an exposure id, whose thousands of years stand for its controller."""
    return FIRST_NIGHT + (exposure // N_SEQ_NUMS - FIRST_NIGHT) % MILLENNIUM


def upgrade() -> None:
    """Apply the revision."""
    job_due = op.create_table(
        "job_due",
        make_id_column(),
        make_camera_column(),
        sa.Column("reason", sa.String(16), nullable=False),
        sa.Column("day_obs", sa.Integer, nullable=False),
        sa.Column("run", sa.String(64), nullable=False),
        sa.Column("exposure", sa.BigInteger),
        sa.Column("pipeline", sa.String(64)),
        sa.Column("detector", sa.Integer),
        sa.Column("details", sa.JSON),
        sqlite_autoincrement=True,
    )
    op.create_index("ix_job_due_reason", "job_due", ["camera", "reason"])
    op.create_index("ix_job_due_batch", "job_due", ["camera", "exposure"])

    rows = [row | {"reason": "result", "day_obs": _find_night(row["exposure"])} for row in _read("due_summary", *BATCH)]
    for row in _read("missed_job", *BATCH, "detector", "raw_uri"):
        details = {"raw_uri": row.pop("raw_uri")}
        rows.append(row | {"reason": "missing_raw", "day_obs": _find_night(row["exposure"]), "details": details})
    for row in _read("undone_exclusion", "camera", sa.column("valid_from", sa.DateTime)):
        first_night = int(f"{row['valid_from'] - timedelta(days=1):%Y%m%d}")
        rows.append({"camera": row["camera"], "reason": "exclusions", "run": "prompt", "day_obs": first_night})
    op.bulk_insert(job_due, rows, multiinsert=False)

    for name in ("due_summary", "missed_job", "undone_exclusion"):
        op.drop_table(name)

    sent_report = op.create_table(
        "sent_report",
        sa.Column("day_obs", sa.Integer, primary_key=True, autoincrement=False),
        sa.Column("destination", sa.String(200), primary_key=True),
        sa.Column("document", sa.JSON, nullable=False),
    )
    is_report = DELIVERY.c.state == "report"  # Its negated night has the place of an alert's id.
    reports = [
        {"day_obs": -row.alert, "destination": row.destination, "document": {"sent_at": f"{row.sent_at.isoformat()}Z"}}
        for row in op.get_bind().execute(sa.select(DELIVERY).where(is_report))
    ]
    op.bulk_insert(sent_report, reports)
    op.execute(DELIVERY.delete().where(is_report))


def _make_batch_columns() -> list[sa.Column[Any]]:
    names = [sa.Column(name, sa.String(64), nullable=False) for name in ("run", "pipeline")]
    return [make_id_column(), make_camera_column(), sa.Column("exposure", sa.BigInteger, nullable=False), *names]


def downgrade() -> None:
    """The results lose the record of their inputs, and only due summaries and missed jobs stay marked."""
    remove_recorded_inputs()

    due_summary = op.create_table("due_summary", *_make_batch_columns(), sqlite_autoincrement=True)
    missed_job = op.create_table(
        "missed_job",
        *_make_batch_columns(),
        sa.Column("detector", sa.Integer, nullable=False),
        sa.Column("raw_uri", sa.String(4200), nullable=False),
        sa.UniqueConstraint("camera", "exposure", "run", "pipeline", "detector", name="uq_missed_job"),
    )
    op.create_table(
        "undone_exclusion",
        make_id_column(),
        make_camera_column(),
        sa.Column("detector", sa.Integer, nullable=False),
        sa.Column("valid_from", sa.DateTime, nullable=False),
    )

    marks = _read("job_due", *BATCH, "reason", "detector", sa.column("details", sa.JSON))
    op.bulk_insert(due_summary, [{name: mark[name] for name in BATCH} for mark in marks if mark["reason"] == "result"])
    raw_uris = {
        tuple(mark[name] for name in (*BATCH, "detector")): mark["details"]["raw_uri"]
        for mark in marks
        if "raw_uri" in (mark["details"] or {})
    }
    rows = [dict(zip((*BATCH, "detector"), job, strict=True), raw_uri=uri) for job, uri in raw_uris.items()]
    op.bulk_insert(missed_job, rows)
    op.drop_table("job_due")

    for report in _read("sent_report", "day_obs", "destination", sa.column("document", sa.JSON)):
        sent_at = datetime.fromisoformat(report["document"]["sent_at"]).replace(tzinfo=None)
        delivery = {"alert": -report["day_obs"], "destination": report["destination"], "sent_at": sent_at}
        op.execute(DELIVERY.insert().values(state="report", **delivery))
    op.drop_table("sent_report")
