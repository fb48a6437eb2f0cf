"""Compare two runs in a child process, `replay.checking.compare_process`.

A night of a large camera has millions of values. Comparing them in the display's own process would block its pages for
minutes and keep the memory allocated. The child process is killed if it exceeds its timeout.
"""

import asyncio
from collections.abc import Sequence

from rapid.base.http.fair_queue import release_slot
from rapid.base.runtime.line_process import ChildProcessFailedError, request_once
from rapid.base.runtime.lru_cache import LruCache
from rapid.display.api.campaigns.models import RunComparison
from rapid.documents import FrozenModel
from rapid.errors import BadRequestError, StoreError

MAX_WAITING = 8
"""Maximum number of comparisons that run or wait."""
MAX_CACHED_REPORTS = 4
"""Number of cached HTML reports, at most 1 MB each. Users often open the report right after the comparison."""

ComparisonKey = tuple[str, str, tuple[int, ...], float]
"""The cache key of a comparison: both runs, the nights and the relative tolerance."""


class CompareTask(FrozenModel):
    """A request to the child process to compare the runs ``before`` and ``after``, with relative tolerance ``rel``."""

    results_url: str
    camera: str
    before: str
    after: str
    nights: tuple[int, ...]
    rel: float


class CompareResponse(FrozenModel):
    """The response of the child process: the comparison and its HTML report, or an error with the invalid field."""

    comparison: RunComparison | None = None
    page: str = ""
    field: str | None = None
    reason: str = ""


class RunComparer:
    """Compares runs in a child process, one comparison at a time.

    Parameters
    ----------
    timeout_s
        Timeout of a comparison in seconds.
    """

    def __init__(self, camera: str, results_url: str, *, timeout_s: float) -> None:
        self._camera = camera
        self._results_url = results_url
        self._timeout_s = timeout_s
        self._lock = asyncio.Lock()
        self._n_waiting = 0
        self._pages: LruCache[ComparisonKey, str] = LruCache(MAX_CACHED_REPORTS)

    async def page(self, before: str, after: str, *, nights: Sequence[int], rel: float) -> str:
        """Return the comparison as an HTML report with plots. The report of a recent comparison is reused.

        Raises
        ------
        BadRequestError, StoreError
            Raised as by `compare`.
        """
        key = (before, after, tuple(nights), rel)
        if key not in self._pages:
            await self.compare(before, after, nights=nights, rel=rel)
        return self._pages[key]

    async def compare(self, before: str, after: str, *, nights: Sequence[int], rel: float) -> RunComparison:
        """Compare two runs and return the differences.

        Raises
        ------
        BadRequestError
            Raised if there is nothing to compare. The message says what is missing.
        StoreError
            Raised after a timeout, or if too many comparisons are waiting.
        """
        if self._n_waiting >= MAX_WAITING:
            raise StoreError(f"{MAX_WAITING} comparisons are in progress; try again later")
        task = CompareTask(
            results_url=self._results_url,
            camera=self._camera,
            before=before,
            after=after,
            nights=tuple(nights),
            rel=rel,
        )
        self._n_waiting += 1
        try:
            async with release_slot(), self._lock:
                line = await request_once(
                    "replay.checking.compare_process", task.model_dump_json(), timeout_s=self._timeout_s
                )
        except ChildProcessFailedError as error:
            raise StoreError(f"the comparison failed because {error.message}; select fewer nights") from error
        finally:
            self._n_waiting -= 1
        response = CompareResponse.model_validate_json(line)
        if response.comparison is None:
            raise BadRequestError(response.field, response.reason) if response.field else StoreError(response.reason)
        self._pages[before, after, task.nights, rel] = response.page
        return response.comparison
