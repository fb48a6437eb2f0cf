"""The catalogue of all Redis keys, with their content, writers, readers and expiry.

The server-side functions build keys from these names; a test checks that they agree. All keys of one
instrument share the hash tag ``{INSTRUMENT}``, so that a Redis Cluster keeps them in one slot.

A *batch* is all jobs of one pipeline on one exposure. The *head* enqueues batches, and the *gather* combines their
results into a summary. A *raw* is the camera's file for one detector, and *calibs* are calibration files.
"""

import re
from dataclasses import dataclass
from functools import cached_property

from rapid.definitions.camera.names import canonical_name
from rapid.errors import ConfigurationError

BATCH_EXPIRY = "with the batch"
TRIMMED_EXPIRY = "entries: when trimmed"
WAKE_EXPIRY = "60 s"


@dataclass(frozen=True)
class KeySpec:
    """One kind of key. ``name`` follows the prefix; words in capitals are placeholders for ids.

    ``expiry`` says when the key is deleted, or, after ``entries:``, when its single entries are.
    """

    name: str
    type: str
    writer: str
    reader: str
    expiry: str
    meaning: str

    @cached_property
    def pattern(self) -> re.Pattern[str]:
        """Expression that matches keys of this kind, without the prefix."""
        text = re.escape(self.name)
        for placeholder, expression in {
            "BATCH": r"[\w.-]+",
            "POOL": r"[\w-]+",
            "WORKER": r"[\w.-]+",
            "DETECTOR": r"\d+",
            "LETTER": r"[\w.-]+",
            "CHECK": r"\w+",
            "REQUEST": r"\d+-\d+",
            "GROUP": r".+",
            "EXPOSURE": r"\d+(\.\w+)?",
            "DAY": r"\d+",
        }.items():
            text = text.replace(placeholder, expression)
        return re.compile(text)


KEYS = (
    KeySpec("batch:BATCH", "hash", "head, gather", "all", BATCH_EXPIRY, "settings, timers and state of the batch"),
    KeySpec("expected:BATCH", "set", "head", "gather", BATCH_EXPIRY, "detectors that the batch should process"),
    KeySpec("waiting:BATCH", "set", "head", "gather", BATCH_EXPIRY, "expected detectors without a raw"),
    KeySpec("unsettled:BATCH", "set", "head, worker", "all", BATCH_EXPIRY, "expected detectors for which the gather still waits"),
    KeySpec("finished:BATCH", "set", "worker", "gather", BATCH_EXPIRY, "detectors with a result"),
    KeySpec("reasons:BATCH", "hash", "head, worker", "gather", BATCH_EXPIRY, "detectors without a result: `state|reason`"),
    KeySpec("raws:BATCH", "hash", "head", "all", "entries: when old", "URI of the raw, by detector"),
    KeySpec("metrics:BATCH", "hash", "worker", "gather", TRIMMED_EXPIRY, "short metrics as JSON, by detector"),
    KeySpec("attempts:BATCH", "hash", "worker", "worker", TRIMMED_EXPIRY, "number of attempts, and who has failed, by detector"),
    KeySpec("leases:BATCH", "hash", "worker", "all", "entries: when old", "last lease: `token|worker|class|since|state`"),
    KeySpec("queue:POOL", "zset", "head", "worker", "entries: with the batch", "jobs for any worker of the pool"),
    KeySpec("queue:POOL:handover", "zset", "worker", "worker", "entries: with the batch", "jobs that a worker has failed, or whose pinned workers rest"),
    KeySpec("queue:POOL:doubted", "zset", "worker", "worker", "entries: with the batch", "jobs that only workers which may be broken have failed"),
    KeySpec("held:POOL", "zset", "head", "timers", "entries: grace time", "jobs reserved for the worker that has their calibs loaded"),
    KeySpec("own:POOL:WORKER", "zset", "head", "worker", "with the worker", "jobs of detectors whose calibs the worker has"),
    KeySpec("owners:POOL", "hash", "head", "worker", "entries: with the job", "worker in whose own queue a job is"),
    KeySpec("pinned:POOL:DETECTOR", "zset", "head", "worker", "with the last pinned worker", "jobs of a pinned detector"),
    KeySpec("pins:POOL", "hash", "worker", "head", "entries: with the worker", "workers that process only certain detectors, by detector"),
    KeySpec("affinity:POOL", "hash", "worker", "head", "never; one entry a detector", "worker that last succeeded with the detector"),
    KeySpec("parked:POOL", "zset", "worker", "head", "entries: until a job comes", "idle workers, by time"),
    KeySpec("parked:POOL:pinned", "zset", "worker", "head", "entries: until a job comes", "idle pinned workers, by time"),
    KeySpec("active:POOL", "zset", "worker, head", "all", "entries: with the worker", "workers that take jobs; pinned ones have the score 1"),
    KeySpec("nodes:POOL", "hash", "worker, head", "all", "entries: with the worker", "number of those workers, by node"),
    KeySpec("outcomes", "stream", "worker", "head", "about 4000 are kept", "how each job and trial has ended"),
    KeySpec("odd_workers", "string", "head", "all", "never; one", "the workers that the head has named, JSON"),
    KeySpec("file_reader", "string", "head", "worker", "8 s after its renewal", "sign that a head reads the files of new masters"),
    KeySpec("file_checks", "list", "worker", "head", WAKE_EXPIRY, "files of new masters that the head is to read"),
    KeySpec("file_check:CHECK", "list", "head", "worker", WAKE_EXPIRY, "whether it could read one"),
    KeySpec("stealable:POOL", "zset", "worker", "head", "entries: with the job", "workers whose backlog job can be preempted, by time"),
    KeySpec("preempting:POOL", "zset", "head", "head", "entries: with the job", "workers that were told to abandon their job"),
    KeySpec("worker:WORKER", "hash", "worker", "all", "with the worker", "a worker and its jobs; removed after 3 leases without a heartbeat"),
    KeySpec("workers", "zset", "worker", "all", "entries: with the worker", "workers by last heartbeat"),
    KeySpec("starting", "zset", "worker", "display", "30 s after the last entry", "workers that are not ready yet, by time"),
    KeySpec("silent_stores", "hash", "all", "display", "entries: when outdated", "errors, checks and definitions, by process"),
    KeySpec("wake:WORKER", "list", "head", "worker", WAKE_EXPIRY, "a leased job for an idle worker"),
    KeySpec("orders:WORKER", "list", "head", "worker", WAKE_EXPIRY, "jobs that the worker must give up"),
    KeySpec("restart:WORKER", "list", "person, head", "worker", WAKE_EXPIRY, "request to restart the payload process"),
    KeySpec("timers", "zset", "all", "timers", "entries: when due", "ends of leases, backoffs and reservations, and expiry times"),
    KeySpec("keeper_wake", "list", "all", "timers", WAKE_EXPIRY, "signal: the first timer changed"),
    KeySpec("gathers", "zset", "head, worker", "gather", "entries: until claimed", "batches by the time of their gather"),
    KeySpec("gather_wake", "list", "head, worker", "gather", WAKE_EXPIRY, "signal: the first gather time changed"),
    KeySpec("leader", "hash", "head", "head", "never; one", "leading head, its token, end of its lease"),
    KeySpec("data_id", "string", "head", "head", "never; one", "random id, whose change shows a loss of the data"),
    KeySpec("data_lost", "string", "head", "head", "30 min", "time of the last loss of the data"),
    KeySpec("answered:DIGEST", "string", "display", "display", "10 min", "reply to a change with an Idempotency-Key"),
    KeySpec("notifications", "list", "head", "head", WAKE_EXPIRY, "new objects that were announced to a standby"),
    KeySpec("leader_wake", "list", "head", "head", WAKE_EXPIRY, "signal: the leader has resigned"),
    KeySpec("dead", "zset", "worker", "person", "10 d; 5000 are kept", "dead letters by time"),
    KeySpec("dead:LETTER", "hash", "worker", "person", "with its entry in `dead`", "a failed job or gather: error, attempts, inputs"),
    KeySpec("recent", "zset", "head", "display", "5000 are kept", "batches by the time of enqueuing"),
    KeySpec("pools", "set", "head", "display", "never; a handful", "pools with jobs since the start"),
    KeySpec("counters", "hash", "all", "display", "never; a handful", "totals since the start; names with _ are internal"),
    KeySpec("events", "stream", "all", "display", "about 20000 are kept", "events that the display follows"),
    KeySpec("costs", "hash", "worker", "head", "never; one a pipeline", "running mean of the time of a job [ms]"),
    KeySpec("fence", "string", "all", "all", "never; one", "last fencing token"),
    KeySpec("control", "hash", "person, head", "all", "never; one", "format of the job queue, worker mode, newest exposures, clock of a replay"),
    KeySpec("control_state", "hash", "person, head", "all", "never; one", "control state as JSON, its version and author"),
    KeySpec("control_log", "list", "person, head", "all", "500 are kept", "changes of the control state, newest first"),
    KeySpec("camera", "string", "head", "person", "never; one", "definition of a camera that is not packaged, YAML"),
    KeySpec("requests", "stream", "any user", "head", "entries: until read", "inbox of requests and cancellations"),
    KeySpec("request:REQUEST", "string", "head", "all", "7 d after its end", "a request and its state, JSON"),
    KeySpec("request_log:REQUEST", "stream", "head", "all", "with the request", "its last 200 changes; callers wait on it"),
    KeySpec("answer:REQUEST", "list", "head", "all", "with the request", "the final state of the request, as a single element"),
    KeySpec("requests_open", "set", "head", "head", "entries: until its end", "requests that have not ended"),
    KeySpec("requests_recent", "zset", "head", "all", "5000 are kept", "requests by time of acceptance"),
    KeySpec("requests_refused", "list", "head", "all", "1000 are kept", "refused requests, newest first"),
    KeySpec("situation", "stream", "head", "all", "15 s after its renewal", "which verdict applies, and until when it is current, JSON"),
    KeySpec("publish_lead", "string", "publish", "publish", "10 s after its renewal", "the active publish role"),
    KeySpec("publish_lead_wake", "list", "publish", "publish", WAKE_EXPIRY, "signal: the active publish role has stopped"),
    KeySpec("publish_sent:DAY", "hash", "publish", "display", "3 d after the last row", "when each row was started and sent [ms]"),
    KeySpec("publish_status", "string", "publish", "display", "60 s after its renewal", "destinations, queues and failures, JSON"),
    KeySpec("ingest_queue", "list", "ingest, any user", "ingest", "entries: until taken", "URIs of files to ingest"),
    KeySpec("ingest_taken:WORKER", "list", "ingest", "ingest", "entries: until done", "files being ingested; queued again after a crash"),
    KeySpec("ingest_names", "set", "ingest", "ingest", "entries: with the process", "ingest processes"),
    KeySpec("ingest_lists", "set", "ingest", "ingest", "entries: with the process", "the lists of Rubin's embargo-butler service that are in use, JSON"),
    KeySpec("ingest_status:WORKER", "string", "ingest", "all", "60 s after its renewal", "state of an ingest process, JSON"),
    KeySpec("ingest_set_aside", "hash", "ingest", "person", "5000 are kept", "files that were not ingested, with the reason"),
    KeySpec("ingest_handled", "zset", "ingest", "ingest", "200000 are kept", "files that a plugin handled instead of the Butler repository"),
    KeySpec("ingested", "stream", "ingest", "all", "about 20000 are kept", "ingested raws by exposure; clients wait on it"),
    KeySpec("ingested:EXPOSURE", "set", "ingest", "all", "3 d after the last raw", "ingested detectors of an exposure"),
    KeySpec("visits", "stream", "head, script", "worker", "about 10000 are kept", "announced and cancelled visits"),
    KeySpec("visit:GROUP", "string", "head, script", "all", "minutes after its end", "an announced visit, JSON"),
    KeySpec("visit_detectors:GROUP", "set", "head, script", "all", "with the visit", "detectors of an announcement; `*` is all"),
    KeySpec("visits_recent", "zset", "head, script", "all", "1000 are kept", "announced visits by time"),
)  # fmt: skip


def prefix(instrument: str) -> str:
    """Return the prefix of every key of an instrument; the case of its name makes no difference.

    Raises
    ------
    ConfigurationError
        Raised if the name cannot be part of a key.
    """
    if not re.fullmatch(r"[A-Za-z0-9_.-]+", instrument):
        raise ConfigurationError("instrument", f"{instrument!r} cannot be part of a Redis key")
    return f"rapid:{{{canonical_name(instrument)}}}:"


def find_key(name: str) -> KeySpec | None:
    """Return the kind of a key without its prefix; None for an unknown key."""
    return next((spec for spec in KEYS if spec.pattern.fullmatch(name)), None)


def render_keys() -> str:
    """Return the table of keys as Markdown, for the documentation."""
    lines = ["key (type) | writers→readers | expiry | meaning", "---|---|---|---"]
    for key in KEYS:
        users = f"{key.writer}→{key.reader}".replace(", ", "/")
        expiry = key.expiry.replace("with the ", "with ").replace(" are kept", " kept")
        lines.append(" | ".join([f"`{key.name}` ({key.type})", users, expiry, key.meaning.replace("|", "\\|")]))
    return "\n".join(lines) + "\n"
