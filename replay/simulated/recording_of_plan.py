"""Make a recording of a planned night without running a system."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera, portable_definition
from rapid.definitions.exposure.times import tai_minus_utc
from replay.recording.events import NightEvent, RawsEvent, SidecarEvent
from replay.recording.models import Manifest, Recording
from replay.simulated.headers import NightHeaders, SimulatedHeader
from replay.simulated.night import primary_header
from replay.simulated.plan import HeaderValue, NightPlan, PlannedExposure

READOUT_S = 2.0
"""Time from the end of an exposure to its first raw [s]. The others follow within `ARRIVAL_SPREAD_S`."""

ARRIVAL_SPREAD_S = 1.0
"""Time between the first and the last raw of an exposure [s]. They are written in parallel."""


def recording_of_plan(
    plan: NightPlan, *, title: str = "", story: str = "", extra: Iterable[NightEvent] = ()
) -> Recording:
    """Return the recording of a planned night.

    Parameters
    ----------
    extra
        Additional events: control changes, requests and faults.
    """
    exposures = plan.exposures()
    camera = load_camera(plan.camera)
    epoch = exposures[0].begin
    events: list[NightEvent] = []
    for exposure in exposures:
        events += arrival_events(exposure, camera, epoch)
    events = sorted([*events, *extra], key=lambda event: event.at_s)
    return Recording(
        manifest=Manifest(
            camera=camera.name,
            camera_yaml=portable_definition(plan.camera),
            title=title,
            story=story,
            began_at=tai_to_utc(epoch),
            duration_s=round(events[-1].at_s + ARRIVAL_SPREAD_S, 3),
            seed=plan.seed,
        ),
        events=events,
        headers=NightHeaders.from_raws(make_headers(exposures, camera, plan.header_cards)),
        exposures={exposure.exposure_id: exposure for exposure in exposures},
    )


def arrival_events(exposure: PlannedExposure, camera: Camera, epoch: datetime) -> tuple[SidecarEvent, RawsEvent]:
    """Return the events of an exposure's arrival: the list of its sensors, then its raws."""
    at_s = round((exposure.begin - epoch).total_seconds() + exposure.exposure_time_s + READOUT_S, 3)
    names = tuple(camera.by_id[detector_id].name for detector_id in exposure.detectors)
    step_ms = ARRIVAL_SPREAD_S * 1000 / len(names)
    return (
        SidecarEvent(at_s=at_s, exposure=exposure.exposure_id, detectors=names),
        RawsEvent(
            at_s=at_s,
            exposure=exposure.exposure_id,
            detectors=names,
            after_ms=tuple(round(index * step_ms) for index in range(len(names))),
        ),
    )


def make_headers(
    exposures: Iterable[PlannedExposure], camera: Camera, cards: Mapping[str, HeaderValue] | None = None
) -> Iterator[SimulatedHeader]:
    """Yield the header of every raw of the exposures."""
    for exposure in exposures:
        for detector_id in exposure.detectors:
            detector = camera.by_id[detector_id]
            yield SimulatedHeader(
                exposure.exposure_id,
                exposure.obs_id,
                detector.name,
                primary_header(exposure, camera, detector) | dict(cards or {}),
            )


def tai_to_utc(tai: datetime) -> datetime:
    """Convert a TAI time from a header to UTC."""
    return (tai - tai_minus_utc(tai)).replace(tzinfo=UTC)
