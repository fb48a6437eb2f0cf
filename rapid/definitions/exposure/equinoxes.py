"""Convert the equatorial coordinates of a header to ICRS, by the conventions of the FITS standard 4.0, section 8.1.

FK5 at J2000 counts as ICRS; the two differ by less than 0.03 arcsec.
"""

import math
import re
from dataclasses import dataclass
from datetime import datetime

from rapid.definitions.exposure.header_values import HeaderValues, with_decimal_point

FIRST_FK5_YEAR = 1984.0
"""Without RADESYS, an earlier equinox is Besselian (FK4)."""


@dataclass(frozen=True)
class Equinox:
    """The reference frame of a header's coordinates."""

    year: float = 2000.0
    is_fk4: bool = False

    @classmethod
    def from_header(cls, values: HeaderValues) -> "Equinox":
        """Return the frame that RADESYS and EQUINOX give. EPOCH is the old name of EQUINOX.

        Examples
        --------
        >>> [Equinox.from_header(HeaderValues(keys)).year for keys in ({"EPOCH": "B1950"}, {"RADESYS": "FK4"}, {"EQUINOX": 0})]
        [1950.0, 1950.0, 2000.0]
        """
        reference_system = (values.text("RADESYS", "RADECSYS") or "").upper()
        if reference_system == "ICRS":
            return cls()
        texts = (with_decimal_point(values.text(key) or "") for key in _YEAR_KEYS)
        matches = (re.fullmatch(r"[JB]?((?:18|19|20|21)\d\d(?:\.\d*)?)", text) for text in texts)
        year = next(
            (float(match[1]) for match in matches if match), 1950.0 if reference_system.startswith("FK4") else 2000.0
        )
        return cls(year, reference_system.startswith("FK4") or (reference_system != "FK5" and year < FIRST_FK5_YEAR))

    @classmethod
    def of_mount(cls, values: HeaderValues, begin: datetime | None) -> "Equinox":
        """Return the frame of the telescope's coordinates. ZWO's programs write those of the date, and do not say so.

        Examples
        --------
        >>> Equinox.of_mount(HeaderValues({"CREATOR": "ZWO ASIAIR Plus"}), datetime(2025, 7, 2)).year
        2025.5
        """
        is_of_date = _WRITES_COORDINATES_OF_DATE.search(values.text("CREATOR") or "")
        if begin is None or not is_of_date or values.text(*_YEAR_KEYS, "RADESYS", "RADECSYS"):
            return cls.from_header(values)
        return cls(round(begin.year + begin.timetuple().tm_yday / 365.25, 2))

    def to_icrs(self, ra_deg: float, dec_deg: float) -> tuple[float, float]:
        """Return a position in this frame as right ascension and declination in ICRS [deg]."""
        if self == Equinox():
            return ra_deg, dec_deg
        ra, dec = math.radians(ra_deg), math.radians(dec_deg)
        if self.is_fk4:
            import erfa  # it loads numpy, which the head needs only for these rare headers

            ra, dec = erfa.fk45z(*_undo_precession(ra, dec, _newcomb_angles(self.year)), self.year)
        else:
            ra, dec = _undo_precession(ra, dec, _iau_2006_angles(self.year))
        return math.degrees(ra) % 360.0, math.degrees(dec)


_YEAR_KEYS = ("EQUINOX", "EPOCH")
_WRITES_COORDINATES_OF_DATE = re.compile("ASIAIR|Seestar", re.IGNORECASE)


def _iau_2006_angles(year: float) -> tuple[float, float, float]:
    """Return the angles zeta, z and theta of the precession from J2000 to an equinox [arcsec] (Capitaine et al. 2003)."""
    t = (year - 2000.0) / 100
    return (
        2.650545 + t * (2306.083227 + t * (0.2988499 + t * 0.01801828)),
        -2.650545 + t * (2306.077181 + t * (1.0927348 + t * 0.01826837)),
        t * (2004.191903 - t * (0.4294934 + t * 0.04182264)),
    )


def _newcomb_angles(year: float) -> tuple[float, float, float]:
    """Return the angles zeta, z and theta of the precession from B1950 to a Besselian equinox [arcsec]."""
    t = (year - 1950.0) / 100
    zeta = t * (2304.948 + t * (0.302 + t * 0.018))
    return zeta, zeta + 0.791 * t**2, t * (2004.255 - t * (0.426 + t * 0.042))


def _undo_precession(ra: float, dec: float, angles_arcsec: tuple[float, float, float]) -> tuple[float, float]:
    """Return a position [rad] after the precession by these angles is undone."""
    zeta, z, theta = (math.radians(angle / 3600) for angle in angles_arcsec)
    ra, dec = tilt_pole(ra - z, dec, theta)
    return ra - zeta, dec


def tilt_pole(longitude: float, latitude: float, tilt: float) -> tuple[float, float]:
    """Return a direction after its sphere's pole has been tilted towards longitude 0 [rad]."""
    x, y, z = math.cos(latitude) * math.cos(longitude), math.cos(latitude) * math.sin(longitude), math.sin(latitude)
    x, z = x * math.cos(tilt) + z * math.sin(tilt), z * math.cos(tilt) - x * math.sin(tilt)
    return math.atan2(y, x), math.atan2(z, math.hypot(x, y))
