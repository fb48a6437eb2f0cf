"""Add the journal of changes, give each note on several exposures an id, and let a limit hold until the next one."""

import sqlalchemy as sa
from alembic import op

from rapid.stores.results.migrations.additions import add_columns, drop_column, make_camera_column, make_id_column
from rapid.stores.results.migrations.notes import list_notes

revision = "0018"
down_revision = "0017"

_log = sa.table(
    "night_log",
    *map(sa.column, ("id", "camera", "day_obs", "exposure", "author", "text", "flag", "verdict", "judged", "replaces")),
    sa.column("note"),
    sa.column("created_at", sa.DateTime),
    sa.column("retracted_at", sa.DateTime),
)
_LIMIT_COLUMNS = (
    "id",
    "camera",
    "requirement",
    "day_obs",
    "replaced_from",
    "author",
    "created_at",
    "ended_by",
    "ended_at",
)
_limit = sa.table("observer_limit", *map(sa.column, _LIMIT_COLUMNS))
_other = _limit.alias("other")
_IS_SAME_QUANTITY = (_other.c.camera == _limit.c.camera) & (_other.c.requirement == _limit.c.requirement)


def upgrade() -> None:
    """Apply the revision."""
    op.execute("DROP TABLE IF EXISTS migration_progress")  # An interrupted downgrade has left it.
    _add_journal()
    add_columns(
        "night_log",
        [sa.Column("note", sa.BigInteger), sa.Column("edited_by", sa.String(200)), sa.Column("edited_at", sa.DateTime)],
    )
    for ids in list_notes(op.get_bind().execute(_log.select())):
        op.execute(_log.update().where(_log.c.id.in_(ids)).values(note=ids[0]))
    _convert_limits()


def _add_journal() -> None:
    op.create_table(
        "user_change",
        make_id_column(),
        make_camera_column(),
        sa.Column("author", sa.String(200), nullable=False),
        sa.Column("created_at", sa.DateTime, nullable=False),
        sa.Column("description", sa.Text, nullable=False),
        sa.Column("undone_by", sa.String(200)),
        sa.Column("undone_at", sa.DateTime),
    )
    op.create_index("ix_user_change", "user_change", ["camera", "undone_at"])
    op.create_table(
        "changed_row",
        sa.Column("change", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("table_name", sa.String(64), primary_key=True),
        sa.Column("row_id", sa.BigInteger, primary_key=True, autoincrement=False),
        sa.Column("former_values", sa.JSON, nullable=False),
    )
    op.create_index("ix_changed_row", "changed_row", ["table_name", "row_id"])


def _convert_limits() -> None:
    """Keep every night's limit as it is. Only a limit whose successor was removed still needs its last night."""
    successor = (
        sa.select(_other.c.id).where(_IS_SAME_QUANTITY, _other.c.id > _limit.c.id).order_by(_other.c.id).limit(1)
    )
    end = {
        "ended_by": sa.func.coalesce(successor.with_only_columns(_other.c.author).scalar_subquery(), _limit.c.author),
        "ended_at": sa.func.coalesce(
            successor.with_only_columns(_other.c.created_at).scalar_subquery(), _limit.c.created_at
        ),
    }
    has_no_night = _limit.c.ended_at.is_(None) & (_limit.c.replaced_from <= _limit.c.day_obs)
    op.execute(_limit.update().where(has_no_night).values(end))

    follows = _IS_SAME_QUANTITY & _other.c.ended_at.is_(None) & (_other.c.day_obs == _limit.c.replaced_from)
    op.execute(
        _limit.update().where(_limit.c.ended_at.is_(None), sa.exists().where(follows)).values(replaced_from=None)
    )


def _forget_revisions_of_alerts() -> None:
    alert = sa.table("alert", sa.column("id"), sa.column("document", sa.JSON))
    is_revised = sa.cast(alert.c.document, sa.Text).contains("n_revisions")
    for row in op.get_bind().execute(alert.select().where(is_revised)).all():
        document = {name: value for name, value in row.document.items() if name != "n_revisions"}
        op.execute(alert.update().where(alert.c.id == row.id).values(document=document))

    delivery = sa.table("alert_delivery", sa.column("state", sa.String))
    for state in op.get_bind().scalars(delivery.select().where(delivery.c.state.contains("*")).distinct()).all():
        op.execute(delivery.update().where(delivery.c.state == state).values(state=state.partition("*")[0]))


def downgrade() -> None:
    """Changes can no longer be undone by their ids. All notes, grades, limits and exclusions stay in force."""
    next_night = sa.select(sa.func.min(_other.c.day_obs)).where(
        _IS_SAME_QUANTITY,
        _other.c.ended_at.is_(None),
        sa.tuple_(_other.c.day_obs, _other.c.id) > sa.tuple_(_limit.c.day_obs, _limit.c.id),
    )
    night = next_night.scalar_subquery()
    is_earlier = _limit.c.replaced_from.is_(None) | (night < _limit.c.replaced_from)
    op.execute(_limit.update().where(is_earlier).values(replaced_from=night))

    control = sa.table("control_change", sa.column("id"), sa.column("change", sa.JSON))
    for row in (
        op.get_bind().execute(control.select().where(sa.cast(control.c.change, sa.Text).contains("undoes"))).all()
    ):
        change = {name: value for name, value in row.change.items() if name != "undoes"}
        op.execute(control.update().where(control.c.id == row.id).values(change=change))

    _forget_revisions_of_alerts()
    for name in ("note", "edited_by", "edited_at"):
        drop_column("night_log", name)
    op.drop_table("changed_row")
    op.drop_table("user_change")
