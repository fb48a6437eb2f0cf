"""The table of causes is complete and consistent, and its actions are safe."""

import re
from string import Formatter

import pytest

from payloads.verdict.causes import CauseKind, Role
from payloads.verdict.rules import RULES

DANGEROUS_ADVICE_PATTERN = re.compile(
    r"\b(power|reset|restart|reboot|switch|unplug|disable|override|force|delete|remove|open the|by hand)\b",
    re.IGNORECASE,
)
MESSAGES = {f"{kind}.{variant}": message for kind in CauseKind for variant, message in kind.spec.messages.items()}


def test_every_cause_of_a_sky_exposure_has_a_function():
    assert set(CauseKind) - set(RULES) == {CauseKind.CALIBRATION, CauseKind.SITE_LIMIT}


@pytest.mark.parametrize("kind", CauseKind)
def test_a_cause_that_gives_way_within_its_group_has_a_group(kind):
    assert kind.spec.group is not None or kind.spec.role not in {Role.GENERAL, Role.DECLARED}


@pytest.mark.parametrize("name", MESSAGES)
def test_a_message_is_a_sentence_and_its_action_is_safe(name):
    text, action, *_ = MESSAGES[name]
    assert text[0].isupper() or text[0] == "{"
    assert not text.endswith(".")
    assert not action or action.endswith(".")
    assert not DANGEROUS_ADVICE_PATTERN.search(action)
    # Only the fitted focus offset moves anything by a number.
    assert ("move" in {field for _, field, _, _ in Formatter().parse(action)}) == (name == "focus.move")
