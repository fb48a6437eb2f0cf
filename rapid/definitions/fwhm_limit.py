"""The setting ``max_fwhm_arcsec``, as the verdict reads it. Payloads get no settings, so it is in the environment."""

import os

from rapid.errors import ConfigurationError

FWHM_LIMIT_VARIABLE = "RAPID_MAX_FWHM_ARCSEC"


def share_fwhm_limit(limit_arcsec: float | None) -> None:
    """Make a limit known to this process and to its children. None changes nothing."""
    if limit_arcsec is not None:
        os.environ[FWHM_LIMIT_VARIABLE] = repr(limit_arcsec)


def read_fwhm_limit() -> float | None:
    """Return the site's limit on the FWHM [arcsec]; None if it is not set."""
    text = os.environ.get(FWHM_LIMIT_VARIABLE, "")
    try:
        return float(text) if text else None
    except ValueError:
        raise ConfigurationError("max_fwhm_arcsec", f"{text[:40]!r} is not a number") from None
