"""Notice when new files arrive, but all are skipped because they do not fit the camera.

Some skipped files are ordinary: a guide camera, a focus run or a live stack may write into the folder of the raws. A reason
for skipping is therefore *familiar* once the camera has delivered an exposure after it, and counts only when it lasts.
"""

from collections.abc import Iterable
from datetime import datetime, timedelta

from rapid.base.runtime.lru_cache import LruCache
from rapid.errors import ProcessedCopyError, SmallerCopyError, StackedImageError, WrongCameraError
from rapid.stores.alerts.models import Reading

PATIENCE = timedelta(minutes=30)
"""Time for which only files with a familiar reason may arrive. It is longer than an exposure and its pause."""

MAX_GAP = timedelta(hours=1)
"""Time without a skipped file after which the next one starts a new count."""

COPY_CODES = frozenset({ProcessedCopyError.code, SmallerCopyError.code})
"""Codes of files whose raw has arrived too, so that no exposure is lost."""

N_REMEMBERED_REASONS = 1000


class SkippedFiles:
    """Counts the files that were skipped since the camera's last exposure.

    Parameters
    ----------
    measured_at
        When a live exposure was last measured; None if there is none.
    earlier_reasons
        The reasons for which files were skipped before that.
    """

    def __init__(self, measured_at: datetime | None = None, earlier_reasons: Iterable[str] = ()) -> None:
        self._measured_at = measured_at
        self._is_familiar: LruCache[str, bool] = LruCache(N_REMEMBERED_REASONS)
        for reason in earlier_reasons:
            self._is_familiar[reason] = True
        self._new_reasons: set[str] = set()
        self._n_files = 0
        self._first_at: datetime | None = None
        self._last_at: datetime | None = None

    def add_file(self, code: str, reason: str, now: datetime) -> Reading | None:
        """Add a skipped file. Return the count and the reason, or None if such a file is to be expected."""
        if code in COPY_CODES:
            return None
        if self._first_at is None or self._last_at is None or now - self._last_at > MAX_GAP:
            self._first_at, self._n_files = now, 0
        self._last_at = now
        if len(self._new_reasons) < N_REMEMBERED_REASONS:
            self._new_reasons.add(reason)
        if self._is_expected(code, reason, now) and now - self._first_at < PATIENCE:
            return None
        self._n_files += 1
        return Reading(at=now, value=self._n_files, detail=reason.rstrip("."))

    def add_exposure(self, now: datetime) -> Reading:
        """Record that a live exposure was measured, and return the count of zero."""
        for reason in self._new_reasons:
            self._is_familiar[reason] = True
        self._new_reasons.clear()
        self._measured_at, self._first_at = now, None
        return Reading(at=now, value=0)

    def _is_expected(self, code: str, reason: str, now: datetime) -> bool:
        if reason in self._is_familiar:
            return True
        if self._measured_at is None or code == WrongCameraError.code:
            return False
        # Stacks are made at any time after their exposures, and binned frames of a focus run between them.
        return code == StackedImageError.code or now - self._measured_at < PATIENCE
