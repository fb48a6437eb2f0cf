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

MAX_PENDING_COMPARISONS = 8
"""Maximum number of comparisons that run or wait."""
MAX_CACHED_REPORTS = 4
"""Number of cached HTML reports, at most 1 MB each. Users often open the report right after the comparison."""

ComparisonKey = tuple[str, str, tuple[int, ...], float]
"""The cache key of a comparison: the baseline run, the compared run, the nights and the relative tolerance."""


class CompareTask(FrozenModel):
    """A request to the child process to compare the run ``after`` with the baseline run ``before``.

    ``rel`` is the relative tolerance: the fraction of a baseline value by which the compared value may differ.
    """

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
    """The HTML report."""
    field: str | None = None
    """The request field that was invalid, if that caused the error."""
    reason: str = ""
    """The error message, if there is no comparison."""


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
        self._n_pending = 0
        self._html_reports: LruCache[ComparisonKey, str] = LruCache(MAX_CACHED_REPORTS)

    async def get_html_report(
        self, baseline_run: str, compared_run: str, *, nights: Sequence[int], relative_tolerance: float
    ) -> str:
        """Return the comparison as an HTML report with plots. The report of a recent comparison is reused.

        Raises
        ------
        BadRequestError, StoreError
            Raised for the same reasons as in `compare`.
        """
        key = (baseline_run, compared_run, tuple(nights), relative_tolerance)
        if key not in self._html_reports:
            await self.compare(baseline_run, compared_run, nights=nights, relative_tolerance=relative_tolerance)
        return self._html_reports[key]

    async def compare(
        self, baseline_run: str, compared_run: str, *, nights: Sequence[int], relative_tolerance: float
    ) -> RunComparison:
        """Compare two runs and return the differences.

        Raises
        ------
        BadRequestError
            Raised if there is nothing to compare. The message says what is missing.
        StoreError
            Raised after a timeout, or if too many comparisons are waiting.
        """
        if self._n_pending >= MAX_PENDING_COMPARISONS:
            raise StoreError(f"{MAX_PENDING_COMPARISONS} comparisons are in progress; try again later")
        task = CompareTask(
            results_url=self._results_url,
            camera=self._camera,
            before=baseline_run,
            after=compared_run,
            nights=tuple(nights),
            rel=relative_tolerance,
        )
        self._n_pending += 1
        try:
            # While waiting, give up this HTTP request's place among the requests that the server runs concurrently.
            async with release_slot(), self._lock:
                response_json = await request_once(
                    "replay.checking.compare_process", task.model_dump_json(), timeout_s=self._timeout_s
                )
        except ChildProcessFailedError as error:
            raise StoreError(f"the comparison failed because {error.message}; select fewer nights") from error
        finally:
            self._n_pending -= 1
        response = CompareResponse.model_validate_json(response_json)
        if response.comparison is None:
            raise BadRequestError(response.field, response.reason) if response.field else StoreError(response.reason)
        self._html_reports[baseline_run, compared_run, task.nights, relative_tolerance] = response.page
        return response.comparison
