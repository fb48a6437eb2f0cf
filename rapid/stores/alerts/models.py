"""Problems, and the alerts that they raise."""

from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum
from operator import not_
from typing import Any

from pydantic import ConfigDict, Field

from payloads.verdict.verdict import Action, recall_advice
from rapid.base.text.plain_text import collapse_whitespace
from rapid.documents import FrozenModel
from rapid.stores.results.models import Scalar

MAX_READINGS = 100
"""Maximum number of readings that a rule keeps, and that the report of an alert shows."""


class Severity(StrEnum):
    """The urgency of a problem. The levels are those of Watcher, the alarm system of the Rubin Observatory."""

    NONE = "none"
    """The alert is listed, but nobody is notified."""

    WARNING = "warning"
    """The problem degrades the data."""

    SERIOUS = "serious"
    """The problem persists, or spoils most of the data."""

    CRITICAL = "critical"
    """Nothing is processed, or data will be lost."""

    @classmethod
    def _missing_(cls, value: object) -> "Severity | None":
        return cls.__members__.get(str(value).upper())  # the Watcher writes them in capitals

    @property
    def rank(self) -> int:
        """Its position in the order of urgency, from 0 for the least urgent."""
        return list(Severity).index(self)


class Resolution(StrEnum):
    """Why an alert has stopped firing."""

    RECOVERED = "recovered"
    """New readings show that the problem is over."""

    CORRECTED = "corrected"
    """A later summary of the same exposure does not show the problem."""

    EXPIRED = "expired"
    """There were no new readings for a long time. The problem may still exist."""

    NOT_OBSERVING = "not_observing"
    """The night was paused or ended."""


class Reading(FrozenModel):
    """One value of the quantity that a rule watches, with its time."""

    at: datetime = Field(description="UTC.")
    value: Scalar
    exposure_id: int | None = None
    detail: str = Field(default="", description="A description, such as the verdict on the exposure.")


class Order(Action):
    """An action that an alert asks for."""

    carried_out_in: int = Field(
        default=0, description="The newest exposure that shows an earlier order of this code carried out; 0 for none."
    )
    exposed_at: datetime | None = Field(default=None, description="UTC; the start of the exposure that calls for it.")
    acknowledged_at: datetime | None = Field(default=None, description="UTC; null unless it is acknowledged.")

    def is_covered_by(self, acknowledged: "Order") -> bool:
        """Return whether an acknowledged order replaces it.

        That is so if it only repeats one that nobody has carried out since. It is also so for any move from an exposure
        that had begun when a move was acknowledged, because that exposure cannot show the outcome.
        """
        is_move = self.value is not None and self.code == acknowledged.code
        if (
            is_move
            and self.exposed_at
            and acknowledged.acknowledged_at
            and self.exposed_at < acknowledged.acknowledged_at
        ):
            return True
        return self.repeats(acknowledged) and self.carried_out_in in {0, acknowledged.carried_out_in}


class AlertCondition(FrozenModel):
    """A problem that a rule currently detects.

    An alert keeps firing as long as a problem with the same key is detected, even if its text changes.
    """

    key: str = Field(
        max_length=200, description="Identifies the problem, such as ``exposures``, ``failed_calibration: flat``."
    )
    rule: str = Field(default="", description="The rule that describes it.")
    subject: str = Field(default="", description="The disk or image type, if the rule watches several.")
    title: str = Field(default="", description="For a rule on causes: the title of the newest one, as in the verdict.")
    severity: Severity
    text: str = Field(description="One or two sentences: what is wrong, and what to do.")
    exposure_id: int | None = Field(default=None, description="The newest exposure that shows it.")
    exposures: tuple[int, ...] = Field(default=(), description="The exposures since the last good one.")
    quantity: str = Field(default="", description="The name of the rule's values.")
    limits: tuple[float, ...] = ()
    readings: tuple[Reading, ...] = Field(default=(), description="The newest values; left out in lists of alerts.")
    action: str = Field(
        default="", description="The end of the text that says what to do; empty once that is outdated."
    )
    orders: tuple[Order, ...] = Field(default=(), description="The parts of `action`, with their codes and values.")
    components: tuple[str, ...] = Field(default=(), description="The amplifiers that it is about.")
    last_met_at: datetime | None = Field(default=None, description="UTC; the newest reading that met the condition.")
    is_provisional: bool = Field(default=False, description="Whether it rests on a provisional verdict.")
    is_recovering: bool = Field(
        default=False, description="Whether the newest reading counts towards resolving the alert."
    )
    is_relapse: bool = Field(default=False, description="Whether it has returned after its alert was resolved.")

    @property
    def group(self) -> str:
        """The key without the subject."""
        return self.key.partition(": ")[0]

    def split_text(self) -> tuple[str, str]:
        """Return what is wrong, and what to do."""
        cause, _, action = self.text.partition(" Action: ")  # A stored alert may have a verdict's action only here.
        if action or not self.action:
            return cause, action
        return collapse_whitespace(self.text.replace(self.action, "")), self.action

    def as_history(self) -> "AlertCondition":
        """Return the problem with its action in the past tense, so that nobody carries it out twice."""
        return self.model_copy(update={"text": recall_advice(*self.split_text()), "action": "", "orders": ()})

    def without_orders(self, past: Sequence[Order]) -> "AlertCondition":
        """Return the problem with some of its orders in the past tense."""
        due = tuple(order for order in self.orders if order not in past)
        if not due:
            return self.as_history()

        cause, _ = self.split_text()
        action = join_actions(due)
        text = f"{recall_advice(cause, join_actions(past))} Action: {action}"
        return self.model_copy(update={"text": text, "action": action, "orders": due})


def join_actions(actions: Sequence[Action]) -> str:
    """Return the sentences of some actions as one text."""
    return " ".join(action.text for action in actions)


class Silence(FrozenModel):
    """A period in which some alerts notify nobody."""

    id: int
    matches: str = Field(description="The key of a problem, the name of a rule, or ``*`` for all alerts.")
    by: str
    reason: str
    starts_at: datetime = Field(description="UTC.")
    ends_at: datetime = Field(description="UTC.")

    def covers(self, problem: AlertCondition, moment: datetime) -> bool:
        """Return whether it applies to a problem at a moment."""
        return self.starts_at <= moment < self.ends_at and self.matches in {
            "*",
            problem.key,
            problem.group,
            problem.rule,
        }

    def to_event(self) -> dict[str, Any]:
        """Return the data of its event in Redis."""
        return {"what": "silence", "status": "silence", "silence": self.id}


class Alert(FrozenModel):
    """One episode of a problem, and who has acknowledged it."""

    model_config = ConfigDict(serialize_by_alias=True, validate_by_name=True)

    id: int
    camera: str
    problem: AlertCondition = Field(alias="trouble", description="The problem that the alert is about.")
    begun_at: datetime = Field(description="UTC.")
    day_obs: int | None = Field(default=None, description="The night being observed or replayed when it began.")
    request_id: str | None = Field(default=None, description="Id of the request for the analysis that it started.")
    resolved_at: datetime | None = Field(
        default=None, alias="over_at", description="When it was resolved, UTC; None while it is firing."
    )
    acknowledged_by: str = Field(
        default="", alias="seen_by", description="Name of the first person who has acknowledged it."
    )
    seen_at: datetime | None = Field(default=None, description="When it was acknowledged, UTC.")
    acknowledged_action: str = Field(default="", description="The action that it gave when it was acknowledged.")
    acknowledged_orders: tuple[Order, ...] = Field(
        default=(), description="The acknowledged orders, with their last values."
    )
    resolution: Resolution | None = Field(default=None, description="Why it has stopped firing.")
    reopened_at: datetime | None = Field(default=None, description="UTC; when it fired again in the same episode.")
    raised_at: datetime | None = Field(default=None, description="UTC; when its severity last rose.")
    first_key: str = Field(default="", description="Its key before the final verdict named the cause, if it differs.")
    n_revisions: int = Field(
        default=0, exclude_if=not_, description="How often an override, an exclusion or a limit has reworded it."
    )
    silence: Silence | None = Field(default=None, description="The silence that suppresses it; looked up on reading.")

    @property
    def is_open(self) -> bool:
        """Whether it is firing."""
        return self.resolved_at is None

    @property
    def status(self) -> str:
        """Its state as paging services name it."""
        return "trigger" if self.is_open else "resolve"

    def continued(self, problem: AlertCondition, *, now: datetime) -> "Alert":
        """Return the alert updated with the current problem. It keeps its highest severity; a higher one notifies again.

        The acknowledged orders stay so even then, because somebody may be carrying them out.
        """
        changes: dict[str, Any] = {"first_key": self.problem.key} if problem.key != self.problem.key else {}
        if problem.severity.rank > self.problem.severity.rank:
            changes |= {"acknowledged_by": "", "seen_at": None, "acknowledged_action": "", "raised_at": now}
        else:
            problem = problem.model_copy(update={"severity": self.problem.severity})
        return self.model_copy(update={"problem": problem, **changes})

    def as_history(self) -> "Alert":
        """Return the alert with its action in the past tense."""
        return self.model_copy(update={"problem": self.problem.as_history()})

    def as_shown(self) -> "Alert":
        """Return the alert for a reader. An order that somebody has acknowledged is history, but a new one is not."""
        if not self.acknowledged_orders:  # Only the sentence is stored.
            _, action = self.problem.split_text()
            return self.as_history() if action and action == self.acknowledged_action else self

        past = [order for order in self.problem.orders if any(map(order.is_covered_by, self.acknowledged_orders))]
        return self.model_copy(update={"problem": self.problem.without_orders(past)}) if past else self

    def covers(self, order: Order, exposure_id: int) -> bool:
        """Return whether somebody has acknowledged in this alert what an exposure calls for."""
        problem = self.problem
        if not self.is_open:  # Only an exposure that cannot show the outcome still calls for the same.
            is_earlier = order.exposed_at and self.seen_at and order.exposed_at < self.seen_at
            is_same = problem.exposure_id == exposure_id or bool(is_earlier)
            return is_same and any(map(order.is_covered_by, self.acknowledged_orders))
        if order.names and set(order.names) <= set(problem.components):
            return bool(self.acknowledged_orders)
        if problem.exposure_id == exposure_id:  # Its own order knows whether an earlier one was carried out.
            order = next((own for own in problem.orders if own.code == order.code), order)
        elif problem.is_recovering:
            return False
        return any(map(order.is_covered_by, self.acknowledged_orders))

    def acknowledged(self, *, by: str, now: datetime) -> "Alert":
        """Return the alert acknowledged with its present orders. It keeps the name and time of the first person."""
        _, action = self.problem.split_text()
        due = [order.model_copy(update={"acknowledged_at": now}) for order in self.as_shown().problem.orders]
        newest = {(order.code, order.names, order.direction): order for order in (*self.acknowledged_orders, *due)}
        changes = {
            "acknowledged_by": self.acknowledged_by or by,
            "seen_at": self.seen_at or now,
            "acknowledged_action": action or self.acknowledged_action,
            "acknowledged_orders": tuple(newest.values()),
        }
        return self.model_copy(update=changes)

    def with_moves_of(self, others: Sequence["Alert"]) -> "Alert":
        """Return the alert with the acknowledgements of its moves that somebody has given elsewhere, as on an exposure."""
        due = [order for order in self.problem.orders if order.value is not None]
        given = (
            past
            for order in due
            if not any(map(order.is_covered_by, self.acknowledged_orders))
            for other in others
            if other.id != self.id and other.covers(order, self.problem.exposure_id or 0)
            for past in other.acknowledged_orders
            if order.is_covered_by(past)
        )
        return self.model_copy(
            update={"acknowledged_orders": tuple(dict.fromkeys((*self.acknowledged_orders, *given)))}
        )

    def with_analysis(self, request_id: str) -> "Alert":
        """Return the alert with the request for its analysis, unless it has one."""
        return self.model_copy(update={"request_id": self.request_id or request_id})

    def reopened(self, problem: AlertCondition, *, now: datetime) -> "Alert":
        """Return the alert firing again, with the severity of the relapse."""
        changes = {
            "problem": problem,
            "resolved_at": None,
            "resolution": None,
            "reopened_at": now,
            "raised_at": now,
            "acknowledged_action": "",
            "acknowledged_orders": (),
        }
        return self.continued(problem, now=now).model_copy(update=changes)

    def to_event(self, status: str) -> dict[str, Any]:
        """Return the data of its event in Redis: ``trigger``, ``update``, ``final``, ``seen`` or ``resolve``."""
        return {
            "what": "alert",
            "alert": self.id,
            "status": status,
            **self.problem.model_dump(mode="json", include={"rule", "severity", "text"}),
        }
