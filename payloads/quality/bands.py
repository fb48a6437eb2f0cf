"""Find the band and wavelength of a filter, and scale seeing to the zenith and 500 nm so that images can be compared."""

import re
from functools import lru_cache

EFFECTIVE_WAVELENGTH_NM: dict[str, float] = {
    "u": 365.1,
    "g": 475.6,
    "r": 618.6,
    "i": 753.5,
    "z": 868.1,
    "y": 972.6,
}
"""Effective wavelength of the LSSTCam bands [nm]. Using them for other cameras changes the seeing by less than 2 %."""
OTHER_FILTERS_NM: dict[str, float] = {
    "u": 365.0,
    "b|blue": 440.0,
    "g": 476.0,
    "h[ _-]?b(?:eta)?": 486.0,
    "o[ _-]?(?:iii|3)": 501.0,
    "green": 530.0,
    "v": 550.0,
    "r[cj]?|red": 640.0,
    "h[ _-]?(?:a|alpha|α)": 656.0,
    "s[ _-]?(?:ii|2)": 672.0,
    "i[cj]?": 790.0,
    "z": 868.0,
}
"""Approximate wavelength of common filters [nm], by a regular expression that matches their names.

These filters are not mapped to an LSST band, because their magnitudes differ from the catalogue's in that band.
"""
REFERENCE_WAVELENGTH_NM = 500.0
AIRMASS_POWER = -0.6
WAVELENGTH_POWER = 0.2
"""Kolmogorov turbulence: FWHM grows as airmass^0.6 and shrinks as wavelength^0.2."""


def find_band(band: str | None, physical_filter: str | None) -> str | None:
    """Return the band letter, if necessary from the filter's name (``r_03``, ``SDSSr_65mm~empty``).

    Examples
    --------
    >>> find_band(None, "i_39"), find_band("r", None), find_band(None, "SDSSr_65mm~empty"), find_band(None, "empty")
    ('i', 'r', 'r', None)
    """
    if band is not None and band.lower() in EFFECTIVE_WAVELENGTH_NM:
        return band.lower()
    match = re.match(r"(?:SDSS)?([ugrizy])(?:_|$|~|\d)", physical_filter or "")
    return match.group(1) if match else None


def photometric_band(band: str | None, physical_filter: str | None) -> str:
    """Return the name under which an exposure's magnitudes are kept: its band, otherwise its filter, or white for none.

    Examples
    --------
    >>> photometric_band("r", "r_57"), photometric_band(None, "R"), photometric_band("white", "Clear")
    ('r', 'R', 'white')
    """
    return find_band(band, physical_filter) or band or physical_filter or "white"


@lru_cache
def find_wavelength_nm(band: str | None, physical_filter: str | None) -> float | None:
    """Return the wavelength of a band, or else the one implied by a filter's name; None if unknown or ambiguous."""
    if band in EFFECTIVE_WAVELENGTH_NM:
        return EFFECTIVE_WAVELENGTH_NM[band]
    name = (physical_filter or "").lower()
    matches = [nm for pattern, nm in OTHER_FILTERS_NM.items() if re.search(f"(?<![a-z])(?:{pattern})(?![a-z])", name)]
    return matches[0] if len(matches) == 1 else None


def standardise_fwhm(
    fwhm_arcsec: float, *, airmass: float | None, band: str | None, physical_filter: str | None = None
) -> float | None:
    """Return the FWHM scaled to airmass 1 and, if the wavelength is known, to 500 nm; None without an airmass.

    Examples
    --------
    >>> round(standardise_fwhm(1.0, airmass=2.0, band="y"), 4)
    0.7537
    """
    if airmass is None:
        return None
    wavelength_nm = find_wavelength_nm(band, physical_filter) or REFERENCE_WAVELENGTH_NM
    scale = (wavelength_nm / REFERENCE_WAVELENGTH_NM) ** WAVELENGTH_POWER
    return float(fwhm_arcsec * airmass**AIRMASS_POWER * scale)
