"""Decide which detectors and amps are excluded from an exposure, and during which period. Pure functions.

The head applies exclusions to an exposure by its start time. A change that reaches into the past has the exposures that
it covers processed again.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.header_values import EARLIEST_DATE, LATEST_DATE
from rapid.definitions.exposure.identifier_parsing import find_detector, find_detectors
from rapid.definitions.exposure.times import tai_to_utc
from rapid.definitions.pipeline.models import Pipeline
from rapid.stores.exclusions.models import MAX_REASON_LENGTH, UNPRINTABLE, Exclusion, ExclusionError, ExclusionTarget

MAX_TARGETS = 300
"""Maximum number of detectors and amps in one request. LSSTCam has 205 detectors, so a longer list is a mistake."""

ISR_PAYLOAD = "isr"
"""The payload that masks excluded amps."""

AMPS_KEY = "excluded_amps"
"""Name of the excluded amps in the settings of that payload, and in the metadata of an exposure."""

_DAY_OBS_PATTERN = re.compile(r"(\d{4})-?(\d{2})-?(\d{2})")


@dataclass(frozen=True)
class ExcludedComponents:
    """The detectors and amps excluded from one exposure.

    Attributes
    ----------
    detectors
        Reason, by detector number.
    amps
        Reason, by detector name and amp name, for detectors that are not completely excluded.
    """

    detectors: dict[int, str] = field(default_factory=dict)
    amps: dict[str, dict[str, str]] = field(default_factory=dict)

    def among(self, detectors: Iterable[int]) -> dict[int, str]:
        """Return those of the given detectors that are excluded, each with the reason, for ``BatchSpec.excluded``."""
        return {detector_id: self.detectors[detector_id] for detector_id in detectors if detector_id in self.detectors}

    def config_for(self, pipeline: Pipeline) -> dict[str, Any]:
        """Return the pipeline settings that mask the excluded amps, to be merged into ``BatchSpec.config``.

        Empty for a pipeline without the ISR payload, because only that payload masks amps.
        """
        if not (self.amps and masks_amps(pipeline)):
            return {}
        return {ISR_PAYLOAD: {AMPS_KEY: self.amps}}

    @property
    def metadata(self) -> dict[str, Any]:
        """The excluded amps as exposure metadata, which becomes a part of ``BatchSpec.info``."""
        return {AMPS_KEY: self.amps} if self.amps else {}

    def enter_into(self, info: Mapping[str, Any]) -> dict[str, Any]:
        """Return the metadata of an exposure with these excluded amps in place of any others."""
        return {name: value for name, value in info.items() if name != AMPS_KEY} | self.metadata


def masks_amps(pipeline: Pipeline) -> bool:
    """Return whether the results of a pipeline depend on the excluded amps."""
    return any(step.payload == ISR_PAYLOAD for step in pipeline.steps)


def choose_excluded(exclusions: Iterable[Exclusion], camera: Camera, begin: datetime) -> ExcludedComponents:
    """Return the detectors and amps excluded from an exposure.

    Parameters
    ----------
    exclusions
        Exclusions of the camera. Those not in force at ``begin`` are ignored.
    begin
        Start of the exposure, UTC with zone.

    Notes
    -----
    If all amps of a detector are excluded, the detector is excluded too, because nothing could be measured.
    """
    detectors: dict[int, str] = {}
    amps: dict[int, dict[str, str]] = {}
    for exclusion in sorted(exclusions, key=lambda entry: entry.id):
        if not exclusion.covers(begin) or exclusion.detector not in camera.by_id:
            continue
        if exclusion.amp is None:
            detectors.setdefault(exclusion.detector, exclusion.description)
        else:
            amps.setdefault(exclusion.detector, {}).setdefault(exclusion.amp, exclusion.description)
    for detector_id, reasons in amps.items():
        names = set(camera.by_id[detector_id].amp_by_name)
        if names <= set(reasons):
            detectors.setdefault(detector_id, f"every amp is off: {next(iter(reasons.values()))}")
    amps_by_detector_name = {
        camera.by_id[detector_id].name: dict(sorted(reasons.items()))
        for detector_id, reasons in sorted(amps.items())
        if detector_id not in detectors
    }
    return ExcludedComponents(detectors=dict(sorted(detectors.items())), amps=amps_by_detector_name)


def split_excluded_amps(config: Mapping[str, Any], detector_name: str) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the settings of a job without the excluded amps, and those of its detector with their reasons.

    Examples
    --------
    >>> split_excluded_amps({"isr": {"flat": False, "excluded_amps": {"S00": {"C00": "dead"}}}}, "S00")
    ({'isr': {'flat': False}}, {'C00': 'dead'})
    """
    isr_settings = dict(config.get(ISR_PAYLOAD, {}))
    amps = isr_settings.pop(AMPS_KEY, {}).get(detector_name, {})
    others = {name: values for name, values in config.items() if name != ISR_PAYLOAD}
    return ({ISR_PAYLOAD: isr_settings} if isr_settings else {}) | others, dict(amps)


def begin_utc(begin_tai: datetime | None, *, now: datetime) -> datetime:
    """Convert an exposure's start from TAI to UTC with zone; return the present time if the header has none."""
    return tai_to_utc(begin_tai) or now


def find_next_exposure_start(newest_begin_tai: datetime | None, *, now: datetime) -> datetime:
    """Return the start time to give a new exclusion, so that the next exposure is the first one that it affects.

    This is just after the start of the newest exposure, or now if that is earlier or there is no exposure. A replayed
    night has other dates than the clock; this rule finds the next exposure there as well.
    """
    if newest_begin_tai is None:
        return now
    return min(now, begin_utc(newest_begin_tai, now=now) + timedelta(milliseconds=1))


def parse_validity_time(text: str, field_name: str, *, is_end: bool = False) -> datetime:
    """Parse the start or end of an exclusion's validity, and return it as a timezone-aware UTC time.

    Parameters
    ----------
    text
        An ISO 8601 time, UTC unless it says otherwise, or an observing day: ``20261120`` or ``2026-11-20``, which
        starts at noon UTC. As an end, the day is included: the limit is noon of the next day.
    field_name
        The name of the field, for error messages.

    Raises
    ------
    ExclusionError
        Raised if it is not a time, or an impossible one.

    Examples
    --------
    >>> parse_validity_time("20261120", "valid_from").isoformat()
    '2026-11-20T12:00:00+00:00'
    >>> parse_validity_time("2026-11-20T14:00:00-03:00", "valid_to").isoformat()
    '2026-11-20T17:00:00+00:00'
    """
    cleaned = text.strip()
    try:
        day = _DAY_OBS_PATTERN.fullmatch(cleaned)
        if day:
            noon = datetime(*(int(part) for part in day.groups()), 12, tzinfo=UTC)  # type: ignore[misc,arg-type] # three numbers
            moment = noon + timedelta(days=1 if is_end else 0)
        else:
            moment = datetime.fromisoformat(cleaned)
            moment = moment.astimezone(UTC) if moment.tzinfo is not None else moment.replace(tzinfo=UTC)
    except (ValueError, OverflowError):
        raise ExclusionError(
            field_name, f"{cleaned[:64]!r} is neither an ISO time (2026-11-20T23:15) nor an observing day (20261120)"
        ) from None
    if not EARLIEST_DATE <= moment.replace(tzinfo=None) <= LATEST_DATE:
        raise ExclusionError(field_name, f"{cleaned[:64]!r} is not within {EARLIEST_DATE.year} to {LATEST_DATE.year}")
    return moment


def parse_targets(texts: Sequence[str | int], camera: Camera) -> list[ExclusionTarget]:
    """Return the named detectors and amps, each once, in the given order.

    Parameters
    ----------
    texts
        ``R22_S11`` or ``94``, ``R22_S11/C00`` or ``94/C00`` for an amp, ``R22`` for all detectors of a raft.

    Raises
    ------
    ExclusionError
        Raised, with the nearest valid name, for a detector or amp that the camera does not have.
    """
    if not texts:
        raise ExclusionError("targets", "names no detector")
    if len(texts) > MAX_TARGETS:
        raise ExclusionError("targets", f"names {len(texts)} detectors and amps; {MAX_TARGETS} at most")
    targets: dict[str, ExclusionTarget] = {}
    for text in texts:
        for target in _parse_target(str(text).strip(), camera):
            targets[target.name] = target
    return list(targets.values())


def _parse_target(text: str, camera: Camera) -> list[ExclusionTarget]:
    detector_text, slash, amp_text = text.partition("/")
    with attribute_to_field("targets", ExclusionError):
        detectors = [find_detector(detector_text, camera)] if slash else find_detectors(detector_text, camera)
    if not slash:
        return [
            ExclusionTarget(detector=detector_match.id, detector_name=detector_match.name)
            for detector_match in detectors
        ]
    (detector,) = detectors
    by_name = {name.upper(): name for name in detector.amp_by_name}
    amp = by_name.get(amp_text.strip().upper())
    if amp is None:
        amp_names = ", ".join(detector.amp_by_name)
        raise ExclusionError("targets", f"{detector.name} has no amp {amp_text[:64]!r} (known: {amp_names})")
    return [ExclusionTarget(detector=detector.id, detector_name=detector.name, amp=amp)]


def find_exclusions(texts: Sequence[str], exclusions: Iterable[Exclusion], camera: Camera) -> list[int]:
    """Return the numbers of exclusions, given by number or by detector or amp.

    Parameters
    ----------
    texts
        ``7`` or ``#7`` for an exclusion's number, which is not checked; otherwise as for `parse_targets`.
    exclusions
        Exclusions that have not ended.

    Raises
    ------
    ExclusionError
        Raised for a detector or amp that is not excluded.
    """
    exclusion_ids: dict[int, None] = {}
    active_exclusions = list(exclusions)
    for text in texts:
        id_or_target = text.strip().removeprefix("#")
        if id_or_target.isascii() and id_or_target.isdigit() and len(id_or_target) < 12:
            exclusion_ids[int(id_or_target)] = None
            continue
        names = {target.name for target in parse_targets([id_or_target], camera)}
        matching_ids = [exclusion.id for exclusion in active_exclusions if exclusion.name in names]
        if not matching_ids:
            raise ExclusionError("targets", f"{id_or_target[:64]} is not excluded")
        exclusion_ids.update(dict.fromkeys(matching_ids))
    return list(exclusion_ids)


def check_reason(reason: str) -> str:
    """Return a reason, trimmed.

    Raises
    ------
    ExclusionError
        Raised for one that is empty, too long, or holds control characters.
    """
    trimmed = reason.strip()
    if not trimmed:
        raise ExclusionError("reason", "is missing; give one, so that others know why")
    if len(trimmed) > MAX_REASON_LENGTH:
        raise ExclusionError("reason", f"is longer than {MAX_REASON_LENGTH} characters")
    if UNPRINTABLE.search(trimmed):
        raise ExclusionError("reason", "must be one line of printable text")
    return trimmed


def merge_config(config: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    """Merge two sets of per-payload overrides; the second has precedence.

    Examples
    --------
    >>> merge_config({"isr": {"flat": False}}, {"isr": {"excluded_amps": {}}})
    {'isr': {'flat': False, 'excluded_amps': {}}}
    """
    merged = {name: dict(values) for name, values in config.items()}
    for name, values in overrides.items():
        merged[name] = {**merged.get(name, {}), **values}
    return merged
