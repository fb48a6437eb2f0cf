"""Word a verdict as `rapid status` does."""

from rapid.coordination.verdicts.decide import make_current_verdict, word_verdict
from rapid.coordination.verdicts.reader import QueueNews, read_situation
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def word_current_verdict(summary: ExposureSummary, results: ResultsStore) -> str:
    """Return the verdict of a stored summary in one line, in which only the open actions are orders."""
    situation = read_situation(results, summary.camera, summary.day_obs, QueueNews(stoppage=""))
    return word_verdict(summary.verdict, make_current_verdict(summary.exposure, summary, situation))
