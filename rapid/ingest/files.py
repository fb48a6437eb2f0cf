r"""Rules for files other than raws, such as those in Rubin's Large File Annex. A regular expression selects a handler.

The rules are in a YAML file. The first rule whose pattern is found in the file's path applies::

    rules:
      - pattern: '/(?P<csc>\w+)/(?P<generator>\w+)/(?P<year>\d{4})/(?P<month>\d\d)/(?P<day>\d\d)/[^/]+\.ecsv$'
        handler: dataset
        dataset_type: lfa_{csc}_{generator}
        storage_class: AstropyTable
        formatter: lsst.daf.butler.formatters.astropyTable.AstropyTableFormatter
        day_obs: '{year}{month}{day}'
      - pattern: '\.log$'
        handler: ignore
      - pattern: '/AllSky/.*\.jpg$'
        handler: webhook
        url: http://allsky:8080/new

Sites add their own handlers as entry points of the group ``rapid.ingest_handlers``.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from string import Formatter
from typing import Any
from urllib.parse import urlsplit

from pydantic import Field, field_validator, model_validator

from rapid.base.http.http_client import HttpClient
from rapid.base.runtime.mappings import drop_none
from rapid.base.runtime.plugins import list_entry_points, load_entry
from rapid.base.text.json_text import encode_json
from rapid.base.text.known_names import suggest_names
from rapid.base.text.validation_errors import read_model
from rapid.documents import FrozenModel, NoExtraFieldsModel
from rapid.errors import PayloadError, StoreError
from rapid.redaction import describe_server

HANDLERS = "rapid.ingest_handlers"
BUILT_IN_HANDLERS = ("dataset", "ignore", "webhook")
WEBHOOK_TIMEOUT_S = 5.0


class FileRule(FrozenModel):
    """A rule that says how to handle the files whose path matches a pattern."""

    pattern: str = Field(description="Regular expression, searched for in the path; its named groups are the fields.")
    handler: str = Field(description="dataset, webhook, ignore, or the name of an installed handler.")
    dataset_type: str = Field(default="", description="For dataset: its dataset type; may contain {fields}.")
    storage_class: str = Field(default="RapidFile", description="For dataset: its storage class; default: bytes.")
    formatter: str = Field(default="", description="For dataset: the class that reads it; default: the repository's.")
    run: str = Field(
        default="{camera}/files/{day_obs}", description="For dataset: RUN collection; may contain {fields}."
    )
    day_obs: str = Field(default="{day_obs}", description="Observing day YYYYMMDD; may contain {fields}.")
    group: str = Field(
        default="{name}",
        description="Distinguishes files of the same type and day; may contain {fields}; default: the file's name.",
    )
    url: str = Field(
        default="", repr=False, description="For webhook: URL that receives the file's path and fields as JSON."
    )
    options: dict[str, Any] = Field(default_factory=dict, description="Options for an installed handler.")

    @field_validator("pattern")
    @classmethod
    def _check_pattern(cls, pattern: str) -> str:
        try:
            re.compile(pattern)
        except re.error as error:
            raise ValueError(f"not a regular expression: {error}") from None
        return pattern

    @model_validator(mode="after")
    def _check_handler(self) -> "FileRule":
        if self.handler == "dataset" and not self.dataset_type:
            raise ValueError("handler dataset needs a dataset_type")
        if self.handler == "webhook" and urlsplit(self.url).scheme not in {"http", "https"}:
            raise ValueError("handler webhook needs a url, http:// or https://")
        if self.handler not in BUILT_IN_HANDLERS and self.handler not in list_entry_points(HANDLERS):
            names = ", ".join((*BUILT_IN_HANDLERS, *list_entry_points(HANDLERS)))
            raise ValueError(f"no handler {self.handler!r} (known: {names})")
        if self.handler == "dataset":
            self._check_fields()
        return self

    def _check_fields(self) -> None:
        """Reject a template with a field that the pattern does not define, because it would fail for every file."""
        available = {"name", "camera", *re.compile(self.pattern).groupindex}
        for attribute in ("day_obs", "dataset_type", "run", "group"):
            for _, placeholder, _, _ in Formatter().parse(getattr(self, attribute)):
                name = re.split(r"[.\[]", placeholder)[0] if placeholder is not None else None
                if name is not None and name not in available:
                    raise ValueError(
                        f"{attribute}: the pattern has no group {name!r}{suggest_names(name, sorted(available))}"
                    )
            available.add("day_obs")


class _RulesFile(NoExtraFieldsModel):
    rules: tuple[FileRule, ...] = ()


@dataclass(frozen=True)
class FoundFile:
    """A file and the rule that matched it.

    Attributes
    ----------
    fields
        Named groups of the pattern, and ``name``, ``camera``, ``day_obs``.
    """

    uri: str
    size_bytes: int
    rule: FileRule
    fields: dict[str, str] = field(default_factory=dict)


FileHandler = Callable[[FoundFile], None]
"""Handles a file in a thread, possibly twice. If it raises `RapidError`, that error's ``retry`` decides on a retry."""


def load_rules(path: Path | None) -> tuple[FileRule, ...]:
    """Return the rules of a YAML file; no rules without a file.

    Raises
    ------
    ConfigurationError
        Raised if the file is not valid; the message names rule and field.
    """
    if path is None:
        return ()
    return read_model(path, _RulesFile, field="ingest_rules").rules


def find_rule(uri: str, rules: tuple[FileRule, ...], camera: str) -> tuple[FileRule, dict[str, str]] | None:
    r"""Return the rule for a path and the fields from its pattern; None if no rule applies.

    Examples
    --------
    >>> rule = FileRule(pattern=r"(?P<csc>\w+)/(?P<day_obs>\d{8})/", handler="ignore")
    >>> find_rule("s3://lfa/MTMount/20261120/x.log", (rule,), "LSSTCam")[1]["csc"]
    'MTMount'
    """
    for rule in rules:
        match = re.search(rule.pattern, uri)
        if match is not None:
            fields = drop_none(match.groupdict())
            return rule, {"camera": camera, "name": uri.rsplit("/", 1)[-1], **fields}
    return None


def fill_template(template: str, fields: dict[str, str], *, template_name: str) -> str:
    """Return a template with its fields filled in.

    Raises
    ------
    PayloadError
        Raised if the pattern has no such field.
    """
    try:
        return template.format(**fields)
    except (KeyError, IndexError, ValueError) as error:
        raise PayloadError(f"{template_name} {template!r}: the pattern has no field {error}") from None


def is_day_obs(text: str) -> bool:
    """Return whether a text is a valid day as YYYYMMDD.

    Examples
    --------
    >>> is_day_obs("20261120"), is_day_obs("20269920")
    (True, False)
    """
    try:
        return len(text) == 8 and text.isdecimal() and bool(date.fromisoformat(f"{text[:4]}-{text[4:6]}-{text[6:]}"))
    except ValueError:
        return False


def load_handler(rule: FileRule) -> FileHandler | None:
    """Return a rule's handler; None for ``ignore``, and for ``dataset``, which the repository handles.

    Raises
    ------
    ConfigurationError
        Raised if it cannot be imported.
    """
    if rule.handler in {"dataset", "ignore"}:
        return None
    if rule.handler == "webhook":
        return post_to_webhook
    handler: FileHandler = load_entry(HANDLERS, rule.handler)
    return handler


def post_to_webhook(file: FoundFile) -> None:
    """Post a file's path and fields to the rule's address.

    Raises
    ------
    StoreError
        Raised if the server does not respond or reports a transient error.
    PayloadError
        Raised if the server refuses the request itself (4xx).
    """
    body = encode_json({"uri": file.uri, "size_bytes": file.size_bytes, "fields": file.fields})
    server, client = describe_server(file.rule.url), HttpClient(connect_s=WEBHOOK_TIMEOUT_S, read_s=WEBHOOK_TIMEOUT_S)
    response = client.post(file.rule.url, body, {"Content-Type": "application/json"})
    if 400 <= response.status < 500 and response.status not in {408, 429}:
        raise PayloadError(f"{server} refuses the file: HTTP {response.status}")
    if not response.is_ok:
        raise StoreError(
            f"{server}: HTTP {response.status}" if response.status else f"{server} does not respond: {response.text}"
        )
