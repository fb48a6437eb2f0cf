"""What one pass of hindsight leaves for the next one over the same night."""

from collections.abc import Iterator

from rapid.base.runtime.memo import Memo
from rapid.stores.nightlog.night import compact_summary
from rapid.stores.results.due import NightKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.night import PAGE_SIZE
from rapid.stores.results.store import ResultsStore


class LastPass:
    """The summaries of a night, and the results that were computed from them. Everything is checked before it is used."""

    def __init__(self, night: NightKey) -> None:
        self.night, self.memo = night, Memo()
        self._summaries: dict[tuple[object, ...], ExposureSummary] = {}

    def read_summaries(self, results: ResultsStore) -> Iterator[ExposureSummary]:
        """Yield the compact summaries of the night, newest first. Only those that have changed are read."""
        states = results.list_summary_states(self.night.camera, day_obs=self.night.day_obs, run=self.night.run)
        known = self._summaries = {
            state: self._summaries[state] for state in states.values() if state in self._summaries
        }

        row_ids = list(states)
        for start in range(0, len(row_ids), PAGE_SIZE):
            page = row_ids[start : start + PAGE_SIZE]
            if unknown := [row_id for row_id in page if states[row_id] not in known]:
                for row_id, summary in results.read_summary_rows(unknown).items():
                    known[states[row_id]] = compact_summary(summary)
            yield from (known[states[row_id]] for row_id in page if states[row_id] in known)
