"""Fixtures that run the roles of a small camera as real processes on a real Valkey, and wait for their events."""

import pytest

from tests.support.system.roles import roles as roles


@pytest.fixture
def detectors() -> str:
    """Return the selection of the small camera's detectors. A test module may override it with fewer."""
    return "R22"
