"""A notification about an alert or a night, independent of the channel (mail, chat, pager) that formats and sends it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from rapid.stores.alerts.models import Alert, Severity

__all__ = ["Message", "ReportMessage", "Status"]


class Status(StrEnum):
    """The reason for a notification."""

    TRIGGER = "trigger"
    """The alert has started to fire, or has become more severe."""

    UPDATE = "update"
    """The final verdict follows the provisional one that triggered the alert."""

    ACKNOWLEDGE = "acknowledge"
    RESOLVE = "resolve"

    SILENCE = "silence"
    """A silence has begun for a firing alert. Only channels with ``follows_silences`` get this."""

    @property
    def participle(self) -> str:
        """What has happened to the alert, such as ``resolved``; empty if it is firing."""
        return "" if self.is_firing else f"{self.value}d"

    @property
    def is_firing(self) -> bool:
        """Whether the message describes the problem."""
        return self in {Status.TRIGGER, Status.UPDATE}


@dataclass(frozen=True)
class Message:
    """One notification. All texts are plain text.

    Attributes
    ----------
    id
        The same in every attempt to deliver this message, so that a service can drop a repetition.
    incident_id
        The same in all messages about this alert.
    subject
        One short line: camera, severity and problem.
    sentence
        The problem and the advised action; in a follow-up message, what has changed.
    cause, action
        The two parts of ``sentence``. Only a firing alert has an action, so that nobody carries it out twice.
    numbers
        The key numbers with their units, by title.
    url, picture_url
        The URLs of the alert's page and of the exposure's preview image on the display; empty if there is none.
    read_picture
        Returns the exposure's preview image as a JPEG file, or None.
    previous_severity
        The severity in the last message to this receiver; None if this is the first one.
    was_silenced
        Whether the last message to this receiver had the status `Status.SILENCE`.
    """

    alert: Alert
    status: Status
    id: str
    incident_id: str
    subject: str
    sentence: str
    cause: str
    action: str = ""
    numbers: Mapping[str, str] = field(default_factory=dict)
    url: str = ""
    picture_url: str = ""
    read_picture: Callable[[], bytes | None] = lambda: None
    previous_severity: Severity | None = None
    was_silenced: bool = False

    @property
    def severity(self) -> Severity:
        """The alert's severity."""
        return self.alert.problem.severity

    @property
    def text(self) -> str:
        """Camera, state and `sentence` in one line."""
        return f"{self.alert.camera}, {self.status.participle or self.severity}: {self.sentence}"

    @property
    def body(self) -> str:
        """Cause, action, numbers and link, as paragraphs."""
        numbers = "\n".join(f"{title}: {value}" for title, value in self.numbers.items())
        return "\n\n".join(filter(None, (self.cause, self.action and f"Action: {self.action}", numbers, self.url)))


@dataclass(frozen=True)
class ReportMessage:
    """The report of a night that has ended.

    Attributes
    ----------
    id
        The same in every attempt to deliver this message, so that a service can drop a repetition.
    summary
        The night in three sentences, and anything that needs attention, as one paragraph of plain text.
    text
        The report as plain text with aligned tables.
    html
        The whole report, as one file that loads nothing else.
    url
        The URL of the report on the display; empty if there is none.
    """

    id: str
    camera: str
    day_obs: int
    subject: str
    summary: str
    text: str
    html: str
    url: str = ""

    @property
    def file_name(self) -> str:
        """The name under which `html` is attached."""
        return f"{self.camera}_{self.day_obs}_report.html"
