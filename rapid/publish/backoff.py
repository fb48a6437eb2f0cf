"""The backoff of an outbox while its destination is unavailable."""

from rapid.base.runtime.backoff import backoff_delay


class OutageBackoff:
    """Counts consecutive failures, and computes when the destination may be probed again.

    A message that fails repeatedly may be at fault itself, which does not show that the destination is down. Messages that
    were never tried therefore have a separate, usually shorter backoff, which counts only the first failure of each message.

    Attributes
    ----------
    n_failures
        Number of failures since the destination last responded.
    resume_at, resume_untried_at
        Earliest time to test the destination with a message that has failed before, and with one never tried [s].
    """

    def __init__(self, *, initial_s: float, max_s: float) -> None:
        self._initial_s, self._max_s = initial_s, max_s
        self._n_first_failures = 0
        self.n_failures = 0
        self.resume_at = self.resume_untried_at = 0.0

    def delay_s(self, n_failures: int) -> float:
        """Return the exponential backoff after a number of failures."""
        return backoff_delay(n_failures, self._initial_s, self._max_s)

    def record_failure(self, now: float, *, retry_after_s: float, is_first_failure: bool) -> None:
        """Extend the backoff, to at least the time that the destination has requested."""
        self.n_failures += 1
        self._n_first_failures += is_first_failure
        self.resume_at = now + max(self.delay_s(self.n_failures), retry_after_s)
        untried_s = self.delay_s(self._n_first_failures) if is_first_failure else 0.0
        self.resume_untried_at = now + max(untried_s, retry_after_s)

    def reset(self) -> None:
        """End the outage, because the destination has responded."""
        self.n_failures = self._n_first_failures = 0
