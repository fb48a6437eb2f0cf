"""Word the current verdict for `rapid status`."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from payloads.verdict.current import Currency, CurrentVerdict
from payloads.verdict.verdict import UnmeasuredCode, Verdict, capitalise
from rapid.base.text.plain_text import one_line
from rapid.cli.status.labels import label_exposure
from rapid.cli.stores import whoami
from rapid.client.verdicts import find_verdict
from rapid.coordination.requests.store import RequestQueue
from rapid.coordination.verdicts.decide import word_verdict
from rapid.definitions.exposure.names import name_exposure
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import RapidError
from rapid.job_queue.commands import MAX_RECENT

if TYPE_CHECKING:
    from collections.abc import Mapping

    from rapid.coordination.verdicts.situation import CameraSituation
    from rapid.job_queue.client import JobQueue

WARNED_CURRENCIES = frozenset({Currency.WAITING, Currency.STOPPED, Currency.UNKNOWN, Currency.LATE})


@dataclass(frozen=True)
class StatusVerdict:
    """The current verdict on an exposure, with the computed one and the exposure's metadata."""

    current: CurrentVerdict
    computed: Verdict
    info: "Mapping[str, Any]"

    @property
    def text(self) -> str:
        """The computed verdict in one line."""
        return word_verdict(self.computed, self.current)

    def to_document(self) -> dict[str, Any]:
        """Return it for ``--json``."""
        exposure_id = self.current.exposure_id
        unmeasured = [entry.why for entry in self.computed.not_measured if entry.code == UnmeasuredCode.METRIC]
        return {
            "exposure_id": exposure_id,
            "name": name_exposure(exposure_id, self.info),
            "file_name": StoredMetadata(self.info).single_file_name,
            "text": self.text,
            "unmeasured_metrics": unmeasured,
            "observer_grade": self.current.note or None,
            "current": self.current.model_dump(mode="json"),
        }

    def describe(self, ending: str = "") -> list[str]:
        """Return its lines, with an ending for that of the computed verdict. The grade that counts comes first."""
        current, document = self.current, self.to_document()
        label = label_exposure(current.exposure_id, document["file_name"], document["name"])
        if not current.note:
            lines = [f"Verdict on {label}: {self.text}{ending}"]
        else:
            grade = "" if current.note.startswith("Graded") or current.grade is None else f"{current.grade.word}. "
            lines = [f"Verdict on {label}: {grade}{one_line(current.note)}", f"Computed verdict: {self.text}{ending}"]
        if current.currency in WARNED_CURRENCIES:
            lines.append(f"  This verdict may be out of date. {current.currency_note}")
        return lines


def ask_head(job_queue: "JobQueue", situation: "CameraSituation") -> StatusVerdict | None:
    """Return the verdict that applies, without the results store; None if no head gives it at once."""
    exposure_id = next((arrival.exposure_id for arrival in situation.arrivals if arrival.judged_at), None)
    key = next((key for key in job_queue.recent(MAX_RECENT) if key.exposure_id == exposure_id), None)
    if key is None or (batch := job_queue.state(key)) is None:
        return None
    requests = RequestQueue(job_queue.connection, job_queue.instrument)
    try:
        verdict = job_queue.connection.run(find_verdict(requests, batch.key.exposure_id, by=whoami(), timeout_s=0.0))
    except RapidError:
        return None
    if verdict is None or (current := verdict.current) is None:
        return None
    if current.computed_grade and current.computed_grade is not verdict.counted_grade:  # Hindsight has changed it.
        return StatusVerdict(
            current, Verdict(judgement=current.computed_grade, reason=capitalise(current.reason)), batch.info
        )
    return StatusVerdict(current, verdict, batch.info)
