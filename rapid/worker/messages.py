"""Messages between a worker and the child process that runs its payloads (science code), one JSON line each."""

from datetime import datetime
from pathlib import Path
from typing import Any, Literal

from pydantic import Field

from rapid.definitions.pipeline.code import Code
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RapidError, Retry, StoreError
from rapid.stores.results.models import DetectorResult

PRELOAD = "preload"
"""Key that marks a line to the child as a preload; other lines are jobs."""


def serialise_error(error: RapidError) -> dict[str, Any]:
    """Return an error as the job queue stores it. If a store is unavailable, the job waits and no attempt is counted."""
    is_unavailable = isinstance(error, StoreError) and error.retry is Retry.LATER
    return error.to_dict() | ({"retry": Retry.WAIT.value} if is_unavailable else {})


class ChildSettings(NoExtraFieldsModel):
    """Settings that the parent sends when the child starts."""

    results_url: str
    products_url: str
    calibs_path: Path
    redis_url: str = Field(default="", description="Where to ask the head to read a new calib; empty without a head.")
    scratch_folder: Path | None = Field(
        default=None, description="Folder for large scratch files, unless TMPDIR is set."
    )
    raws: str = Field(default="", description="Where to search for the inputs of a build that have been moved.")
    thresholds: Path | None = Field(
        default=None, description="File with an observatory's thresholds for verifying calibrations."
    )
    astrometry_folder: Path | None = Field(default=None, description="Folder of Gaia stars and camera orientations.")
    sky_search: Literal["wait", "background", "never"] = Field(
        default="background", description="When astrometry.net solves fields."
    )
    templates: Path | None = Field(default=None, description="Folder of templates for image subtraction.")
    camera: str | None = Field(default=None, description="Camera whose definition to load before the first job.")
    pipelines_to_preload: list[str] = Field(
        default_factory=list, description="Pipelines whose payloads to load before the first job."
    )
    pipelines_to_describe: list[str] = Field(
        default_factory=list, description="Pipelines whose code to report, so that outdated results can be found."
    )
    is_temporary: bool = Field(
        default=False, description="Whether the stores are deleted after the run, so that nothing needs a checksum."
    )
    reports_crc32: bool = Field(default=False, description="Whether a reply has the CRC-32 of its job's raw.")
    logs_only_errors: bool = Field(default=False, description="Whether to log nothing below the severity of errors.")


class Preload(NoExtraFieldsModel):
    """A command to load, or to release, the data that one detector needs for a visit that the telescope has announced.

    Each command loads only one calibration file, so that a job that arrives meanwhile is delayed by at most one load.
    """

    group_id: str = Field(description="The GROUPID that the exposures of the visit will have; it identifies the visit.")
    is_release: bool = Field(default=False, description="Whether to release the visit's data instead of loading them.")
    camera: str = ""
    detector: int = 0
    filters: tuple[str, ...] = Field(default=(), description="Announced filters or bands; empty for any.")
    begin: datetime | None = Field(default=None, description="Announced start, TAI.")
    pointing_deg: tuple[float, float] | None = Field(default=None, description="Announced pointing, ICRS [deg].")
    angle_deg: float | None = Field(default=None, description="Announced angle of the camera on the sky.")
    step: int = Field(default=0, description="Index of the calibration file to load; after the last, payloads preload.")


class ChildReply(NoExtraFieldsModel):
    """The child's reply: that it is ready, the result of a job, or its error."""

    ready: bool = False
    definitions: dict[str, str] = Field(default_factory=dict, description="When it is ready: what decides its results.")
    code: dict[str, Code] = Field(default_factory=dict, description="When it is ready: the code of each pipeline.")
    build_errors: dict[str, str] = Field(
        default_factory=dict, description="When it is ready: why each pipeline cannot be built; empty if it can."
    )
    more: bool = Field(default=False, description="For a preload: whether another step follows.")
    result: DetectorResult | None = None
    step_errors: list[dict[str, Any]] = Field(
        default_factory=list, description="With a result: the errors of the optional steps that it lacks."
    )
    raw_crc32: int | None = None
    joins: str | None = Field(
        default=None,
        description="For an afterburner (a later, additional pipeline): the pipeline whose result it extends.",
    )
    error: dict[str, Any] | None = Field(
        default=None, description="The error's code, message, retry policy and traceback."
    )
