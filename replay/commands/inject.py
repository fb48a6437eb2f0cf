"""`rapid replay simulate --from`: add faults to recorded raws."""

import json
import sys
from collections.abc import Sequence
from pathlib import Path

from rapid.base.text.plain_text import one_line
from rapid.errors import ConfigurationError
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.system.camera import load_and_register_camera
from rapid.system.logs import configure_logs
from rapid.system.standalone.exposures import read_exposures
from replay.injection.kinds import parse_faults
from replay.injection.series import FaultySeries


def write_faulty_copy(source: Path, out: Path, *, camera: str, faults: Sequence[str], every: int, seed: int) -> None:
    """Write the raws below ``source`` to ``out/raws``, some of them with faults, and the truth to ``out/truth.json``."""
    configure_logs(format_="text", level="ERROR")
    parsed_faults = [parse_faults(text) for text in faults]
    if out.resolve().is_relative_to(source.resolve()) or (out / "raws").exists():
        raise ConfigurationError("out", f"{out} must be outside {source}, and must not have a folder raws yet")
    definition = load_and_register_camera(camera)
    files = sorted(path for path in source.rglob("*") if classify_file(path.name, definition) is FileKind.RAW)
    exposures, problems = read_exposures(files, definition)
    for problem in problems:
        print(one_line(f"rapid: {problem.path} is left out: {problem.message}"), file=sys.stderr)
    if not exposures:
        raise ConfigurationError("from", f"{source} is not a folder with raws of {definition.name}")
    truths = []
    for truth in FaultySeries(definition, exposures, source, out / "raws").write(parsed_faults, every=every, seed=seed):
        truths.append(truth.model_dump(mode="json"))
        if names := "+".join(f"{fault.name}={fault.strength:g}" for fault in truth.faults):
            print(one_line(f"{truth.file}: {names} leaves {100 * truth.remaining_fraction:.0f} %"), flush=True)
    (out / "truth.json").write_text(json.dumps(truths, indent=1), encoding="utf-8")
    if not any(truth["faults"] for truth in truths):
        print(f"rapid: no fault was added: that needs {every} exposures, the last with three stars.", file=sys.stderr)
