"""Read the outcomes of the workers' jobs, and pass the leading head's rulings on the workers to the job queue."""

from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from rapid.job_queue.library import call_function
from rapid.job_queue.redis_operation import Command, RedisOperation, decode_pairs, to_json
from rapid.job_queue.work import OddWorker

MAX_OUTCOMES = 4000
"""Number of outcomes that the job queue keeps. The Lua code has it too."""


class OutcomeKind(StrEnum):
    """How a job has ended, or that a worker awaits its first ruling."""

    FINISHED = "finished"
    RESCUED = "rescued"
    """Finished after a failure in the same series of attempts."""
    FAILED = "failed"
    DIED = "died"
    TRIAL = "trial"
    JOINED = "joined"


class AttemptOutcome(NamedTuple):
    """The outcome of one attempt.

    Attributes
    ----------
    at_ms
        The job queue's time.
    duration_ms
        Real time; None after an error, and for a trial that has proved nothing.
    is_final
        Whether the job was given up.
    is_first
        Whether a failure begins a series of attempts. A retry by hand, or a job for another raw, is a new series.
    """

    kind: OutcomeKind
    worker: str
    at_ms: float
    batch: str = ""
    detector: int = 0
    duration_ms: float | None = None
    error: str = ""
    is_final: bool = False
    is_first: bool = False

    @property
    def job_id(self) -> str:
        """The id of its job."""
        return f"{self.batch}.{self.detector:03d}"

    @property
    def is_success(self) -> bool:
        """Whether a job has got its result."""
        return self.kind in {OutcomeKind.FINISHED, OutcomeKind.RESCUED}

    @property
    def is_failure(self) -> bool:
        """Whether a job has failed, or its worker has died."""
        return self.kind in {OutcomeKind.FAILED, OutcomeKind.DIED}


class Ruling(NamedTuple):
    """Whether a worker rests, and the id of a finished job that it is then to repeat as a trial."""

    worker: str
    rests: bool
    trial: str = ""


def read_outcomes(prefix: str, *, after: str, wait_s: float) -> RedisOperation[tuple[str, list[AttemptOutcome]]]:
    """Return the position of the last outcome, and those after a position; wait for one if there is none."""
    block = ("BLOCK", max(round(1000 * wait_s), 1)) if wait_s > 0 else ()
    reply = yield Command(("XREAD", *block, "STREAMS", f"{prefix}outcomes", after), block_s=wait_s)
    entries = reply[0][1] if reply else []

    outcomes = []
    for _, values in entries:
        fields = {name.decode(): value.decode() for name, value in decode_pairs(values).items()}
        outcomes += [
            AttemptOutcome(
                kind=OutcomeKind(fields["kind"]),
                worker=fields["worker"],
                at_ms=float(fields["at_ms"]),
                batch=fields.get("batch", ""),
                detector=int(detector),
                duration_ms=float(fields["duration_ms"]) if fields.get("duration_ms") else None,
                error=fields.get("error", ""),
                is_final=fields.get("is_final") == "1",
                is_first=fields.get("is_first") == "1",
            )
            for detector in fields.get("detectors", "0").split(",")
        ]
    return entries[-1][0].decode() if entries else after, outcomes


def apply_rulings(
    prefix: str, rulings: Sequence[Ruling], odd_workers: Sequence[OddWorker] | None, *, fencing_token: int
) -> RedisOperation[None]:
    """Carry out some rulings, and replace the odd workers unless they are None.

    Raises
    ------
    RefusedError
        Raised if another head leads.
    """
    odd_json = "" if odd_workers is None else to_json([worker.model_dump() for worker in odd_workers])
    yield call_function("rule", prefix, fencing_token, to_json([ruling._asdict() for ruling in rulings]), odd_json)


def is_resting(prefix: str, worker_id: str) -> RedisOperation[bool]:
    """Return whether a worker rests."""
    return bool((yield Command(("HEXISTS", f"{prefix}worker:{worker_id}", "is_resting"))))
