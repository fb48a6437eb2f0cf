"""Settings of the verdicts."""

from pathlib import Path

from pydantic import Field

from rapid.config import SettingsGroup


class JudgingOptions(SettingsGroup):
    """The site's limits on exposures and calibrations."""

    thresholds: Path | None = Field(
        default=None,
        description="YAML file with the site's thresholds for verifying calibrations. They add to the packaged ones.",
    )
    max_fwhm_arcsec: float | None = Field(
        default=None,
        gt=0,
        le=3600,
        description="Largest FWHM, corrected to the zenith, with which an exposure is Good [arcsec]. If unset, exposures "
        "are compared with what is usual for the telescope.",
    )
    requirements: Path | None = Field(
        default=None, description="YAML file with the site's requirements on exposures. They add to the packaged ones."
    )
    seeing_monitor: str = Field(
        default="",
        description="File or URL with the readings of a seeing monitor, one per line: time (UTC) and seeing [arcsec]. "
        "They are used for exposures whose header has no seeing.",
    )
    judge_cache_mb: float = Field(
        default=4000.0,
        ge=0,
        description="Disk space in the user's cache folder for the measurements and masters of `rapid judge` [MB]; 0 keeps none.",
    )
