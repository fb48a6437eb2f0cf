"""A generic webhook: a JSON document, or a body that the site writes as a template."""

import json
from collections.abc import Callable, Mapping, Sequence
from string import Template
from typing import Any, ClassVar

from pydantic import Field, JsonValue, field_validator

from rapid.alerts.messages import Message, ReportMessage
from rapid.alerts.receivers import WebAddress
from rapid.base.text.known_names import resolve_name
from rapid.publish.alerts.channels.web import WebReceiver

FIELD_GETTERS: dict[str, Callable[[Message], Any]] = {
    "text": lambda message: message.text,
    "url": lambda message: message.url,
    "alert_id": lambda message: message.alert.id,
    "status": lambda message: message.status.value,
    "severity": lambda message: message.severity.value,
    "camera": lambda message: message.alert.camera,
    "rule": lambda message: message.alert.problem.rule,
    "exposure_id": lambda message: message.alert.problem.exposure_id,
    "incident_id": lambda message: message.incident_id,
    "subject": lambda message: message.subject,
    "cause": lambda message: message.cause,
    "action": lambda message: message.action,
    "numbers": lambda message: dict(message.numbers),
    "body": lambda message: message.body,
    "picture_url": lambda message: message.picture_url,
}
"""The fields of the default document, which are also the placeholders of a template."""


class Webhook(WebReceiver):
    """A service that receives each alert as an HTTP POST."""

    keeps_incidents: ClassVar[bool] = True

    webhook: WebAddress = Field(repr=False)
    template: JsonValue = Field(
        default=None, repr=False, description="A mapping or list to send as JSON, or a text; $name inserts a field."
    )

    @field_validator("template")
    @classmethod
    def _validate_placeholders(cls, template: JsonValue) -> JsonValue:
        def check(text: str) -> str:
            if not Template(text).is_valid():
                raise ValueError("has a $ without a name; write $$ for a literal dollar sign")
            if "{{" in text:
                raise ValueError("has {{ }}; write a placeholder as $subject or ${subject}")
            for name in Template(text).get_identifiers():
                resolve_name(name, list(FIELD_GETTERS), what="placeholder")
            return text

        if isinstance(template, str) and template.lstrip().startswith(('{"', "{ ", "{\n", "[{")):
            try:
                template = json.loads(template)  # so that the inserted texts are escaped
            except ValueError:
                raise ValueError(
                    'is not valid JSON; put each placeholder in quotes, as in {"id": "$alert_id"}'
                ) from None
        _map_strings(template, check)
        return template

    def make_document(self, message: Message) -> dict[str, Any]:
        """Return the fields of the message."""
        return {name: read(message) for name, read in FIELD_GETTERS.items()}

    def send(self, message: Message) -> None:
        """Post the document, or the filled template."""
        self._post_fields(self.make_document(message), message)

    def send_report(self, report: ReportMessage, recipients: Sequence[str]) -> Mapping[str, str]:  # noqa: ARG002 - it has one recipient
        """Post a document with the status ``report``. In a template, the placeholders that only alerts have are empty."""
        fields = {"status": "report", "camera": report.camera, "day_obs": report.day_obs, "subject": report.subject}
        fields |= {"text": report.summary, "body": report.text, "url": report.url, "html": report.html}
        self._post_fields(fields if self.template is None else dict.fromkeys(FIELD_GETTERS, "") | fields, report)
        return {}

    def _post_fields(self, fields: dict[str, Any], message: Message | ReportMessage) -> None:
        if isinstance(self.template, str):
            headers = {"Content-Type": "text/plain; charset=utf-8"} | self.headers
            body = Template(self.template).substitute(fields).encode()
            self.model_copy(update={"headers": headers}).request("POST", self.webhook, body, message)
        else:
            document = (
                fields
                if self.template is None
                else _map_strings(self.template, lambda text: _fill_placeholders(text, fields))
            )
            self.post(self.webhook, document, message)


def _fill_placeholders(text: str, fields: dict[str, Any]) -> Any:
    """Return a text with its placeholders filled. A placeholder that stands alone keeps the type of its field.

    Examples
    --------
    >>> _fill_placeholders("$alert_id", {"alert_id": 7}), _fill_placeholders("rapid-${alert_id}", {"alert_id": 7})
    (7, 'rapid-7')
    """
    return fields[text[1:]] if text.startswith("$") and text[1:] in fields else Template(text).substitute(fields)


def _map_strings(node: JsonValue, convert: Callable[[str], Any]) -> Any:
    if isinstance(node, dict):
        return {key: _map_strings(value, convert) for key, value in node.items()}
    if isinstance(node, list):
        return [_map_strings(value, convert) for value in node]
    return convert(node) if isinstance(node, str) else node
