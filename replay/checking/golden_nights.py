"""The regression test nights. Each has a scenario in YAML (its "story"), a recording, and the expected results.

``replay/nights/stories/NAME.yaml`` is the story. ``replay/nights/NAME/`` has the recording without pixels, the
expected results, and ``tolerances.yaml``. After an intended change of a story or of the results, run::

    pytest tests/system/replay/test_nights.py --rapid-accept

This plays the nights and rewrites their recordings and results, as does ``python -m replay.checking.golden_nights``.
Review the diff before you commit it.
"""

import argparse
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from pydantic import Field

from rapid.base.text.validation_errors import read_model
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError
from rapid.system.camera import load_and_register_camera
from replay.checking.expected_results import accept_replay
from replay.playing.faults import AWAIT_KIND, Await, fault_event, parse_fault
from replay.playing.night import replay_night
from replay.recording.events import EVENT, NightEvent
from replay.recording.files import NIGHTS
from replay.recording.models import NightSystem, Recording
from replay.simulated.plan import NightPlan
from replay.simulated.recording_of_plan import recording_of_plan

STORIES_DIR = NIGHTS / "stories"

LIGHT_PIPELINES = """\
pipelines:
  - {name: quicklook, version: light, description: Assemble only., steps: [{payload: assemble}]}
  - {name: donut, version: light, description: Assemble only., steps: [{payload: assemble}]}
"""
"""Pipelines for nights that do not test the science; they need no compiled kernels."""


class Story(NoExtraFieldsModel):
    """The YAML scenario of a test night: its simulation plan, system settings and extra events."""

    title: str
    story: str = Field(description="What happens in the night, in prose.")
    camera_yaml: str = ""
    plan: dict[str, Any]
    light: bool = Field(default=False, description="Use pipelines that only assemble sky images.")
    system: NightSystem = NightSystem()
    events: list[dict[str, Any]] = Field(
        default_factory=list,
        description="Events other than raws: control changes, requests, exclusions, faults; with at_s, or before_exposure and after_raws.",
    )


def story_names() -> list[str]:
    """Return the names of the test nights."""
    return sorted(path.parent.name for path in NIGHTS.glob("*/recording.json"))


def read_story(path: Path) -> Story:
    """Read a story.

    Raises
    ------
    ConfigurationError
        Raised, naming the field, for a story that is not valid.
    """
    return read_model(path, Story, field="story")


def record_story(story: Story, folder: Path) -> Recording:
    """Return the recording of a story, without results.

    Parameters
    ----------
    folder
        Folder for the definition of its camera.
    """
    if story.camera_yaml:
        name = yaml.safe_load(story.camera_yaml)["name"]
        path = folder / f"{name}.yaml"
        path.write_text(story.camera_yaml, encoding="utf-8")
        load_and_register_camera(str(path))
    extra = [_parse_event(fields) for fields in story.events]
    night = recording_of_plan(
        NightPlan.model_validate(story.plan), title=story.title, story=story.story.strip(), extra=extra
    )
    system = story.system.model_copy(update={"pipelines": LIGHT_PIPELINES}) if story.light else story.system
    return night.with_manifest(camera_yaml=story.camera_yaml, system=system.model_dump())


def _parse_event(fields: dict[str, Any]) -> NightEvent:
    """Read an event; ``fault`` and ``await`` have a short form."""
    at_s = float(fields["at_s"])
    if "fault" in fields:
        return fault_event(at_s, parse_fault(fields["fault"]))
    if fields.get("kind") == AWAIT_KIND:
        return fault_event(at_s, Await.model_validate({k: v for k, v in fields.items() if k != "at_s"}))
    return EVENT.validate_python(fields)


def main() -> int:
    """Replay test nights and rewrite their recordings; exit with status 1 if one of them violates an invariant."""
    parser = argparse.ArgumentParser(
        prog="python -m replay.checking.golden_nights", description=__doc__.splitlines()[0] if __doc__ else None
    )
    names = sorted(path.stem for path in STORIES_DIR.glob("*.yaml"))
    parser.add_argument("names", nargs="*", default=names, help=", ".join(names))
    for name in parser.parse_args().names:
        with tempfile.TemporaryDirectory(prefix="rapid-night-") as scratch:
            night = record_story(read_story(STORIES_DIR / f"{name}.yaml"), Path(scratch))
            try:
                accept_replay(NIGHTS / name, replay_night(night, Path(scratch) / "system"))
            except RapidError as error:
                sys.stderr.write(f"{name}: {error}\n")
                return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
