"""Record the JSON documents that the publish role writes to RubinTV's bucket. No picture is drawn."""

import json
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from typing import Any

from rapid.definitions.camera.store import load_camera
from rapid.publish.rubintv.models import RubinTVConfig
from rapid.publish.rubintv.publisher import BucketDestination, RubinTVPublisher
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore
from replay.recording.models import OutputTable
from replay.recording.outputs.stand_ins import HeldOutbox
from replay.recording.outputs.tables import make_table


def record_rubintv(
    summaries: Sequence[ExposureSummary], results: ResultsStore, catalogue: RubinTVConfig, scratch: Path
) -> Iterator[OutputTable]:
    """Yield each exposure's rows in RubinTV's tables, and the texts of the night's report."""
    # Neither a row nor a cell may depend on whether a plot has been drawn yet.
    cameras = tuple(spec.model_copy(update={"rows": "all", "channels": {}}) for spec in catalogue.cameras)
    catalogue = catalogue.model_copy(update={"cameras": cameras})
    bucket = DirectoryStore(scratch)

    by_night = sorted(summaries, key=lambda summary: summary.day_obs)
    for (camera, day_obs), night in groupby(by_night, lambda summary: (summary.camera, summary.day_obs)):
        outbox = HeldOutbox(BucketDestination(bucket))
        publisher = RubinTVPublisher(catalogue, load_camera(camera), results, bucket, bucket, outbox)
        exposure_by_row: dict[str, int] = {}
        for summary in night:
            publisher.put(summary, day_obs=day_obs)
            exposure_by_row.setdefault(str(summary.seq_num), summary.exposure)
        publisher.offer_report(day_obs, is_over=True, last_frame=None)

        for key, message in outbox.messages.items():
            if message.content_type == "application/json":
                yield from _split_document(key, json.loads(message.make() or "{}"), exposure_by_row)


def _split_document(key: str, document: Mapping[str, Any], exposure_by_row: Mapping[str, int]) -> Iterator[OutputTable]:
    rest = {}
    for name, entry in document.items():
        if name in exposure_by_row:
            row = {column: _label_fold_out(cell) for column, cell in entry.items()}
            yield make_table(BucketDestination.name, key, exposure_by_row[name], {"": row})
        else:
            rest[name] = entry
    if rest:
        yield make_table(BucketDestination.name, key, None, {"": rest})


def _label_fold_out(cell: Any) -> Any:
    """Make the label of a fold-out the value of its column, unless it only counts the entries."""
    if not isinstance(cell, dict):
        return cell
    entries = dict(cell)
    label = entries.pop("DISPLAY_VALUE", "")
    return entries if str(label).isdecimal() else entries | {"": label}
