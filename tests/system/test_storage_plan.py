"""The real roles store no more for a visit than `rapid cluster plan` says."""

import re
import subprocess
import sys

import pytest

from tests.support.postgres import find_programs
from tests.support.system.benchmarks import ROOT, TIMEOUT_S, make_environment


@pytest.mark.slow("it records results of a full-size CCD, and plays them through the real roles")
@pytest.mark.skipif(find_programs() is None, reason="needs a PostgreSQL server")
@pytest.mark.timeout(TIMEOUT_S + 60)
def test_the_bytes_of_a_visit_and_of_a_calibration_are_those_of_the_plan(tmp_path):
    options = "roles --science-only --ccds 45 --calibrations 2 --minutes 0 --year-nights 0"
    command = [sys.executable, ROOT / "bench/bench_season.py", *options.split()]
    environment = make_environment() | {"RAPID_DRAW_PLOTS": "True"}
    done = subprocess.run(
        command, capture_output=True, text=True, check=False, cwd=tmp_path, env=environment, timeout=TIMEOUT_S
    )
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-5000:]

    sizes = re.findall(r"^(\w+: .*?) +([\d.]+) +([\d.]+)$", done.stdout, re.MULTILINE)
    ratios = {name: float(measured) / float(planned) for name, measured, planned in sizes}
    assert len(ratios) == 5
    assert ratios == pytest.approx(dict.fromkeys(ratios, 1.0), abs=0.25)
