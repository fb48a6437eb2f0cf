"""The code and the settings that make a result, and how they differ from the present ones. This module has no I/O.

Our own code counts by the versions of its payloads and steps, so a new release alone makes no result outdated.
"""

import json
from collections.abc import Iterator, Mapping, Sequence

from pydantic import Field

from rapid.base.text.checksums import sha256_hex
from rapid.documents import FrozenModel

FOCAL_PLANE_SUFFIX = ".gather"
CHECKSUM_LENGTH = 8


class Code(FrozenModel):
    """The code and the settings of one stage: a pipeline, its afterburner, or its focal-plane steps."""

    version: str = Field(default="", exclude_if=lambda version: not version, description="Version of the pipeline.")
    steps: dict[str, str] = Field(default_factory=dict, description="Version of each step, by name.")
    settings: dict[str, str] = Field(
        default_factory=dict, description="Checksum of each step's resolved settings, before a request changes any."
    )
    packages: dict[str, str] = Field(
        default_factory=dict,
        exclude_if=lambda packages: not packages,
        description="Version of each distribution that supplies a plugin.",
    )

    def list_changes(self, present: "Code") -> Iterator[str]:
        """Yield a clause for each way in which the present code differs from this one.

        Examples
        --------
        >>> old = Code(steps={"peak": "1"}, settings={"peak": "a"}, packages={"site": "1.0"})
        >>> list(old.list_changes(Code(steps={"peak": "1"}, settings={"peak": "b"}, packages={"site": "1.1"})))
        ['the package site has changed from version 1.0 to 1.1', 'the settings of peak have changed']
        """
        for name, version in self.packages.items():
            if present.packages.get(name, version) != version:
                yield f"the package {name} has changed from version {version} to {present.packages[name]}"
        if self.version != present.version:
            yield f"the pipeline has changed from version {self.version} to {present.version}"
        for name, checksum in self.settings.items():
            if name not in present.settings:
                yield f"the step {name} has been removed"
            elif self.steps.get(name, present.steps[name]) != present.steps[name]:
                yield f"the step {name} has changed from version {self.steps[name]} to {present.steps[name]}"
            elif checksum != present.settings[name]:
                yield f"the settings of {name} have changed"
        yield from (f"the step {name} has been added" for name in present.settings if name not in self.settings)


CodeByStage = Mapping[str, Sequence[Code]]
"""The distinct codes of some results or processes, by stage. There are several during a rollout."""


def make_settings_checksum(settings: object) -> str:
    """Return the entry of `Code.settings` for a step's resolved settings, which are given as JSON values."""
    return sha256_hex(json.dumps(settings, sort_keys=True))[:CHECKSUM_LENGTH]


def name_focal_plane_stage(pipeline: str) -> str:
    """Return the name of the stage in which a pipeline's focal-plane steps run. Other stages have their pipelines' names."""
    return pipeline + FOCAL_PLANE_SUFFIX


def describe_code_changes(stored: CodeByStage, present: CodeByStage) -> list[str]:
    """Return the reasons why stored code is none of the present ones. A stage that no process reports is not compared."""
    reasons: list[str] = []
    for stage, codes in stored.items():
        for code in codes:
            changes: list[list[str]] = [list(code.list_changes(other)) for other in present.get(stage, ())]
            if changes:
                fewest = min(changes, key=len)
                reasons += fewest
    return list(dict.fromkeys(reasons))
