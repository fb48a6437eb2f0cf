"""The pass over one night. Each of its two stages is a generator that yields after every exposure.

The caller can pause there, or drop the generator: every step may be repeated, and the marks are cleared last.
"""

import math
from collections.abc import Iterator, Sequence
from itertools import dropwhile
from pathlib import Path

import structlog

from payloads.verdict.features.depth import measure_depth_mmag
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.models import Features
from payloads.verdict.features.units import with_gain_of_camera
from payloads.verdict.judge import is_judged_by_features
from payloads.verdict.requirements import load_requirements
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.errors import ConfigurationError, RapidError, Retry
from rapid.gather.settling.last_pass import LastPass
from rapid.gather.settling.repair import repair_summary
from rapid.gather.settling.summaries import SummaryReviser
from rapid.gather.verdict import retry_verdict
from rapid.judging.dependencies import Comparisons, hash_other_nights, hash_settings
from rapid.judging.hindsight import Hindsight
from rapid.judging.verdicts import N_RECENT_REFERENCES, measure_features, revise_verdicts
from rapid.reports.keepers import GradedNight, apply_grades
from rapid.stores.nightlog.night import compact_summary
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.deepest_exposures import DeepestExposures
from rapid.stores.results.due import DueStore, NightKey, SettlingStage
from rapid.stores.results.due_schema import WHOLE_NIGHT, DueWork
from rapid.stores.results.feature_schema import BaselineSeries
from rapid.stores.results.features import FeatureStore, make_selector
from rapid.stores.results.models import IMPORTED_PIPELINE, ExposureSummary
from rapid.stores.results.recent_results import RecentResults
from rapid.stores.results.settling_lease import SettlingLease
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

N_EXPOSURES_PER_SAVE = 20
"""Number of exposures after which the position is saved. A kill repeats at most these."""

Steps = Iterator[Sequence[ExposureSummary]]
"""The steps of a stage, each with the summaries that it has changed."""


def store_hindsight(
    night: NightKey,
    results: ResultsStore,
    lease: SettlingLease,
    *,
    camera: Camera,
    requirements: Path | None,
    products: ProductsStore | None = None,
    last_pass: LastPass | None = None,
) -> Steps:
    """Judge every exposure of a night against all others, and store the verdicts and the grades.

    With ``products``, a verdict that has failed is first made again. With the ``last_pass`` over this night, only
    the exposures are judged whose inputs have changed since.
    """
    store, limits = DueStore(results.engine), load_requirements(requirements)
    marks = store.begin(SettlingStage(night, is_hindsight=True), lease)
    settings = hash_settings(camera, requirements)
    other_nights = hash_other_nights(store, [night])
    last_pass = last_pass or LastPass(night)
    comparisons = Comparisons(results, limits).read(night)

    summaries = []
    for summary in last_pass.read_summaries(results):
        has_failed = summary.verdict is not None and summary.verdict.has_failed
        judged = (
            retry_verdict(results.same_summary(summary) or summary, results, products, requirements=requirements)
            if has_failed and products
            else None
        )
        summaries.append(compact_summary(judged) if judged else summary)
        yield [judged] if judged else []
    revised = []
    for revision in revise_verdicts(summaries, results, requirements=requirements, memo=last_pass.memo):
        revised.append(revision)
        yield ()
    hindsight = Hindsight.collect(results, summaries, revised)
    yield ()

    grades = GradedNight.encode(apply_grades(results, camera, night.day_obs, summaries, hindsight, memo=last_pass.memo))
    have_others_changed = other_nights != hash_other_nights(store, [night])
    is_outdated = have_others_changed and Comparisons(results, limits).have_changed(night, comparisons)
    if is_outdated or settings != hash_settings(camera, requirements):
        store.mark([night], DueWork.HINDSIGHT)  # Those who wait for the present marks have asked before that change.
    store.finish_hindsight(
        night,
        marks,
        lease,
        settings=settings,
        comparisons=comparisons,
        grades=grades.document,
        verdicts=hindsight.encode(),
    )


class FeatureRenewal:
    """The first stage: features, fits and verdicts in order, and then the baselines."""

    def __init__(
        self,
        night: NightKey,
        results: RecentResults,
        products: ProductsStore,
        lease: SettlingLease,
        *,
        camera: Camera,
        requirements: Path | None,
    ) -> None:
        self._night, self._results, self._lease, self._camera = night, results, lease, camera
        self._products = products
        self._requirements = requirements
        self._limits = load_requirements(requirements)
        self._reviser = SummaryReviser(results, products, night, camera=camera, requirements=requirements)
        self._due = DueStore(results.engine)
        self._stage = SettlingStage(night, is_hindsight=False)
        self._marks = self._due.begin(self._stage, lease)
        self._is_newest = night == self._due.find_newest_night(night.camera, night.run)

        self._changed = {mark.exposure for mark in self._marks}
        self._remeasured = {mark.exposure for mark in self._marks if mark.work is DueWork.VERDICTS}
        self._first_revised = min(self._remeasured, default=math.inf)
        self._revises_unseen = any(mark.work is DueWork.UNSEEN_VERDICTS for mark in self._marks)

    def run(self) -> Steps:
        """Do the work, and leave the night's hindsight due."""
        yield from self._repair_summaries()

        camera, run, day_obs = self._night
        pipelines = {pipeline for pipeline, _ in self._open_features().list_systems(camera, day_obs, run=run)}
        selectors = [make_selector(BaselineSeries(camera, run, pipeline), day_obs) for pipeline in sorted(pipelines)]

        measured = [selector for selector in selectors if selector.pipeline != IMPORTED_PIPELINE]
        for selector in measured:
            yield from self._renew_series(selector, saves_position=selector is measured[-1])
        for selector in selectors:
            self._open_features().put_baselines(selector)

        self._due.finish_features(self._night, self._marks, self._lease)

    def _repair_summaries(self) -> Steps:
        """Restore lost results in the marked summaries. The rest of the pass treats these as new measurements."""
        camera, run, day_obs = self._night
        for exposure, pipeline in self._results.regathered_batches(camera, day_obs=day_obs, run=run):
            if self._changed.isdisjoint({WHOLE_NIGHT, exposure}):
                continue
            summary = self._results.latest_summary(camera, exposure, pipeline=pipeline, run=run)
            repaired = summary and repair_summary(
                summary, self._results, self._products, requirements=self._requirements
            )
            if repaired:
                self._changed.add(exposure)
                self._first_revised = min(self._first_revised, exposure)
            yield [repaired] if repaired else []

    def _open_features(self) -> FeatureStore:
        return FeatureStore(self._results.engine, self._limits)

    def _renew_series(self, selector: ExposureSummary, *, saves_position: bool) -> Steps:
        first = min((mark.resume_at for mark in self._marks if mark.work is not DueWork.BASELINES), default=None)
        if first is None:
            return
        DeepestExposures(self._results.engine).notice(BaselineSeries.of(selector), first)
        exposures = self._open_features().list_exposures(selector)
        for index, exposure in dropwhile(lambda entry: entry[1] < first, enumerate(exposures)):
            if saves_position and index and not index % N_EXPOSURES_PER_SAVE:
                self._due.save_position(self._stage, min(exposures[index:]), self._lease)
            recent = exposures[max(index - N_RECENT_REFERENCES, 0) : index + 1]
            try:
                changed = self._renew(selector, exposure, has_new_inputs=not self._changed.isdisjoint(recent))
            except Exception as error:  # One record with unforeseen values stays as it is, and the others go on.
                is_transient = isinstance(error, RapidError) and error.retry is Retry.LATER
                if is_transient or isinstance(error, ConfigurationError):
                    raise
                log.exception("An exposure could not be judged again", exposure_id=exposure)
                changed = []
            yield changed

    def _renew(self, selector: ExposureSummary, exposure: int, *, has_new_inputs: bool) -> list[ExposureSummary]:
        store = self._open_features()
        summary = self._results.latest_summary(selector.camera, exposure, pipeline=selector.pipeline, run=selector.run)
        stored = store.get(summary) if summary else None
        if summary is None or stored is None or not is_judged_by_features(summary, self._camera):
            return []
        version = store.read_version(summary)
        if version is not None and version > summary.version:
            return []  # The next version is being gathered, and will mark the night.

        measured: Features | None = stored
        if has_new_inputs or not _has_catalogue(stored) or (version or 1) != summary.version:
            measured = self._measure(summary, stored, store)
        features = with_gain_of_camera(measured or stored, self._camera, summary.finished)

        if features != stored or exposure in self._changed:
            self._mark_served_nights(summary, (stored, features), store)
        if features != stored or version != summary.version:
            store.put(summary, features, with_baselines=False)
        if measured is None or not self._is_revised(summary):
            return []
        return list(self._reviser.revise(summary, features, is_remeasured=exposure in self._remeasured))

    def _measure(self, summary: ExposureSummary, stored: Features, store: FeatureStore) -> Features | None:
        """Return the features from the detectors' results; None if some of these can no longer be read."""
        finished = summary.finished
        found = self._results.results_of(summary)
        if not finished or not finished <= {result.detector for result in found}:
            return None
        camera = _with_former_scale(self._camera, stored.setup)
        summarised = [result for result in found if result.detector in finished]
        return measure_features(summary, summarised, self._results, store, camera=camera, requirements=self._limits)

    def _is_revised(self, summary: ExposureSummary) -> bool:
        stamp = ArrivalStamp.from_info(summary.info)
        is_unseen = stamp is not None and stamp.is_archival
        return summary.exposure >= self._first_revised or (self._revises_unseen and is_unseen)

    def _mark_served_nights(self, summary: ExposureSummary, versions: Sequence[Features], store: FeatureStore) -> None:
        """Mark the later nights whose stars may be tied to an exposure. This comes first, in case of a kill."""
        if self._is_newest or all(map(_has_catalogue, versions)):
            return
        days = DeepestExposures(self._results.engine).list_served_nights(
            summary,
            versions[-1].setup,
            depth_mmag=max(map(measure_depth_mmag, versions)),
            ignored=store.observer_input(summary.camera).unfit,
        )
        work = DueWork.UNSEEN_VERDICTS if self._remeasured or self._revises_unseen else DueWork.FEATURES
        self._due.mark((self._night._replace(day_obs=day_obs) for day_obs in days), work)


def _has_catalogue(features: Features) -> bool:
    return features.photometry is not None and features.photometry.system == CATALOGUE_SYSTEM


def _with_former_scale(camera: Camera, setup: ExposureSetup) -> Camera:
    """Return a camera with the pixel scale that it had when an exposure was measured, to which the metrics refer."""
    ratio = (setup.units.pixel_arcsec or camera.pixel_scale_arcsec) / camera.pixel_scale_arcsec
    if ratio == 1.0 and setup.has_pixel_scale == camera.has_pixel_scale:
        return camera
    fields = {name: getattr(camera, name) for name in Camera.model_fields}
    fields["plate_scale_arcsec_per_mm"] *= ratio
    return Camera(**fields | {"has_pixel_scale": setup.has_pixel_scale})
