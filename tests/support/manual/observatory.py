"""The observatory that the manual's examples assume: LSSTCam with few pixels, and its night of 2026-11-20.

All pages refer to that night: exposures 1 to 9 are biases, 12 to 16 a focus sweep, and 17 to 19 show the sky in r.
"""

import os
import re
import subprocess
import sys
from datetime import datetime, timedelta
from pathlib import Path

import numpy as np
from astropy.table import Table
from docs.generate import MARKER

from rapid.definitions.camera.store import load_camera
from rapid.stores.calibs.store import CalibStore
from rapid.stores.results.store import open_results
from tests.support.fork_server import run_rapid
from tests.support.guider import make_guider_raw, make_stamps
from tests.support.installation import TOKEN, Installation
from tests.support.manual.pages import PAGES, ROOT, leads_elsewhere, split_plain_command
from tests.support.small_cameras import write_small_camera
from tests.support.waiting import wait_until

CAMERAS = {
    "LSSTCam": "base: LSSTCam\nonly: [R22_S11, R21_S11, R01_S00, R43_S11, R00_SG0]\nscale_down: 16\n",
    "LSSTComCam": "base: LSSTComCam\nonly: [R22_S11, R22_S12]\nscale_down: 16\n",
}
NIGHT = {
    1: "{kind: bias, n: 9}",
    12: "{kind: focus_sweep, physical_filter: r_57, positions_mm: [-0.05, -0.01, 0.03, 0.07, 0.11]}",
    17: "{kind: science, n: 3, physical_filter: r_57}",
}
"""Blocks by the number of their first exposure."""

PLAN = """\
camera: LSSTCam
day_obs: 20261120
seed: 11
stars_per_detector: 25
first_seq_num: {first}
blocks: [{block}]
"""
PIPELINES = """\
pipelines:
  - name: quicklook
    version: "1"
    description: The quick look; the calibrated images are kept, for templates.
    steps: [{payload: isr}, {payload: quality}, {payload: keep_calibrated}]
"""
N_EXPOSURES = 17
FOLDERS = re.compile(r"(?<![\w.:/{}])/(data|repo|etc|sites|tmp)/")
"""Where pages put things: below the root of the machine, which is not ours."""

CALIB = re.compile(r"LSSTCam-(?:\d{3}|\*)-(?P<kind>[a-z]+)(?:-(?P<filter>\w+))?-(?P<begin>\d{8}T\d{6})-v1")
REDIS_CLI = """\
#!{python}
import sys, redis
client = redis.Redis.from_url({url!r}, decode_responses=True)
answer = client.execute_command(*sys.argv[1:])
print(answer if isinstance(answer, (str, int)) else "\\n".join(map(str, answer or ())))
"""


class Observatory(Installation):
    """A running installation to which the manual's commands and addresses are redirected."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.desk, self.machine = folder / "desk", folder / "machine"
        """Where the reader types, and what is its machine's root in the manual."""
        names = (
            "cameras",
            "pipelines",
            "data",
            "raws",
            "bin",
            "desk/night",
            "machine/data",
            "machine/etc/rapid",
            "machine/tmp",
        )
        for name in names:
            (folder / name).mkdir(parents=True)
        for name, text in CAMERAS.items():
            (folder / f"cameras/{name}.yaml").write_text(text)
        (folder / "pipelines/site.yaml").write_text(PIPELINES)
        (self.machine / "data/raws").symlink_to(folder / "raws")
        (self.desk / "rapid-data").symlink_to(folder / "data")
        for name in ("rapid", "payloads"):
            (self.desk / name).symlink_to(ROOT / name)
        self.environment |= {
            "RAPID_CAMERA": "LSSTCam",
            # No library shall look for credentials or clusters outside.
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "KUBECONFIG": os.devnull,
            "PATH": f"{folder / 'bin'}:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "TOKEN": TOKEN,
        }
        self.display = ""

    def rapid(self, *arguments: object) -> str:
        """Run a command from the fork server, and return its output."""
        done = run_rapid(*arguments, env=self.environment)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def settle(self, display: str) -> None:
        """Create the data that the manual assumes, once the installation is running."""
        self.display = display.rstrip("/")
        client = self.folder / "bin/redis-cli"
        client.write_text(REDIS_CLI.format(python=sys.executable, url=self.environment["RAPID_REDIS_URL"]))
        client.chmod(0o755)
        for first, block in NIGHT.items():
            plan = self.folder / f"plan{first}.yaml"
            plan.write_text(PLAN.format(first=first, block=block))
            self.rapid("replay", "simulate", plan, "--out", self.folder)
        text = "\n".join(page.read_text(encoding="utf-8").partition(MARKER)[0] for page in PAGES)
        self._certify(text)
        self._copy_raws(text)
        self.wait_for_night(280.0)

    def _certify(self, text: str) -> None:
        results = open_results(f"sqlite:///{self.folder / 'data/results.sqlite'}")
        store = CalibStore(self.folder / "data/calibs", results)
        detector = load_camera(str(self.folder / "cameras/LSSTCam.yaml")).by_id[94]
        for kind, physical_filter, begin in sorted(
            {(one["kind"], one["filter"], one["begin"]) for one in CALIB.finditer(text)}, key=str
        ):
            begin_tai = datetime.strptime(begin, "%Y%m%dT%H%M%S")  # noqa: DTZ007 - TAI has no zone
            for begin_of_one in (begin_tai - timedelta(days=1), begin_tai):  # the earlier one stands in for it
                store.certify(
                    kind=kind,
                    camera="LSSTCam",
                    detector=94,
                    image=np.ones((detector.height, detector.width), np.float32),
                    valid_from=begin_of_one,
                    physical_filter=physical_filter,
                    inputs=[2026112000001, 2026112000002],
                )
        results.close()

    def _copy_raws(self, text: str) -> None:
        raw = next((self.folder / "raws").rglob("*_000018_R22_S11.fits*")).read_bytes()
        motion = np.full(20, 25.0), np.full(20, 50.0)
        for name in set(re.findall(r"(?<![\w/.-])([\w*]+\.fits(?:\.fz)?)\b", text)):
            path = self.desk / name.replace("*", "R22_S11")
            path.write_bytes(make_guider_raw(make_stamps(*motion)) if "guider" in name else raw)
        write_small_camera(self.desk / "night")
        for name, module in re.findall(r"```python\n# (\w+\.py)\n(.*?)```", text, re.DOTALL):
            (self.desk / name).write_text(module)
        stars = Table({"ra": [60.1, 60.2], "dec": [-30.1, -30.2], "rMag": [17.0, 18.0], "iMag": [16.5, 17.5]})
        stars.write(self.desk / "stars.fits", overwrite=True)

    def wait_for_night(self, timeout_s: float) -> None:
        """Wait until the night's exposures have their summaries."""
        results = open_results(f"sqlite:///{self.folder / 'data/results.sqlite'}")
        wait_until(
            lambda: len(results.summaries("LSSTCam", day_obs=20261120, limit=100)) >= N_EXPOSURES,
            "the summaries of the night",
            timeout_s=timeout_s,
            interval_s=0.2,
        )
        results.close()

    def here(self, text: str) -> str:
        """Return a text of the manual with its addresses and folders replaced by those of the test."""
        url = self.environment["RAPID_REDIS_URL"]
        text = re.sub(r"redis://localhost:6379/0|(?<=--redis )URL\b", url, text)
        text = re.sub(r"http://localhost:8080", self.display, text)
        text = re.sub(r"(?<![\w/])\.venv/bin/rapid\b", "rapid", text)
        text = re.sub(r"(?<=camera )NAME\b", "LSSTCam", text)
        return FOLDERS.sub(lambda found: f"{self.machine}/{found[1]}/", text)

    def begin_session(self) -> None:
        """Reset the environment variables that the lines of an earlier block have set."""
        self._first = getattr(self, "_first", dict(self.environment))
        self.environment = dict(self._first)
        for written in self.desk.glob("*.yaml"):
            written.unlink()

    def run(self, line: str, *, timeout_s: float) -> subprocess.CompletedProcess[str]:
        """Run a line as a user would type it. Variables that it sets apply to the following lines.

        Raises
        ------
        ValueError
            Raised, before anything is run, for a line that could reach beyond the test.
        """
        reason = leads_elsewhere(line, servers=(self.display, self.environment["RAPID_REDIS_URL"]))
        if reason is not None:
            raise ValueError(f"{reason}: mark the block with 'elsewhere'")
        if words := split_plain_command(line, self.desk):
            return run_rapid(*words[1:], env=self.environment, cwd=self.desk, timeout=timeout_s)
        script = f"set -a\n{line}\nstatus=$?\nenv -0 > {self.folder}/exported\nexit $status\n"
        done = subprocess.run(
            ["bash", "-c", script],
            env=self.environment,
            cwd=self.desk,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=timeout_s,
        )
        exported = (self.folder / "exported").read_text().split("\0")
        self.environment |= dict(one.split("=", 1) for one in exported if "=" in one)
        return done
