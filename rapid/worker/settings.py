"""Settings of the workers."""

from pathlib import Path

from pydantic import Field

from rapid.config import CommaSeparated, SettingsGroup


class WorkerOptions(SettingsGroup):
    """The number of workers, and the jobs that each takes."""

    workers: int | None = Field(
        default=None,
        ge=1,
        description="Number of workers that `rapid up` starts; if unset, one per core and CCD, as memory allows.",
    )
    pools: CommaSeparated = Field(
        default="science,wavefront,build",
        description="Pools that a worker serves, comma separated, in order of preference.",
    )
    pinned: CommaSeparated = Field(
        default="",
        description="Detectors that are assigned to a worker, comma separated. `ordinal/N [of PATTERN]` gives each of N "
        "numbered workers an equal share.",
    )
    drain_s: float = Field(
        default=25.0, ge=0, description="Time that a stopping worker has to finish its current job [s]."
    )
    templates: Path | None = Field(
        default=None, description="Folder of templates for the payload `difference`, unless its pipeline names another."
    )
