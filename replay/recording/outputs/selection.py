"""Record which CCDs were selected for prompt processing. The results do not show it, because the backlog does the rest."""

from collections.abc import Iterator, Sequence

from rapid.board.control.models import ControlDocument, ControlState
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.head.decide import GatherTimeouts, SheddingDecision, list_shedding_steps, make_choice
from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.models import SELECTION, OutputTable
from replay.recording.outcome import QUERY_LIMIT
from replay.recording.outputs.tables import make_table


def record_selections(
    summaries: Sequence[ExposureSummary], results: ResultsStore, camera: Camera
) -> Iterator[OutputTable]:
    """Yield the science CCDs of each summary that the head has not left to the backlog."""
    changes = ControlLog(results.engine).changes(camera.name, limit=QUERY_LIMIT)
    states = {change.version: change.state for change in changes}

    for summary in summaries:
        detectors = camera.science_ids & summary.detectors.keys()
        if not detectors or "pattern" not in summary.control:
            continue
        state = ControlState.model_validate(states.get(summary.control.get("version", 0), {}))
        deferred = _repeat_choice(summary, camera, state)

        # An early summary shows what the running head has deferred, but only if the backlog was slower than the gather.
        reasons = set(deferred.values())
        for version in results.summary_versions(camera.name, summary.exposure):
            if (version.run, version.pipeline) == (summary.run, summary.pipeline):
                detectors -= {number for number, status in version.detectors.items() if status.reason in reasons}

        names = ",".join(camera.by_id[number].name for number in sorted(detectors - deferred.keys()))
        yield make_table(SELECTION, summary.pipeline, summary.exposure, {"": {"prompt CCDs": names}})


def _repeat_choice(summary: ExposureSummary, camera: Camera, state: ControlState) -> dict[int, str]:
    """Return the detectors that the head defers, with its reasons, for the pattern, phase and load of a summary."""
    control = summary.control
    phase = control.get("phase", 0)
    steps = list_shedding_steps(state.model_copy(update={"pattern": control["pattern"]}), camera, phase)
    levels = {pattern: level for level, (pattern, _) in enumerate(steps)}

    choice = make_choice(
        ControlDocument(state=state),
        camera,
        ExposureInfo.model_construct(**summary.info | {"image_type": ImageType(summary.image_type)}),
        phase=phase,
        guaranteed=control.get("guaranteed", False),
        shedding=SheddingDecision(level=levels.get(control.get("shed_to", ""), 0)),
        steps=steps,
        excluded={},
        timeouts=GatherTimeouts(),
    )
    return dict(choice.backlog_reasons)
