"""Say what a change of the night log does."""

from collections.abc import Mapping, Sequence
from typing import Any

from payloads.verdict.grades import Judgement
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.stores.nightlog.models import Flag


def name_subject(rows: Sequence[Mapping[str, Any]]) -> str:
    """Return what some rows of the night log are about.

    Examples
    --------
    >>> name_subject([{"day_obs": 20261120, "exposure": 2026112000007}])
    'exposure 7 of 20261120'
    """
    exposure_ids = {row["exposure"] for row in rows} - {None}
    nights = ", ".join(map(str, sorted({row["day_obs"] for row in rows})))
    if not exposure_ids:
        return f"the night of {nights}"
    if len(exposure_ids) == 1:
        return f"exposure {exposure_id_to_seq_num(exposure_ids.pop())} of {nights}"
    return f"{pluralize(exposure_ids, 'exposure')} of {nights}"


def describe_new_entries(rows: Sequence[Mapping[str, Any]]) -> str:
    """Return a sentence on some new rows with the same content."""
    subject, flag, grade = name_subject(rows), rows[0]["flag"], rows[0]["verdict"]
    sentences = [f"Graded {subject} {Judgement(grade).word}."] if grade else []
    if flag:
        sentences.append(f"Removed the flag of {subject}." if flag == Flag.NONE else f"Flagged {subject} as {flag}.")
    return " ".join(sentences) or f"Wrote a note on {subject}."
