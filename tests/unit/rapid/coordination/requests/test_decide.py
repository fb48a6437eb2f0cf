"""Which exposures belong to a request, and which will never come."""

import pytest

from rapid.coordination.requests.decide import (
    ExposureMetadata,
    decide_state,
    explain_permanently_missing,
    find_members,
    has_newer_exposure_arrived,
    may_belong,
)
from rapid.coordination.requests.models import RequestState
from rapid.coordination.requests.selection import Selection

EXPOSURE_ID_BASE = 2026112000000


def make_metadata(*items):
    return {EXPOSURE_ID_BASE + n: ExposureMetadata(EXPOSURE_ID_BASE + n, kind, *rest) for n, kind, *rest in items}


def make_selection(**fields):
    return Selection.model_validate(fields)


KNOWN_EXPOSURES = make_metadata(
    (1, "bias", "a", 1, 3), (2, "bias", "a", 2, 3), (3, "science", "a", 1, 1), (4, "bias", "b"), (5, "focus", "c", 2, 3)
)


@pytest.mark.parametrize(
    ("selection", "members", "missing", "n_wanted"),
    [
        ({"exposures": [EXPOSURE_ID_BASE + 2, EXPOSURE_ID_BASE + 9]}, (2,), (9,), 2),
        ({"group": {"group_id": "a", "image_type": "bias"}}, (1, 2), (), 3),
        ({"group": {"group_id": "a", "image_type": "bias", "n": 2}}, (1, 2), (), 2),
        ({"group": {"group_id": "b"}}, (4,), (), 1),
        ({"group": {"group_id": "z"}}, (), (), None),
        ({"next": {"n": 2, "image_type": "bias"}}, (2, 4), (), 2),
        ({"next": {"n": 9}}, (2, 3, 4, 5), (), 9),
        ({"sequence": {"of": EXPOSURE_ID_BASE + 5}}, (4, 5), (6,), 3),
        ({"sequence": {"of": EXPOSURE_ID_BASE + 3}}, (3,), (), 1),
        ({"sequence": {"of": EXPOSURE_ID_BASE + 8}}, (), (8,), None),
    ],
)  # fmt: skip
def test_the_members_of_each_kind_of_selection_are_found(selection, members, missing, n_wanted):
    membership = find_members(make_selection(**selection), KNOWN_EXPOSURES, after=(EXPOSURE_ID_BASE + 1) % 10**12)
    assert membership.members == tuple(EXPOSURE_ID_BASE + n for n in members)
    assert membership.missing == tuple(EXPOSURE_ID_BASE + n for n in missing)
    assert membership.n_wanted == n_wanted
    for n in members:
        assert (
            may_belong(
                make_selection(**selection),
                KNOWN_EXPOSURES[EXPOSURE_ID_BASE + n],
                after=(EXPOSURE_ID_BASE + 1) % 10**12,
                chosen=(),
            )
            or n == 4
        )


def test_a_late_exposure_does_not_displace_one_of_the_next_exposures():
    chosen = (EXPOSURE_ID_BASE + 4,)
    membership = find_members(make_selection(next={"n": 2}), KNOWN_EXPOSURES, after=0, chosen=chosen)
    assert membership.members == (EXPOSURE_ID_BASE + 4, EXPOSURE_ID_BASE + 1)


@pytest.mark.parametrize(
    ("exposure_id", "newest", "reason"),
    [
        (EXPOSURE_ID_BASE + 7, EXPOSURE_ID_BASE + 5, None),
        (EXPOSURE_ID_BASE + 3, EXPOSURE_ID_BASE + 5, None),
        (2026111900003, EXPOSURE_ID_BASE + 5, "is over"),
        (2026112100001, EXPOSURE_ID_BASE + 5, None),
        (2026112500001, EXPOSURE_ID_BASE + 5, "has not begun"),
        (2026113100001, EXPOSURE_ID_BASE + 5, "is not a date"),
        (7, EXPOSURE_ID_BASE + 5, "is not a date"),
        (2020010100001, None, None),
        (3026112000007, EXPOSURE_ID_BASE + 5, None),
    ],
    ids=["the next", "an overtaken one", "of last night", "of tomorrow", "of next week", "no date", "no day", "nothing known", "simulated"],
)  # fmt: skip
def test_exposures_that_cannot_arrive_are_recognised(exposure_id, newest, reason):
    order = None if newest is None else newest % 10**12
    explanation = explain_permanently_missing(exposure_id, newest=order, today=20261120)
    assert (explanation is None) if reason is None else reason in explanation


def test_an_exposure_older_than_the_newest_is_overtaken():
    assert has_newer_exposure_arrived(EXPOSURE_ID_BASE + 3, newest=(EXPOSURE_ID_BASE + 5) % 10**12)
    assert not has_newer_exposure_arrived(EXPOSURE_ID_BASE + 6, newest=(EXPOSURE_ID_BASE + 5) % 10**12)
    assert not has_newer_exposure_arrived(EXPOSURE_ID_BASE + 3, newest=None)


@pytest.mark.parametrize(
    ("is_complete", "n_targets", "n_ended", "state"),
    [
        (False, 0, 0, RequestState.WAITING),
        (False, 2, 2, RequestState.WAITING),
        (False, 2, 1, RequestState.RUNNING),
        (True, 2, 2, RequestState.RUNNING),
    ],
)
def test_the_state_follows_from_the_batches(is_complete, n_targets, n_ended, state):
    assert decide_state(is_complete=is_complete, n_targets=n_targets, n_ended=n_ended) is state
