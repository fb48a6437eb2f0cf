"""Record a night of a running system, live or afterwards.

Arrivals come from the raw store. Requests, changes and results come from the results store. Only the job queue's events
show workers joining and leaving, and returned jobs.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from rapid.base.runtime.iterables import group_by
from rapid.coordination.control.models import ControlState
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.models import RequestState
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.definitions.exposure.naming import raw_key
from rapid.definitions.exposure.times import as_utc
from rapid.errors import ConfigurationError, RapidError
from rapid.image_files.fits_cards import CardValue
from rapid.job_queue.models import Event, EventKind
from rapid.outside.arrival.source import read_raw
from rapid.redaction import redact_document
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.results.control_log import ControlLog
from rapid.stores.results.scheduled_analyses import is_scheduled
from rapid.stores.results.store import ResultsStore
from replay.playing.night_time import CLOCK_TOLERANCE_S, NightTime
from replay.recording.announced_visits import MAX_LEAD_TIME_S, RecordedAnnouncement, select_night_visits, visit_events
from replay.recording.answers import condense_answer
from replay.recording.arrivals import RecordedArrival, RecordedRaw, RecordedSidecar, list_raw_store
from replay.recording.events import (
    CancelEvent,
    ControlEvent,
    NightEvent,
    NoteEvent,
    RawsEvent,
    RecordedExclusion,
    RequestEvent,
    SidecarEvent,
)
from replay.recording.files import write_recording
from replay.recording.kept_pixels import pack_pixels_for_recording
from replay.recording.models import Manifest, PixelKind, RecordedSummary, Recording
from replay.recording.outcome import read_outcome
from replay.recording.regenerate import plan_exposure_from_header
from replay.simulated.headers import NightHeaders, SimulatedHeader
from replay.simulated.night import read_truth
from replay.simulated.plan import PlannedExposure

RECORDED_EVENT_KINDS = frozenset(
    {
        EventKind.JOB_FAILED,
        EventKind.JOB_RETURNED,
        EventKind.RAW_QUARANTINED,
        EventKind.CALIB_CERTIFIED,
        EventKind.WORKER_JOINED,
        EventKind.WORKER_LEFT,
        EventKind.SUMMARY_READY,
    }
)
"""Kinds of queue events that are recorded. Routine per-job events are omitted, because a night has 200 000 jobs."""

QUERY_LIMIT = 100_000

MAX_TAI_OFFSET_S = 60.0

MAX_FIRST_EVENT_DELAY_S = 60.0
"""Maximum time between a night's first raw and the job queue's first event."""


@dataclass
class CollectedNight:
    """The arrivals, announcements and queue events collected during a night."""

    raws: list[RecordedRaw] = field(default_factory=list)
    sensors: list[RecordedSidecar] = field(default_factory=list)
    notes: list[Event] = field(default_factory=list)
    visits: list[RecordedAnnouncement] = field(default_factory=list)
    times: NightTime = field(default_factory=NightTime)
    """The relation between the job queue's clock and real time, if it is known."""

    def add_arrival(self, arrival: RecordedArrival) -> None:
        """Record an arrival."""
        if isinstance(arrival, RecordedRaw):
            self.raws.append(arrival)
        else:
            self.sensors.append(arrival)

    def add_events(self, events: Iterable[Event]) -> None:
        """Record events of the job queue with the times of both clocks."""
        events = list(events)
        for event in events:
            written_ms = event.event_id.partition("-")[0]
            if written_ms.isdecimal():
                self.times.add(float(written_ms), event.at_ms)
        self.notes += [event for event in events if event.kind in RECORDED_EVENT_KINDS]

    @property
    def last_raw_s(self) -> dict[int, float]:
        """By exposure, when its last raw arrived [s since the epoch]."""
        arrivals: dict[int, float] = {}
        for raw in self.raws:
            arrivals[raw.exposure] = max(raw.at_s, arrivals.get(raw.exposure, 0.0))
        return arrivals


class Recorder:
    """Makes recordings from a results store.

    Parameters
    ----------
    results
        The results store of the recorded system.
    """

    def __init__(self, camera: Camera, results: ResultsStore) -> None:
        self._camera = camera
        self._results = results

    def record(
        self,
        collected: CollectedNight,
        *,
        truth: Path | None = None,
        title: str = "",
        validates_times: bool = True,
    ) -> Recording:
        """Return a recording of the collected arrivals, with the results, requests and changes of the same period.

        Parameters
        ----------
        truth
            Folder with the simulator's truth, so that a replay has exactly the same pixels.
        validates_times
            Whether to check that the times of control changes and requests can be reconstructed.

        Raises
        ------
        ConfigurationError
            Raised if there is no raw.
        """
        if not any(raw.info for raw in collected.raws):
            raise ConfigurationError("raws", "there is no readable raw to record")
        times = collected.times
        times_s = [raw.at_s for raw in collected.raws] + [sensors.at_s for sensors in collected.sensors]
        first_s, last_s = min(times_s), max(times_s)
        if validates_times:
            self._check_times(times, first_s, {raw.exposure for raw in collected.raws})
        visits = select_night_visits(collected.visits, first_s, last_s)
        first_s = min([first_s, *(visit.at_s for visit in visits if visit.at_s >= first_s - MAX_LEAD_TIME_S)])
        begin_s = times.to_queue_time_s(first_s)
        exposure_ids = {raw.exposure for raw in collected.raws}
        tables, summaries = read_outcome(
            self._results, self._camera.name, exposure_ids, last_raw_s=collected.last_raw_s
        )
        events = [
            *self._make_control_events(begin_s, summaries),
            *self._make_exclusion_events(collected, first_s, last_s),
            *self._make_request_events(begin_s, {exposure_id_to_day_obs(exposure) for exposure in exposure_ids}, times),
            *self._make_arrival_events(collected, begin_s),
            *visit_events(visits, times, begin_s),
            *self._make_note_events(collected.notes, begin_s),
        ]
        events.sort(key=lambda event: event.at_s)  # What was set before the night stays ahead of its first raw.
        truths, seed = read_truth(truth) if truth is not None else ({}, None)
        headers = NightHeaders.from_raws(
            SimulatedHeader(raw.exposure, raw.info.obs_id, raw.detector, _select_scalar_values(raw.header))
            for raw in collected.raws
            if raw.info
        )
        return Recording(
            manifest=Manifest(
                camera=self._camera.name,
                title=title,
                began_at=datetime.fromtimestamp(first_s, UTC),
                duration_s=round(max(event.at_s for event in events), 3),
                seed=1 if seed is None else seed,
                is_exact=exposure_ids <= truths.keys(),
            ),
            events=events,
            headers=headers,
            exposures=self._plan_exposures(collected, truths),
            results=tables,
            summaries=summaries,
        )

    def _check_times(self, times: NightTime, first_s: float, exposures: Iterable[int]) -> None:
        """Refuse a night whose times are not known.

        Raises
        ------
        ConfigurationError
            Raised if the job queue's clock differed from real time, and its times during the night are not known.
        """
        if times.differs_from_real_time:
            if times.first_sample_s > first_s + MAX_FIRST_EVENT_DELAY_S:
                since = datetime.fromtimestamp(times.first_sample_s, UTC)
                raise ConfigurationError(
                    "redis",
                    f"the job queue's clock was moved, and its events go back to {since:%Y-%m-%d %H:%M:%S} only, after the "
                    "night's first raw: the times of changes and requests are unknown",
                )
            return
        changed_s = {
            record.version: record.changed_ms / 1000
            for record in ControlLog(self._results.engine).changes(self._camera.name, limit=QUERY_LIMIT)
        }
        if any(
            at_s > before_s + CLOCK_TOLERANCE_S
            for at_s, before_s in self._pair_changes_with_real_times(changed_s, exposures)
        ):
            raise ConfigurationError(
                "redis",
                "a control change is dated after a summary that was made under it: the job queue's clock differed from real time; specify where "
                "it is, --redis URL",
            )

    def _pair_changes_with_real_times(
        self, changed_s: Mapping[int, float], exposures: Iterable[int]
    ) -> Iterator[tuple[float, float]]:
        """Yield each control change's time by the queue's clock, with a real time by which it was in effect."""
        if not changed_s:
            return
        yield max(changed_s.values()), datetime.now(UTC).timestamp()
        for exposure in exposures:
            for summary in self._results.summary_versions(self._camera.name, exposure):
                at_s = changed_s.get(summary.decisions.version or 0)
                if at_s is not None and summary.gathered_at is not None:
                    yield at_s, summary.gathered_at.timestamp()

    def _to_night_seconds(self, server_ms: float, begin_s: float) -> float:
        """Convert a time of the queue's clock to seconds since the night's first event, at least 0."""
        return round(max(server_ms / 1000 - begin_s, 0.0), 3)

    def _make_arrival_events(self, collected: CollectedNight, begin_s: float) -> Iterator[NightEvent]:
        to_queue_time_s = collected.times.to_queue_time_s
        for sensors in collected.sensors:
            at_s = round(max(to_queue_time_s(sensors.at_s) - begin_s, 0.0), 3)
            yield SidecarEvent(at_s=at_s, exposure=sensors.exposure, detectors=sensors.detectors)
        by_exposure = group_by(
            sorted(collected.raws, key=lambda raw: (raw.at_s, raw.detector)), lambda raw: raw.exposure
        )
        for exposure, raws in by_exposure.items():
            first_s = to_queue_time_s(raws[0].at_s)
            yield RawsEvent(
                at_s=round(max(first_s - begin_s, 0.0), 3),
                exposure=exposure,
                detectors=tuple(raw.detector for raw in raws),
                after_ms=tuple(round((to_queue_time_s(raw.at_s) - first_s) * 1000) for raw in raws),
                quarantined={raw.detector: raw.problem for raw in raws if raw.problem},
            )

    def _make_control_events(self, begin_s: float, summaries: Iterable[RecordedSummary]) -> Iterator[NightEvent]:
        """Yield the changes of the control state during the night, preceded by one that sets its initial state."""
        # Raws may be older than the system that processed them.
        first_version = min((summary.decisions.version or 0 for summary in summaries), default=0)
        previous_state: Mapping[str, Any] = {}
        initial_event: ControlEvent | None = None
        for record in ControlLog(self._results.engine).changes(self._camera.name, limit=QUERY_LIMIT)[::-1]:
            is_before_night = record.changed_ms / 1000 < begin_s or record.version <= first_version
            change = make_control_patch({} if is_before_night else previous_state, record.state)
            previous_state = record.state
            event = ControlEvent(
                at_s=0.0 if is_before_night else self._to_night_seconds(record.changed_ms, begin_s),
                change=change,
                by=record.changed_by,
                door=record.door,
                reason=record.reason,
            )
            if is_before_night:
                initial_event = event
                continue
            if initial_event is not None:
                yield initial_event
                initial_event = None
            if change:
                yield event
        if initial_event is not None and initial_event.change:
            yield initial_event

    def _make_request_events(self, begin_s: float, days: set[int], times: NightTime) -> Iterator[NightEvent]:
        for record in RequestArchive(self._results.engine).recent(self._camera.name, QUERY_LIMIT):
            belongs_to_night = any(exposure_id_to_day_obs(member) in days for member in record.members)
            # A request's id has the server's real time, whatever the speed of the night.
            created_s = times.to_queue_time_s(record.created_ms / 1000)
            if record.spec is None or not (belongs_to_night or (created_s >= begin_s and not record.members)):
                continue
            if is_scheduled(record.source, record.spec.client_key):
                continue  # The head of a replay submits its own.
            yield RequestEvent(
                at_s=self._to_night_seconds(created_s * 1000, begin_s),
                request_id=record.request_id,
                spec=redact_document(record.spec.model_dump(mode="json", exclude_defaults=True)),
                by=record.asked_by,
                door=record.source,
                ended=record.state.value if record.state.is_final else "",
                run=record.run,
                answer=condense_answer(record, results=self._results),
            )
            if record.state is RequestState.CANCELLED and record.finished_ms is not None:
                at_s = self._to_night_seconds(record.finished_ms, begin_s)
                yield CancelEvent(at_s=at_s, request_id=record.request_id, by=record.asked_by)

    def _make_exclusion_events(self, collected: CollectedNight, first_s: float, last_s: float) -> Iterator[NightEvent]:
        times = collected.times
        # An exclusion applies by the time in the header, which is long past for old data.
        begins_s = [as_utc(raw.info.begin).timestamp() for raw in collected.raws if raw.info and raw.info.begin]
        earliest_s = min([first_s, *begins_s]) - MAX_TAI_OFFSET_S
        first_summary_s = min(self._list_summary_times_s(collected.last_raw_s), default=first_s)
        for exclusion in ExclusionStore(self._results.engine).history(self._camera.name):
            is_over = exclusion.valid_to is not None and exclusion.valid_to.timestamp() <= earliest_s
            created_s = exclusion.created_at.timestamp()
            if created_s < first_summary_s:
                created_s = first_s
            if exclusion.is_undone or is_over or created_s > last_s:
                continue
            yield RecordedExclusion(
                at_s=self._to_night_seconds(times.to_queue_time_s(created_s) * 1000, times.to_queue_time_s(first_s)),
                detector=exclusion.detector_name,
                amp=exclusion.amp or "",
                reason=exclusion.reason,
                author=exclusion.author,
                valid_from=exclusion.valid_from,
                valid_to=exclusion.valid_to,
            )

    def _list_summary_times_s(self, exposures: Iterable[int]) -> Iterator[float]:
        for exposure in exposures:
            versions = self._results.summary_versions(self._camera.name, exposure)
            yield from (summary.gathered_at.timestamp() for summary in versions if summary.gathered_at)

    def _make_note_events(self, queue_events: Iterable[Event], begin_s: float) -> Iterator[NightEvent]:
        for queue_event in queue_events:
            data = {
                name: value for name, value in queue_event.data.items() if isinstance(value, str | int | float | bool)
            }
            if queue_event.detector is not None:
                data["detector"] = queue_event.detector
            yield NoteEvent(
                at_s=self._to_night_seconds(queue_event.at_ms, begin_s),
                name=queue_event.kind.value,
                exposure=queue_event.exposure_id,
                data=redact_document(data),
            )

    def _plan_exposures(
        self, collected: CollectedNight, truths: Mapping[int, PlannedExposure]
    ) -> dict[int, PlannedExposure]:
        read_out: dict[int, set[str]] = {sensors.exposure: set(sensors.detectors) for sensors in collected.sensors}
        for raw in collected.raws:
            read_out.setdefault(raw.exposure, set()).add(raw.detector)
        exposures: dict[int, PlannedExposure] = {}
        for raw in collected.raws:
            if raw.exposure in exposures:
                continue
            if raw.exposure in truths:
                exposures[raw.exposure] = truths[raw.exposure]
            elif raw.info is not None and raw.info.begin is not None:
                detectors = (self._camera.by_name.get(name) for name in read_out[raw.exposure])
                numbers = tuple(sorted(detector.id for detector in detectors if detector is not None))
                exposures[raw.exposure] = plan_exposure_from_header(raw.info, numbers, self._camera)
        return exposures


def make_control_patch(before: Mapping[str, Any], after: Mapping[str, Any]) -> dict[str, Any]:
    """Return a patch that leads from one control state to another; empty if this release cannot read them."""
    try:
        old = ControlState.model_validate(dict(before)).model_dump(mode="json")
        new = ControlState.model_validate(dict(after)).model_dump(mode="json")
    except ValidationError:
        return {}
    return _diff_documents(old, new)


def _diff_documents(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    patch: dict[str, Any] = {}
    for name in sorted({*old, *new}):
        before, after = old.get(name), new.get(name)
        if isinstance(before, Mapping) and isinstance(after, Mapping):
            if inner := _diff_documents(before, after):
                patch[name] = inner
        elif before != after:
            patch[name] = after
    return patch


def _select_scalar_values(header: Mapping[str, Any]) -> dict[str, CardValue]:
    return {key: value for key, value in header.items() if isinstance(value, CardValue)}


def read_stored_arrivals(url: str, *, camera: Camera, day_obs: int) -> CollectedNight:
    """Return the arrivals of one day in a raw store.

    Raises
    ------
    ConfigurationError
        Raised if there are none.
    """
    notes = CollectedNight()
    for arrival in list_raw_store(url, camera=camera, day_obs=day_obs):
        if exposure_id_to_day_obs(arrival.exposure) == day_obs:
            notes.add_arrival(arrival)
    if not notes.raws:
        raise ConfigurationError("raws", f"no raws of {day_obs} are in {url}")
    return notes


def kept_pixels(
    collected: CollectedNight, camera: Camera, kind: PixelKind, *, binning: int
) -> Iterator[tuple[str, bytes]]:
    """Yield key and content of every raw with kept pixels."""
    for raw in collected.raws:
        if raw.info is None or raw.problem or raw.detector not in camera.by_name or raw.info.is_guider:
            continue
        try:
            data = pack_pixels_for_recording(
                kind.value, read_raw(raw.uri), camera.by_name[raw.detector], binning=binning
            )
        except RapidError as error:
            raise ConfigurationError("pixels", f"{raw.uri}: {error}") from error
        yield raw_key(camera.name, raw.info.obs_id, raw.detector), data


def save_recording(
    recording: Recording,
    collected: CollectedNight,
    camera: Camera,
    out: Path,
    *,
    pixels: PixelKind = PixelKind.SEED,
    binning: int = 8,
    files: Iterable[tuple[str, bytes]] = (),
    overwrite: bool = False,
) -> Recording:
    """Write a recording with its pixels and its input files, and return it."""
    # A replay has identical pixels if they were stored losslessly, or can be simulated from the known truth.
    is_lossless = pixels is PixelKind.RICE or pixels.has_files
    is_exact = is_lossless or (pixels is PixelKind.SEED and recording.manifest.is_exact)
    recording = recording.with_manifest(pixels=pixels, binning=binning, is_exact=is_exact)
    content = (
        () if pixels is PixelKind.SEED or pixels.has_files else kept_pixels(collected, camera, pixels, binning=binning)
    )
    write_recording(recording, out, pixels=content, files=files, overwrite=overwrite)
    return recording
