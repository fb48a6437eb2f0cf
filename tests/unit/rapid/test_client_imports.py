"""Scripts install the client with redis and pydantic only."""

import subprocess
import sys

from tests.support.waiting import TIMEOUT_S

OTHER_PACKAGES = {"astropy", "numpy", "sqlalchemy", "structlog", "yaml"}


def test_the_client_imports_no_other_package():
    program = "import sys, rapid.client; print(*sys.modules)"
    done = subprocess.run(
        [sys.executable, "-c", program], capture_output=True, text=True, timeout=TIMEOUT_S, check=True
    )
    assert not OTHER_PACKAGES.intersection(done.stdout.split())
