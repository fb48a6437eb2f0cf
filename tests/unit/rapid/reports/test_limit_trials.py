"""A limit is suggested only if it explains the observers' overrides."""

import pytest

from payloads.verdict.grades import Judgement, LimitedQuantity
from rapid.reports.limit_trials import suggest_limit

VALUES = {
    LimitedQuantity.IMAGE_QUALITY: (2.0, 2.1, 2.2, 2.3, 2.4, 2.5, 2.6, 3.0, 3.1, 3.2, 3.3),
    LimitedQuantity.TRANSPARENCY: (0.99, 0.8, 0.82, 0.84, 0.98, 0.97, 1.01, 0.96, 0.95, 1.02, 1.0),
    LimitedQuantity.SKY: (1.06, 1.0, 1.01, 1.02, 1.07, 1.08, 1.0, 1.03, 1.04, 1.0, 1.0),
}
BY_EXPOSURE = {quantity: dict(enumerate(values)) for quantity, values in VALUES.items()}


@pytest.mark.parametrize(
    ("bad", "good", "expected"),
    [
        pytest.param((7, 8, 9), (), ("image_quality", 2.8, [7, 8, 9, 10]), id="soft stars"),
        pytest.param((1, 2, 3), (), ("transparency", 0.9, [1, 2, 3]), id="cloud"),
        pytest.param((0, 4, 5), (), None, id="a sky that is hardly brighter"),
        pytest.param((8, 9), (), None, id="too few overrides"),
        pytest.param((7, 8, 9), (10,), None, id="a softer one was kept"),
        pytest.param((1, 4, 9), (), None, id="nothing in common"),
    ],
)
def test_the_suggested_limit(bad, good, expected):
    grades = dict.fromkeys(bad, Judgement.BAD) | dict.fromkeys(good, Judgement.GOOD)
    trial = suggest_limit(BY_EXPOSURE, grades, frozenset(grades))
    assert (trial and (trial.requirement, trial.limit, trial.rejected)) == expected
