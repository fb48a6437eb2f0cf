"""The models of what a night's results depend on, besides its events: the file ``inputs.json`` of a recording."""

from typing import Annotated, Any, Literal

from pydantic import AfterValidator, BeforeValidator, Field

from rapid.base.runtime.iterables import drop_repeats
from rapid.base.text.former_keys import rename_former_keys
from rapid.documents import FrozenModel
from rapid.stores.results.migrations.calibs import convert_calib
from rapid.stores.results.models import CalibRecord

FOLDER_PLACEHOLDER = "{replay}"
"""What stands for the replay's folder in the paths of recorded pipelines."""

FILE_SETTINGS = ("requirements", "thresholds", "alerts", "seeing_monitor", "templates")
"""The settings that name a file or a folder on which results depend. Adapters may have further ones."""

ValueSetting = Literal["max_fwhm_arcsec", "tolerances", "build_calibs", "wavefront_pairs"]
"""The other settings on which results depend. None is a path, an address or a secret."""


def rename_former_settings(settings: dict[str, Any]) -> dict[str, Any]:
    """Return the settings of a recording under their current names."""
    rename_former_keys(settings, "settings")
    return settings


def _check_relative(path: str) -> str:
    if "\0" in path or not {"", ".", ".."}.isdisjoint(path.split("/")):
        raise ValueError("must be a path within the replay's folder")
    return path


RelativePath = Annotated[str, AfterValidator(_check_relative)]

RecordedCalib = Annotated[
    CalibRecord, BeforeValidator(lambda calib: convert_calib(calib) if isinstance(calib, dict) else calib)
]
"""A calib in the form of any release, because recordings are never migrated."""


class InputFile(FrozenModel):
    """A file that a replay needs. The recording has either its content or only its checksum."""

    name: RelativePath = Field(
        pattern=r"^(raws|site|data/calibs|data/sky)/", description="Its place in the replay's folder."
    )
    sha256: str = Field(pattern=r"^[0-9a-f]{64}$")
    size_bytes: int = Field(ge=0)
    origin: str = Field(default="", description="Its path when it was recorded; empty if it was not a local file.")


class RecordedFile(FrozenModel):
    """The file that has a raw."""

    file: InputFile
    raw_sha256: str = Field(description="Checksum of the raw as a worker reads it: one detector, unpacked.")


TELEMETRY_FOLDER = "site/telemetry"
"""The folder of a replay that stands in for the telemetry database."""


class RecordedBuild(FrozenModel):
    """When the recorded system built the calib of a sequence."""

    kind: str
    exposure: int = Field(description="The last exposure of the sequence.")
    after_exposure: int | None = Field(
        description="The last exposure that was processed before the calib existed; None if it was never built."
    )


class NightInputs(FrozenModel):
    """The state of the recorded site."""

    values: Annotated[dict[ValueSetting, Any], AfterValidator(rename_former_settings)] = Field(default_factory=dict)
    paths: dict[str, RelativePath] = Field(default_factory=dict, description="Paths in the replay's folder.")
    pipelines: str = Field(default="", description="The site's own pipelines and rules, as YAML.")
    files: list[InputFile] = Field(default_factory=list)
    raws: dict[int, dict[str, RecordedFile]] = Field(default_factory=dict, description="By exposure and detector name.")
    calibs: list[RecordedCalib] = Field(default_factory=list, description="The calibs that the night does not build.")
    late_calibs: dict[str, int] = Field(
        default_factory=dict, description="The ids of those that came late, each with the last exposure before it."
    )
    builds: list[RecordedBuild] = Field(default_factory=list)
    rows: dict[str, list[dict[str, Any]]] = Field(
        default_factory=dict, description="Learned values and observers' input, by table of the results store."
    )
    has_late_input: bool = Field(
        default=False,
        description="Whether observers' input came after the first verdict. A replay has all of it from the start.",
    )
    telemetry: dict[str, Any] | None = Field(
        default=None,
        exclude_if=lambda telemetry: telemetry is None,
        description="The setting `telemetry` without its server, if the night used any. The samples are among the files.",
    )
    not_recorded: list[str] = Field(default_factory=list, description="Inputs that could not be recorded.")

    def list_files(self) -> list[InputFile]:
        """Return all files, including those of the raws, each once."""
        raw_files = [raw.file for by_detector in self.raws.values() for raw in by_detector.values()]
        return drop_repeats([*self.files, *raw_files])
