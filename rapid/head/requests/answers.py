"""Build the per-exposure part of the answer to a request."""

from collections.abc import Iterable, Mapping

from payloads.measured import as_finite_float
from payloads.verdict.decide import regrade_with_limits
from payloads.verdict.verdict import LimitedQuantity, Verdict
from rapid.board.requests.answers import ExposureAnswer
from rapid.definitions.camera.models import Camera
from rapid.head.requests.batches import RequestBatch
from rapid.stores.results.models import ExposureSummary

MAX_EXPOSURES_WITH_METRICS = 100
"""Maximum number of exposures for which an answer includes the metrics. The results store always has them."""


def _apply_requirements(
    summary: ExposureSummary | None, requirements: Mapping[LimitedQuantity, float]
) -> Verdict | None:
    """Return the verdict regraded against the request's requirements, which the prompt processing did not use."""
    if summary is None or summary.verdict is None:
        return None
    fwhm, zenith_fwhm = (
        as_finite_float(summary.metrics.get(f"psf_fwhm{suffix}_arcsec_median")) for suffix in ("", "_zenith")
    )
    return regrade_with_limits(summary.verdict, requirements, fwhm_arcsec=fwhm, zenith_arcsec=zenith_fwhm)


def make_exposure_answers(
    batches: Iterable[RequestBatch], camera: Camera, *, requirements: Mapping[LimitedQuantity, float] | None = None
) -> tuple[tuple[ExposureAnswer, ...], tuple[str, ...]]:
    """Return the outcome of every exposure, and a note for the requester if the metrics were omitted.

    Parameters
    ----------
    requirements
        The request's own quality limits, against which the verdicts are regraded.
    """
    sorted_batches = sorted(batches, key=lambda batch: (batch.key.exposure_id, batch.key.pipeline))
    omit_metrics = len(sorted_batches) > MAX_EXPOSURES_WITH_METRICS
    answers = []
    for batch in sorted_batches:
        summary, n_finished = batch.summary, batch.n_finished
        reasons = {**batch.detectors_without_raw, **batch.unfinished_reasons}
        excluded = batch.excluded
        n_requested = len(batch.requested_detectors) - len(excluded)
        answers.append(
            ExposureAnswer(
                exposure_id=batch.key.exposure_id,
                pipeline=batch.key.pipeline,
                run=batch.key.run,
                n_finished=n_finished,
                n_expected=n_requested + len(batch.detectors_without_raw),
                is_complete=batch.has_ended and n_finished == n_requested and not batch.detectors_without_raw,
                metrics=dict(summary.metrics) if summary and not omit_metrics else {},
                verdict=_apply_requirements(summary, requirements or {}),
                products=dict(summary.products) if summary else {},
                excluded={camera.by_id[detector].name: reason for detector, reason in sorted(excluded.items())},
                not_finished={camera.by_id[detector].name: reason for detector, reason in sorted(reasons.items())},
            )
        )
    note = f"metrics are omitted for more than {MAX_EXPOSURES_WITH_METRICS} exposures: read them from the results store"
    return tuple(answers), (note,) if omit_metrics else ()
