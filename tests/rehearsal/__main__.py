"""`make rehearsal`: play `tests.rehearsal.scenarios` against the chart, first as processes and then on two real nodes.

A first argument ``processes`` or ``cluster`` selects one stage. The others go to pytest. If ``REPOSITORIES`` names a
folder with clones of the observatory's programs, their checkouts and environments are prepared from it.
"""

import os
import subprocess
import sys
from pathlib import Path

from tests.cluster.__main__ import main as run_on_cluster
from tests.cluster.control_plane import missing_programs
from tests.cluster.image_store import build_rehearsal_images
from tests.rehearsal.checkouts import VARIABLES, prepare
from tests.run_all import CONTROL_PLANE, PROGRAMS, ROOT, install_from_conda_forge, install_from_debian

STAGES = ("processes", "cluster")
SCENARIOS = "tests/rehearsal/scenarios.py"
MEMORY_BYTES = 14 * 10**9
"""For the cluster, in which each role has a standby, and the observatory's programs."""


def run_stage(stage: str, arguments: list[str]) -> int:
    """Run one stage; return its exit status."""
    os.environ["REHEARSAL_STAGE"] = stage
    if stage == "cluster":
        return run_on_cluster(
            ["-s", *arguments], scenarios=SCENARIOS, make_images=build_rehearsal_images, memory_bytes=MEMORY_BYTES
        )
    pytest = [sys.executable, "-m", "pytest", "--noconftest", "-xsv", "--durations=0"]
    return subprocess.run([*pytest, SCENARIOS, *arguments], cwd=ROOT, check=False).returncode


def main(arguments: list[str]) -> int:
    """Run the stages until one fails; return the exit status."""
    if folder := os.environ.get("REPOSITORIES"):
        os.environ |= prepare(Path(folder))
    if unset := [name for name in VARIABLES if not os.environ.get(name)]:
        print(f"The rehearsal needs the observatory's programs. Set REPOSITORIES, or {', '.join(unset)}.")
        return 1
    os.environ["PATH"] += f"{os.pathsep}{PROGRAMS / 'bin'}"
    packages = CONTROL_PLANE | {"helm": "kubernetes-helm"}
    install_from_conda_forge([packages[program] for program in missing_programs(list(packages))])
    install_from_debian([] if Path("/usr/sbin/pgbouncer").exists() else ["pgbouncer"])
    stages = [arguments.pop(0)] if arguments and arguments[0] in STAGES else STAGES
    return next(filter(None, (run_stage(stage, arguments) for stage in stages)), 0)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
