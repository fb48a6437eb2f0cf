"""Correct a listing of raws with what the results store knows of them.

A folder does not show which of several copies was measured, under which number, or when old files were processed.
"""

from dataclasses import replace

from rapid.definitions.exposure.arrival_stamp import ArrivalStamp, get_clock_epoch
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.identity import with_seq_num
from rapid.definitions.exposure.ids import chronological_key
from rapid.outside.arrival.raw_locator import RawLocator
from rapid.stores.results.models import ExposureSummary
from replay.recording.arrivals import RecordedRaw
from replay.recording.recorder import CollectedNight

MAX_DELAY_S = 5.0
"""A file whose time is further from that of its arrival is old, or has been copied since."""

STEP_S = 0.002
"""The time between files that arrived at once. It is enough to keep their order in a recording."""


def match_measured_raws(collected: CollectedNight, summaries: list[ExposureSummary], locator: RawLocator) -> list[str]:
    """Make the collected raws those from which the summaries were made, and return the files that are gone."""
    by_file = {split_uri(raw.uri)[0]: raw for raw in collected.raws if raw.info is not None}
    by_uri = {raw.uri: raw for raw in collected.raws}
    measured: dict[tuple[int, str], RecordedRaw] = {}
    gone = []
    for exposure in sorted({summary.exposure for summary in summaries}):
        for raw in locator.list_measured(exposure):
            file = locator.locate(raw) or ""
            listed = by_uri.get(raw.uri_in(file)) or by_file.get(file)
            if listed is None or listed.info is None or raw.result is None:
                gone.append(raw.file)
                continue
            result = raw.result
            info = listed.info
            if info.exposure_id != exposure:
                info = with_seq_num(info, result.seq_num, day_obs=result.day_obs)
            measured[exposure, result.detector_name] = replace(
                listed, uri=raw.uri_in(file), exposure=exposure, detector=result.detector_name, info=info
            )

    uris = {raw.uri for raw in measured.values()}
    uris |= {split_uri(uri)[0] for uri in uris}
    others = [raw for raw in collected.raws if raw.uri not in uris and (raw.exposure, raw.detector) not in measured]
    collected.raws = [*measured.values(), *others]
    return sorted(set(gone))


def order_backlog(collected: CollectedNight, summaries: list[ExposureSummary]) -> None:
    """Let old or copied raws arrive when the head found them, and in the order in which they were taken.

    In a replay every file is new, and one that came out of order would mean that the camera's clock was set back.
    """
    written_s: dict[int, float] = {}
    for raw in sorted(collected.raws, key=lambda raw: raw.at_s):
        written_s.setdefault(raw.exposure, raw.at_s)
    stamps = {summary.exposure: ArrivalStamp.from_info(summary.info) for summary in summaries}
    found_s = written_s | {exposure: stamp.arrived_at.timestamp() for exposure, stamp in stamps.items() if stamp}

    epochs = {summary.exposure: get_clock_epoch(summary.info) for summary in summaries}
    in_order = sorted(written_s, key=lambda exposure: (epochs.get(exposure, 0), chronological_key(exposure)))
    has_own_times = all(abs(found_s[exposure] - at_s) < MAX_DELAY_S for exposure, at_s in written_s.items())
    if has_own_times and in_order == list(written_s):
        return

    slots_s = sorted(found_s[exposure] for exposure in in_order)
    times_s = {exposure: slots_s[index] + index * STEP_S for index, exposure in enumerate(in_order)}
    collected.raws = [replace(raw, at_s=times_s[raw.exposure]) for raw in collected.raws]
    collected.sensors = [
        replace(sidecar, at_s=times_s[sidecar.exposure]) for sidecar in collected.sensors if sidecar.exposure in times_s
    ]
