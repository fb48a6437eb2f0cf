"""Say what a change of the night log does."""

from collections.abc import Mapping, Sequence
from typing import Any

import sqlalchemy as sa

from payloads.verdict.grades import Judgement
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.names import short_name_exposure
from rapid.stores.nightlog.models import Flag
from rapid.stores.results.schema import exposure_summary

_SUMMARY = exposure_summary.c


def name_subject(connection: sa.Connection, rows: Sequence[Mapping[str, Any]]) -> str:
    """Return what some rows of the night log are about, such as "exposure light_007 of 20261120"."""
    exposure_ids = {row["exposure"] for row in rows} - {None}
    nights = ", ".join(map(str, sorted({row["day_obs"] for row in rows})))
    if not exposure_ids:
        return f"the night of {nights}"
    if len(exposure_ids) == 1:
        (exposure_id,) = exposure_ids
        query = sa.select(_SUMMARY.document["info"]).where(
            _SUMMARY.camera == rows[0]["camera"], _SUMMARY.exposure == exposure_id
        )
        info = connection.scalar(query.limit(1))
        return f"exposure {short_name_exposure(exposure_id, info if isinstance(info, dict) else {})} of {nights}"
    return f"{pluralize(exposure_ids, 'exposure')} of {nights}"


def describe_new_entries(connection: sa.Connection, rows: Sequence[Mapping[str, Any]]) -> str:
    """Return a sentence on some new rows with the same content."""
    subject, flag, grade = name_subject(connection, rows), rows[0]["flag"], rows[0]["verdict"]
    sentences = [f"Graded {subject} {Judgement(grade).word}."] if grade else []
    if flag:
        sentences.append(f"Removed the flag of {subject}." if flag == Flag.NONE else f"Flagged {subject} as {flag}.")
    return " ".join(sentences) or f"Wrote a note on {subject}."
