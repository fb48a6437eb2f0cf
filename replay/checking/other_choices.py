"""Find the exposures for which a replay's head may rightly select other CCDs, or fewer rows, than the recorded one.

The reason must be in the recording, or in the faults with which it was played. That two heads disagree is no reason.
"""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from rapid.coordination.control.models import ControlState
from rapid.coordination.requests.models import PROMPT
from rapid.definitions.exposure.models import ImageType
from rapid.stores.results.models import DetectorState
from replay.playing.recorded_decisions import IMPOSSIBLE_CADENCE_S, plan_shedding
from replay.recording.events import ControlEvent, RawsEvent, RequestEvent
from replay.recording.models import RecordedSummary, Recording

MAX_REQUEST_DELAY_S = 5.0
"""Time within which a head knows of a request, so that it processes all CCDs of the request's next exposure."""


def find_other_choices(expected: Recording, actual: Recording) -> set[int]:
    """Return the exposures whose CCDs were selected in another situation, which the speed of a night can explain."""
    replayed = {(one.exposure, one.pipeline): one.control for one in actual.summaries if one.run == PROMPT}
    patterns = _find_possible_patterns(expected, is_paced=actual.is_paced)
    free_shedding = find_free_shedding(expected, is_paced=actual.is_paced)
    positions = {exposure: position for position, exposure in enumerate(patterns)}

    exposures = set()
    for summary in expected.summaries:
        then, now = summary.control, replayed.get((summary.exposure, summary.pipeline))
        if summary.run != PROMPT or now is None:
            continue
        changed = {name for name in then | now if then.get(name) != now.get(name)}

        if "pattern" in changed:
            is_explained = now.get("pattern") in patterns.get(summary.exposure, ())
        else:
            # The phase follows the number of exposures that a head has seen, also before the recording began.
            has_other_count = not actual.is_paced or then.get("visit") != positions.get(summary.exposure)
            is_explained = (
                ("shed_to" in changed and summary.exposure in free_shedding)
                or ("guaranteed" in changed and _has_raced_a_request(expected, summary))
                or (changed >= {"phase", "visit"} and has_other_count)
            )
        if is_explained or _is_guessed(summary):
            exposures.add(summary.exposure)
    return exposures


def _find_possible_patterns(night: Recording, *, is_paced: bool) -> dict[int, set[str]]:
    """Return the patterns that a replay's head can find for each exposure, in the order of arrival.

    It finds a later one only if the replay cannot wait for it before that change.
    """
    arrivals_s = night.arrivals_s
    pattern = ControlState().pattern
    possible: dict[int, set[str]] = {}
    for event in night.events:
        if isinstance(event, RawsEvent):
            possible.setdefault(event.exposure, {pattern})
        elif isinstance(event, ControlEvent) and "pattern" in event.change:
            pattern = event.change["pattern"]
            if not is_paced or any(event.at_s <= arrivals_s[exposure] for exposure in possible):
                possible = {exposure: {*patterns, pattern} for exposure, patterns in possible.items()}
    return possible


def find_free_shedding(night: Recording, *, is_paced: bool) -> set[int]:
    """Return the exposures whose load shedding follows from the speed of a replay, and not from what it is told."""
    forced = plan_shedding(night) if is_paced else {}
    arrivals_s = night.arrivals_s

    free = set()
    policies: dict[int, Mapping[str, Any]] = {}
    for exposure, at_s, own_policy, has_job_time in _list_arrivals(night, waits_always=bool(forced), is_paced=is_paced):
        policy = forced.get(exposure, own_policy)
        is_overloaded = has_job_time and (policy.get("cadence_s") or math.inf) <= IMPOSSIBLE_CADENCE_S
        if policy.get("enabled", True) and not is_overloaded:
            free.add(exposure)

        # A replay cannot wait within an exposure, so the head may take the policy of one for the other.
        overlapping = {other for other in policies if arrivals_s[other] > at_s and policies[other] != policy}
        if overlapping:
            free |= {exposure, *overlapping}
        policies[exposure] = policy
    return free


def _list_arrivals(
    night: Recording, *, waits_always: bool, is_paced: bool
) -> Iterator[tuple[int, float, Mapping[str, Any], bool]]:
    """Yield each exposure with its time, the night's own policy, and whether a job of its pipelines must have ended."""
    pipelines: dict[int, set[str]] = {}
    for summary in night.summaries:
        if summary.run == PROMPT:
            pipelines.setdefault(summary.exposure, set()).add(summary.pipeline)

    policy: dict[str, Any] = {}
    arrived: list[int] = []
    n_finished = 0
    for event in night.events:
        if isinstance(event, ControlEvent):
            policy = policy | (event.change.get("shedding") or {})
        if waits_always or (is_paced and isinstance(event, ControlEvent)):
            n_finished = len(arrived)
        if isinstance(event, RawsEvent) and event.exposure not in arrived:
            has_job_time = any(pipelines.get(other) == pipelines.get(event.exposure) for other in arrived[:n_finished])
            yield event.exposure, event.at_s, policy, has_job_time
            arrived.append(event.exposure)
            if is_paced:
                n_finished = max(n_finished, len(arrived) - night.manifest.system.max_open + 1)


def _has_raced_a_request(night: Recording, summary: RecordedSummary) -> bool:
    """Return whether a request came so close to an exposure that a site's head may have seen them in the other order."""
    raws = [event.at_s for event in night.events if isinstance(event, RawsEvent) and event.exposure == summary.exposure]
    if not (night.is_live and raws):
        return False
    begin_s = raws[0] - MAX_REQUEST_DELAY_S
    end_s = night.arrivals_s[summary.exposure] + (summary.latency_s or MAX_REQUEST_DELAY_S)
    return any(begin_s <= event.at_s <= end_s for event in night.events if isinstance(event, RequestEvent))


def _is_guessed(summary: RecordedSummary) -> bool:
    """Return whether a recording calls CCDs deferred that its head never defers."""
    is_never_deferred = DetectorState.EXCLUDED in summary.not_finished or summary.image_type == ImageType.CWFS
    is_partial = summary.decisions.pattern != "all" or summary.decisions.shed_to is not None
    return summary.decisions.backlog is None and is_never_deferred and is_partial
