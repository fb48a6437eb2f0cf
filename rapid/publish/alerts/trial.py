"""Send a test alert that has everything that a real one has, so that a receiver refuses the test if it would refuse those."""

from dataclasses import replace

import numpy as np
from PIL import Image

from rapid.alerts.messages import Status
from rapid.alerts.receivers import Receiver
from rapid.base.runtime.clock import utc_now
from rapid.errors import RapidError
from rapid.publish.alerts.attempt import attempt_delivery
from rapid.publish.alerts.compose import MAX_IMAGE_SIDE_PX, AlertMessageComposer, encode_picture
from rapid.publish.alerts.decide import RESOLVED_STATE, Notification
from rapid.stores.alerts.models import Alert, AlertCondition, Severity

NUMBERS = {"Exposure": "none, this is a test", "FWHM": "1.00″"}

LINKED_PICTURE = "/static/test_alert.png"
"""The picture on the display to which a test alert links."""


def make_picture() -> bytes:
    """Return a JPEG of noise, which has the size of an exposure's picture."""
    noise = np.random.default_rng(0).normal(60, 15, (MAX_IMAGE_SIDE_PX, MAX_IMAGE_SIDE_PX))
    return encode_picture(Image.fromarray(noise.clip(0, 255).astype(np.uint8)))


def try_receiver(receiver: Receiver, *, camera: str, display_url: str, by: str) -> tuple[bool, list[str]]:
    """Send a test alert of the lowest severity that a receiver gets. Return whether it arrived, and the lines of a report."""
    severity = Severity.WARNING if receiver.threshold is Severity.NONE else receiver.threshold
    action = "No action is needed."
    condition = AlertCondition(
        key="test",
        rule="test",
        severity=severity,
        text=f"This is a test by {by}. Nothing is wrong. {action}",
        action=action,
    )
    alert = Alert(id=0, camera=camera, problem=condition, begun_at=utc_now())
    compose = AlertMessageComposer(display_url).compose
    trigger = replace(
        compose(alert, Notification(Status.TRIGGER, severity), receiver_key=receiver.key, sent=None),
        numbers=NUMBERS,
        picture_url=display_url and display_url.rstrip("/") + LINKED_PICTURE,
        read_picture=make_picture,
    )
    resolution = compose(alert, Notification(Status.RESOLVE, RESOLVED_STATE), receiver_key=receiver.key, sent=severity)
    try:
        outcome = attempt_delivery(receiver, trigger, receiver.recipients)
        if receiver.keeps_incidents:  # a pager would keep the incident open
            attempt_delivery(receiver, resolution, receiver.recipients)
    except RapidError as error:
        return False, [f"NOT sent: {error.message}"]
    if outcome.refused_recipients:
        return False, [f"NOT sent to {name}: {reason}" for name, reason in outcome.refused_recipients.items()]
    return True, [f"sent without its picture: {outcome.picture_error}" if outcome.picture_error else "sent"]
