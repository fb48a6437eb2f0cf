"""Installs the worked example of docs/howto/payloads.md into a separate folder, as its user would."""

import os

import pytest

from tests.support.examples.examples import EXAMPLES, install


@pytest.fixture(scope="session")
def allsky(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Environment of a machine on which the example is installed."""
    folder = tmp_path_factory.mktemp("allsky")
    install(EXAMPLES / "allsky_quicklook", folder / "site-packages", folder)
    return dict(os.environ) | {"PYTHONPATH": str(folder / "site-packages")}
