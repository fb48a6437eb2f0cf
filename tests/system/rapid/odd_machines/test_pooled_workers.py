"""One pooled worker is odd: no CCD is lost, no grade changes, and one warning names it."""

import pytest

from tests.support.system.trials import ODD_WAYS, check_odd_process

pytestmark = [pytest.mark.slow("starts eight roles, and a warning takes half a minute"), pytest.mark.timeout(900)]

WAYS = [way for way in ODD_WAYS if way[0].startswith("worker")]


@pytest.mark.parametrize(("odd", "way", "reason"), WAYS, ids=[way for _, way, _ in WAYS])
def test_an_odd_worker_spoils_nothing_and_is_named(fleet, closed_port, odd, way, reason):
    check_odd_process(fleet, closed_port, odd, way, reason, is_pinned=False)
