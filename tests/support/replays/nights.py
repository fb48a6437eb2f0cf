"""Simulated nights to replay."""

from replay.pytest_plugin import CAMERA, CAMERA_YAML
from replay.recording.models import Recording
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan


def make_night(blocks: list[dict], *, extra=(), **plan_fields: object) -> Recording:
    """Return a recording of a mini night."""
    plan = make_plan(
        {"camera": CAMERA, "day_obs": 20261120, "seed": 5, "stars_per_detector": 10, "blocks": blocks} | plan_fields
    )
    return recording_of_plan(plan, title="a mini night", extra=extra).with_manifest(camera_yaml=CAMERA_YAML)
