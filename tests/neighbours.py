"""`make neighbours`: run the tests that use the observatory's own programs. A skip fails. Arguments go to pytest.

The programs are cloned, unless ``REPOSITORIES`` names a folder with clones of them.
"""

import os
import subprocess
import sys
from pathlib import Path

from tests.rehearsal.checkouts import PREPARED, SOURCES, find_clone, prepare
from tests.run_all import ROOT, has_postgres, install_from_debian

NEIGHBOURS = SOURCES | {"EXTERNALSCRIPTS": ("lsst-ts/ts_externalscripts", "34c0557")}
FACTS = {
    "OBS_LSST": "lsst/obs_lsst",
    "RUBINTV_PRODUCTION": "lsst-so/rubintv_production",
    "SDM_SCHEMAS": "lsst/sdm_schemas",
}
"""The repositories whose newest commits have facts that we have copied."""

CLONE_TIMEOUT_S = 900.0
TESTS = (
    "tests/integration/rapid/test_rubin_facts.py",
    "tests/integration/rapid/coordination/control/test_neighbour_logins.py",
    "tests/integration/rapid/head/requests/test_real_ocps.py",
    "tests/integration/rapid/publish/test_pointing_offsets.py",
    "tests/integration/rapid/publish/test_real_consdb.py",
    "tests/integration/rapid/publish/test_real_mtaos.py",
    "tests/integration/rapid/publish/test_real_rubintv.py",
    "tests/system/rapid/publish/test_real_rubintv_channels.py",
)
NEEDS_BUILT_PAGES = "tests/integration/rapid/publish/test_real_rubintv.py::test_rubintv_shows_our_night_on_every_page"


def clone_neighbours() -> Path:
    """Clone the repositories that are not yet in the cache, update those of `FACTS`, and return their folder."""
    folder = PREPARED / "clones"
    for repository in {*FACTS.values(), *(repository for repository, _ in NEIGHBOURS.values())}:
        if not (clone := folder / repository.replace("/", "+")).exists():
            command = ["git", "clone", "--bare", f"https://github.com/{repository}", clone]
            subprocess.run(command, check=True, timeout=CLONE_TIMEOUT_S)
        elif repository in FACTS.values():
            command = ["git", "-C", clone, "fetch", "origin", "+refs/heads/*:refs/heads/*"]
            subprocess.run(command, check=True, timeout=CLONE_TIMEOUT_S)
    return folder


if __name__ == "__main__":
    if not has_postgres():
        install_from_debian(["postgresql"])
    clones = Path(os.environ.get("REPOSITORIES") or clone_neighbours())
    os.environ |= prepare(clones, NEIGHBOURS)
    os.environ |= {f"{name}_CLONE": str(find_clone(clones, repository, "HEAD")) for name, repository in FACTS.items()}
    pytest = [sys.executable, "-m", "pytest", "-ptests.support.no_skips", f"--deselect={NEEDS_BUILT_PAGES}"]
    sys.exit(subprocess.call([*pytest, *TESTS, *sys.argv[1:]], cwd=ROOT))
