"""Follow each tutorial from top to bottom, and check that it gives what it promises.

``docs/images/tutorials.py`` follows them in the same way to take their pictures.
"""

import configparser
import csv
import re
import sys
from collections.abc import Callable
from pathlib import Path

from tests.support.manual.newcomer import Newcomer, shell_blocks
from tests.support.manual.pages import ROOT, read_blocks

TakePicture = Callable[[str, str], None]
"""Called with the address of a page while it shows what a picture of the tutorial does, and that picture's name."""


def follow_judge_a_folder(user: Newcomer, take_picture: TakePicture) -> None:
    page = "docs/tutorials/judge_a_folder.md"
    simulate, judge, keep, export = shell_blocks(page)
    user.type(simulate)
    grades = re.compile(r"^(\S+\.fits) +(\w+)", re.MULTILINE)
    promised = grades.findall((ROOT / page).read_text(encoding="utf-8"))
    assert len(promised) == 10
    assert grades.findall(user.type(judge)) == promised
    assert [int(number) for number in re.findall(r"_(\d{6})_R00", user.type(keep))] == [7, 8, 9, 10, 11, 13, 15, 16]
    user.type(export)
    with (user.folder / "grades.csv").open(encoding="utf-8") as file:
        causes = [row["cause_kind"] for row in csv.DictReader(file) if row["grade"] != "good"]
    assert causes == ["clouds", "tracking", "blur"]


def follow_first_night(user: Newcomer, take_picture: TakePicture) -> None:
    start, observe, check, camera, configure, judge_again = shell_blocks("docs/tutorials/first_night.md")
    guide = read_blocks(ROOT / "docs/howto/operations.md")
    boot, back_up, restore = (block.text for block in guide if block.language == "sh" and not block.runs)
    with user.running(start) as system:
        user.type(observe)
        assert system.display
        user.repeat(check, until=r"(?s)Verdict on 2026061400016 \(\S+\): Good.*PracticeCam-\d+-flat-")
        user.repeat("rapid status 2026061400014", until="Bad. Tracking")
        take_picture(f"{system.display}?exposure=2026061400014", "first_night")
        assert "pixel_arcsec: 0.6" in user.type(camera)
    with user.running(configure) as system:
        assert system.display
        assert re.search(r"FWHM 3.9″ \(your limit here 2.9\d″\)", user.type(judge_again))
    user.type(back_up)
    with user.running(restore) as system:
        assert system.display
        assert ": Bad" in user.type("rapid status 2026061400014")
        assert re.search(r"PracticeCam-\d+-bias-", user.type("rapid calib list"))
    user.type(boot)
    unit = configparser.ConfigParser()
    unit.read(user.home / "restored/rapid.service")
    assert unit["Service"]["ExecStart"] == f'"{Path(sys.executable).parent}/rapid" up'
    assert unit["Service"]["OOMPolicy"] == "continue"
    assert unit["Service"]["WorkingDirectory"] == str(user.home / "restored")


def follow_summit(user: Newcomer, take_picture: TakePicture) -> None:
    start, observe, status, request, steer, publish = shell_blocks("docs/tutorials/summit.md")
    with user.running(start) as system:
        assert system.display
        user.type(observe)
        user.repeat(status, until=r"Verdict on 2026112000003: Good")
        user.repeat("rapid status 2026112000008", until="Verdict on 2026112000008")
        assert re.search(r"(?i)best.focus\D*0\.0[23]", user.type(request))
        take_picture(f"{system.display}focus/20261120", "summit_focus")
        assert "rehearsal" in user.type(steer)
        user.repeat(f"{publish.strip()} || true", until=r"(?s)focal_plane_mosaic.*metadata\.json")
        assert "rubintv" in user.type("rapid sinks status").lower()


def follow_write_a_payload(user: Newcomer, take_picture: TakePicture) -> None:
    page = "docs/tutorials/write_a_payload.md"
    for block in read_blocks(ROOT / page):
        if name := re.match(r"# (\w+\.(?:py|toml))\n", block.text):
            (user.folder / name[1]).write_text(block.text, encoding="utf-8")
    # The page installs the package beside Rapid Analysis. Here it gets a folder of its own, without the network.
    packages = user.home / "packages"
    user.type(
        f"uv pip install --quiet --offline --no-deps --no-build-isolation --python '{sys.executable}' --target '{packages}' .\n"
        f"export PYTHONPATH='{packages}'${{PYTHONPATH:+:$PYTHONPATH}}"
    )
    pipeline, process, describe, show = shell_blocks(page)
    assert "sky_brightness" in user.type(pipeline)
    assert "sky_percentile_e" in user.type(process)
    user.type(describe)
    with user.running(show) as system:
        user.repeat(f"curl -sS {system.display}api/nights/20260614/csv || true", until="sky_percentile_e")
        user.repeat("rapid status", until=r"Verdict on 2026061400016.*Bad. Sky too bright")
        take_picture(f"{system.display}?exposure=2026061400016", "payload_verdict")


TUTORIALS = {
    "judge_a_folder": follow_judge_a_folder,
    "first_night": follow_first_night,
    "summit": follow_summit,
    "write_a_payload": follow_write_a_payload,
}
