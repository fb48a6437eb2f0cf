"""Read what users see of a night besides its metrics: verdicts, alerts, calibs, amplifiers, tables and pictures."""

import json
import math
import zlib
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import numpy as np

from payloads.verdict.verdict import Verdict
from rapid.alerts.past import try_rules
from rapid.alerts.rules import SystemValue
from rapid.base.runtime.iterables import group_by
from rapid.base.text.json_text import encode_json
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.camera.models import Camera
from rapid.errors import NotFoundError
from rapid.head.calibs.decide import SEQUENCE_TYPES
from rapid.judging.verdicts import judge_stored_night
from rapid.stores.alerts.store import AlertStore
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import DetectorResult, ExposureSummary, Scalar
from rapid.stores.results.store import ResultsStore, open_results
from rapid.stores.retention.recovery import is_late_product
from rapid.system.alerts import read_alerts
from rapid.system.settings import RoleSettings
from replay.recording.models import (
    ALERTS,
    APPLIED_CALIBS,
    TRIED_CALIBS,
    NightOutcome,
    OutputTable,
    RecordedSummary,
    RecordedVerdict,
    Recording,
    ResultTable,
    drop_calib_version,
)
from replay.recording.night_calibs import read_built_calibs
from replay.recording.outcome import read_prompt_summaries, round_for_recording
from replay.recording.outputs.night import OutputsTask
from replay.recording.outputs.selection import record_selections
from replay.recording.outputs.tables import remove_timing
from replay.recording.pictures import make_pictures
from replay.stalls import with_progress


def add_shown_results(
    recording: Recording,
    results: ResultsStore,
    settings: RoleSettings,
    get_outputs: Callable[[OutputsTask], list[OutputTable]],
) -> Recording:
    """Return a recording whose metrics are completed with everything else that the stores have of its exposures."""
    camera = recording.camera()
    products = open_products(settings.products)
    exposures = {summary.exposure for summary in recording.summaries}
    summaries = read_prompt_summaries(results, camera.name, exposures)

    hindsight: dict[tuple[int, str, str], Verdict] = {}
    for day_obs in {summary.day_obs for summary in summaries}:
        for summary, verdict in judge_stored_night(results, camera.name, day_obs, requirements=settings.requirements):
            hindsight[summary.exposure, summary.run, summary.pipeline] = verdict

    has_late_input = recording.inputs is not None and recording.inputs.has_late_input
    judged = []
    published = []
    for recorded in with_progress(recording.summaries):
        stored = results.latest_summary(camera.name, recorded.exposure, pipeline=recorded.pipeline, run=recorded.run)
        first = stored.verdict if stored else None
        final = hindsight.get((recorded.exposure, recorded.run, recorded.pipeline), first)
        if has_late_input:
            first = final  # A replay has that input from the start, so only hindsight can agree.
        judged.append(_add_verdicts(_add_products(recorded, stored, results), first, final))
        if stored is not None and stored.run == PROMPT:
            published.append(stored.model_copy(update={"verdict": first}))

    ordered = sorted(published, key=lambda one: (one.exposure, one.is_build, one.pipeline))
    outputs = get_outputs(OutputsTask(summaries=ordered, has_other_verdicts=has_late_input))

    return replace(
        recording,
        summaries=judged,
        results=[_add_details(table, camera, results, products) for table in with_progress(recording.results)],
        outcome=NightOutcome(
            alerts=sorted(_list_alerts(list(map(remove_timing, published)), camera, settings)),
            calibs=_describe_calibs(results, camera, exposures),
        ),
        outputs=[*record_selections(ordered, camera), *outputs],
        pictures=list(make_pictures(summaries, products)),
    )


def _add_products(recorded: RecordedSummary, stored: ExposureSummary | None, results: ResultsStore) -> RecordedSummary:
    """Add the kinds of products, except the gather's own pictures, which a replay need not draw."""
    if stored is None:
        return recorded
    of_detectors = results.results_of(stored)
    kinds = {
        kind for kind in stored.products if not is_late_product(kind) and not kind.startswith(("mosaic", "monitor"))
    }
    kinds.update(kind for result in of_detectors for kind in result.products)
    has_expired_details = any(result.has_expired_details for result in of_detectors)
    return recorded.model_copy(update={"products": tuple(sorted(kinds)), "has_expired_details": has_expired_details})


def _add_verdicts(summary: RecordedSummary, first: Verdict | None, final: Verdict | None) -> RecordedSummary:
    if first is None or final is None:
        return summary
    checks = {f"check.{check.requirement}": round_for_recording(check.value) for check in final.checks}
    return summary.model_copy(
        update={
            "verdict": RecordedVerdict.of(final),
            "first_verdict": RecordedVerdict.of(first).headline,
            "checks": checks,
        }
    )


def _add_details(table: ResultTable, camera: Camera, results: ResultsStore, products: ProductsStore) -> ResultTable:
    stored = results.results(table.exposure, camera=camera.name, run=table.run, pipeline=table.pipeline)
    rows = {result.detector: dict(_list_details(result, products)) for result in stored}
    details = {}
    for name in sorted({name for row in rows.values() for name in row}):
        details[name] = tuple(round_for_recording(rows[detector].get(name)) for detector in table.detectors)
    return table.model_copy(update={"details": details})


def _list_details(result: DetectorResult, products: ProductsStore) -> Iterator[tuple[str, Scalar]]:
    yield APPLIED_CALIBS, " ".join(sorted(map(drop_calib_version, result.provenance.calibs.values())))
    if tried := result.calib_trials.calib_ids:
        yield TRIED_CALIBS, " ".join(sorted(map(drop_calib_version, tried)))

    for amp, values in result.amps.items():
        for name, value in values.items():
            yield f"amplifier {amp}/{name}", value

    for kind, key in result.products.items():
        if key.endswith(".json") and not kind.endswith("provenance"):
            for column, cells in _read_table(products, key).items():
                yield from _summarise_column(f"{kind}.{column}", cells)


def _read_table(products: ProductsStore, key: str) -> dict[str, list[Any]]:
    """Return the columns of a product; none if it has expired or is not a table."""
    try:
        document = json.loads(products.get(key))
    except (NotFoundError, ValueError):
        return {}
    is_table = isinstance(document, dict) and all(isinstance(cells, list) for cells in document.values())
    return document if is_table else {}


def _summarise_column(name: str, cells: Sequence[Any]) -> Iterator[tuple[str, Scalar]]:
    """Yield a few values that change with a column's content, because a night has millions of rows."""
    filled = [cell for cell in cells if cell is not None]
    yield f"{name}.n", len(filled)
    if not filled:
        return
    try:
        numbers = np.array(filled, dtype=np.float64)
    except (TypeError, ValueError):
        yield f"{name}.checksum", f"{zlib.crc32(encode_json(filled)):08x}"
        return
    if numbers.size:
        yield f"{name}.mean", float(numbers.mean())
        yield f"{name}.scatter", float(numbers.std())


def _list_alerts(summaries: Sequence[ExposureSummary], camera: Camera, settings: RoleSettings) -> Iterator[str]:
    """Yield the alerts that the exposures raise when they come in order, at the times in their headers.

    The stored alerts depend on the speed of the night, and on the age of its data.
    """
    rules = read_alerts(settings).alerts
    nights = group_by(summaries, lambda summary: summary.day_obs)

    for day_obs, night in nights.items():
        with open_results("sqlite://") as no_history:
            trials = try_rules(
                rules, no_history, camera, day_obs, telemetry=lambda _, times: [None] * len(times), summaries=night
            )
        for rule in rules:
            if rule.formula is None and rule.system is not SystemValue.N_NEW_DEAD_AMPS:
                continue  # It watches the machines or the present time.
            for alert in trials[rule.name].calls:
                end = f"resolved at {alert.resolved_at:%H:%M} UTC" if alert.resolved_at else "not resolved"
                yield f"{rule.name} ({rule.severity}) fires at exposure {alert.exposure_id}, {end}"
            for alert in trials[rule.name].rises:
                yield f"{rule.name} ({rule.severity}) raises the severity at exposure {alert.exposure_id}"


def lacks_live_alerts(recording: Recording, results: ResultsStore, settings: RoleSettings) -> bool:
    """Return whether a night's exposures call for alerts, but the running system has raised none for any of them."""
    rule_names = {rule.name for rule in read_alerts(settings).alerts if rule.formula is not None}
    alerting = {
        table.exposure
        for table in recording.outputs
        if table.destination == ALERTS
        for row in table.read_rows().values()
        if row.get("rule") in rule_names and row.get("exposure_id") == table.exposure
    }
    # The head rightly ignores a problem that is over when it learns of it, as it may on a busy machine.
    if alerting <= _find_overtaken_exposures(recording, results):
        return False
    raised = AlertStore(results.engine).latest(recording.camera().name, since=datetime.fromtimestamp(0, UTC))
    return not any(alert.problem.rule in rule_names for alert in raised)


def _find_overtaken_exposures(recording: Recording, results: ResultsStore) -> set[int]:
    """Return the exposures of the sky whose last summary came after the first summary of a later one."""
    overtaken = set()
    first_later_s = math.inf
    on_sky = {summary.exposure for summary in recording.summaries if summary.image_type not in SEQUENCE_TYPES}
    for exposure in sorted(on_sky, reverse=True):
        versions = results.summary_versions(recording.manifest.camera, exposure)
        times_s = [one.gathered_at.timestamp() for one in versions if one.gathered_at and one.run == PROMPT]
        if any(time_s > first_later_s for time_s in times_s):
            overtaken.add(exposure)
        first_later_s = min([first_later_s, *times_s])
    return overtaken


def _describe_calibs(results: ResultsStore, camera: Camera, exposures: Collection[int]) -> dict[str, str]:
    descriptions = {}
    for calib in read_built_calibs(results, camera.name, exposures):
        name = f"{calib.kind} of detector {calib.detector} up to exposure {calib.inputs[-1]}"
        facts = [
            calib.state.value,
            f"{len(calib.inputs)} inputs",
            f"valid from {calib.valid_from:%Y-%m-%dT%H:%M:%S}",
            f"verification: {calib.outcome}",
        ]
        descriptions[name] = ", ".join([*facts, *calib.failures])
    return dict(sorted(descriptions.items()))
