"""Write the gallery of causes, ``docs/gallery.md``, and its pictures.

The fault injector adds every kind of fault to one simulated night, and `rapid judge` grades that night. The grades,
messages and actions on the page are its output. ``make screenshots`` runs this module.
"""

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from astropy.io import fits
from numpy.typing import NDArray
from PIL import Image
from scipy import ndimage

from docs.generate.markdown import format_text
from payloads.verdict.causes import CauseKind
from replay.demo import NIGHTS
from replay.injection.series import ExposureTruth

EXAMPLES = {
    "defocus": (5.0, "The telescope is out of focus"),
    "seeing": (1.5, "The seeing gets worse"),
    "drift": (5.0, "The mount does not track"),
    "jump": (5.0, "The mount jumps"),
    "tail": (0.5, "The mount moves during a part of the exposure"),
    "cloud": (1.2, "A cloud passes"),
    "obstruction": (1.2, "Something blocks the aperture"),
    "shadow": (0.45, "Something shades a part of the field"),
    "dew": (0.6, "Dew forms on the optics"),
    "stray_light": (10.0, "A lamp shines into the tube"),
    "bright_sky": (5.0, "The whole sky brightens"),
    "satellite": (30.0, "A satellite crosses the field"),
    "noise": (3.0, "The camera is noisy"),
    "banding": (3.0, "The camera picks up interference"),
    "split_readout": (0.4, "The rows arrive in the wrong order"),
    "repeated_readout": (1.0, "The camera sends the previous image again"),
}
"""For each kind of fault that the injector has: its strength, and the heading of its section."""
EVERY = 3
"""One of this many exposures gets a fault, so that the others show what is usual."""
BINNING, DETAIL_PX = 4, 125
SOFTENING_SIGMA, STRETCH = 4.0, (-1.0, 4.0)
"""Pixels are shown as the arcsinh of their signal in units of this many times the noise, within this range."""

INTRODUCTION = """\
# Gallery of causes

This page shows what each fault looks like, and what the [verdict](explanation/verdicts.md) says about it. The faults were
added to one simulated night of a small telescope, and the messages are those of `rapid judge`. `make screenshots`
generates the page.

Each picture has the whole raw on the left and a detail on the right, always with the same stretch. This is a Good exposure:

![A good exposure](images/gallery/good.jpg)"""


def run_rapid(*arguments: object) -> str:
    """Return the output of a command."""
    command = [sys.executable, "-m", "rapid", *map(str, arguments)]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=1800).stdout  # noqa: S603 - our own command


def simulate_faults(folder: Path) -> list[ExposureTruth]:
    """Write a clear night with every kind of fault into ``folder / "raws"``, and return what was done to each exposure."""
    plan = yaml.safe_load((NIGHTS / "small_telescope.yaml").read_text(encoding="utf-8"))
    camera = NIGHTS / plan["camera"]
    biases, flats, clear, *_ = plan["blocks"]
    plan |= {"camera": str(camera), "blocks": [biases, flats, clear | {"n": EVERY * len(EXAMPLES) + 1}]}
    (folder / "plan.yaml").write_text(yaml.safe_dump(plan), encoding="utf-8")
    run_rapid("replay", "simulate", folder / "plan.yaml", "--out", folder / "clear", "--uncompressed")
    faults = [f"--fault={name}={strength}" for name, (strength, _) in EXAMPLES.items()]
    source = ("--from", folder / "clear/raws", "--camera", camera)
    run_rapid("replay", "simulate", *source, "--out", folder, "--every", EVERY, "--seed", 1, *faults)
    return [ExposureTruth.model_validate(truth) for truth in json.loads((folder / "truth.json").read_bytes())]


def read_pixels(path: Path) -> NDArray[np.float32]:
    """Return the imaging pixels of a raw of the practice camera."""
    return np.asarray(fits.getdata(path)[:1000, :1200], dtype=np.float32)


class Painter:
    """Draws raws with the stretch of a good one, and with the same region as their detail."""

    def __init__(self, good: NDArray[np.float32]) -> None:
        self._sky = float(np.median(good))
        self._noise = self._sky - float(np.percentile(good, 15.87))
        n_star_pixels = ndimage.uniform_filter(1.0 * (good > self._sky + 5 * self._noise), DETAIL_PX - 30)
        margin = DETAIL_PX // 2
        inner = n_star_pixels[margin:-margin, margin:-margin]
        row, column = np.unravel_index(inner.argmax(), inner.shape)
        self._detail = np.s_[row : row + DETAIL_PX, column : column + DETAIL_PX]

    def draw(self, pixels: NDArray[np.float32], target: Path) -> None:
        """Save the whole image beside its detail."""
        grey = np.interp(np.arcsinh((pixels - self._sky) / (SOFTENING_SIGMA * self._noise)), STRETCH, (0, 255))
        whole = grey.reshape(len(grey) // BINNING, BINNING, -1, BINNING).mean(axis=(1, 3))
        detail = np.kron(grey[self._detail], np.ones((2, 2)))
        both = np.hstack([whole, np.full((len(whole), 4), 255), detail])
        Image.fromarray(both[::-1].astype(np.uint8)).save(target, quality=80, optimize=True)


def link_cause(cause: CauseKind) -> str:
    """Return a link to a cause in the reference."""
    return f"[{format_text(cause.spec.title)}](reference/causes.md#{cause.value})"


def describe_fault(name: str, verdict: dict[str, Any]) -> Iterator[str]:
    """Yield the paragraphs of a fault's section."""
    cause, heading = CauseKind(verdict["causes"][0]["kind"]), EXAMPLES[name][1]
    yield f"## {heading}"
    yield f"![{heading}](images/gallery/{name}.jpg)"
    yield f"> **{verdict['judgement'].capitalize()}.** {format_text(verdict['reason'])}"
    action = f"**Action:** {format_text(verdict['advice'])}" if verdict.get("advice") else "No action is advised."
    yield f"{action} See {link_cause(cause)}."


def write_gallery(folder: Path, into: Path) -> None:
    """Write the pictures into ``into / "gallery"``, and the page beside ``into``. ``folder`` takes the raws."""
    truths = simulate_faults(folder)
    rows = json.loads(run_rapid("judge", folder / "raws", "--json", "--sky-only"))
    verdicts = {Path(row["file"]).name: row["verdict"] for row in rows}
    (into / "gallery").mkdir(exist_ok=True)
    good = read_pixels(folder / "raws" / truths[0].file)
    painter = Painter(good)
    painter.draw(good, into / "gallery/good.jpg")
    paragraphs, shown = [INTRODUCTION], set()
    for truth in truths:
        verdict = verdicts[Path(truth.file).name]
        if not truth.faults:
            continue
        name, kind = truth.faults[0].name, next((cause["kind"] for cause in verdict["causes"]), None)
        if kind not in truth.right_causes:
            sys.exit(f"The verdict on the fault {name} names {kind}, and not one of {truth.right_causes}.")
        painter.draw(read_pixels(folder / "raws" / truth.file), into / f"gallery/{name}.jpg")
        paragraphs += describe_fault(name, verdict)
        shown.add(kind)
    others = sorted((cause for cause in CauseKind if cause not in shown), key=lambda cause: cause.spec.title)
    paragraphs += ["## Other causes", "The reference has the messages and actions of the causes without a picture:"]
    paragraphs.append(",\n".join(map(link_cause, others)) + ".")
    (into.parent / "gallery.md").write_text("\n\n".join(paragraphs) + "\n", encoding="utf-8")
