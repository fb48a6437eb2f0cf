"""Compute the verdict on an exposure from everything that the results store has on it and on earlier exposures.

Wavefronts, guiders and the mount are measured separately from the images, and often later. The verdict is then made again.
"""

import math
import statistics
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from functools import cache
from itertools import chain, groupby
from operator import attrgetter
from pathlib import Path

import structlog

from payloads.verdict.causes import SHAPE_GROUPS
from payloads.verdict.dark_sky import with_dark_sky
from payloads.verdict.features.depth import rate_reference
from payloads.verdict.features.extract import extract_features
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.inputs import ReferenceExposure
from payloads.verdict.features.models import Features
from payloads.verdict.features.setup import read_setup
from payloads.verdict.features.units import convert_to_camera, with_gain_of_camera
from payloads.verdict.grades import SEVERITY, LimitedQuantity
from payloads.verdict.judge import Assessment, choose_judge, is_judged_by_features, select_science
from payloads.verdict.requirements import Requirement, RequirementContext, Requirements, read_request_entries
from payloads.verdict.table import ExposureTable
from payloads.verdict.verdict import UnmeasuredCode, Verdict
from rapid.base.runtime.memo import Memo
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.arrival_stamp import get_clock_epoch
from rapid.errors import NotFoundError, StoreError
from rapid.judging.metrics import find_unit_factors
from rapid.judging.series import SeriesJudge
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.models import DetectorResult, ExposureSummary, GatherReason
from rapid.stores.results.observer_input import ForgettingStore
from rapid.stores.results.observer_limits import (
    OBSERVERS_QUANTITIES,
    TRIAL_SOURCE,
    ObserverLimitStore,
    make_requirement,
)
from rapid.stores.results.sql import DamagedPageError
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

N_NEARBY_SUMMARIES = 12
"""Number of summaries to read: this exposure and at least three before it, with up to three pipelines each."""
N_RECENT_REFERENCES = 3
"""Number of preceding exposures on which the features depend even with a catalogue."""
MAX_PANELS = 9
"""Number of photometric systems of one target that are tried if the best references do not match."""
COMPARISON_CODES = frozenset({UnmeasuredCode.TRANSPARENCY, UnmeasuredCode.BASELINE})
"""The codes in `Verdict.not_measured` of the checks that need other exposures: cloud and the usual FWHM."""
AUXILIARY_PREFIXES = ("wavefront_", "guider_")
"""Prefixes of the metrics that are not measured on the science images."""
SAME_SKY_TOLERANCE, MIN_WAVELENGTH_RATIO = 0.1, 1.15
"""Relative tolerance for equal sky backgrounds, and the minimum wavelength ratio of two clearly different filters.

Filters that differ by this ratio give sky backgrounds that differ by more than the tolerance.
"""


def judge_summary(
    summary: ExposureSummary,
    results: ResultsStore,
    *,
    found: Iterable[DetectorResult] | None = None,
    requirements: Path | None = None,
    measured: dict[str, float] | None = None,
    features: Features | None = None,
    camera: Camera | None = None,
    stores_features: bool = True,
    is_deferred: bool = False,
    limits_as_of: datetime | None = None,
) -> Verdict | None:
    """Store the features of a summary's exposure and return its verdict; None if it has no science images.

    Parameters
    ----------
    found
        The results of its detectors; None to read them from the store.
    requirements
        A site's file of requirements; None for the packaged ones.
    measured
        An output: the metrics of the focus offset, which is fitted to star shapes over the whole field, are added to it.
    features
        The exposure's features, if they are known to be unchanged.
    camera
        The definition of the summary's camera; None to load it by name.
    stores_features
        False if the given features are the stored ones.
    is_deferred
        Whether an exposure with features gets no verdict, because the caller will judge it with hindsight. The caller
        must first store the baselines of the nights.
    limits_as_of
        The time at which the observers' limits are taken; by default the present.

    Raises
    ------
    ConfigurationError
        Raised if the requirements are not valid. The message names the file and the entry.
    """
    camera, limits = camera or load_camera(summary.camera), ObserverLimitStore(results.engine)
    loaded_requirements = _add_own_limits(
        limits.read_requirements(summary.camera, summary.day_obs, requirements, as_of=limits_as_of), summary
    )
    series = SeriesJudge(
        results.engine,
        loaded_requirements,
        read_stored=lambda: _read_earlier_summaries(store.place_in_night(summary), store, results),
    )
    store = series.store
    if not is_judged_by_features(summary, camera):
        return series.judge_without_features(summary, camera)
    if features is None:
        found = results.results_of(summary) if found is None else found
        features = measure_features(summary, found, results, store, camera=camera, requirements=loaded_requirements)
    else:
        features = _complete(features, summary, store, loaded_requirements)
    star_focus = _read_star_focus(features)
    if measured is not None:
        measured.update(star_focus)
    if is_deferred:
        store.put(summary, features, with_baselines=False)
        return None

    verdict = series.judge(summary.model_copy(update={"metrics": summary.metrics | star_focus}), features)
    if stores_features:
        store.put(summary, features)
    return verdict


def _add_own_limits(requirements: Requirements, summary: ExposureSummary) -> Requirements:
    """Return the requirements with the entries of the request for which a summary was made."""
    return requirements.overridden_by(read_request_entries(summary.decisions.requirement_entries))


def measure_features(
    summary: ExposureSummary,
    found: Iterable[DetectorResult],
    results: ResultsStore,
    store: FeatureStore,
    *,
    camera: Camera,
    requirements: Requirements,
) -> Features:
    """Return the features of an exposure, from its detectors' results and the earlier exposures. Nothing is stored.

    If details of the results have expired, the stored features stand.
    """
    found = list(found)
    if any(result.has_expired_details for result in found) and (stored := store.get(summary)):
        return stored

    in_night = store.place_in_night(summary)
    setup = read_setup(summary, camera)
    table = ExposureTable(store.references_tonight(in_night, setup.configuration))
    tonight = table.select(table.is_valid)
    of_other_pipelines = results.summaries_of_other_pipelines(summary)
    if not of_other_pipelines and in_night.run != summary.run:
        of_other_pipelines = results.summaries_of_other_pipelines(in_night)

    extract = choose_judge(summary, camera).extract or extract_features
    features = extract(
        summary,
        camera,
        select_science(summary, camera, found),
        requirements,
        auxiliary={
            name: value
            for other in of_other_pipelines
            for name, value in other.metrics.items()
            if name.startswith(AUXILIARY_PREFIXES)
        },
        references=_find_references(in_night, setup, tonight, results, store),
        other_filter=_find_same_sky_in_other_filter(in_night, setup, tonight, results),
        earlier=tonight,
        late_detectors=_find_late_detectors(summary, _read_earlier_summaries(summary, store, results)),
    )
    return _complete(features, in_night, store, requirements)


def _complete(
    features: Features, summary: ExposureSummary, store: FeatureStore, requirements: Requirements
) -> Features:
    features = with_dark_sky(features, requirements.dark_sky_e_s.get(summary.camera, {}))
    epoch = store.find_clock_epoch(summary)
    return features.model_copy(update={"clock_epoch": epoch}) if epoch else features


def _read_earlier_summaries(
    summary: ExposureSummary, store: FeatureStore, results: ResultsStore
) -> Iterator[ExposureSummary]:
    """Yield a few summaries of the night's exposures before this one, newest first. Each is read when it is needed."""
    if get_clock_epoch(summary.info):  # The ids may not be in the order of arrival.
        for record in reversed(store.tonight(summary)[-N_NEARBY_SUMMARIES:]):
            if other := results.latest_summary(
                summary.camera, record.exposure_id, pipeline=summary.pipeline, run=summary.run
            ):
                yield other
        return
    for _ in range(N_NEARBY_SUMMARIES - 1):
        if (previous := results.previous_summary(summary)) is None:
            return
        yield previous
        summary = previous


def judge_stored_night(
    results: ResultsStore, camera: str, day_obs: int, *, requirements: Path | None = None
) -> Iterator[tuple[ExposureSummary, Verdict]]:
    """Judge a night with hindsight, oldest first; yield each summary with its new verdict.

    No pixels are read and nothing is stored. Exposures without features, such as calibrations, are left out. The
    verdicts are those of the night's report: where `revise_verdicts` gives none, the stored one stands.
    """
    summaries = sorted(results.summaries(camera, day_obs=day_obs, limit=None), key=_find_position)
    revised = {
        id(summary): revised.verdict
        for summary, revised in revise_verdicts(summaries, results, requirements=requirements)
    }
    store = FeatureStore(results.engine)
    for summary in summaries:
        if (verdict := revised.get(id(summary)) or (summary.verdict if store.get(summary) else None)) is not None:
            yield summary, verdict


def revise_verdicts(
    summaries: Sequence[ExposureSummary],
    results: ResultsStore,
    *,
    requirements: Path | None = None,
    trial: Sequence[Requirement] = (),
    without: LimitedQuantity | None = None,
    memo: Memo | None = None,
) -> Iterator[tuple[ExposureSummary, Assessment]]:
    """Yield those summaries of one night whose verdict with hindsight takes the place of the stored one, with it.

    A forgotten exposure keeps its stored verdict. The exposures that showed its fault are usually forgotten with it, so
    that it would turn Good for lack of a comparison. The values are only those to which an observer's limit would apply.

    Parameters
    ----------
    trial
        Further requirements, to try them without storing them.
    without
        A quantity whose limit by an observer is left out.
    memo
        What an earlier call has computed for this night.
    """
    if not summaries:
        return
    forgotten = ForgettingStore(results.engine).list_forgotten(summaries[0].camera, first_day_obs=summaries[0].day_obs)
    kept = sorted((summary for summary in summaries if summary.exposure not in forgotten), key=_find_position)
    camera = find_camera(summaries[0].camera)
    for summary, revised in _judge_night(
        kept, results, requirements, camera, trial=trial, without=without, memo=memo or Memo()
    ):
        if revised is not None and not _has_lost_comparison(revised, summary.verdict):
            yield summary, revised


def find_camera(name: str) -> Camera | None:
    """Return the present definition of a camera whose results are stored; None if it is not at hand."""
    try:
        return load_camera(name)
    except NotFoundError:
        return None


def _find_position(summary: ExposureSummary) -> tuple[int, int]:
    return get_clock_epoch(summary.info), summary.exposure


def _has_lost_comparison(assessment: Assessment, stored: Verdict | None) -> bool:
    """Return whether a verdict lacks a comparison that the stored one had, and has found nothing worse in return.

    This happens if observers have since flagged the exposures that it was compared with, or if they arrived in another order.
    """
    revised = assessment.verdict
    if stored is None or SEVERITY.index(revised.judgement) > SEVERITY.index(stored.judgement):
        return False
    missing_now, missing_then = ({entry.code for entry in verdict.not_measured} for verdict in (revised, stored))
    lost = COMPARISON_CODES & (missing_now - missing_then)

    # The lack of fluxes to compare cannot have improved a grade that was due only to the shapes of the stars.
    groups = {cause.kind.spec.group for cause in stored.causes_to_correct}
    was_due_to_shapes = revised.judgement is not stored.judgement and groups and groups <= SHAPE_GROUPS
    # If the whole series shows that the fluxes scatter, hindsight knows more than the stored verdict did.
    if was_due_to_shapes or assessment.is_flux_uncertain:
        lost -= {UnmeasuredCode.TRANSPARENCY}
    return bool(lost)


def judge_with_hindsight(
    summaries: Iterable[ExposureSummary],
    results: ResultsStore,
    *,
    requirements: Path | None = None,
    camera: Camera | None = None,
) -> Iterator[tuple[ExposureSummary, Verdict | None]]:
    """Compare exposures, given oldest first, with the whole of their night. One without stored features yields None.

    With a ``camera``, they are judged as if its present pixel scale and gain had been set from the start.
    """
    for _, night in groupby(summaries, attrgetter("camera", "day_obs")):
        for summary, revised in _judge_night(list(night), results, requirements, camera, trial=(), memo=Memo()):
            yield summary, revised.verdict if revised else None


def _judge_night(
    summaries: Sequence[ExposureSummary],
    results: ResultsStore,
    site_file: Path | None,
    camera: Camera | None,
    *,
    trial: Sequence[Requirement],
    without: LimitedQuantity | None = None,
    memo: Memo,
) -> Iterator[tuple[ExposureSummary, Assessment | None]]:
    if not summaries:
        return
    first = summaries[0]
    in_force = ObserverLimitStore(results.engine).read_requirements(
        first.camera, first.day_obs, site_file, trial=trial, without=without
    )
    requirements = memo.intern("requirements", _add_own_limits(in_force, first))
    series = SeriesJudge(results.engine, requirements, with_hindsight=True, memo=memo)

    unit_factors = {}
    for summary, stored in series.store.get_measured(summaries) if camera else ():
        name = ("units", summary.exposure, summary.pipeline)
        converted, unit_factors[summary.exposure] = memo.call(name, _convert, summary, stored, camera)
        if converted is not None:
            series.store.hold(summary, converted)

    for summary in summaries:
        revised = None
        try:
            if features := series.store.get(summary):
                assessment = series.assess(summary, features, unit_factors.get(summary.exposure))
                name = ("limitable", summary.exposure, summary.pipeline)
                limitable = memo.call(name, _list_limitable, features.setup, requirements)
                values = {name: value for name, value in assessment.values.items() if name in limitable}
                revised = assessment._replace(values=values)
        except StoreError:
            raise
        except Exception:  # One record with unforeseen values keeps its first verdict, and the others go on.
            log.exception("An exposure could not be judged with hindsight", exposure_id=summary.exposure)
        yield summary, revised


def _convert(
    summary: ExposureSummary, stored: Features, camera: Camera
) -> tuple[Features | None, tuple[float, float] | None]:
    """Return the features in the camera's present units, unless they have them, and the factors for the metrics."""
    converted = convert_to_camera(with_gain_of_camera(stored, camera, summary.finished), camera)
    return None if converted is stored else converted, find_unit_factors(summary, stored, camera)


def _list_limitable(setup: ExposureSetup, requirements: Requirements) -> set[LimitedQuantity]:
    """Return the quantities for which no more specific limit would precede an observer's."""
    added = _make_trial_requirements(setup.camera)
    purpose = RequirementContext(**{name: getattr(setup, name) for name in RequirementContext.model_fields})
    chosen = requirements.model_copy(update={"requirements": requirements.requirements + added}).select(
        purpose, exposure_limits=setup.limits
    )
    return {name for name, entry in chosen.items() if entry.source == TRIAL_SOURCE}


@cache
def _make_trial_requirements(camera: str) -> tuple[Requirement, ...]:
    return tuple(make_requirement(camera, quantity, 0.5, source=TRIAL_SOURCE) for quantity in OBSERVERS_QUANTITIES)


def _read_star_focus(features: Features) -> dict[str, float]:
    """Return the metrics of the focus offset that was measured from the shapes of stars.

    If the sign of the offset is unknown, it is returned only if it is within three standard errors of zero.
    """
    offset = features.psf.budget.focus_offset if features.psf and features.psf.budget else None
    if offset is None or offset.is_from_donuts or not offset.is_reliable:
        return {}
    if not offset.is_side_known and abs(offset.um.value) > 3 * offset.um.error:
        return {}
    return {"star_focus_offset_um": offset.um.value, "star_focus_offset_error_um": offset.um.error}


def _find_late_detectors(summary: ExposureSummary, earlier: Iterable[ExposureSummary]) -> frozenset[int]:
    """Return the detectors whose raws may still arrive in time for the next version of the summary.

    Detectors that are also missing from the last exposure with a final verdict are left out. Otherwise the newest
    exposure of a camera that has lost a raft would always be provisional.
    """
    if summary.reason is not GatherReason.TIMEOUT or not summary.n_finished:
        return frozenset()
    if summary.verdict is not None and not summary.verdict.is_provisional:
        return frozenset()  # No further version will follow a final verdict.
    last_final = next(
        (other for other in earlier if other.verdict is not None and not other.verdict.is_provisional), None
    )
    return summary.not_arrived - (last_final.not_arrived if last_final else frozenset())


def _find_references(
    summary: ExposureSummary,
    setup: ExposureSetup,
    tonight: Sequence[Features],
    results: ResultsStore,
    store: FeatureStore,
) -> Iterator[ReferenceExposure]:
    """Yield some earlier exposures of the field, as photometric references.

    The first is the deepest one with round stars. The second is the newest, which still overlaps with this exposure
    if the pointing has drifted for a long time. Both may be one faulty exposure whose sources matched no other, so the
    others are the best, the newest and the oldest of those that share the most common photometric system, and then the
    newest of each other system.
    """
    same_target = [
        earlier_features
        for earlier_features in tonight
        if (other := earlier_features.setup).configuration == setup.configuration
        and (setup.has_same_pointing(other) or (setup.target and setup.target == other.target))
    ]
    deepest = store.deepest_of_field(summary, setup)
    of_other_nights = {record.exposure_id for record in deepest}.difference(store.list_exposures(summary))
    without_stars = results.list_without_areas(summary, of_other_nights)
    candidates = [
        (earlier_features, earlier_features.photometry.system)
        for earlier_features in (*deepest, *same_target)
        if earlier_features.exposure_id not in without_stars
        and earlier_features.photometry is not None
        and earlier_features.photometry.system != CATALOGUE_SYSTEM
        and earlier_features.sources is not None
        and not (earlier_features.has_wrong_filter or earlier_features.electronics.has_swapped_parts)
    ]

    # If CCDs of two exposures have disagreed, either may be wrong. One that a third has confirmed is then preferred.
    is_disputed = any(record.electronics.wrong_pixels for record, _ in candidates)
    # The fluxes of an exposure whose stars have matched no other say nothing about its depth.
    matched_systems = {system for record, system in candidates if record.has_tied_photometry}

    def rank(earlier_features: Features) -> tuple[float, ...]:
        other = earlier_features.setup
        return (
            setup.has_same_pointing(other),
            setup.has_similar_exposure_time(other),
            setup.target == other.target,
            is_disputed and earlier_features.has_tied_photometry,
            not earlier_features.electronics.wrong_pixels,
            earlier_features.photometry is not None and earlier_features.photometry.system in matched_systems,
            not setup.physical_filter and earlier_features.day_obs == summary.day_obs,  # The filter may be another.
            rate_reference(earlier_features),
        )

    if not candidates:
        return
    records, systems = zip(*candidates, strict=True)
    usual_system = statistics.mode(systems)
    usual_records = [record for record, system in candidates if system == usual_system]
    seen = set()
    # The later choices are made only if the first ones do not match.
    chosen = (max(group, key=key) for group in (records, usual_records) for key in (rank, attrgetter("position")))
    # The panels of a mosaic may share their target and coordinates, and take turns.
    panels = list({system: record for record, system in candidates}.values())[-MAX_PANELS:]
    for record in chain(chosen, usual_records[:1], reversed(panels)):
        if record.exposure_id not in seen and (reference := _read_reference(summary, record, results)) is not None:
            yield reference
        seen.add(record.exposure_id)


def _find_same_sky_in_other_filter(
    summary: ExposureSummary, setup: ExposureSetup, tonight: Sequence[Features], results: ResultsStore
) -> ReferenceExposure | None:
    """Return a recent exposure of the field with a clearly different filter in its header but the same sky background.

    Such a pair suggests that the filter did not move.
    """
    sky_level_e = summary.metrics.get("sky_level_e_median")
    for earlier_features in reversed(tonight[-N_RECENT_REFERENCES:]):
        other_setup, sky = earlier_features.setup, earlier_features.background
        if not (setup.wavelength_nm and other_setup.wavelength_nm and sky and isinstance(sky_level_e, float)):
            continue
        is_different = abs(math.log(setup.wavelength_nm / other_setup.wavelength_nm)) > math.log(MIN_WAVELENGTH_RATIO)
        # Each sky level is multiplied by the other exposure time, which compares the rates without a division.
        scaled_level = sky_level_e * (other_setup.exposure_time_s or 0.0)
        other_scaled_level = sky.level_e * (setup.exposure_time_s or 0.0)
        if (
            is_different
            and setup.has_same_pointing(other_setup)
            and math.isclose(scaled_level, other_scaled_level, rel_tol=SAME_SKY_TOLERANCE)
        ):
            return _read_reference(summary, earlier_features, results)
    return None


def _read_reference(
    summary: ExposureSummary, earlier_features: Features, results: ResultsStore
) -> ReferenceExposure | None:
    exposure_id = earlier_features.exposure_id
    try:
        other = results.latest_summary(summary.camera, exposure_id, pipeline=summary.pipeline, run=summary.run)
        return None if other is None else ReferenceExposure(earlier_features, results.results_of(other), other.info)
    except DamagedPageError as error:
        log.error("A reference exposure is damaged and is ignored", exposure_id=exposure_id, error=error.message)
        return None
