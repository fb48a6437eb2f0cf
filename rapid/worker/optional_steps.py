"""Run the payloads that a site has added after the packaged measurements, so that their mistakes cost only their own output."""

import copy
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from payloads.measured import FAILURE_PREFIX
from payloads.plugin import Frame, Payload
from rapid.base.runtime.plugins import PAYLOADS, is_packaged, list_entry_points
from rapid.definitions.metric_values import convert_metrics
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.pipeline_kinds import JobKind
from rapid.errors import RapidError, Retry
from rapid.job_queue.models import STEP_KEY
from rapid.stores.products.naming import check_key
from rapid.stores.products.tables import write_table_json
from rapid.worker.job_errors import describe_error
from rapid.worker.registry import make_payload

OUTPUTS = ("metrics", "amps", "tables", "files", "areas", "binned", "applied")
"""The attributes of a frame that are stored."""


def _is_ours(payload: str) -> bool:
    return payload in list_entry_points(PAYLOADS) and is_packaged(PAYLOADS, payload)


def drop_unusable_steps(pipeline: Pipeline) -> tuple[Pipeline, dict[str, dict[str, Any]]]:
    """Return a pipeline without the optional steps that cannot be imported or created, and the errors of these."""
    errors = {}
    for step in pipeline.steps[count_required_steps(pipeline) :]:
        try:
            make_payload(step)
        except (Exception, SystemExit) as error:  # noqa: BLE001 - a site's code may raise anything
            errors[step.payload] = describe_error(error) | {STEP_KEY: step.payload}
    return pipeline.without_payloads(errors) if errors else pipeline, errors


def count_required_steps(pipeline: Pipeline) -> int:
    """Return the number of a pipeline's first steps without which its job fails. The others are optional.

    These are the steps up to the last one that is ours, or is marked as required. If that is only the first, which makes
    the image, there is no measurement to save, and all steps are required. An afterburner's measurements are stored already.
    """
    is_required = [step.required or _is_ours(step.payload) for step in pipeline.steps]
    n_required = max((number for number, required in enumerate(is_required, start=1) if required), default=0)
    if pipeline.job_kind is JobKind.AFTERBURNER:
        return max(n_required, 1)
    return n_required if n_required > 1 and not pipeline.builds else len(pipeline.steps)


@dataclass
class OptionalSteps:
    """The optional steps of one job.

    Attributes
    ----------
    errors
        The error of each step that has failed. A step that has one from the start is not run.
    retried
        The kinds of error for which the job is run again.
    announce
        Is called with the name of a step before it runs, and with an empty text afterwards. The worker thereby knows which
        step hangs or has ended the process.
    """

    errors: dict[str, dict[str, Any]] = field(default_factory=dict)
    retried: Collection[Retry] = ()
    announce: Callable[[str], None] = lambda _name: None

    def run(
        self, frame: Frame, payloads: Sequence[Payload], run_one: Callable[[Payload], Mapping[str, float]]
    ) -> dict[str, float]:
        """Run some payloads, and return their durations. One that fails leaves the frame as it was."""
        timings: dict[str, float] = {}
        for payload in payloads:
            if payload.name not in self.errors:
                self.announce(payload.name)
                timings |= self._try(frame, payload, run_one)
                self.announce("")
        return timings

    def list_errors(self, names: Iterable[str]) -> list[dict[str, Any]]:
        """Return the errors of some steps that have failed."""
        return [self.errors[name] for name in names]

    def note_failures(self, frame: Frame, pipeline: Pipeline) -> dict[str, str]:
        """Add a note to a frame for each of a pipeline's steps that has failed, and return their messages by name."""
        optional = (step.payload for step in pipeline.steps[count_required_steps(pipeline) :])
        messages = {name: str(self.errors[name].get("message")) for name in optional if name in self.errors}
        frame.metrics |= {f"{name}_note": f"{FAILURE_PREFIX}{message}" for name, message in messages.items()}
        return messages

    def _try(
        self, frame: Frame, payload: Payload, run_one: Callable[[Payload], Mapping[str, float]]
    ) -> Mapping[str, float]:
        saved = {name: copy.copy(getattr(frame, name)) for name in OUTPUTS}
        saved |= {name: {key: copy.copy(one) for key, one in saved[name].items()} for name in ("amps", "tables")}
        try:
            timings = run_one(payload)
            _check_can_be_stored(frame, saved)
        except (Exception, SystemExit) as error:
            if isinstance(error, RapidError) and error.retry in self.retried:
                raise
            self.errors[payload.name] = describe_error(error) | {STEP_KEY: payload.name}
            for name, value in saved.items():
                setattr(frame, name, value)
            return {}
        return timings


def _check_can_be_stored(frame: Frame, earlier: Mapping[str, Any]) -> None:
    """Raise an error if a payload has added something that would fail its whole job later."""
    for values in (frame.metrics, *frame.amps.values()):
        convert_metrics(values)
    for name in frame.tables.keys() - earlier["tables"].keys():
        check_key(f"{name}.json")
        write_table_json(frame.tables[name])
    for name in frame.files.keys() - earlier["files"].keys():
        check_key(f"{name}.{frame.files[name].extension}")
        memoryview(frame.files[name].data)
