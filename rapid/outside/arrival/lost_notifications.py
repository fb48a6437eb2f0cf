"""Notice that a bucket's notifications are being lost, from the raws that listings find first.

This module has no clock and no I/O.
"""

from rapid.definitions.exposure.naming import parse_raw_name

MAX_DELAY_S = 10.0
"""Time after which a raw's notification counts as lost [s]. A listing can overtake a notification that is on its way."""

RECOVERY_S = 60.0
"""Time for which notifications must arrive again before a lost one is forgotten [s]. Some may be lost and others not."""

MAX_REMEMBERED_RAWS = 2000
"""Maximum number of remembered raws, which is ten exposures of LSSTCam."""


class UnannouncedRaws:
    """The raws that a listing has found, and whose notifications have not arrived."""

    def __init__(self) -> None:
        self._found_s: dict[str, float] = {}

    def __len__(self) -> int:
        return len(self._found_s)

    def add_listed(self, key: str, now_s: float) -> None:
        """Add a new raw that a listing has found."""
        self._found_s.setdefault(key, now_s)
        if len(self._found_s) > MAX_REMEMBERED_RAWS:
            del self._found_s[next(iter(self._found_s))]

    def add_announced(self, keys: list[str], now_s: float) -> None:
        """Forget the raws that a notification names, and those whose loss is long past."""
        for key in keys:
            self._found_s.pop(key, None)
        self._found_s = {key: found_s for key, found_s in self._found_s.items() if now_s - found_s < RECOVERY_S}

    def count_exposures(self, now_s: float) -> int:
        """Return the number of exposures with a lost notification. A raw whose name has no exposure counts as one."""
        lost_keys = [key for key, found_s in self._found_s.items() if now_s - found_s >= MAX_DELAY_S]
        return len(set(map(_identify_exposure, lost_keys)))


def _identify_exposure(key: str) -> int | str:
    name = parse_raw_name(key)
    return key if name is None or name.exposure_id is None else name.exposure_id
