"""Send metrics to Sasquatch, Rubin's time-series service: to Kafka through its REST proxy, as JSON-encoded Avro.

The proxy and the readers of the topics impose these rules:

* A topic has one schema, and its fields must not change with the measurements. Every field ever sent to a topic stays
  in its schema, and is null in records without a value.
* A nullable value is a union, which names its type: ``{"double": 1.5}``. A missing value is null, never 0.0.
* Numbers are doubles, because a 32-bit float cannot hold an MJD, nor a 32-bit int an exposure id. Ids are strings.
* NaN and infinities are not valid JSON, so the documents have None instead.
* A response with status 200 may contain errors for single records.
* A refused schema affects all records of its topic, while other topics continue. The same holds for a missing topic,
  which the summit's broker does not create by itself.
* The proxy uses the same code for a refused schema and an unreachable registry. The registry's own response, if any, is
  at the end of the message; older proxies omit it.

The types of a topic's fields are kept in a file, so that they stay the same after a restart. If a metric changes from a
number to a string, its document is rejected with a message that names the metric, because the schema cannot change.
"""

import json
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from pydantic import Field, SecretStr

from rapid.base.http.http_client import HttpClient, HttpResponse
from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.runtime.mappings import drop_keys, get_text
from rapid.base.text.json_text import encode_json
from rapid.documents import FrozenModel
from rapid.publish.metric_stores.models import MetricDocument, SendResult
from rapid.stores.results.models import Scalar

CONTENT_TYPE = "application/vnd.kafka.avro.v2+json"
RETRIABLE_ERROR_CODE = 50003
"""The proxy's error code for a record that may be accepted later, e.g. while a broker restarts."""

SCHEMA_ERROR_CODES = frozenset({40801, 42207})
"""The proxy's error codes for a schema that it could not look up or register: before and since version 7.1. The first
comes with status 408, which does not mean a time-out here. The second is also used for a record that cannot be
serialised."""

_SCHEMA_MESSAGE = re.compile(r"Error when (?:registering|fetching)|Schema registration or lookup failed")
_REGISTRY_CODE = re.compile(r"; error code: (\d+)\s*$")
"""End of a message that includes a response of the registry."""

_REGISTRY_REFUSALS = frozenset({"409", "422"})
"""First digits of the registry's codes for a refused schema: incompatible with the previous one, or not valid."""

NOT_PERMITTED_CODES = frozenset({40101, 40301})
"""The proxy's error codes for a topic without write permission. An administrator can fix that; other topics
continue."""

UNKNOWN_TOPIC_CODE = 40401
"""The proxy's error code for a topic that does not exist."""

MAX_FIELDS = 3000

_INVALID_FIRST_CHARACTER = re.compile(r"^[^A-Za-z_]")
_INVALID_CHARACTER = re.compile(r"[^A-Za-z0-9_]")

IDENTITY_FIELDS = (
    "camera",
    "run",
    "exposure",
    "pipeline",
    "image_type",
    "physical_filter",
    "detector",
    "detector_name",
    "amp",
)
"""Fields that identify a record. They are never missing, and always text."""


class SasquatchConfig(FrozenModel):
    """Address and login of the REST proxy."""

    url: str = Field(pattern=r"^https?://", description="https://host/sasquatch-rest-proxy")
    namespace: str = Field(default="lsst.rapid", pattern=r"^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)*$")
    token: SecretStr | None = None


class TopicFields:
    """The fields of every topic and their types, kept in a file.

    Parameters
    ----------
    path
        The file. It is replaced as a whole, so that a crash leaves the old version.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._types: dict[str, dict[str, str]] = {}
        self._file_version: tuple[int, int] | None = None
        self.refresh()

    def refresh(self) -> None:
        """Read the file again if another publish role on this host has changed it."""
        try:
            status = self._path.stat()
            if self._file_version == (status.st_ino, status.st_mtime_ns):
                return
            stored = json.loads(self._path.read_text(encoding="utf-8"))
        except (OSError, ValueError):
            return
        self._file_version = (status.st_ino, status.st_mtime_ns)
        self._types = stored if isinstance(stored, dict) else {}

    def get_types(self, topic: str) -> Mapping[str, str]:
        """Return the types of a topic's fields, in the order of their first use."""
        return self._types.get(topic, {})

    def add(self, topic: str, fields: Mapping[str, str]) -> None:
        """Add new fields."""
        types = self._types.setdefault(topic, {})
        new_fields = drop_keys(fields, types)
        if not new_fields:
            return
        types.update(new_fields)
        write_atomically(self._path, encode_json(self._types), durable=True)


def _avro_type(value: Scalar) -> str | None:
    if value is None:
        return None
    if isinstance(value, bool):
        return "boolean"
    return "string" if isinstance(value, str) else "double"


def avro_name(name: str) -> str:
    """Return a name in a form that Avro allows."""
    return _INVALID_FIRST_CHARACTER.sub(lambda match: f"_{match.group()}", _INVALID_CHARACTER.sub("_", name))


def make_schema(topic: str, fields: Mapping[str, str]) -> dict[str, Any]:
    """Return the Avro schema of a topic."""
    namespace, _, name = topic.rpartition(".")
    return {
        "type": "record",
        "namespace": namespace,
        "name": name,
        "fields": [
            {"name": "timestamp", "type": "double"},
            *({"name": field_name, "type": "string", "default": ""} for field_name in IDENTITY_FIELDS),
            {"name": "day_obs", "type": "long"},
            {"name": "seq_num", "type": "long"},
            *(
                {"name": field_name, "type": ["null", avro_type], "default": None}
                for field_name, avro_type in fields.items()
            ),
        ],
    }


def make_record(document: MetricDocument, fields: Mapping[str, str]) -> dict[str, Any]:
    """Return a document as a record with every field of its topic.

    Raises
    ------
    ValueError
        Raised, naming the field, for a value with another type than in the topic.
    """
    values = _flatten_values(document)
    texts = {name: getattr(document, name) for name in IDENTITY_FIELDS}
    record: dict[str, Any] = {
        "timestamp": document.time.timestamp(),
        **{name: "" if value is None else str(value) for name, value in texts.items()},
        "day_obs": document.day_obs,
        "seq_num": document.seq_num,
    }
    for name, avro_type in fields.items():
        value = values.get(name)
        if value is None:
            record[name] = None
            continue
        if _avro_type(value) != avro_type:
            raise ValueError(f"{name} is a {_avro_type(value)}, and the topic has it as {avro_type}")
        record[name] = {avro_type: float(value) if avro_type == "double" else value}
    return record


def _flatten_values(document: MetricDocument) -> dict[str, Scalar]:
    reserved = {"timestamp", "day_obs", "seq_num", *IDENTITY_FIELDS}
    values: dict[str, Scalar] = {}
    for name, value in document.values.items():
        field_name = avro_name(name)
        values[f"{field_name}_value" if field_name in reserved else field_name] = value
    values |= {f"{avro_name(name)}_reason": reason for name, reason in document.reasons.items()}
    return values | {avro_name(name): text for name, text in document.provenance.items()}


class SasquatchSink:
    """Sends to one REST proxy.

    Parameters
    ----------
    folder
        Folder for the file with the types of the topics' fields.
    """

    name = "sasquatch"

    def __init__(self, config: SasquatchConfig, folder: Path, *, caller: HttpClient | None = None) -> None:
        self._config = config
        self._http = caller or HttpClient()
        self._missing_topics: set[str] = set()
        self._fields = TopicFields(folder / "sasquatch_fields.json")
        self._headers = {"Content-Type": CONTENT_TYPE, "Accept": "application/vnd.kafka.v2+json"}
        if config.token is not None:
            self._headers["Authorization"] = f"Bearer {config.token.get_secret_value()}"

    @property
    def notes(self) -> list[str]:
        """Messages for the status about missing topics."""
        return [f"create the topic {name}" for name in sorted(self._missing_topics)]

    def send(self, documents: Sequence[MetricDocument]) -> SendResult:
        """Send documents, with one call per topic."""
        self._fields.refresh()
        topics: dict[str, list[int]] = defaultdict(list)
        for index, document in enumerate(documents):
            topics[self._choose_topic(document)].append(index)
        total = SendResult()
        accepted_topics: set[str] = set()
        for topic, indices in topics.items():
            send_result = self._send_topic(topic, documents, indices)
            total |= send_result
            if len(indices) > len(send_result.rejected) + len(send_result.retry) + len(send_result.deferred):
                accepted_topics.add(topic)
                self._missing_topics.discard(topic)
        if accepted_topics - {self._choose_topic(documents[index]) for index in total.retry}:
            # The proxy is available, so only these topics have to wait.
            return replace(total, retry=(), deferred=tuple(sorted(total.deferred + total.retry)))
        return total

    def _choose_topic(self, document: MetricDocument) -> str:
        return f"{self._config.namespace}.{avro_name(document.pipeline)}_{document.level}"

    def _send_topic(self, topic: str, documents: Sequence[MetricDocument], indices: list[int]) -> SendResult:
        rejected: dict[int, str] = {}
        for index in indices:
            avro_types = {
                name: avro_type
                for name, value in _flatten_values(documents[index]).items()
                if (avro_type := _avro_type(value))
            }
            types = self._fields.get_types(topic)
            mismatched = [name for name, avro_type in avro_types.items() if types.get(name, avro_type) != avro_type]
            if name := next(iter(mismatched), None):
                rejected[index] = f"{name} is a {avro_types[name]}, and {topic} has it as {types[name]}"
            elif len(types.keys() | avro_types.keys()) > MAX_FIELDS:
                rejected[index] = f"{topic} would have more than {MAX_FIELDS} fields"
            else:
                self._fields.add(topic, avro_types)
        fields = self._fields.get_types(topic)  # includes the fields of all documents, so that they share one schema
        records = {index: make_record(documents[index], fields) for index in indices if index not in rejected}
        send_result = self._post(topic, fields, records)
        return replace(send_result, rejected=rejected | send_result.rejected)

    def _post(self, topic: str, fields: Mapping[str, str], records: dict[int, dict[str, Any]]) -> SendResult:
        if not records:
            return SendResult()
        body = {
            "value_schema": json.dumps(make_schema(topic, fields)),
            "records": [{"value": record} for record in records.values()],
        }
        url = f"{self._config.url.rstrip('/')}/topics/{topic}"
        response = self._http.post(
            url, json.dumps(body, allow_nan=False).encode(), self._headers, base_url=self._config.url
        )
        indices = list(records)
        if response.is_ok and not response.is_html:
            return _parse_record_outcomes(response, indices)
        if is_schema_error(response):
            if does_registry_refuse(response):
                return SendResult(rejected=dict.fromkeys(indices, _registry_reason(response)))
            return SendResult(deferred=tuple(indices), error_message=f"{topic}: {_registry_reason(response)}")
        if _parse_error(response)[0] == UNKNOWN_TOPIC_CODE:
            self._missing_topics.add(topic)
            return SendResult(deferred=tuple(indices), error_message=f"{topic}: {response.description}")
        if response.is_retryable and _parse_error(response)[0] in NOT_PERMITTED_CODES:
            return SendResult(deferred=tuple(indices), error_message=f"{topic}: {response.description}")
        if response.is_retryable:
            return SendResult(retry=tuple(indices), wait_s=response.wait_s, error_message=response.description)
        if len(indices) == 1:
            return SendResult(rejected={indices[0]: response.description})
        # The proxy refuses the whole request for one bad record. Bisect to find it, and to deliver the others.
        half = len(indices) // 2
        first = self._post(topic, fields, {index: records[index] for index in indices[:half]})
        second = self._post(topic, fields, {index: records[index] for index in indices[half:]})
        return first | second


def _parse_error(response: HttpResponse) -> tuple[int | None, str]:
    """Return the proxy's error code in a response (None if it has none) and its message."""
    document = response.json()
    if not isinstance(document, dict):
        return None, ""
    code = document.get("error_code")
    return (code if isinstance(code, int) else None), get_text(document, "message")


def is_schema_error(response: HttpResponse) -> bool:
    """Whether the proxy failed to register or look up the request's schema, and so did not look at its records."""
    code, message = _parse_error(response)
    return code in SCHEMA_ERROR_CODES and (code == 40801 or _SCHEMA_MESSAGE.search(message) is not None)


def does_registry_refuse(response: HttpResponse) -> bool:
    """Whether the schema registry itself refused a schema, and is not merely unavailable."""
    match = _REGISTRY_CODE.search(_parse_error(response)[1])
    return match is not None and match[1][:3] in _REGISTRY_REFUSALS


def _registry_reason(response: HttpResponse) -> str:
    """Return code and reason without the schema, which would fill the whole message."""
    code, message = _parse_error(response)
    first, _, reason = message.rpartition("\n")
    return f"{code}: {response.quote(reason if first else message)}"


def _parse_record_outcomes(response: HttpResponse, indices: list[int]) -> SendResult:
    """Return the outcome for each record of an accepted body."""
    document = response.json()
    offsets = document.get("offsets") if isinstance(document, dict) else None
    if not isinstance(offsets, list) or len(offsets) != len(indices):
        return SendResult()
    rejected: dict[int, str] = {}
    retry: list[int] = []
    deferred: list[int] = []
    for index, offset in zip(indices, offsets, strict=True):
        code = offset.get("error_code") if isinstance(offset, dict) else None
        if code is None:
            continue
        if code == RETRIABLE_ERROR_CODE:
            retry.append(index)
        elif code in NOT_PERMITTED_CODES:
            deferred.append(index)
        else:
            rejected[index] = response.quote(f"{code}: {offset.get('error') or 'no reason given'}")
    error = "the proxy could not accept some records" if retry else "not permitted" if deferred else ""
    return SendResult(rejected, tuple(retry), error_message=error, deferred=tuple(deferred))
