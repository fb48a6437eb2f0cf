"""Validate the files with a site's limits: for calibrations, and for exposures of the sky."""

from pathlib import Path

from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError
from rapid.system.settings import RoleSettings


def check_thresholds(settings: RoleSettings) -> Path | None:
    """Validate the site's thresholds for calibration tests and return their path. A bad file stops a role at its start.

    Raises
    ------
    ConfigurationError
        Raised, naming the file and the entry, if they are invalid.
    """
    if not settings.thresholds:
        return None
    from payloads.verification.thresholds import check_detector_names, load_thresholds
    from rapid.definitions.camera.store import load_camera

    check_detector_names(load_thresholds(settings.thresholds), load_camera(settings.camera), file=settings.thresholds)
    return settings.thresholds.absolute()


def check_requirements(settings: RoleSettings) -> Path | None:
    """Validate the site's requirements on exposures and return their path. Raise `ConfigurationError` if invalid."""
    from payloads.verdict.requirements import load_requirements

    load_requirements(settings.requirements)
    return settings.requirements.absolute() if settings.requirements else None


def check_fwhm_limit(settings: RoleSettings, camera: Camera) -> None:
    """Raise `ConfigurationError` if the FWHM is limited in arcseconds, but the camera can measure it only in pixels."""
    if settings.max_fwhm_arcsec is not None and not camera.has_pixel_scale:
        raise ConfigurationError(
            "max_fwhm_arcsec",
            f"cannot be applied, because the pixel scale of {camera.name} is unknown. Set `pixel_arcsec` in the "
            "camera's definition, or remove this setting",
        )
