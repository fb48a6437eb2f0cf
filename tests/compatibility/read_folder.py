"""Read a data folder as its users do, by the display's API and the command line, and keep the numbers they are told.

Run it with the release that has written the folder. It adds the files ``answers.json``::

    python -m tests.compatibility.read_folder /tmp/night
"""

import csv
import io
import json
import math
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
from typer.testing import CliRunner

from rapid.cli import app
from tests.support.installation import CAMERA, MOSAIC_CAMERA, SMALL_CAMERA, Installation, open_installation
from tests.support.light import PIPELINES
from tests.support.waiting import TIMEOUT_S, wait_until

DAY_OBS = 20261120
SKY = DAY_OBS * 100_000 + 11
BIAS = DAY_OBS * 100_000 + 3
CALIB = f"{CAMERA}-094-bias-20261120T200108-v1"

URLS = (Path(__file__).parent / "urls.txt").read_text().split()
"""The addresses that the displays of all releases answer."""

STATUS_ALONE = re.compile(
    r"/(api/(access|camera|cluster|now|patterns.*|requests/schema|status|trends/metrics)|healthz|metrics|readyz|products/.*)"
)
"""What tells how the system stands, or what it knows, and files as they are stored: they have to answer, no more."""

CHANGING = re.compile(r"as_of|took_s|.*_age_s|.*_ms")
WORDS = {"state", "outcome", "flag", "calib_id", "raw_sha256"}
OBSERVER_TEXTS = {"Clear, no moon.", "Satellite.", "Trailed."}
"""Comments that `write_folder` enters. They must never change, whereas the product's own sentences may be reworded."""

COMMANDS = (
    f"night report {DAY_OBS} --json",
    f"night log {DAY_OBS} --json",
    "calib list --json",
    f"calib show {CALIB} --json",
    "template list --json",
    "campaign compare prompt again --json",
    "exclude list --json",
)

OTHER_NIGHTS = {"small": (SMALL_CAMERA, (20261120, 20261121, 20261122)), "mosaic": (MOSAIC_CAMERA, (20261120,))}
"""The camera and the nights of each subfolder that `write_nights` writes."""


def numbers_of(document: Any) -> Any:
    """Return a document with its numbers, and the words that say how something came out."""
    if isinstance(document, dict):
        found = {
            name: numbers_of(value)
            for name, value in document.items()
            if not CHANGING.fullmatch(name) and (not isinstance(value, str) or name in WORDS or value in OBSERVER_TEXTS)
        }
        return {name: value for name, value in found.items() if value not in (None, {}, [])}
    if isinstance(document, list):
        return [value for value in map(numbers_of, document) if value not in ({}, []) and not isinstance(value, str)]
    return document


def read_display(url: str) -> dict[str, Any]:
    """Return what the display answers, by address."""
    found = {}
    with httpx.Client(base_url=url, timeout=TIMEOUT_S) as client:
        for path in dict.fromkeys([*URLS, *_list_products(client)]):
            answer = client.get(path, follow_redirects=True)
            is_json = answer.headers["content-type"] == "application/json" and not STATUS_ALONE.fullmatch(path)
            found[path] = numbers_of(answer.json()) if answer.is_success and is_json else answer.status_code
    return found


def _list_products(client: httpx.Client) -> Iterator[str]:
    """Yield where the products are that exposures name, and what mosaics in tiles are."""
    for exposure_id in (SKY, BIAS):
        text = client.get(f"/api/exposures/{exposure_id}").text
        for key in sorted(set(re.findall(rf'"({CAMERA}/{DAY_OBS}/[^"]+)"', text))):
            yield f"/products/{key}"
            if key.endswith(".zip"):
                yield f"/tiles/{key}/info"


def read_commands(system: Installation) -> dict[str, Any]:
    """Return what commands print."""
    return {f"rapid {line}": numbers_of(json.loads(run_command(system, line))) for line in COMMANDS}


def run_command(system: Installation, line: str) -> str:
    """Run a command within this process, where a new one would take seconds; return what it prints."""
    done = CliRunner().invoke(app, line.split(), env=system.environment, catch_exceptions=False)
    # A comparison of runs exits with status 1 if they differ.
    assert done.exit_code in ({0, 1} if line.startswith("campaign compare") else {0}), f"rapid {line}: {done.output}"
    return done.stdout


def find_lost(old: Any, new: Any, path: str) -> Iterator[str]:
    """Yield what was told and is no longer; there may be more than there was."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name, value in old.items():
            yield from find_lost(value, new.get(name), f"{path} {name}")
    elif isinstance(old, list) and isinstance(new, list) and len(new) < len(old):
        yield f"{path}: were {len(old)}, are {len(new)}"
    elif isinstance(old, list) and isinstance(new, list):
        for place, value in enumerate(old):
            if all(any(find_lost(value, one, path)) for one in new):
                yield from find_lost(value, new[place], f"{path} {place}")
    elif not (math.isclose(old, new, rel_tol=1e-6) if _is_number(old) and _is_number(new) else old == new):
        yield f"{path}: was {old}, is {new}"


def with_unconfirmed_state(calibs: dict[str, Any]) -> dict[str, Any]:
    """Return some recorded calibs with the state that the migration gives those which were unconfirmed."""
    return {
        calib_id: calib | {"state": "unconfirmed"}
        if (calib.get("admission") or {}).get("standing") == "unconfirmed"
        else calib
        for calib_id, calib in calibs.items()
    }


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float)


def open_copy(source: Path, folder: Path) -> Installation:
    """Return a copy of a data folder, to work in, whose pipelines cost next to nothing."""
    shutil.copytree(source, folder)
    (folder / "pipelines/site.yaml").write_text(PIPELINES)
    return Installation(folder)


def wait_until_ready(url: str) -> None:
    """Wait until a display has read the night in."""
    wait_until(lambda: httpx.get(f"{url}readyz", timeout=TIMEOUT_S).is_success, "the display is ready")


def read_other_nights(source: Path, folder: Path, popen: type = subprocess.Popen) -> dict[str, Any]:
    """Return what the routes and the reports show of one of `OTHER_NIGHTS`, which is copied to a folder."""
    camera, nights = OTHER_NIGHTS[source.name]
    system = open_installation(shutil.copytree(source, folder), camera)
    shown = {}
    with system.running(popen=popen) as display, httpx.Client(base_url=display, timeout=TIMEOUT_S) as client:
        wait_until_ready(display)
        for day_obs in nights:
            rows = list(csv.DictReader(io.StringIO(client.get(f"/api/nights/{day_obs}/csv").text)))
            night = {"csv": rows, "report": json.loads(run_command(system, f"night report {day_obs} --json"))}
            for route in ("rollup", "limits"):
                night[route] = client.get(f"/api/nights/{day_obs}/{route}").json()
            night["table"] = client.get(f"/api/nights/{day_obs}").json()
            for route in ("evidence", "verdict"):
                night[route] = [client.get(f"/api/exposures/{row['exposure_id']}/{route}").json() for row in rows]
            shown[str(day_obs)] = night
    return shown


if __name__ == "__main__":
    kept = Path(sys.argv[1])
    with tempfile.TemporaryDirectory() as place:
        opened = open_copy(kept, Path(place) / "night")
        with opened.running() as display:
            wait_until_ready(display)
            answers = read_display(display) | read_commands(opened)
        for name in OTHER_NIGHTS:
            (kept / name / "answers.json").write_text(json.dumps(read_other_nights(kept / name, Path(place) / name)))
    (kept / "answers.json").write_text(json.dumps(answers, indent=1, sort_keys=True) + "\n")
