"""Choose the raw whose header speaks for an exposure, so that the order of arrival does not matter.

A guider's header lacks the type and the times. A CCD's header can lack all values of the telescope, or have a stale one.
"""

from collections import Counter
from collections.abc import Iterable

from rapid.definitions.exposure.models import ExposureInfo
from rapid.outside.arrival.models import RawHeader

SHARED_FIELDS = {
    "image_type": "image type",
    "physical_filter": "filter",
    "object_name": "target",
    "reason": "reason",
    "program": "program",
    "group_id": "group",
}
"""The fields that are equal in all raws of any camera's exposure, with their names for users."""

MAX_CANDIDATES = 8
"""Number of different headers that are kept. Where each detector has its own times, no two are equal."""


class HeaderVote:
    """The different headers among the raws of one exposure, and the detectors that have each."""

    def __init__(self, raws: Iterable[RawHeader] = ()) -> None:
        self._raw_by_claim: dict[int, RawHeader] = {}
        self._claim_by_file: dict[tuple[int, bool], int] = {}
        self.winner: RawHeader | None = None
        for raw in raws:
            self.add(raw)

    def add(self, raw: RawHeader) -> None:
        """Count a raw, and choose the winner again. One whose header was not read only stands in until there is another."""
        if raw.is_shared:
            self.winner = self.winner or raw
            return

        claim = hash(repr(raw.info.list_exposure_values()))
        self._claim_by_file[raw.info.detector, raw.info.is_guider] = claim
        # A claim is represented by the header of its first detector.
        candidates = raw, self._raw_by_claim.get(claim, raw)
        self._raw_by_claim[claim] = min(candidates, key=lambda other: other.info.detector)

        n_votes = Counter(self._claim_by_file.values())
        ranked = sorted(self._raw_by_claim.items(), key=lambda item: _rank(item[1].info, n_votes[item[0]]))
        self._raw_by_claim = dict(ranked[:MAX_CANDIDATES])
        self.winner = ranked[0][1]

    @property
    def info(self) -> ExposureInfo | None:
        """The winner's metadata, with a note if other CCDs contradict them; None before the first raw."""
        if self.winner is None:
            return None
        info = self.winner.info
        claims = [raw.info for raw in self._raw_by_claim.values() if not raw.info.is_guider]
        disputed = [title for name, title in SHARED_FIELDS.items() if _count_values(claims, name) > 1]
        if not disputed:
            return info
        message = f"The CCDs disagree on the {' and the '.join(disputed)}; the header of {info.detector_name} is used."
        code = "filter" if "filter" in disputed else "detectors"  # Each CCD's zero point rests on its own filter.
        return info.model_copy(update={"header_conflicts": info.header_conflicts | {code: message}})


def _count_values(claims: list[ExposureInfo], name: str) -> int:
    return len({getattr(info, name) for info in claims} - {None})


def _rank(info: ExposureInfo, n_votes: int) -> tuple[int, ...]:
    """Return a sort key that puts the most credible header first."""
    n_empty = sum(value is None for value in vars(info).values())
    return info.is_guider, info.lacks_telescope, -n_votes, len(info.header_conflicts), n_empty, info.detector
