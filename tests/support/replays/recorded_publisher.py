"""A plugin with a destination, for replays."""

import os
from pathlib import Path

PLUGIN = """
import json, os, pathlib
from rapid.publish.delivery import ResultsDestination

class Logbook(ResultsDestination):
    def payload(self, summary, results):
        {statement}
        return json.dumps(dict(grade=summary.verdict.word)).encode()

    def send(self, parcel, data):
        pathlib.Path(__file__).with_name("sent").touch()
"""


def install_plugin(folder: Path, monkeypatch, statement: str = "pass") -> None:
    (folder / "logbook.py").write_text(PLUGIN.format(statement=statement))
    (folder / "logbook-1.dist-info").mkdir()
    (folder / "logbook-1.dist-info/METADATA").write_text("Name: logbook\nVersion: 1\n")
    (folder / "logbook-1.dist-info/entry_points.txt").write_text("[rapid.destinations]\nlog = logbook:Logbook\n")
    monkeypatch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
