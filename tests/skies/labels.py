"""The sets of real frames: where each file comes from, and what an observer would say of it. See README.md."""

from pathlib import Path
from typing import Literal

import yaml
from pydantic import Field

from rapid.documents import FrozenModel

FOLDER = Path(__file__).parent

Grade = Literal["good", "usable", "bad", "cannot_tell"]


class Credit(FrozenModel):
    """The public source of a set: a git repository, or the archive of a Debian package."""

    licence: str
    repository: str = ""
    commit: str = ""
    package: str = ""
    archive: str = ""


class Frame(FrozenModel):
    """One file, with its labels."""

    file: str
    path: str
    blob: str = ""
    checksum: str
    seen: str

    fwhm_px: float | None = None
    check_fwhm: bool = True
    axis_ratio: float | None = None
    relative_flux: float | None = None

    allowed: tuple[Grade, ...] = ()
    must_say: tuple[str, ...] = ()
    must_not_say: tuple[str, ...] = ()
    must_lead_with: str = ""
    pause_s: float = 0.0

    @property
    def is_labelled(self) -> bool:
        return bool(self.allowed or self.must_say or self.must_not_say or self.must_lead_with)

    @property
    def is_keeper(self) -> bool:
        return bool(self.allowed) and "bad" not in self.allowed

    @property
    def is_reject(self) -> bool:
        return bool(self.allowed) and "good" not in self.allowed


class FrameSet(FrozenModel):
    """The frames of one camera, in the order of their arrival."""

    name: str
    about: str
    instrument: str
    credit: Credit
    labels: Literal["model-labelled"]
    camera_edits: dict[str, object] = Field(default_factory=dict)
    pipelines: dict[str, object] = Field(default_factory=dict)
    cutout_hdu: int | None = None
    median_fwhm_px: float | None = None
    max_alerts: int | None = None
    frames: tuple[Frame, ...]


def load_sets(folder: Path = FOLDER / "sets") -> dict[str, FrameSet]:
    """Return the sets of a folder by name."""
    return {
        path.stem: FrameSet(name=path.stem, **yaml.safe_load(path.read_bytes()))
        for path in sorted(folder.glob("*.yaml"))
    }
