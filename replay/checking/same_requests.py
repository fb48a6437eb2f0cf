"""Pair the processing requests of a recording with those of its replay, and the runs that hold their results.

A request has a new id and a new run in every night, so requests are matched by their content and order.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from pydantic import ValidationError

from rapid.coordination.requests.models import PROMPT, RequestRecord, RequestSpec, RequestState
from rapid.errors import ConfigurationError
from replay.recording.events import NightEvent, RequestEvent

PROCESSING_FIELDS = {"pipeline", "config", "combine", "priority", "run", "label"}
"""Fields of a request that control how its exposures are processed."""

DETECTOR_FIELDS = {"detectors", "guaranteed"}


class RequestPair(NamedTuple):
    """A request of the recorded night and its match in the replay, which may be None."""

    recorded: RequestEvent
    replayed: RequestEvent | None


def pair_requests(expected: Iterable[NightEvent], actual: Iterable[NightEvent]) -> list[RequestPair]:
    """Pair each request of a night with the same request of another night."""
    actual_by_key = dict(_key_requests(actual))
    return [RequestPair(event, actual_by_key.get(key)) for key, event in _key_requests(expected)]


def _key_requests(events: Iterable[NightEvent]) -> Iterator[tuple[tuple[str, int], RequestEvent]]:
    counts: dict[str, int] = {}
    for event in events:
        if isinstance(event, RequestEvent):
            content = _canonical_spec(event.spec)
            counts[content] = counts.get(content, 0) + 1
            yield (content, counts[content]), event


def _canonical_spec(spec: Mapping[str, Any]) -> str:
    """Return the content of a request in a canonical form, in which 3000 and 3000.0 are equal."""
    try:
        fields = RequestSpec.model_validate_json(json.dumps(spec)).model_dump(mode="json", exclude_defaults=True)
    except ValidationError:
        fields = dict(spec)  # from a release with other kinds of requests
    return json.dumps(fields, sort_keys=True)


def narrow_request(record: RequestRecord, exposure: int, detector: str, *, at_s: float) -> RequestEvent:
    """Return the request reduced to one of its exposures; a request that combines exposures keeps all of them.

    Parameters
    ----------
    detector
        Name of the detector to process; empty to keep the detectors of the request.
    at_s
        Time at which all raws have arrived.

    Raises
    ------
    ConfigurationError
        Raised for a request without a run of its own, because its results have replaced earlier ones.
    """
    spec = record.spec
    if spec is None or "run" not in spec.select.kind.allows:
        raise ConfigurationError("incident", f"request {record.request_id} processed nothing under a run of its own")
    exposures = record.members if spec.combine is not None else (exposure,)
    fields = spec.model_dump(mode="json", include=PROCESSING_FIELDS)
    # Turn reuse off, so that the exposure is processed even if it has results already.
    fields |= {"select": {"exposures": list(exposures)}, "reuse": False}
    fields |= {"detectors": [detector]} if detector else spec.model_dump(mode="json", include=DETECTOR_FIELDS)
    narrowed = RequestSpec.model_validate_json(json.dumps(fields))
    return RequestEvent(
        at_s=at_s,
        request_id=record.request_id,
        spec=narrowed.model_dump(mode="json", exclude_defaults=True),
        by=record.asked_by,
        door=record.source,
        run=record.run,
    )


class ComparableRuns(NamedTuple):
    """For the recording and for the replay: a map from each run's name to the name under which it is compared."""

    recorded: dict[str, str]
    replayed: dict[str, str]


def comparable_runs(pairs: Iterable[RequestPair]) -> ComparableRuns:
    """Return the prompt run, and the runs of the requests that were completed in both nights.

    Cancelled and expired requests are skipped, because how far they got differs from replay to replay.
    """
    runs = ComparableRuns({PROMPT: PROMPT}, {PROMPT: PROMPT})
    for recorded, replayed in pairs:
        if (
            replayed is None
            or not (recorded.ended == replayed.ended == RequestState.DONE.value)
            or not (recorded.run and replayed.run)
        ):
            continue
        name = recorded.run if recorded.run == replayed.run else f"request {recorded.request_id}"
        runs.recorded.setdefault(recorded.run, name)
        runs.replayed.setdefault(replayed.run, name)
    return runs
