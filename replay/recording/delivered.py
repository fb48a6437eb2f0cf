"""A log of the raws that a replay has delivered to the system, against which its results are checked."""

from dataclasses import dataclass, field
from datetime import UTC, datetime

from rapid.base.text.checksums import sha256_hex
from rapid.definitions.exposure.detector_files import split_uri


@dataclass(frozen=True)
class RawDelivery:
    """The last delivery of a raw.

    Attributes
    ----------
    key
        The raw's path relative to the root of the raw store.
    is_whole
        False if the raw was damaged on purpose.
    at_s
        Delivery time [s since the epoch].
    """

    key: str
    sha256: str
    is_whole: bool
    at_s: float = 0.0

    @classmethod
    def of(cls, key: str, data: bytes, *, is_whole: bool = True, sha256: str = "") -> "RawDelivery":
        """Describe a raw that is delivered now. Its checksum is that of the data, unless one is given."""
        return cls(key, sha256 or sha256_hex(data), is_whole, datetime.now(UTC).timestamp())


@dataclass
class DeliveryLog:
    """All deliveries so far, by exposure and detector. The counters count the irregular deliveries of each kind."""

    raws: dict[int, dict[int, RawDelivery]] = field(default_factory=dict)
    damaged_keys: set[str] = field(default_factory=set)
    n_duplicates: int = 0
    n_late: int = 0
    n_truncated: int = 0
    n_completed_later: int = 0
    n_moved: int = 0
    n_replaced: int = 0
    n_unreadable: int = 0

    def add(self, exposure: int, detector: int, delivery: RawDelivery) -> None:
        """Record a delivery; it replaces an earlier one of the same raw."""
        raws = self.raws.setdefault(exposure, {})
        self.n_duplicates += detector in raws
        raws[detector] = delivery
        if not delivery.is_whole:
            self.damaged_keys.add(delivery.key)

    def was_damaged(self, uri: str) -> bool:
        """Return whether a raw has ever been delivered with a deliberate damage."""
        file = split_uri(uri)[0]
        return any(file.endswith(key.partition("/")[2]) for key in self.damaged_keys.copy())

    @property
    def n_raws(self) -> int:
        """Number of raws, without duplicates."""
        return sum(len(raws) for raws in self.raws.values())

    @property
    def last_raw_s(self) -> dict[int, float]:
        """By exposure, when its last raw was delivered [s since the epoch]."""
        return {exposure: max(delivery.at_s for delivery in raws.values()) for exposure, raws in self.raws.items()}
