"""Send metrics to InfluxDB, version 1 or 2, by line protocol.

Measurement, tags and time identify a point. A repeated point replaces the fields that it has and keeps the others, so the
points of an exposure are deleted before new ones are sent. Numbers are always floats, because the first point fixes a
field's type, and after an integer all floats would be refused. Ids are integers, and texts are strings. A value of None
is omitted, and the field ``NAME_reason`` explains why.
"""

import json
import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from urllib.parse import urlencode

import structlog
import urllib3
from pydantic import Field, SecretStr, model_validator

from rapid.base.http.http_client import HttpClient, HttpResponse
from rapid.base.text.plain_text import collapse_whitespace
from rapid.definitions.exposure.ids import day_obs_to_datetime
from rapid.documents import FrozenModel
from rapid.errors import StoreError
from rapid.publish.metric_stores.models import MetricDocument, SendResult
from rapid.stores.results.models import Scalar

log = structlog.get_logger()

ONE_DAY = timedelta(days=1)
LEVELS = ("exposure", "detector", "amp")
BATCH_TAGS = ("camera", "run", "pipeline")
"""The tags that all points of an exposure share, and that reprocessing does not change."""

MAX_TEXT_LENGTH = 1000
MAX_PROVENANCE_LENGTH = 16_000
"""Maximum length of a provenance field. A hundred input checksums take 6500 characters, and InfluxDB accepts 64 kB."""
_ESCAPED_TAG = str.maketrans({",": r"\,", "=": r"\=", " ": r"\ "})
_ESCAPED_MEASUREMENT = str.maketrans({",": r"\,", " ": r"\ "})
_ESCAPED_TEXT = str.maketrans({"\\": r"\\", '"': r"\""})


class InfluxConfig(FrozenModel):
    """Address and login of an InfluxDB."""

    url: str = Field(pattern=r"^https?://", description="http://host:8086")
    database: str = Field(default="", description="The database, for InfluxDB 1.")
    user: str = ""
    password: SecretStr | None = None
    org: str = Field(default="", description="The organisation, for InfluxDB 2.")
    bucket: str = Field(default="", description="The bucket, for InfluxDB 2.")
    token: SecretStr | None = Field(default=None, description="The API token, for InfluxDB 2.")
    prefix: str = Field(default="rapid", pattern=r"^[A-Za-z0-9_.-]+$", description="Prefix of the measurement names.")

    @model_validator(mode="after")
    def _check_version(self) -> "InfluxConfig":
        if bool(self.database) == bool(self.bucket):
            raise ValueError("give either database (version 1) or org and bucket (version 2)")
        return self


def to_line(document: MetricDocument, *, prefix: str = "rapid") -> str | None:
    """Return a document as one line of line protocol; None if it has no values."""
    names = ("camera", "run", "pipeline", "image_type", "physical_filter", "amp")
    tags = {name: getattr(document, name) for name in names} | {"detector": document.detector_name}
    fields = [
        f"{_escape_tag(name)}={_format_field(value)}" for name, value in document.values.items() if value is not None
    ]
    fields += [f"{_escape_tag(name)}_reason={_format_field(reason)}" for name, reason in document.reasons.items()]
    if not fields:
        return None
    fields += [f"{name}={getattr(document, name)}i" for name in ("exposure", "day_obs", "seq_num")]
    if document.detector is not None:
        fields.append(f"detector_number={document.detector}i")
    fields += [
        f"{_escape_tag(name)}={_format_field(text, MAX_PROVENANCE_LENGTH)}"
        for name, text in document.provenance.items()
        if text
    ]
    tag_set = "".join(f",{name}={_escape_tag(value)}" for name, value in sorted(tags.items()) if value)
    time_ns = _nanoseconds(document.time)
    measurement = f"{prefix}_{document.level}".translate(_ESCAPED_MEASUREMENT)
    return f"{measurement}{tag_set} {','.join(fields)} {time_ns}"


def _nanoseconds(moment: datetime) -> int:
    return int(moment.timestamp()) * 1_000_000_000 + moment.microsecond * 1000


def _clean_tag(text: str) -> str:
    # A line break would end the record, and a backslash at the end of a tag would escape what follows.
    return collapse_whitespace(text).rstrip("\\") or "none"


def _escape_tag(text: str) -> str:
    return _clean_tag(text).translate(_ESCAPED_TAG)


def _escape_for_query(text: str) -> str:
    """Return a tag value, escaped for use in a query."""
    return re.sub(r"""(["'\\])""", r"\\\1", _clean_tag(text))


def _format_field(value: Scalar, max_length: int = MAX_TEXT_LENGTH) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int | float):
        return repr(float(value))
    return f'"{collapse_whitespace(str(value))[:max_length].translate(_ESCAPED_TEXT)}"'


class InfluxSink:
    """Sends to one InfluxDB."""

    name = "influx"

    def __init__(self, config: InfluxConfig, *, caller: HttpClient | None = None) -> None:
        self._config = config
        self._http = caller or HttpClient()
        base_url = self._base_url = config.url.rstrip("/")
        self._headers = {"Content-Type": "text/plain; charset=utf-8"}
        if config.bucket:
            query = urlencode({"org": config.org, "bucket": config.bucket, "precision": "ns"})
            self._url = f"{base_url}/api/v2/write?{query}"
            if config.token is not None:
                self._headers["Authorization"] = f"Token {config.token.get_secret_value()}"
        else:
            self._url = f"{base_url}/write?{urlencode({'db': config.database, 'precision': 'ns'})}"
            if config.user and config.password is not None:
                text = f"{config.user}:{config.password.get_secret_value()}"
                self._headers |= urllib3.make_headers(basic_auth=text)

    def send(self, documents: Sequence[MetricDocument]) -> SendResult:
        """Send documents. If InfluxDB refuses the request, find the offending documents by bisection."""
        lines = [to_line(document, prefix=self._config.prefix) for document in documents]
        indices = [index for index, line in enumerate(lines) if line is not None]
        return self._send(lines, indices)

    def withdraw(self, document: MetricDocument) -> None:
        """Delete the points of one pipeline on one exposure; see `rapid.publish.metric_stores.models.WithdrawingSink`."""
        if self._config.bucket:
            tags = " AND ".join(f'{name}="{_escape_for_query(getattr(document, name))}"' for name in BATCH_TAGS)
            span = {"start": document.time, "stop": document.time + timedelta(microseconds=1)}
            body = {name: moment.astimezone(UTC).isoformat() for name, moment in span.items()}
            query = urlencode({"org": self._config.org, "bucket": self._config.bucket})
            for level in LEVELS:
                predicate = f'_measurement="{self._config.prefix}_{level}" AND {tags}'
                self._post_command(
                    f"{self._base_url}/api/v2/delete?{query}", json.dumps(body | {"predicate": predicate})
                )
            return
        tags = " AND ".join(f"\"{name}\" = '{_escape_for_query(getattr(document, name))}'" for name in BATCH_TAGS)
        noon = day_obs_to_datetime(document.day_obs, hour=12)
        night_condition = f"time >= {_nanoseconds(noon - ONE_DAY)} AND time < {_nanoseconds(noon + 2 * ONE_DAY)}"
        where = f"{tags} AND exposure = {document.exposure} AND {night_condition}"
        # A deletion must give the points' timestamp. The old points may have a different one than the new, so look it up.
        point_times_ns = self._query(f'SELECT exposure FROM "{self._config.prefix}_exposure" WHERE {where}')  # noqa: S608 - quoted
        for time_ns in point_times_ns:
            for level in LEVELS:
                condition = f"{tags} AND time = {time_ns}"
                self._query(f'DELETE FROM "{self._config.prefix}_{level}" WHERE {condition}')  # noqa: S608 - quoted

    def _query(self, text: str) -> list[int]:
        """Run a query on InfluxDB 1, and return the times of its points [ns]."""
        query = urlencode({"db": self._config.database, "epoch": "ns", "q": text})
        response = self._post_command(f"{self._base_url}/query?{query}", "")
        results = (response.json() or {}).get("results", [])
        return [values[0] for result in results for series in result.get("series", []) for values in series["values"]]

    def _post_command(self, url: str, body: str) -> HttpResponse:
        """Post a query or deletion. A missing permission is only logged, so that new points are still written."""
        response = self._http.post(
            url, body.encode(), self._headers | {"Content-Type": "application/json"}, base_url=self._base_url
        )
        if response.status in {401, 403}:
            log.warning(
                "outdated points stay in InfluxDB: the login needs permission to read and delete",
                why=response.description,
            )
        elif _is_transient(response):
            raise StoreError(response.description, wait_s=response.wait_s)
        return response

    def _send(self, lines: list[str | None], indices: list[int]) -> SendResult:
        if not indices:
            return SendResult()
        body = "\n".join(line for index in indices if (line := lines[index]) is not None)
        response = self._http.post(self._url, body.encode(), self._headers, base_url=self._base_url)
        if response.is_ok and not response.is_html:
            return SendResult()
        if _is_transient(response):
            return SendResult(retry=tuple(indices), wait_s=response.wait_s, error_message=response.description)
        if len(indices) == 1:
            return SendResult(rejected={indices[0]: response.description})
        # InfluxDB has written the valid points and reports one error. Sending halves again finds the refused ones, and
        # repeated points are harmless.
        half = len(indices) // 2
        return self._send(lines, indices[:half]) | self._send(lines, indices[half:])


def _is_transient(response: HttpResponse) -> bool:
    # After 413 (content too large), the body is split instead of retried.
    return response.is_retryable and response.status != 413
