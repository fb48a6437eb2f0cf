"""A site's package with one plugin of each kind. They misbehave as a file beside the package says."""

import os
from pathlib import Path

SOURCE = """
import errno, pathlib, threading
from typing import ClassVar
from rapid.alerts.receivers import Receiver
from rapid.definitions.exposure.formats import FitsFormat
from rapid.publish.delivery import ResultsDestination

TIME_LIMIT_S = {time_limit_s}


def misbehave(kind):
    file = pathlib.Path(__file__).with_name(kind + ".fault")
    fault = file.read_text() if file.exists() else ""
    if fault == "hangs":
        threading.Event().wait()
    if fault == "refuses":
        raise ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused")
    if fault == "full":
        raise OSError(errno.ENOSPC, "No space left on device")
    if fault == "read_only":
        raise OSError(errno.EROFS, "Read-only file system")
    if fault == "exits":
        raise SystemExit("no licence")


def count_rings(summary, results, products):
    import numpy as np

    summary.metrics["n_rings"] = np.int64(3)
    misbehave("step")


count_rings.time_limit_s = TIME_LIMIT_S


class Archive(ResultsDestination):
    name = "archive"
    time_limit_s = TIME_LIMIT_S

    def payload(self, summary, results):
        return str(summary.exposure).encode()

    def send(self, parcel, data):
        misbehave("destination")


class Pager(Receiver):
    pager: str
    time_limit_s: ClassVar[float] = TIME_LIMIT_S

    def send(self, message):
        misbehave("channel")


class SiteFits(FitsFormat):
    time_limit_s = TIME_LIMIT_S

    def read(self, data, *, uri, camera):
        misbehave("format")
        return super().read(data, uri=uri, camera=camera)
"""

ENTRY_POINTS = {
    "rapid.gather_steps": "rings = site_package:count_rings",
    "rapid.destinations": "archive = site_package:Archive",
    "rapid.alert_channels": "pager = site_package:Pager",
    "rapid.formats": "site_fits = site_package:SiteFits",
    "rapid.analyses": "seeing = no_such_package:analyse",
}


def install_site_package(folder: Path, monkeypatch, *groups: str, time_limit_s: float = 30.0) -> None:
    """Lay the package out as pip would, with its plugins of some groups, for this process and its children."""
    info = folder / "site_package-1.dist-info"
    info.mkdir(parents=True)
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: site_package\nVersion: 1\n")
    (info / "entry_points.txt").write_text("".join(f"[{group}]\n{ENTRY_POINTS[group]}\n" for group in groups))
    (folder / "site_package.py").write_text(SOURCE.format(time_limit_s=time_limit_s))
    monkeypatch.syspath_prepend(str(folder))
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
