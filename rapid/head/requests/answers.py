"""Build the per-exposure part of the answer to a request."""

from collections.abc import Iterable, Mapping

from payloads.measured import number_of
from payloads.verdict.decide import regrade_with_limits
from payloads.verdict.verdict import Require, Verdict
from rapid.board.requests.answers import ExposureAnswer
from rapid.definitions.camera.models import Camera
from rapid.head.requests.batches import RequestBatch
from rapid.stores.results.models import ExposureSummary

MAX_EXPOSURES_WITH_METRICS = 100
"""Maximum number of exposures for which an answer includes the metrics. The results store always has them."""


def _apply_requirements(summary: ExposureSummary | None, requirements: Mapping[Require, float]) -> Verdict | None:
    """Return the verdict regraded against the request's requirements, which the prompt processing did not use."""
    if summary is None or summary.verdict is None:
        return None
    fwhm, zenith = (number_of(summary.metrics.get(f"psf_fwhm{part}_arcsec_median")) for part in ("", "_zenith"))
    return regrade_with_limits(summary.verdict, requirements, fwhm_arcsec=fwhm, zenith_arcsec=zenith)


def make_exposure_answers(
    targets: Iterable[RequestBatch], camera: Camera, *, requirements: Mapping[Require, float] | None = None
) -> tuple[tuple[ExposureAnswer, ...], tuple[str, ...]]:
    """Return the outcome of every exposure, and a note if their metrics were omitted.

    Parameters
    ----------
    requirements
        The request's own limits, for its verdicts.
    """
    processed = sorted(targets, key=lambda target: (target.key.exposure_id, target.key.pipeline))
    omit_metrics = len(processed) > MAX_EXPOSURES_WITH_METRICS
    answers = []
    for target in processed:
        summary, finished = target.summary, target.n_finished
        reasons = {**target.without_raw, **target.not_finished}
        excluded = target.excluded
        n_wanted = len(target.wanted) - len(excluded)
        answers.append(
            ExposureAnswer(
                exposure_id=target.key.exposure_id,
                pipeline=target.key.pipeline,
                run=target.key.run,
                n_finished=finished,
                n_expected=n_wanted + len(target.without_raw),
                is_complete=target.has_ended and finished == n_wanted and not target.without_raw,
                metrics=dict(summary.metrics) if summary and not omit_metrics else {},
                verdict=_apply_requirements(summary, requirements or {}),
                products=dict(summary.products) if summary else {},
                excluded={camera.by_id[detector].name: reason for detector, reason in sorted(excluded.items())},
                not_finished={camera.by_id[detector].name: reason for detector, reason in sorted(reasons.items())},
            )
        )
    note = f"metrics are omitted for more than {MAX_EXPOSURES_WITH_METRICS} exposures: read them from the results store"
    return tuple(answers), (note,) if omit_metrics else ()
