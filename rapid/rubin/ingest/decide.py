"""Decide whether and when to try again after a file could not be ingested.

This module is pure. `rapid.rubin.ingest.role` reads the clock and calls the repository.
"""

from dataclasses import dataclass
from enum import StrEnum

from rapid.base.runtime.backoff import backoff_delay


class IngestFailureKind(StrEnum):
    """Why a file was not ingested."""

    BAD_FILE = "bad_file"
    """The file cannot be read, or its kind does not belong in this repository. Another attempt would fail, too."""

    REFUSED = "refused"
    """The repository rejected it, perhaps transiently: the file is not visible yet, or another process writes its exposure."""

    UNREACHABLE = "unreachable"
    """The file's server does not respond. This does not count as an attempt, and other files continue."""

    OUTAGE = "outage"
    """The repository does not respond: nothing can be ingested."""


class RetryStep(StrEnum):
    """The next step for a file that failed."""

    RETRY = "retry"
    GIVE_UP = "give_up"


@dataclass(frozen=True)
class RetryPolicy:
    """The limits and the backoff of retries.

    Attributes
    ----------
    max_attempts
        A file is given up after this many rejections by the repository.
    max_age_s
        A file is also given up after this time, whatever the reason [s].
    backoff_s, max_backoff_s
        Initial and maximum delay before a retry [s]. The delay doubles after each failure.
    """

    max_attempts: int = 5
    max_age_s: float = 86_400.0
    backoff_s: float = 0.5
    max_backoff_s: float = 30.0


def decide_retry(
    failure: IngestFailureKind, *, attempts: int, age_s: float, policy: RetryPolicy
) -> tuple[RetryStep, float]:
    """Return the next step for a file that failed, and the delay before it [s].

    Parameters
    ----------
    attempts
        Number of failures of this kind, including this one. Only rejections count towards ``max_attempts``.
    age_s
        Time since its arrival.

    Examples
    --------
    >>> decide_retry(IngestFailureKind.REFUSED, attempts=3, age_s=4.0, policy=RetryPolicy())
    (<RetryStep.RETRY: 'retry'>, 2.0)
    """
    if failure is IngestFailureKind.BAD_FILE or age_s > policy.max_age_s:
        return RetryStep.GIVE_UP, 0.0
    if failure is IngestFailureKind.REFUSED and attempts >= policy.max_attempts:
        return RetryStep.GIVE_UP, 0.0
    return RetryStep.RETRY, compute_backoff(attempts, policy)


def compute_backoff(n_failures: int, policy: RetryPolicy) -> float:
    """Return the delay after a number of consecutive failures [s]. It doubles up to the maximum."""
    return backoff_delay(n_failures, policy.backoff_s, policy.max_backoff_s)
