"""Report the times that the rehearsal measures. No test asserts them, because they depend on the machine."""

import os
from datetime import UTC, datetime

from tests.run_all import ROOT

TIMES = ROOT / "build" / "rehearsal-times.txt"


def report_time(what: str, seconds: float) -> None:
    """Print a time, and append it to `TIMES` with the stage and the machine's load."""
    line = f"{os.environ['REHEARSAL_STAGE']}: {what}: {seconds:.0f} s (load {os.getloadavg()[0]:.1f})"
    print(line)
    TIMES.parent.mkdir(exist_ok=True)
    with TIMES.open("a") as file:
        file.write(f"{datetime.now(UTC):%F %T} {line}\n")
