"""Record which CCDs the head has enqueued for prompt processing."""

import re
from collections.abc import Iterable, Iterator

from rapid.definitions.camera.models import Camera
from rapid.stores.results.models import ExposureSummary
from replay.recording.models import SELECTION, OutputTable
from replay.recording.outputs.tables import make_table


def record_selections(summaries: Iterable[ExposureSummary], camera: Camera) -> Iterator[OutputTable]:
    """Yield the science CCDs of each summary that were not left to the backlog. Earlier heads have not stored that."""
    for summary in summaries:
        detectors = camera.science_ids & summary.detectors.keys()
        if detectors and summary.decisions.backlog is not None:
            prompt = detectors - _read_ranges(summary.decisions.backlog)
            names = ",".join(camera.by_id[number].name for number in sorted(prompt))
            yield make_table(SELECTION, summary.pipeline, summary.exposure, {"": {"prompt CCDs": names}})


def _read_ranges(text: str) -> set[int]:
    numbers: set[int] = set()
    for first, last in re.findall(r"(\d+)-?(\d*)", text):
        numbers.update(range(int(first), int(last or first) + 1))
    return numbers
