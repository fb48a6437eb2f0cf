"""Say which flats the exposures of a night have got, and why not the newest if that is so."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence

from payloads.verdict.judge import is_judged_by_features
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.calib_keys import calib_key
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.explain import explain_calibs
from rapid.stores.results.models import CalibRecord, DetectorResult, ExposureSummary
from rapid.stores.results.store import ResultsStore


def describe_night_flats(results: ResultsStore, camera: Camera, summaries: Iterable[ExposureSummary]) -> list[str]:
    """Return a sentence for each filter of a night that has a flat. A mosaic is represented by one of its CCDs."""
    graded = {
        (summary.exposure, summary.pipeline): summary
        for summary in summaries
        if summary.is_sky and (summary.verdict or is_judged_by_features(summary, camera))  # `rapid judge` grades later.
    }
    n_results = Counter(detector for summary in graded.values() for detector in summary.finished)
    if not n_results:
        return []
    detector = max(n_results, key=lambda number: (n_results[number], number == camera.witness_detector))
    day_obs = next(iter(graded.values())).day_obs

    by_key: defaultdict[str, list[tuple[DetectorResult, ExposureSummary]]] = defaultdict(list)
    for result in results.night_results(camera.name, day_obs, detector=detector):
        summary = graded.get((result.exposure, result.pipeline))
        if summary and not (
            summary.is_build or summary.metadata.n_stacked or "flat" in summary.metadata.applied_calibs
        ):
            by_key[calib_key("flat", summary.metadata)].append((result, summary))

    place = f" on {camera.by_id[detector].name}" if len(camera.detectors) > 1 else ""
    sentences = []
    for key, exposures in by_key.items():
        flats = results.calibs(camera.name, kind="flat", detector=detector, physical_filter=key, state=None)
        if flats:
            subject = f"exposures in {key}{place}" if key else f"exposures{place}"
            explanation = _explain_newest(results, exposures, flats)
            applied_ids = {result.provenance.calibs.get("flat") for result, _ in exposures}
            mentioned = [flat for flat in flats if flat.calib_id in applied_ids or flat.calib_id in explanation]
            names = _name_flats(mentioned, day_obs)
            applied = _describe_applied([result for result, _ in exposures], names, day_obs, subject=subject)
            for calib_id, name in names.items():
                explanation = explanation.replace(calib_id, name)
            sentences.append(f"{applied}{explanation}.")
    return sentences


def _name_flats(flats: Sequence[CalibRecord], day_obs: int) -> dict[str, str]:
    """Return the words for each flat, by its id. Flats of one night are distinguished by their times."""
    words_by_night = {None: "the imported flat", day_obs: "the flat of that night"}
    nights = {flat.calib_id: _find_night(flat) for flat in flats}
    names = {calib_id: words_by_night.get(night, f"the flat of {night}") for calib_id, night in nights.items()}

    n_uses = Counter(names.values())
    times = {flat.calib_id: f" ({flat.moment:%H:%M} UTC)" for flat in flats}
    return {calib_id: name + times[calib_id] * (n_uses[name] > 1) for calib_id, name in names.items()}


def _describe_applied(
    exposures: Sequence[DetectorResult], names: Mapping[str, str], day_obs: int, *, subject: str
) -> str:
    applied = (result.provenance.calibs.get("flat") for result in exposures)
    counts = Counter(names.get(calib_id, "another flat") if calib_id else "no flat" for calib_id in applied)
    if len(counts) == 1:
        return f"On {day_obs}, the {subject} got {min(counts)}"
    parts = (f"{count} got {flat}" for flat, count in counts.most_common())
    return f"On {day_obs}, of {len(exposures)} {subject}, {' and '.join(parts)}"


def _explain_newest(
    results: ResultsStore, exposures: Sequence[tuple[DetectorResult, ExposureSummary]], flats: Sequence[CalibRecord]
) -> str:
    """Return a further sentence on why an exposure lacks the newest flat up to its night; nothing if all have it."""
    day_obs = exposures[0][0].day_obs
    so_far = [flat for flat in flats if (_find_night(flat) or int(f"{flat.moment:%Y%m%d}")) <= day_obs]
    newest = max(so_far or flats, key=lambda flat: (flat.moment, flat.created_at))

    lacking = [pair for pair in exposures if pair[0].provenance.calibs.get("flat") != newest.calib_id]
    for result, summary in lacking[-1:]:
        for use in explain_calibs(CalibChooser(results), result, summary.metadata, max_per_kind=None, kinds=("flat",)):
            if use.calib_id == newest.calib_id:
                who = "They" if len(lacking) == len(exposures) else "Some"
                return f". {who} did not get {newest.calib_id}, because {use.reason}".removesuffix(".")
    return ""


def _find_night(flat: CalibRecord) -> int | None:
    return exposure_id_to_day_obs(max(flat.inputs)) if flat.inputs else None
