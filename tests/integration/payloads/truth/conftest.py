"""Simulated instruments that the tests of this folder share, because their calibs and baselines take long to make."""

from collections.abc import Iterator

import pytest

from tests.support.changed_exposures import Telescope
from tests.support.small_field import SmallField
from tests.support.truth.observatory import Observatory, make_observatory


@pytest.fixture(scope="package")
def observatory(tmp_path_factory) -> Iterator[Observatory]:
    """The observatory. Its camera is a site camera, so it must not outlive the tests of this folder."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        yield make_observatory(tmp_path_factory.mktemp("camera"), monkeypatch)


@pytest.fixture(scope="package")
def telescope(tmp_path_factory) -> Telescope:
    """A telescope that keeps the untouched exposures from which baselines are learned."""
    return Telescope(SmallField(tmp_path_factory.mktemp("field")))
