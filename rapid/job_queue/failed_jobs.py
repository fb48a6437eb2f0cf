"""Record the failures of optional steps, and tell failures of software from those of raws."""

import json
from collections.abc import Mapping
from typing import Any

from rapid.errors import RawError
from rapid.job_queue.library import call_function
from rapid.job_queue.models import GatherJob, Job
from rapid.job_queue.redis_operation import Command, RedisOperation, to_json
from rapid.stores.results.models import DetectorState

RAW_CODE_PREFIX = RawError.code.partition("_")[0] + "_"


def report_failed_steps(prefix: str, job: Job, error: Mapping[str, Any]) -> RedisOperation[None]:
    """Give a job that has a result a dead letter, so that its failed steps are listed and can be retried."""
    yield call_function("fail_steps", prefix, job.batch.id, job.detector, to_json(dict(error)))


def is_software_failure(code: str) -> bool:
    """Return whether the code of a job's error says nothing about its raw.

    Examples
    --------
    >>> is_software_failure("payload_crashed"), is_software_failure("raw_truncated")
    (True, False)
    """
    return not code.startswith(RAW_CODE_PREFIX)


def explain_failures(prefix: str, gather_job: GatherJob) -> RedisOperation[GatherJob]:
    """Return a gather job whose failed detectors say whether software has failed them, as far as that is known."""
    statuses = dict(gather_job.detectors)
    for detector, status in gather_job.detectors.items():
        if status.state is DetectorState.FAILED:
            error = yield Command(("HGET", f"{prefix}dead:{gather_job.batch.job_id(detector)}", "error"))
            if error and is_software_failure(str(json.loads(error).get("code"))):
                statuses[detector] = status.model_copy(update={"is_software_failure": True})
    return gather_job.model_copy(update={"detectors": statuses})
